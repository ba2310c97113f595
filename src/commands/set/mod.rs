//! Set commands.

mod cardinality;
mod chance;
mod combine;
mod member;
mod scan;
mod value;

use seawall_engine::command::Command;

/// The set commands.
pub const COMMANDS: &[Command] = &[
    member::SADD,
    member::SCARD,
    combine::SDIFF,
    cardinality::SDIFFCARD,
    combine::SDIFFSTORE,
    combine::SINTER,
    combine::SINTERCARD,
    combine::SINTERSTORE,
    member::SISMEMBER,
    member::SMEMBERS,
    member::SMISMEMBER,
    member::SMOVE,
    chance::SPOP,
    chance::SRANDMEMBER,
    member::SREM,
    scan::SSCAN,
    combine::SUNION,
    cardinality::SUNIONCARD,
    combine::SUNIONSTORE,
];
