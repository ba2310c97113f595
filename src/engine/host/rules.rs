//! When a module may work in the background, and when it may write.

use seawall_base::hash_slot::hash_slot;
use seawall_base::injected;
use seawall_base::time::Monotonic;

use super::contract::Caller;
use super::state::has_writers;
use crate::activity::Activity;
use crate::command::{Command, Flag};
use crate::{Engine, Failure};

const READ_ONLY: &str = "READONLY You can't write against a read only replica.";

/// Why a module's call has not run. It has changed nothing.
#[allow(missing_docs)]
pub enum Refusal {
    Unknown(Failure),
    Arity(Failure),
    Denied(Failure),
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

/// Whether timers may fire, and threads may take the lock. In the pause of a failover or shutdown, that lasts until the
/// writers have ended: the final offset is named only then.
pub fn may_work(engine: &Engine, now: Monotonic) -> bool {
    let activity = if has_writers(engine) { Activity::ModuleWrite } else { Activity::ModuleWork };
    may_answer(engine) && (engine.may_run(activity, now) || injected!("module-lock-ignores-pause"))
}

/// Whether code of modules may run outside a command. No other batch is open then.
pub fn may_answer(engine: &Engine) -> bool {
    !engine.is_script_suspended() && !engine.is_applying()
}

/// Whether a group's log gets the effects of this caller, whatever it replicates.
pub(super) fn logs_effects(engine: &Engine, caller: Caller) -> bool {
    engine.has_group_log() && !caller.is_trusted && !injected!("module-command-is-logged")
}

/// Whether the changes are those that a primary has made before, or stay in a child.
pub(super) fn is_repeating(engine: &Engine) -> bool {
    engine.is_applying()
        || engine.persistence.loading().is_some()
        || engine.hosted.as_ref().is_some_and(|it| it.is_child)
}

/// Whether a thread may be writing for a command that this node has admitted when it was the primary.
pub(super) fn is_stray(engine: &Engine) -> bool {
    let lent = engine.hosted.as_ref().filter(|hosted| hosted.is_lent && engine.replication.is_replica());
    lent.is_some_and(|hosted| hosted.waiting.values().any(|it| it.is_writer && it.is_of_primary))
}

/// Whether a client may run a command of a loaded module. Any command of a trusted module that is not marked as a read
/// may change what the server cannot see, so a group leaves it to its primary.
#[inline]
pub fn check_command(engine: &Engine, command: &Command) -> Result<(), Failure> {
    let is_refused = engine.has_group_log()
        && !(engine.is_serving_group() || is_repeating(engine) || command.has(Flag::ReadOnly))
        && command.module_name().is_some_and(|name| engine.config.trusts_module(name));
    if is_refused { Err(Failure::fixed(READ_ONLY)) } else { Ok(()) }
}

/// Whether a module may write these keys now.
pub fn check_write<'k>(
    engine: &Engine,
    caller: Caller,
    keys: impl Iterator<Item = &'k [u8]>,
    now: Monotonic,
) -> Result<(), Refusal> {
    let refused = |text| Err(Refusal::ReadOnly(Failure::fixed(text)));
    // A command in a group's log must be repeated. What its events would cause is in the log too.
    if is_repeating(engine)
        && (caller.client.is_some() && engine.is_applying() || !logs_effects(engine, caller))
    {
        Ok(())
    } else if engine.has_group_log() && !engine.is_serving_group() || is_stray(engine) {
        refused(READ_ONLY)
    } else if !caller.is_admitted && !engine.may_run(Activity::LazyExpiry, now) {
        refused("TRYAGAIN Writes are paused")
    } else {
        check_slots(engine, keys, true)
    }
}

pub(super) fn check_slots<'k>(
    engine: &Engine,
    keys: impl Iterator<Item = &'k [u8]>,
    writes: bool,
) -> Result<(), Refusal> {
    let Some(routes) = engine.routes().filter(|_| !is_repeating(engine)) else { return Ok(()) };
    let is_frozen = |slot| {
        engine.transfer.frozen().is_some_and(|slots| slots.contains(slot))
            || engine.strong.is_enabled && !engine.strong.serves(slot)
    };
    let is_local = |slot| routes.serves(slot) && !engine.is_slot_hidden(slot) && !(writes && is_frozen(slot));
    keys.map(hash_slot).all(is_local).then_some(()).ok_or(Refusal::NotLocal)
}

/// What modules may know of the engine beside its public fields.
#[allow(missing_docs)]
pub struct Situation {
    pub is_in_script: bool,
    pub is_nested: bool,
    pub is_called_by_module: bool,
    pub is_read_only: bool,
    /// False while a handover waits for a writer, which would otherwise give up.
    pub pauses_writes: bool,
}

impl Situation {
    /// That of this moment.
    #[inline]
    pub fn of(engine: &Engine, now: Monotonic) -> Situation {
        Situation {
            is_in_script: engine.scripts.is_calling,
            is_nested: engine.nesting > 0,
            is_called_by_module: super::state::audience_of_call(engine).is_some(),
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
