//! The checks that a request must pass before its command runs.
//!
//! `Engine::admit` calls them in Redis's order, which decides which of several errors a client gets. The commands
//! of a transaction or script, and requests of blocked clients that run again, have passed most gates before.
//! `Engine::admit_nested`, `check_from_script` and `admit_again` call those that still apply.
//!
//! A gate only reads its [`Admission`]. What a request may do comes from `admission.intent`, not from the
//! command's flags, since EXEC and scripts do more than their flags say. `Command::keys_of` finds the
//! request's keys, and what it does with each. It costs nothing until a gate calls it.
//!
//! To add a gate, write its function here and call it at its place in these functions. If it looks at more
//! than whether a plain request reads or writes, `pipeline.rs` must call it too.

use seawall_base::protocol::reply::Version;
use seawall_base::protocol::request::Request;
use seawall_base::time::{Monotonic, Now};

use super::running::{Running, Source};
use crate::clients::client::{ClientRole, SessionHandle};
use crate::clients::session::Session;
use crate::command::Flag;
use crate::command::command_flags::Intent;
use crate::command::failure::Failure;
use crate::command::table::{CommandTable, Row};
use crate::{Engine, PausePurpose, Prepared};

pub(crate) const READ_ONLY: Failure = Failure::fixed("READONLY You can't write against a read only replica.");
pub(crate) const MASTER_DOWN: Failure =
    Failure::fixed("MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.");
const DEBUG_REFUSED: Failure = Failure::fixed(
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

/// A request at the gates.
///
/// It is borrowed and lives in registers as long as all gates are inlined. So cold functions get the parts
/// that they need, not the whole.
pub(crate) struct Admission<'a> {
    pub engine: &'a Engine,
    pub client: SessionHandle,
    pub session: &'a Session,
    pub row: &'a Row,
    pub request: Request<'a>,
    pub prepared: Prepared,
    /// What the request may do, including the commands that it runs.
    pub intent: Intent,
    pub now: Now,
}

impl<'a> Admission<'a> {
    /// A request that is judged by the flags of its own command.
    #[inline]
    pub fn new(
        engine: &'a Engine,
        client: SessionHandle,
        row: &'a Row,
        (request, prepared): (Request<'a>, Prepared),
        now: Now,
    ) -> Admission<'a> {
        let (session, intent) = (&engine.sessions[client], Intent::of(row.flags));
        Admission { engine, client, session, row, request, prepared, intent, now }
    }

    /// The request as one that may run.
    #[inline]
    pub fn running(&self, version: Version, source: Source) -> Running {
        Running::new(self.client, self.row.command, self.prepared, version, source)
    }
}

/// The first check of all: refuses unknown commands and wrong numbers of arguments.
#[inline(always)]
pub(crate) fn resolve<'t>(
    table: &'t CommandTable,
    prepared: Prepared,
    request: Request<'_>,
) -> Result<&'t Row, Failure> {
    let Some(id) = prepared.command else {
        return Err(unknown_command(request));
    };
    let row = table.row(id);
    if !row.subcommands.is_empty() && request.len() > 1 {
        return Err(unknown_subcommand(row, request));
    }
    if !row.arguments.contains(&request.len()) {
        return Err(Failure::arity(row.command.name));
    }
    Ok(row)
}

/// Refuses DEBUG and the like, unless `enable-debug-command` allows them.
#[inline]
pub(crate) fn protected(admission: &Admission<'_>) -> Result<(), Failure> {
    let Admission { engine, session, row, .. } = admission;
    if row.has(Flag::Protected) && !engine.debug_allowed(session) { Err(DEBUG_REFUSED) } else { Ok(()) }
}

/// Refuses clients that have to authenticate first.
#[inline]
pub(crate) fn authenticated(admission: &Admission<'_>) -> Result<(), Failure> {
    let Admission { engine, session, row, .. } = admission;
    let is_refused = engine.must_authenticate(session) && !row.has(Flag::NoAuth);
    if is_refused { Err(Failure::NO_AUTH) } else { Ok(()) }
}

