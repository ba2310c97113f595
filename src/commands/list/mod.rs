//! List commands.
//!
//! A blocking command first tries to run like its non-blocking form. If it finds no element, the client
//! waits, and the engine runs the command again when one of the lists may have an element. Such a command is
//! propagated in its non-blocking form.

mod change;
mod pop;
mod pop_any;
mod push;
mod read;
mod search;
mod transfer;
mod transfer_many;
mod words;

use seawall_engine::command::Command;

/// The list commands.
pub const COMMANDS: &[Command] = &[
    transfer::BLMOVE,
    transfer_many::BLMOVEM,
    pop_any::BLMPOP,
    pop_any::BLPOP,
    pop_any::BRPOP,
    transfer::BRPOPLPUSH,
    read::LINDEX,
    change::LINSERT,
    read::LLEN,
    transfer::LMOVE,
    transfer_many::LMOVEM,
    pop_any::LMPOP,
    pop::LPOP,
    search::LPOS,
    push::LPUSH,
    push::LPUSHX,
    read::LRANGE,
    change::LREM,
    change::LSET,
    change::LTRIM,
    pop::RPOP,
    transfer::RPOPLPUSH,
    push::RPUSH,
    push::RPUSHX,
];
