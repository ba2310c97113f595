//! Stream commands, including those for consumer groups.

mod add;
mod allowance;
mod base;
mod claim;
mod effects;
mod group;
mod ids;
mod info;
mod nack;
mod pending;
mod producer;
mod range;
mod read;
mod read_group;
mod remove;
mod set_id;
mod trim;
mod write;

use seawall_engine::command::Command;

/// The stream commands.
pub const COMMANDS: &[Command] = &[
    pending::XACK,
    remove::XACKDEL,
    add::XADD,
    claim::XAUTOCLAIM,
    producer::XCFGSET,
    claim::XCLAIM,
    range::XDEL,
    remove::XDELEX,
    group::XGROUP,
    producer::XIDMPRECORD,
    info::XINFO,
    range::XLEN,
    nack::XNACK,
    pending::XPENDING,
    range::XRANGE,
    read::XREAD,
    read_group::XREADGROUP,
    range::XREVRANGE,
    set_id::XSETID,
    trim::XTRIM,
];
