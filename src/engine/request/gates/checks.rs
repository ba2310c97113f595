//! The gates that look at the state of the node and of the client.

use seawall_base::time::Monotonic;
use seawall_ha::sentinel::HELLO_CHANNEL;

use super::admission::Verdict::{self, Pass, Refuse, Wait};
use super::admission::{Admission, Candidate, Place};
use crate::clients::client::ClientRole;
use crate::command::Flag;
use crate::command::command_flags::Intent;
use crate::command::failure::Failure;
use crate::command::table::Row;
use crate::roles::regions::figures::Figures;
use crate::roles::regions::rules::{self, Rule};
use crate::roles::regions::state::is_primary;
use crate::{Engine, PausePurpose, PauseScope};

pub(crate) const READ_ONLY: Failure = Failure::fixed("READONLY You can't write against a read only replica.");
pub(crate) const MASTER_DOWN: Failure =
    Failure::fixed("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.");
pub(crate) const DEBUG_REFUSED: Failure = Failure::fixed(
    "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a local \
     connection, otherwise you need to set this option in the configuration file, and then restart the server.",
);
const NOT_IN_TRANSACTION: Failure = Failure::fixed("ERR Command not allowed inside a transaction");
const AFTER_MIGRATE: Failure =
    Failure::fixed("ERR Writes are not allowed after MIGRATE inside a transaction");
const NO_DATA_FOR_REPLICA: Failure = Failure::fixed("ERR Replica can't interact with the keyspace");
const SAVE_FAILED: Failure = Failure::fixed(
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that may \
     modify the data set are disabled, because this instance is configured to report errors during writes if RDB snapshotting \
     fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error.",
);

/// Refuses DEBUG and the like, unless `enable-debug-command` allows them.
#[inline(always)]
pub(super) fn protected(admission: &Admission<'_>) -> Verdict {
    let Admission { engine, session, row, .. } = admission;
    if row.has(Flag::Protected) && !engine.debug_allowed(session) { Refuse(DEBUG_REFUSED) } else { Pass }
}

/// Refuses clients that have to authenticate first.
#[inline(always)]
pub(super) fn authenticated(admission: &Admission<'_>) -> Verdict {
    let Admission { engine, session, row, .. } = admission;
    let is_refused = engine.must_authenticate(session) && !row.has(Flag::NoAuth);
    if is_refused { Refuse(Failure::NO_AUTH) } else { Pass }
}

/// Refuses commands that must not be queued, if the client is in a transaction.
#[inline(always)]
pub(super) fn allowed_in_transaction(admission: &Admission<'_>) -> Verdict {
    let Admission { session, row, intent, .. } = admission;
    // MULTI and WATCH have error messages of their own for this case.
    let Some(transaction) = session.transaction.as_ref().filter(|_| !row.has(Flag::Unqueued)) else {
        return Pass;
    };
    if transaction.intent().has_any(Flag::Migrates) && intent.may_replicate() && !row.has(Flag::Migrates) {
        return Refuse(AFTER_MIGRATE);
    }
    if admission.engine.config.region.is_enabled()
        && !admission.engine.feed.is_only_subject(row.command, admission.request)
        && let Some(failure) = rules::refusal(
            (Figures::of(admission.engine), admission.engine.feed.is_used),
            Rule::of(row.command),
            (row.command, admission.request),
            true,
        )
    {
        return Refuse(failure);
    }
    if row.has(Flag::NoMulti) { Refuse(NOT_IN_TRANSACTION) } else { Pass }
}

/// Delays a request that would write a key that MIGRATE is sending.
#[inline(always)]
pub(super) fn unlocked(admission: &Admission<'_>) -> Verdict {
    let &Admission { engine, session, row, request, intent, now, .. } = admission;
    let waits = !engine.migrations.is_empty()
        && intent.may_replicate()
        && engine.touches_locked(session, row, request);
    if waits { engine.wait_until_woken(now.mono) } else { Pass }
}

/// Delays a request while another client's script runs, until `busy-reply-threshold` has passed.
#[inline(always)]
pub(super) fn after_script(admission: &Admission<'_>) -> Verdict {
    if !is_stopped_by_script(admission) {
        return Pass;
    }
    admission.engine.while_script_runs(admission.row, admission.now).ok().flatten().map_or(Pass, Wait)
}

/// Refuses most commands while a script runs that has exceeded `busy-reply-threshold`.
#[inline(always)]
pub(super) fn not_busy(admission: &Admission<'_>) -> Verdict {
    if !is_stopped_by_script(admission) {
        return Pass;
    }
    admission.engine.while_script_runs(admission.row, admission.now).map_or_else(Refuse, |_| Pass)
}

