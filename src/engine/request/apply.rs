//! Applies commands that have already happened: from the AOF, or from the replication stream of this node's
//! primary.
//!
//! They are found by their original names, since `rename-command` is only for clients. No rule that protects
//! a node from its clients applies to them: not those on memory, replicas and read-only data, not the limits
//! for expiry times and string lengths, and not a script's flags and time slices.
//!
//! Nothing expires while they are applied: the stream says when a key is deleted.
//!
//! Each of these commands has succeeded where it came from. If one fails here, the data differs or the
//! command is unknown. Nothing after it may be applied then, and [`Unapplied`] contains the reason. Only
//! commands that provably changed nothing may fail:
//!
//! - Commands that never change data.
//! - Commands of modules that Redis replicates although they have failed, such as BF.ADD on a full filter.
//! - Scripts, which Redis up to version 6 replicates as a whole. If a script has written and then fails, it
//!   did the same where it came from. But if it met something that depends on the node and not on the data,
//!   such as an unknown command, it may not fail.
//! - Commands that change only the state of a module, such as an index that cannot be served here. They are skipped with
//!   a warning, as in an RDB file.
//!
//! A loaded module may change values without replicating that, so a later command can fail on the copy. With such a
//! module, a known command that fails is skipped and counted, as in Redis. A group promises equal data, and does not skip.

use std::fmt;

use seawall_base::protocol::client::{DecodeLimits, Decoder, Value, encode};
use seawall_base::protocol::reply::Version;
use seawall_base::protocol::request::{Batch, Request};
use seawall_base::text::quote::write_quoted;
use seawall_base::time::{Now, UnixTime};

use super::executed::Count;
use super::gates;
use super::prepared::CommandId;
use super::running::{Running, Source};
use crate::changes::batch::{Origin, in_batch};
use crate::clients::session::SessionHandle;
use crate::command::table::Row;
use crate::command::{Flag, Group};
use crate::flex::batch;
use crate::{Engine, Failure, Flow, Prepared};

/// How much of a command an error message repeats, in bytes.
const SHOWN_BYTES_MAX: usize = 256;
const UNKNOWN: Failure = Failure::fixed("ERR unknown command");
const NOT_REPEATED: Failure = Failure::fixed("ERR not a command that can come from an AOF or a primary");

/// Commands whose replies have no fixed order. Redis up to version 6 replicates scripts as a whole, and sorts
/// these replies for them.
const SORTED: [&str; 7] = ["hkeys", "hvals", "keys", "sdiff", "sinter", "smembers", "sunion"];

/// Why a command that has already happened cannot be applied here. The text is one line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Unapplied {
    command: String,
    error: String,
    /// The command was not run, since this version does not know it or this form of it. The data is
    /// unchanged.
    pub is_unknown: bool,
    /// The command selects a database. Without it, what follows would go to another database.
    pub misplaces: bool,
    /// The command may have failed only because a loaded module has not replicated all that it did.
    is_tolerated: bool,
}

impl fmt::Display for Unapplied {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Unapplied { command, error, .. } = self;
        write!(f, "'{command}' cannot be applied: {error}")
    }
}

impl Engine {
    /// Whether the current command has already happened: it comes from the AOF or the primary.
    #[inline]
    pub fn is_applying(&self) -> bool {
        self.persistence.replaying().is_some()
    }

    /// [`Engine::prepare`] for a command that has already happened.
    pub fn prepare_applied(&self, db: usize, request: Request<'_>) -> Prepared {
        self.prepare_found(self.table.find_original(request.arg(0)), db, request)
    }

    /// [`Engine::prepare_all`] for the first `count` commands of a batch, which have already happened.
    pub fn prepare_all_applied(
        &self,
        db: usize,
        (batch, count, input): (&Batch, usize, &[u8]),
        prepared: &mut Vec<Prepared>,
    ) {
        self.prepare_all_found(|name| self.table.find_original(name), db, (batch, count, input), prepared);
    }

    /// Checks whether a command that has already happened can be run here.
    pub fn check_applied(&self, request: Request<'_>, prepared: Prepared) -> Result<(), Unapplied> {
        self.check_known(request, prepared)
            .or_else(|it| if self.state().may_skip(request) || it.is_tolerated { Ok(()) } else { Err(it) })
    }

