//! Sorted set commands.

mod add;
mod bounds;
mod changes;
mod combine;
mod limits;
mod pop;
mod random;
mod range;
mod reply;
mod scan;
mod score;
mod transfer;

pub(super) use changes::{propagate_elements, record_written, store};
pub(super) use limits::{limits, limits_of};

use seawall_engine::command::Command;

/// The sorted set commands.
pub const COMMANDS: &[Command] = &[
    transfer::BZMOVE,
    pop::BZMPOP,
    pop::BZPOPMAX,
    pop::BZPOPMIN,
    add::ZADD,
    score::ZCARD,
    range::ZCOUNT,
    combine::ZDIFF,
    combine::ZDIFFSTORE,
    add::ZINCRBY,
    combine::ZINTER,
    combine::ZINTERCARD,
    combine::ZINTERSTORE,
    range::ZLEXCOUNT,
    transfer::ZMOVE,
    transfer::ZMOVEMEMBER,
    pop::ZMPOP,
    score::ZMSCORE,
    pop::ZPOPMAX,
    pop::ZPOPMIN,
    random::ZRANDMEMBER,
    range::ZRANGE,
    range::ZRANGEBYLEX,
    range::ZRANGEBYSCORE,
    range::ZRANGESTORE,
    score::ZRANK,
    add::ZREM,
    range::ZREMRANGEBYLEX,
    range::ZREMRANGEBYRANK,
    range::ZREMRANGEBYSCORE,
    range::ZREVRANGE,
    range::ZREVRANGEBYLEX,
    range::ZREVRANGEBYSCORE,
    score::ZREVRANK,
    scan::ZSCAN,
    score::ZSCORE,
    combine::ZUNION,
    combine::ZUNIONSTORE,
];
