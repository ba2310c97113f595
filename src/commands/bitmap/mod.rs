//! Bitmap commands: they treat a string or a Roaring bitmap as an array of bits, or of small integers.

mod bit;
mod combine;
mod field;
mod offsets;
mod range;
mod roaring;
mod value;

use seawall_engine::command::Command;

/// The bitmap commands.
pub const COMMANDS: &[Command] = &[
    range::BITCOUNT,
    field::BITFIELD,
    field::BITFIELD_RO,
    combine::BITOP,
    range::BITPOS,
    offsets::BITRANGEINTARRAY,
    bit::GETBIT,
    bit::SETBIT,
];

/// The commands that only the AOF and a primary may send.
pub(crate) const INTERNAL_COMMANDS: &[Command] = &[roaring::BITCONVERT, combine::BITROAROP];