    #[inline]
    pub(crate) fn check_known(&self, request: Request<'_>, prepared: Prepared) -> Result<(), Unapplied> {
        let refused = match gates::resolve(&self.table, prepared, request) {
            Ok(row)
                if row.has(Flag::Admin)
                    && !row.has(Flag::Write)
                    && !is_for_cluster(row)
                    && !row.command.is_loaded() =>
            {
                NOT_REPEATED
            }
            Ok(_) => return Ok(()),
            Err(_) if prepared.command.is_none() => UNKNOWN,
            Err(failure) => failure,
        };
        Err(self.unapplied(request, &refused, true))
    }

    /// Prepares and applies a command that has already happened ([`Engine::apply`]).
    pub fn replay(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        out: &mut Vec<u8>,
        now: Now,
    ) -> Result<(), Unapplied> {
        let prepared = self.prepare_applied(self.sessions[client].db, request);
        self.apply_request(client, request, prepared, out, now).1
    }

    /// [`Engine::apply`] that also returns how the command counts, for `count_request`.
    #[doc(hidden)]
    pub fn apply_request(
        &mut self,
        client: SessionHandle,
        request: Request<'_>,
        prepared: Prepared,
        out: &mut Vec<u8>,
        now: Now,
    ) -> (Count, Result<(), Unapplied>) {
        if let Err(unapplied) = self.check_known(request, prepared) {
            self.count_rejected(prepared, &UNKNOWN);
            return (Count::REFUSED, self.skip_if_allowed(request, unapplied));
        }
        let Some(id) = prepared.command.filter(|_| !self.apply_if_note(request, now)) else {
            return (Count::Now { reply_bytes: 0 }, Ok(()));
        };
        batch::prepare_applied(self, client, (request, prepared));
        let (version, source) = (Version::Resp2, Source::Client);
        // No key has expired at this time.
        let at = Now { mono: now.mono, wall: UnixTime(0) };
        let (start, changes) = (out.len(), self.changes);
        self.count_indirect(client);
        self.nesting += 1;
        // Within a batch of the primary, that is the origin.
        let origin = if self.transfer.is_importing { Origin::Import } else { Origin::Load };
        let running = Running { client, id, key: prepared.key, version, source };
        let executed = in_batch(self, origin, now, |engine| {
            let executed = engine.execute(request, running, out, at);
            crate::host::events::settle(engine);
            executed
        });
        self.nesting -= 1;
        let has_changed = self.changes != changes;
        (executed.count, self.check_outcome((request, id), executed.into_flow(), &out[start..], has_changed))
    }