/// Refuses commands that must not be queued, if the client is in a transaction.
#[inline]
pub(crate) fn allowed_in_transaction(admission: &Admission<'_>) -> Result<(), Failure> {
    let Admission { session, row, intent, .. } = admission;
    // MULTI and WATCH have error messages of their own for this case.
    let Some(transaction) = session.transaction.as_ref().filter(|_| !row.has(Flag::Unqueued)) else {
        return Ok(());
    };
    if transaction.intent().has_any(Flag::Migrates) && intent.may_replicate() && !row.has(Flag::Migrates) {
        return Err(AFTER_MIGRATE);
    }
    if row.has(Flag::NoMulti) { Err(NOT_IN_TRANSACTION) } else { Ok(()) }
}

/// Whether the request would write a key that MIGRATE is sending.
#[inline]
pub(crate) fn waits_for_migration(admission: &Admission<'_>) -> bool {
    let &Admission { engine, session, row, request, intent, .. } = admission;
    !engine.migrations.is_empty() && intent.may_replicate() && engine.touches_locked(session, row, request)
}

/// Until when the request waits for a long script of another client, before it is refused
/// (`busy-reply-threshold`).
#[inline]
pub(crate) fn waits_for_script(admission: &Admission<'_>) -> Option<Monotonic> {
    if !is_stopped_by_script(admission) {
        return None;
    }
    admission.engine.while_script_runs(admission.row, admission.now).ok().flatten()
}

/// Refuses most commands while a script runs that has exceeded `busy-reply-threshold`.
#[inline]
fn no_script_runs(admission: &Admission<'_>) -> Result<(), Failure> {
    if is_stopped_by_script(admission) {
        admission.engine.while_script_runs(admission.row, admission.now)?;
    }
    Ok(())
}

/// A replica's requests do not touch data. They must not be refused either, since an unexpected reply would
/// break the link.
#[inline]
fn is_stopped_by_script(admission: &Admission<'_>) -> bool {
    admission.engine.is_script_suspended() && admission.session.role != ClientRole::Replica
}

/// The checks that depend on the state of the node, and on what the client is. Memory comes before them.
#[inline]
pub(crate) fn allowed_by_state(admission: &Admission<'_>) -> Result<(), Failure> {
    saved(admission)?;
    replicated(admission)?;
    writable(admission)?;
    fit_for_subscriber(admission)?;
    fresh(admission)?;
    loaded(admission)?;
    no_script_runs(admission)?;
    not_a_monitor(admission)
}

/// Refuses writes if the node cannot save (`stop-writes-on-bgsave-error`). PING fails too, so that monitoring
/// notices.
#[inline]
fn saved(admission: &Admission<'_>) -> Result<(), Failure> {
    match disk_failure(admission.engine) {
        Some(failure) if admission.intent.writes() || admission.row.command.name == "ping" => Err(failure),
        _ => Ok(()),
    }
}

/// Refuses writes if too few replicas are up to date (`min-replicas-to-write`).
#[inline]
fn replicated(admission: &Admission<'_>) -> Result<(), Failure> {
    match too_few_replicas(admission.engine, admission.now.mono) {
        Some(failure) if admission.intent.writes() => Err(failure),
        _ => Ok(()),
    }
}

/// Refuses writes on a read-only replica.
#[inline]
fn writable(admission: &Admission<'_>) -> Result<(), Failure> {
    if admission.intent.writes() && admission.engine.is_read_only() { Err(READ_ONLY) } else { Ok(()) }
}

/// Why a script may not write in the current state of the node. These are the checks that a writing command
/// has to pass.
#[inline]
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
#[inline]
fn fresh(admission: &Admission<'_>) -> Result<(), Failure> {
    let is_refused = admission.engine.is_master_down() && !admission.intent.has_all(Flag::Stale);
    if is_refused { Err(MASTER_DOWN) } else { Ok(()) }
}

