//! HyperLogLog commands: they estimate the number of distinct elements in little memory. A sketch is stored
//! as a string.

mod debug;
mod sketch;

use seawall_engine::command::Command;

/// The HyperLogLog commands.
pub const COMMANDS: &[Command] =
    &[sketch::PFADD, sketch::PFCOUNT, debug::PFDEBUG, sketch::PFMERGE, debug::PFSELFTEST];