    /// Fails if an applied command has not done here what it did at first, as far as its flow and its reply tell.
    #[inline(always)]
    fn check_outcome(
        &mut self,
        (request, id): (Request<'_>, CommandId),
        flow: Flow,
        reply: &[u8],
        has_changed: bool,
    ) -> Result<(), Unapplied> {
        let trace = std::mem::take(&mut self.following.script);
        if let Some((inner, failure)) = trace.obstacle {
            let error = Failure::new([b"in it, '", inner.as_bytes(), b"' failed: ", failure.text()].concat());
            return Err(self.unapplied(request, &error, false));
        }
        if !matches!(flow, Flow::Continue | Flow::Blocked) {
            return Err(self.unapplied(request, &NOT_REPEATED, false));
        }
        let Some(error) = reply.strip_prefix(b"-") else { return Ok(()) };
        let has_changed = has_changed || trace.has_published;
        if may_fail(self.table.row(id), has_changed) {
            return Ok(());
        }
        let unapplied = self.unapplied(request, &Failure::new(error.trim_ascii_end()), false);
        // Modules replicate commands that fail, and Redis goes on. A group does if the command has again replicated.
        if self.table.row(id).command.is_loaded() && (has_changed || !self.has_group_log()) {
            tracing::warn!("A command of a module has failed: {unapplied}");
            self.stats.private.failed_applied_commands += 1;
            return Ok(());
        }
        if has_changed && !unapplied.is_tolerated {
            return Err(unapplied);
        }
        self.skip_if_allowed(request, unapplied)
    }

    #[cold]
    fn skip_if_allowed(&mut self, request: Request<'_>, unapplied: Unapplied) -> Result<(), Unapplied> {
        if !self.state().may_skip(request) {
            if !unapplied.is_tolerated {
                return Err(unapplied);
            }
            self.stats.private.failed_applied_commands += 1;
            self.lose_exactness();
        }
        tracing::warn!("'{}' is skipped: {}", unapplied.command, unapplied.error);
        Ok(())
    }

    #[cold]
    fn unapplied(&self, request: Request<'_>, failure: &Failure, is_unknown: bool) -> Unapplied {
        // An error may repeat arguments.
        let is_hidden = self.config.hide_user_data_from_log;
        let mut error = one_line(if is_hidden { failure.code().as_bytes() } else { failure.text() });
        if failure.text().ends_with(Failure::DB_INDEX.text()) {
            let databases = self.keyspace.databases.len();
            let name = if self.cluster.is_some() { "cluster-databases" } else { "databases" };
            error.push_str(&format!(" ({name} is set to {databases}, increase it)"));
        }
        let misplaces = request.name().eq_ignore_ascii_case(b"select");
        let may_differ = !self.hosting.loaded().is_empty() && !self.has_group_log();
        let is_tolerated = may_differ && !misplaces && self.table.find_original(request.arg(0)).is_some();
        Unapplied { command: self.shown_in_log(request), error, is_unknown, misplaces, is_tolerated }
    }

    fn shown_in_log(&self, request: Request<'_>) -> String {
        match self.config.hide_user_data_from_log {
            true => format!("{} *redacted*", request.name()[..request.name().len().min(32)].escape_ascii()),
            false => shown(request),
        }
    }

    /// Notes a command that an applied script has called, and its reply.
    pub(crate) fn note_script_call(&mut self, request: Request<'_>, prepared: Prepared, reply: &mut Vec<u8>) {
        let row = prepared.command.map(|id| self.table.row(id));
        if row.is_some_and(|row| SORTED.contains(&row.command.name)) {
            sort(reply);
        }
        let is_out_of_range =
            reply.strip_prefix(b"-").is_some_and(|error| error.starts_with(Failure::DB_INDEX.text()));
        let failure = match row {
            None => UNKNOWN,
            Some(_) if is_out_of_range => Failure::DB_INDEX,
            Some(row) => {
                self.following.script.has_published |= row.has(Flag::PubSub);
                return;
            }
        };
        let command = self.shown_in_log(request);
        self.following.script.obstacle.get_or_insert((command, failure));
    }
}

/// Whether a command may fail, because it failed in the same way where it came from, or changed nothing
/// there.
fn may_fail(row: &Row, has_changed: bool) -> bool {
    let runs_script = row.command.group == Group::Scripting && !row.has(Flag::Write);
    let is_harmless = row.has(Flag::FailsInStream) && !has_changed;
    is_harmless
        || row.has(Flag::ReadOnly)
        || row.has(Flag::PubSub)
        || is_for_cluster(row)
        || runs_script && has_changed
}

/// Whether a primary in a cluster sends this command to its replicas. It changes no data.
fn is_for_cluster(row: &Row) -> bool {
    matches!(row.command.name, "cluster|setslot" | "cluster|failover" | "cluster|syncslots")
}

/// A command as one line, cut off if it is too long. Words with special characters are quoted.
fn shown(request: Request<'_>) -> String {
    let mut line = Vec::new();
    for word in request.iter() {
        if line.len() >= SHOWN_BYTES_MAX {
            line.extend_from_slice(b" ...");
            break;
        }
        if !line.is_empty() {
            line.push(b' ');
        }
        let part = &word[..word.len().min(SHOWN_BYTES_MAX - line.len().min(SHOWN_BYTES_MAX - 1))];
        if !part.is_empty() && part.iter().all(u8::is_ascii_graphic) {
            line.extend_from_slice(part);
        } else {
            write_quoted(&mut line, part);
        }
        if part.len() < word.len() {
            line.extend_from_slice(b"...");
        }
    }
    String::from_utf8_lossy(&line).into_owned()
}

/// Sorts the strings of an encoded array. Any other reply stays as it is.
fn sort(reply: &mut Vec<u8>) {
    let mut decoder = Decoder::new(DecodeLimits::default());
    decoder.feed(reply);
    let Ok(Some(Value::Array(mut values))) = decoder.next() else { return };
    if values.iter().all(|value| matches!(value, Value::Bulk(_))) {
        values.sort_by(|a, b| a.as_bytes().cmp(&b.as_bytes()));
        let words: Vec<&[u8]> = values.iter().filter_map(Value::as_bytes).collect();
        reply.clear();
        encode(reply, &words);
    }
}

/// The error as one line. It may repeat arguments, which can contain any bytes.
fn one_line(text: &[u8]) -> String {
    String::from_utf8_lossy(text).chars().map(|c| if c.is_control() { ' ' } else { c }).collect()
}