/// A replica's requests do not touch data. They must not be refused either, since an unexpected reply would
/// break the link.
#[inline]
fn is_stopped_by_script(admission: &Admission<'_>) -> bool {
    admission.engine.is_script_suspended()
        && admission.session.role != ClientRole::Replica
        && !is_of_proxy(admission.row)
}

/// A proxy that got no answer would take the primary for lost, while its clients only have to wait.
#[cold]
fn is_of_proxy(row: &Row) -> bool {
    row.has(Flag::AllowBusy) && row.command.parent_name() == "proxy"
}

#[inline(always)]
pub(super) fn has_memory_limit(admission: &Admission<'_>) -> bool {
    admission.engine.config.maxmemory_bytes != 0
}

/// Evicts keys, and refuses a request that needs memory if that is not enough.
#[inline(always)]
pub(super) fn make_room(
    engine: &mut Engine,
    Candidate { request, intent, now, .. }: Candidate<'_>,
    place: Place,
) -> Verdict {
    if place == Place::Exec {
        return if has_outgrown_budget(engine, intent) { Refuse(engine.out_of_memory()) } else { Pass };
    }
    // Sentinels must hear each other, and a primary that shuts down, also while its memory is full.
    let is_for_hellos =
        || intent.has_any(Flag::PubSub) && request.len() == 2 && request.arg(1) == HELLO_CHANNEL;
    match engine.make_room(intent.has_any(Flag::DenyOom), now) {
        Err(failure) if !is_for_hellos() => Refuse(failure),
        _ => Pass,
    }
}

/// A transaction or script evicts nothing, and goes on beyond `maxmemory` until that endangers the process.
#[inline(always)]
pub(crate) fn has_outgrown_budget(engine: &Engine, intent: Intent) -> bool {
    engine.config.maxmemory_bytes != 0 && intent.has_any(Flag::DenyOom) && engine.growth_bytes_max() == 0
}

/// Refuses writes in a state that forbids them. If the disk fails, PING fails too, so that monitoring notices.
#[inline(always)]
pub(super) fn writable(admission: &Admission<'_>) -> Verdict {
    let &Admission { engine, row, intent, now, .. } = admission;
    match intent.writes() {
        true => writes_refused(engine, now.mono),
        false => disk_failure(engine).filter(|_| row.command.name == "ping"),
    }
    .map_or(Pass, Refuse)
}

/// Why writes are refused: the node cannot save, too few replicas are up to date, or it is a read-only replica.
#[inline(always)]
pub(crate) fn writes_refused(engine: &Engine, now: Monotonic) -> Option<Failure> {
    let read_only = || engine.is_read_only().then_some(READ_ONLY);
    disk_failure(engine).or_else(|| too_few_replicas(engine, now)).or_else(read_only)
}

/// The error if too few replicas are up to date (`min-replicas-to-write`).
#[inline]
fn too_few_replicas(engine: &Engine, now: Monotonic) -> Option<Failure> {
    let (wanted, config) = (engine.config.min_replicas_to_write, &engine.config);
    let is_wanted = wanted > 0 && config.min_replicas_max_lag_seconds > 0 && !engine.replication.is_replica();
    let is_short = is_wanted && engine.good_replicas(now) < wanted as usize;
    is_short.then(|| Failure::fixed("NOREPLICAS Not enough good replicas to write."))
}

/// Refuses reads of stale data, if `replica-serve-stale-data` is off.
#[inline(always)]
pub(super) fn fresh(admission: &Admission<'_>) -> Verdict {
    let is_refused = admission.engine.is_master_down() && !admission.intent.has_all(Flag::Stale);
    if is_refused { Refuse(MASTER_DOWN) } else { Pass }
}

/// The error if writes could not be made durable.
#[inline]
pub(crate) fn disk_failure(engine: &Engine) -> Option<Failure> {
    let config = &engine.config;
    // A group has all writes in its log.
    let needs_saves =
        || config.stop_writes_on_bgsave_error && !config.save.0.is_empty() && !engine.has_group_log();
    if engine.persistence.has_failed() && needs_saves() {
        return Some(SAVE_FAILED);
    }
    let error = engine.aof.policy.refusal()?;
    Some(Failure::new(format!("MISCONF Errors writing to the AOF file: {error}")))
}

