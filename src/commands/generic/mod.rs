//! Commands that work on keys of any type: delete, rename, copy, scan, expire, dump, sort, and WAIT.

mod bless;
mod dump;
mod expire;
mod keys;
mod migrate;
mod object;
mod relocate;
pub(super) mod scan;
mod sort;
mod wait;

use seawall_engine::command::Command;

pub(super) use scan::parse_cursor;

/// The generic commands.
pub const COMMANDS: &[Command] = &[
    bless::BLESS,
    relocate::COPY,
    keys::DEL,
    dump::DUMP,
    keys::EXISTS,
    expire::EXPIRE,
    expire::EXPIREAT,
    expire::EXPIRETIME,
    scan::KEYS,
    migrate::MIGRATE,
    relocate::MOVE,
    object::OBJECT,
    expire::PERSIST,
    expire::PEXPIRE,
    expire::PEXPIREAT,
    expire::PEXPIRETIME,
    expire::PTTL,
    scan::RANDOMKEY,
    relocate::RENAME,
    relocate::RENAMENX,
    dump::RESTORE,
    dump::RESTORE_ASKING,
    scan::SCAN,
    sort::SORT,
    sort::SORT_RO,
    keys::TOUCH,
    expire::TTL,
    keys::TYPE,
    keys::UNLINK,
    wait::WAIT,
    wait::WAITAOF,
];
