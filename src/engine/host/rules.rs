//! When a module may work in the background, and when it may write.
//!
//! A client's command has passed the gates before it writes. Timers, callbacks and threads of modules have not, so these
//! rules stand in for the gates. A module is *trusted* if the configuration says that it replicates its own writes
//! exactly.

use seawall_base::hash_slot::hash_slot;
use seawall_base::injected;
use seawall_base::time::Monotonic;

use super::contract::Caller;
use crate::activity::Activity;
use crate::command::{Command, Flag};
use crate::{Engine, Failure};

const READ_ONLY: &str = "READONLY You can't write against a read only replica.";

/// Why a module's call has not run. It has changed nothing.
#[allow(missing_docs)]
pub enum Refusal {
    /// There is no such command.
    Unknown(Failure),
    /// The number of arguments is wrong.
    Arity(Failure),
    /// The user may not run it.
    Denied(Failure),
    /// A key is in a slot that this node does not serve.
    NotLocal,
    /// The server takes no writes now.
    ReadOnly(Failure),
    /// Memory is full, or the caller has asked for no writes.
    NoRoom(Failure),
    /// A script could not make this call.
    NotForScripts(Failure),
}

impl Refusal {
    /// The error that says so.
    pub fn failure(self) -> Failure {
        use Refusal::*;
        match self {
            NotLocal => Failure::fixed("ERR Attempted to access a non local key in a cluster node"),
            Unknown(it) | Arity(it) | Denied(it) | ReadOnly(it) | NoRoom(it) | NotForScripts(it) => it,
        }
    }
}

/// Whether timers may fire, and threads may take the lock. A failover or a shutdown pauses both, since a write after its
/// final offset would be lost. But while there are writers, it still waits for them, so they must be able to end.
pub fn may_work(engine: &Engine, now: Monotonic) -> bool {
    let activity = if engine.hosting.has_writers() { Activity::ModuleWrite } else { Activity::ModuleWork };
    may_answer(engine) && (engine.may_run(activity, now) || injected!("module-lock-ignores-pause"))
}

/// Whether a module may change a string through its address. The server then does not learn which bytes have changed, so
/// neither a group's log nor an export of slots may need the effects.
pub fn may_write_unseen(engine: &Engine, caller: Caller, key: &[u8], now: Monotonic) -> bool {
    !logs_effects(engine, caller)
        && !engine.transfer.is_exporting()
        && check_write(engine, caller, [key].into_iter(), now).is_ok()
}

/// Whether code of modules may run outside a command. It may not while the batch of a suspended script or of the primary
/// is open, since its writes would become a part of that batch.
pub fn may_answer(engine: &Engine) -> bool {
    !engine.is_script_suspended() && !engine.is_applying()
}

/// Whether a group's log gets the effects of this caller's calls, in place of what the module asks to replicate. A module
/// that is not trusted may replicate a command that gives other data at a follower, or nothing at all.
pub(super) fn logs_effects(engine: &Engine, caller: Caller) -> bool {
    engine.has_group_log() && !caller.is_trusted && !injected!("module-command-is-logged")
}

/// Whether changes need no check now: a primary has made them before, and they are being applied or loaded, or they stay
/// in the child of a snapshot.
pub(super) fn is_repeating(engine: &Engine) -> bool {
    engine.is_applying()
        || engine.persistence.loading().is_some()
        || engine.hosting.0.as_ref().is_some_and(|it| it.is_child)
}

/// Whether the thread that holds the lock may be writing for a command that this node has admitted as a primary, although
/// the node is a replica now.
pub(super) fn is_stray(engine: &Engine) -> bool {
    let Some(hosted) = &engine.hosting.0 else { return false };
    // It is not known for which command a thread writes, so any such writer counts.
    hosted.is_lent
        && engine.replication.is_replica()
        && hosted.waits.writers().any(|(_, it)| it.is_of_primary)
}

