//! Injected bugs in the checks whether a command may run now. They concern scripts, transactions and
//! FLUSHALL.

use seawall_engine::command::{Flag, Handler};
use seawall_engine::{Call, Failure};

use super::sound;

/// Whether a pause stops a request is read from its command's flags. Without these flags it lets scripts
/// pass.
pub(super) const PASSED_PAUSE: &[(&str, &[Flag])] = &[
    ("eval", &[Flag::MayReplicate, Flag::RunsScript]),
    ("evalsha", &[Flag::MayReplicate, Flag::RunsScript]),
    ("fcall", &[Flag::MayReplicate, Flag::RunsScript]),
];
/// Without this flag, EXEC is judged by its own flags only, not by those of the queued commands.
pub(super) const EXEC_WHILE_LOADING: &[(&str, &[Flag])] = &[("exec", &[Flag::RunsQueue])];

pub(super) const CUT_SCRIPT: &[(&str, Handler)] = &[
    ("incr", |call| cut("incr", call)),
    ("rpush", |call| cut("rpush", call)),
    ("set", |call| cut("set", call)),
];
pub(super) const LATE_FLUSH: &[(&str, Handler)] = &[("flushall", flush_and_save_later)];

/// Checks before each write of a script whether there are enough replicas. The correct server checks only
/// before the script.
fn cut(name: &str, call: &mut Call<'_>) -> Result<(), Failure> {
    let engine = &call.engine;
    let wanted = engine.config.min_replicas_to_write as usize;
    if !call.may_block() && !engine.replication.is_replica() && engine.good_replicas(call.now.mono) < wanted {
        return Err(Failure::fixed("NOREPLICAS Not enough good replicas to write."));
    }
    sound(name)(call)
}

/// Answers FLUSHALL at once. The RDB file is replaced only at the next tick.
fn flush_and_save_later(call: &mut Call<'_>) -> Result<(), Failure> {
    sound("flushdb")(call)?;
    call.engine.abort_save();
    call.engine.persistence.schedule();
    Ok(())
}
