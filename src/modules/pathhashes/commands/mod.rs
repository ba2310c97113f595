//! The PH* commands.

mod common;
mod get;
mod prefixes;
mod reading;
mod scan;
mod write;

use seawall_engine::command::Command;

/// The commands of this family.
pub const COMMANDS: &[Command] = &[
    get::PHGET,
    get::PHGETALL,
    get::PHMGET,
    get::PHPATHCOUNT,
    get::PHPATHEXISTS,
    prefixes::PHPREFIXES,
    scan::PHPATHSCAN,
    scan::PHSCAN,
    write::PHDEL,
    write::PHMSET,
    write::PHPATHDEL,
    write::PHSET,
];
