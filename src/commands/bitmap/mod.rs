//! Bitmap commands: they treat a string as an array of bits, or of small integers.

mod bit;
mod combine;
mod field;
mod range;
mod value;

use seawall_engine::command::Command;

/// The bitmap commands.
pub const COMMANDS: &[Command] = &[
    range::BITCOUNT,
    field::BITFIELD,
    field::BITFIELD_RO,
    combine::BITOP,
    range::BITPOS,
    bit::GETBIT,
    bit::SETBIT,
];