/// The error if writes could not be made durable.
#[inline]
fn disk_failure(engine: &Engine) -> Option<Failure> {
    let config = &engine.config;
    if engine.persistence.has_failed() && config.stop_writes_on_bgsave_error && !config.save.0.is_empty() {
        return Some(SAVE_FAILED);
    }
    let error = engine.aof.policy.refusal()?;
    Some(Failure::new(format!("MISCONF Errors writing to the AOF file: {error}")))
}

/// Refuses access to data that is being loaded.
#[inline]
fn loaded(admission: &Admission<'_>) -> Result<(), Failure> {
    let Admission { engine, intent, .. } = admission;
    // During DEBUG RELOAD requests wait, so they see the complete data from before or after it.
    if engine.persistence.loading().is_none() || engine.pause.is_for(PausePurpose::Reload) {
        return Ok(());
    }
    let is_denied = if engine.is_async_loading() {
        // The data served meanwhile is complete, though old.
        intent.has_any(Flag::NoAsyncLoading)
    } else {
        !intent.has_all(Flag::Loading)
    };
    if is_denied { Err(Failure::LOADING) } else { Ok(()) }
}

/// A RESP2 client cannot tell a reply from a message, so with subscriptions it gets only messages.
#[inline]
fn fit_for_subscriber(admission: &Admission<'_>) -> Result<(), Failure> {
    let Admission { session, row, .. } = admission;
    let is_refused = session.is_subscriber() && !row.has(Flag::Subscriber);
    if is_refused { Err(not_for_subscribers(row.command.name)) } else { Ok(()) }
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
#[inline]
fn not_a_monitor(admission: &Admission<'_>) -> Result<(), Failure> {
    let hears_all = admission.session.monitor || admission.session.role == ClientRole::Replica;
    if hears_all && admission.intent.touches_data() { Err(NO_DATA_FOR_REPLICA) } else { Ok(()) }
}

/// How many bytes of a request an error message repeats at most.
const ECHO_BYTES_MAX: usize = 128;

/// The error for an unknown command. It repeats the request's words without escaping them.
#[cold]
fn unknown_command(request: Request<'_>) -> Failure {
    fn push<'a>(text: &mut Vec<u8>, word: &'a [u8], room: usize) -> &'a [u8] {
        let shown = &word[..word.len().min(room)];
        text.extend_from_slice(shown);
        shown
    }
    let mut text = b"ERR unknown command '".to_vec();
    push(&mut text, request.arg(0), ECHO_BYTES_MAX);
    text.extend_from_slice(b"', with args beginning with: ");
    let mut room = ECHO_BYTES_MAX;
    for word in request.iter().skip(1) {
        text.push(b'\'');
        let shown = push(&mut text, word, room);
        text.extend_from_slice(b"' ");
        // Quotes and blanks count as well.
        room = room.saturating_sub(shown.len() + 3);
        if room == 0 {
            break;
        }
    }
    Failure::new(text)
}

#[cold]
fn unknown_subcommand(row: &Row, request: Request<'_>) -> Failure {
    let word = request.arg(1);
    let name = row.command.name.to_ascii_uppercase();
    let mut text = b"ERR unknown subcommand '".to_vec();
    text.extend_from_slice(&word[..word.len().min(ECHO_BYTES_MAX)]);
    text.extend_from_slice(format!("'. Try {name} HELP.").as_bytes());
    Failure::new(text)
}

/// Whether the client sends HTTP. It is disconnected without a reply, so that a browser cannot be tricked
/// into sending commands.
pub(crate) fn is_http(request: Request<'_>) -> bool {
    let name = request.arg(0);
    name.eq_ignore_ascii_case(b"post") || name.eq_ignore_ascii_case(b"host:")
}