/// Fails if a client may not run a command of a loaded module at this member of a group. Any command of a trusted module
/// that is not marked as a read may change what the server cannot see. At a follower, that would make the data differ
/// from the log, so only the primary runs it.
#[inline]
pub fn check_command(engine: &Engine, command: &Command) -> Result<(), Failure> {
    let is_follower = engine.has_group_log() && !engine.is_serving_group();
    if !is_follower || is_repeating(engine) || command.has(Flag::ReadOnly) {
        return Ok(());
    }
    match command.module_name() {
        Some(name) if engine.config.trusts_module(name) => Err(Failure::fixed(READ_ONLY)),
        _ => Ok(()),
    }
}

/// Fails unless a module may write these keys now.
pub fn check_write<'k>(
    engine: &Engine,
    caller: Caller,
    keys: impl Iterator<Item = &'k [u8]>,
    now: Monotonic,
) -> Result<(), Refusal> {
    // A command of the primary or the AOF must be repeated in full. So must what callbacks write for it, unless a group's
    // log has those effects already: then they would be applied twice.
    let is_applied_command = caller.client.is_some() && engine.is_applying();
    if is_repeating(engine) && (is_applied_command || !logs_effects(engine, caller)) {
        return Ok(());
    }
    // No other server would get a write at a follower, or at a primary that has been demoted.
    if engine.has_group_log() && !engine.is_serving_group() || is_stray(engine) {
        return Err(Refusal::ReadOnly(Failure::fixed(READ_ONLY)));
    }
    // Work that nothing has admitted, such as a callback during a read, must not move the offset in a pause.
    if !caller.is_admitted && !engine.may_run(Activity::LazyExpiry, now) {
        return Err(Refusal::ReadOnly(Failure::fixed("TRYAGAIN Writes are paused")));
    }
    check_slots(engine, keys, true)
}

/// In a cluster, fails unless this node serves the slots of all keys. With `writes`, none may be frozen for a handoff
/// either, since the target has got the last change of such a slot already.
pub(super) fn check_slots<'k>(
    engine: &Engine,
    keys: impl Iterator<Item = &'k [u8]>,
    writes: bool,
) -> Result<(), Refusal> {
    let Some(routes) = engine.routes() else { return Ok(()) };
    if is_repeating(engine) {
        return Ok(());
    }
    let is_frozen = |slot| {
        engine.transfer.frozen().is_some_and(|slots| slots.contains(slot))
            || engine.strong.is_enabled && !engine.strong.serves(slot)
    };
    let is_local = |slot| routes.serves(slot) && !engine.is_slot_hidden(slot) && !(writes && is_frozen(slot));
    if keys.map(hash_slot).all(is_local) { Ok(()) } else { Err(Refusal::NotLocal) }
}

/// What modules may know of the engine beside its public fields.
#[allow(missing_docs)]
pub struct Situation {
    pub is_in_script: bool,
    pub is_in_exec: bool,
    pub is_nested: bool,
    pub is_called_by_module: bool,
    pub is_read_only: bool,
    /// Whether writes are paused. It is false while a handover waits for a writer, since that writer's module would
    /// otherwise give up.
    pub pauses_writes: bool,
}

impl Situation {
    /// The situation at this moment.
    #[inline]
    pub fn of(engine: &Engine, now: Monotonic) -> Situation {
        Situation {
            is_in_script: engine.scripts.is_calling,
            is_in_exec: engine.hosting.0.as_ref().is_some_and(|hosted| hosted.calls.is_in_exec),
            is_nested: engine.nesting > 0,
            is_called_by_module: engine.hosting.audience_of_call().is_some(),
            is_read_only: engine.is_read_only(),
            pauses_writes: !(engine.may_run(Activity::LazyExpiry, now) || may_work(engine, now)),
        }
    }

    /// The most that a reply may take.
    #[inline]
    pub fn reply_bytes_max(engine: &Engine) -> usize {
        engine.whole_budget_bytes()
    }
}
