//! Set commands, including the expiry of members. The module `field_ttl` has the rules for that.

mod add_until;
mod cardinality;
mod chance;
mod combine;
mod expire;
mod member;
mod scan;
mod value;

use seawall_engine::command::Command;

pub(crate) use value::limits;

/// The set commands.
pub const COMMANDS: &[Command] = &[
    member::SADD,
    add_until::SADDEX,
    member::SCARD,
    combine::SDIFF,
    cardinality::SDIFFCARD,
    combine::SDIFFSTORE,
    expire::SEXPIRE,
    expire::SEXPIREAT,
    expire::SEXPIRETIME,
    combine::SINTER,
    combine::SINTERCARD,
    combine::SINTERSTORE,
    member::SISMEMBER,
    member::SMEMBERS,
    member::SMISMEMBER,
    member::SMOVE,
    expire::SPERSIST,
    expire::SPEXPIRE,
    expire::SPEXPIREAT,
    expire::SPEXPIRETIME,
    chance::SPOP,
    expire::SPTTL,
    chance::SRANDMEMBER,
    member::SREM,
    scan::SSCAN,
    expire::STTL,
    combine::SUNION,
    cardinality::SUNIONCARD,
    combine::SUNIONSTORE,
];
