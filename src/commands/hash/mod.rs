//! Hash commands, including HRANDFIELD, HSCAN and the expiry of fields.
//!
//! Every handler that writes to fields first calls `settle`. It removes those of the fields that have
//! expired, and propagates their removal. Handlers that only read pass the current time instead, and do not
//! see expired fields.

mod counter;
mod events;
mod expire;
mod get;
mod growth;
mod import;
mod lookup;
mod random;
mod reply;
mod scan;
mod set;
mod set_until;
mod take;

use seawall_engine::command::Command;

/// The hash commands.
pub const COMMANDS: &[Command] = &[
    set::HDEL,
    get::HEXISTS,
    expire::HEXPIRE,
    expire::HEXPIREAT,
    expire::HEXPIRETIME,
    get::HGET,
    get::HGETALL,
    take::HGETDEL,
    take::HGETEX,
    import::HIMPORT,
    counter::HINCRBY,
    counter::HINCRBYFLOAT,
    get::HKEYS,
    get::HLEN,
    get::HMGET,
    set::HMSET,
    expire::HPERSIST,
    expire::HPEXPIRE,
    expire::HPEXPIREAT,
    expire::HPEXPIRETIME,
    expire::HPTTL,
    random::HRANDFIELD,
    scan::HSCAN,
    set::HSET,
    set_until::HSETEX,
    set::HSETNX,
    get::HSTRLEN,
    expire::HTTL,
    get::HVALS,
];