/// Refuses access to data that is being loaded.
#[inline(always)]
pub(super) fn loaded(admission: &Admission<'_>) -> Verdict {
    let Admission { engine, intent, .. } = admission;
    // During DEBUG RELOAD requests wait, so they see the complete data from before or after it.
    if engine.persistence.loading().is_none() || engine.pause.is_for(PausePurpose::Reload) {
        return Pass;
    }
    let is_denied = if engine.is_async_loading() {
        // The data served meanwhile is complete, though old.
        intent.has_any(Flag::NoAsyncLoading)
    } else {
        !intent.has_all(Flag::Loading)
    };
    if is_denied { Refuse(Failure::LOADING) } else { Pass }
}

/// Refuses access to the data of a region that may lack writes of its peers. Its replicas, peers and operators are served.
#[inline(always)]
pub(super) fn caught_up(admission: &Admission<'_>) -> Verdict {
    let Admission { engine, row, intent, now, .. } = admission;
    match engine.regions.as_deref() {
        Some(state) if !state.is_serving() && !intent.has_all(Flag::Loading) && !is_administrative(row) => {
            match state.is_catching_up() {
                true => state.holds_requests_until(now.mono).map_or(Refuse(Failure::LOADING), Wait),
                false if engine.config.region.is_enabled() && is_primary(engine) => {
                    state.awaits_writer_until(now.mono).map_or(Pass, Wait)
                }
                false => Pass,
            }
        }
        _ => Pass,
    }
}

#[cold]
fn is_administrative(row: &Row) -> bool {
    row.has(Flag::Admin) && !row.has(Flag::Write)
}

/// A RESP2 client cannot tell a reply from a message, so with subscriptions it gets only messages.
#[inline(always)]
pub(super) fn fit_for_subscriber(admission: &Admission<'_>) -> Verdict {
    let Admission { session, row, .. } = admission;
    let is_refused = session.is_subscriber() && !row.has(Flag::Subscriber);
    if is_refused { Refuse(not_for_subscribers(row.command.name)) } else { Pass }
}

#[cold]
fn not_for_subscribers(name: &str) -> Failure {
    Failure::new(format!(
        "ERR Can't execute '{name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this \
         context"
    ))
}

/// For Redis, a client with MONITOR is a kind of replica. Pauses do not apply to replicas, so such a client
/// must not run commands that a pause delays.
#[inline(always)]
pub(super) fn not_a_monitor(admission: &Admission<'_>) -> Verdict {
    let hears_all = admission.session.monitor || admission.session.role == ClientRole::Replica;
    if hears_all && admission.intent.touches_data() { Refuse(NO_DATA_FOR_REPLICA) } else { Pass }
}

/// Delays a request during a pause.
#[inline(always)]
pub(super) fn unpaused(admission: &Admission<'_>) -> Verdict {
    let &Admission { engine, session, intent, now, .. } = admission;
    let Some((scope, until)) = engine.pause.active(now.mono) else { return Pass };
    let is_paused = scope == PauseScope::All || intent.may_replicate() && !is_hello_during_refusal(admission);
    let is_exempt = session.role == ClientRole::Replica || is_of_proxy(admission.row);
    if is_paused && !is_exempt { Wait(until) } else { Pass }
}

/// The sentinel's order that ends this pause would wait behind its hello message.
#[inline(always)]
fn is_hello_during_refusal(&Admission { engine, row, request, now, .. }: &Admission<'_>) -> bool {
    engine.is_held_for_refusal(now.mono)
        && row.command.name == "publish"
        && request.iter_from(1).next() == Some(seawall_ha::sentinel::HELLO_CHANNEL)
}

#[inline(always)]
pub(super) fn outruns_replicas(admission: &Admission<'_>) -> bool {
    admission.engine.replication.holds_writer(admission.client, admission.now.mono)
        && admission.intent.may_replicate()
        && !admission.is_queued()
}

/// Delays a write until the replicas have caught up.
#[inline(always)]
pub(super) fn wait_for_replicas(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    engine.writers_wait(candidate.client, candidate.now.mono).map_or(Pass, Wait)
}

#[inline(always)]
pub(super) fn is_restore(admission: &Admission<'_>) -> bool {
    admission.row.has(Flag::Restores) && !admission.is_queued()
}

/// Decodes a slice of a large payload of RESTORE, and delays the request until all is decoded.
#[inline(always)]
pub(super) fn decode_payload(engine: &mut Engine, candidate: Candidate<'_>, _: Place) -> Verdict {
    if engine.prepare_restore(candidate.client, candidate.request) { Pass } else { Wait(candidate.now.mono) }
}
