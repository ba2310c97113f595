//! Applies what a source exports.
//!
//! The commands run like those of a primary at its replica: nothing expires, and no limit for clients holds. But this
//! node is a primary, so their effects go to its own AOF and replicas. A source can only write keys of the job's slots,
//! and change the state of a module: Redis 8 sends its indexes and dictionaries before the keys.

use std::time::Duration;

use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_base::time::{Monotonic, Now};
use seawall_base::{injected, sometimes, tuned};
use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::SlotSet;
use seawall_ha::replication::{Batches, Span};

use super::importer::Importer;
use crate::changes::batch::in_own_batch;
use crate::clients::session::SessionHandle;
use crate::command::Flag;
use crate::command::command_flags::Intent;
use crate::command::table::Row;
use crate::feed::moving::{IMPORT, import};
use crate::request::gates::writes_refused;
use crate::roles::migration::Decoding;
use crate::triggers::guards::check_demand;
use crate::{Engine, Prepared};

/// The number of requests whose keys are looked up together.
const BATCH_MAX: usize = 64;
/// After this time other tasks run. A few bytes of changes can take long, as ZUNIONSTORE does.
const SLICE_MICROS: u64 = 1000;
/// An import leaves this part of `maxmemory` free, but no more bytes than these, so that its buffers evict no key.
const MARGIN_DIVISOR: usize = 32;
const MARGIN_BYTES_MAX: usize = 4 << 20;

const NO_ROOM: &str = "OOM the slots do not fit below 'maxmemory' at the target";

/// Where [`Engine::import_bytes`] has stopped.
#[derive(Debug)]
pub enum Imported {
    /// All complete commands are applied.
    All,
    /// The slice has ended, a large value is being decoded, or the disk is needed. Let other tasks run, and call again without input.
    More,
    /// A command without keys, which the caller has to handle. Then call again without input.
    Other(OwnedRequest),
}

/// What an import does with a command.
#[derive(PartialEq, Eq)]
enum Kind {
    Applied,
    Skipped,
    Other,
}

/// What applying a command needs.
struct Applying<'a> {
    engine: &'a mut Engine,
    slots: &'a SlotSet,
    decoding: &'a mut Decoding,
    client: SessionHandle,
    reply: Vec<u8>,
    now: Now,
    /// By the stopwatch.
    slice_end: Monotonic,
}

#[doc(hidden)]
impl Engine {
    /// Whether this many more bytes fit below `maxmemory`, or into the file of cold values, without evicting keys.
    pub fn has_room_for_import(&self, bytes: usize) -> bool {
        let limit = self.config.maxmemory_bytes as usize;
        let used = || self.used_memory().saturating_sub(self.memory_not_evictable() + self.unfreed_bytes());
        let fits =
            |bytes| used().saturating_add(bytes) <= limit - (limit / MARGIN_DIVISOR).min(MARGIN_BYTES_MAX);
        let file_bytes = self.file_room_bytes();
        limit == 0 || fits(bytes.saturating_sub(file_bytes)) || self.can_spill() && bytes <= file_bytes
    }

    /// Call it when `maxmemory` is exceeded. True if an import ends for that, so that no key has to be evicted.
    pub(crate) fn fail_imports_for_memory(&mut self) -> bool {
        self.slot_jobs.fail_imports(NO_ROOM)
    }

    /// Call it before an import from a Seawall, which sends its search indexes. A shard without slots misses FLUSHALL,
    /// and would spread its old indexes again.
    pub(crate) fn drop_stale_definitions(&mut self, now: Now) {
        let is_idle =
            self.routes().is_some_and(|routes| routes.slots().is_empty()) && !self.imports.has_jobs();
        if is_idle && self.keyspace.is_empty() && self.has_state() {
            self.clear_database(0, now);
            in_own_batch(self, |engine| engine.effects.push(0, &[b"FLUSHDB"]));
        }
    }

    /// Applies a command of the source. After an error the job must end.
    pub fn import_request(
        &mut self,
        importer: &mut Importer,
        client: SessionHandle,
        request: Request<'_>,
        now: Now,
    ) -> Result<(), String> {
        let prepared = self.prepare_applied(importer.db, request);
        self.with_import(importer, client, now, |applying, _| applying.command(request, prepared))
    }

    /// Applies bytes of the source, which may be cut anywhere. After an error the job must end.
    pub fn import_bytes(
        &mut self,
        importer: &mut Importer,
        client: SessionHandle,
        input: &[u8],
        now: Now,
    ) -> Result<Imported, String> {
        // The rest of an argument mostly completes a command that was cut. What follows then needs no copy.
        let (head, tail) = input.split_at(importer.batches.needs(&importer.pending).min(input.len()));
        if head.is_empty() {
            return self.import_piece(importer, client, tail, now);
        }
        match self.import_piece(importer, client, head, now)? {
            Imported::All => self.import_piece(importer, client, tail, now),
            stop => {
                importer.pending.extend_from_slice(tail);
                Ok(stop)
            }
        }
    }

    fn import_piece(
        &mut self,
        importer: &mut Importer,
        client: SessionHandle,
        input: &[u8],
        now: Now,
    ) -> Result<Imported, String> {
        let mut pending = std::mem::take(&mut importer.pending);
        let is_direct = pending.is_empty();
        pending.extend_from_slice(if is_direct { &[] } else { input });
        let all = if is_direct { input } else { &pending };
        let (used, stop) =
            self.with_import(importer, client, now, |applying, batches| applying.bytes(batches, all))?;
        importer.pending = if is_direct || used > 0 { all[used..].to_vec() } else { pending };
        importer.has_more = !matches!(stop, Imported::All);
        if self.has_room_for_import(importer.pending.len()) { Ok(stop) } else { Err(NO_ROOM.into()) }
    }

    fn with_import<T>(
        &mut self,
        Importer { slots, source, db, batches, decoding, .. }: &mut Importer,
        client: SessionHandle,
        now: Now,
        work: impl FnOnce(&mut Applying<'_>, &mut Batches) -> Result<T, String>,
    ) -> Result<T, String> {
        self.check_import(now)?;
        let writer = std::mem::replace(&mut self.following.writers.file, *source);
        std::mem::swap(&mut self.sessions[client].db, db);
        self.note_replay(Some(now.wall.millis()));
        self.transfer.is_importing = true;
        let slice_end = (self.stopwatch)() + Duration::from_micros(tuned!(SLICE_MICROS, 1..=50));
        let reply = Vec::new();
        let result =
            work(&mut Applying { engine: self, slots, decoding, client, reply, now, slice_end }, batches);
        self.transfer.is_importing = false;
        self.note_replay(None);
        std::mem::swap(&mut self.sessions[client].db, db);
        (self.following.writers.file, self.sessions[client].restoring) = (writer, None);
        sometimes!("transfer: data are imported", result.is_ok());
        result
    }

    fn check_import(&self, now: Now) -> Result<(), String> {
        if self.replication.is_replica() || self.is_applying() {
            return Err("The target is not a primary".into());
        }
        if crate::host::state::has_types(&self.config) {
            return Err("The target has a module with a data type, so slots move only key by key".into());
        }
        writes_refused(self, now.mono)
            .map_or(Ok(()), |it| Err(String::from_utf8_lossy(it.text()).into_owned()))
    }
}

fn kind_of(engine: &Engine, row: &Row, request: Request<'_>) -> Kind {
    let writes_keys = !row.command.keys.is_empty() && Intent::of(row.flags).may_replicate();
    match row.command.name {
        "ping" | "multi" | "exec" | "publish" | "spublish" => Kind::Skipped,
        _ if writes_keys && !row.has(Flag::RunsScript) && !row.has(Flag::Migrates) => Kind::Applied,
        name if name == "select" || name.eq_ignore_ascii_case("ft._sync") => Kind::Applied,
        _ if engine.state().may_skip(request) => Kind::Applied,
        _ => Kind::Other,
    }
}

impl Applying<'_> {
    /// Also returns the number of bytes that are done with.
    fn bytes(&mut self, batches: &mut Batches, input: &[u8]) -> Result<(usize, Imported), String> {
        let (mut used, mut prepared) = (0, Vec::new());
        loop {
            let rest = &input[used..];
            batches.read(rest, tuned!(BATCH_MAX, 1..=4)).map_err(|it| format!("The source has sent {it}"))?;
            let Some(last) = batches.whole().last() else { return Ok((used, Imported::All)) };
            let db = self.engine.sessions[self.client].db;
            self.engine.prepare_all_applied(db, (batches.requests(), last.requests.end, rest), &mut prepared);
            let (count, stop) =
                self.spans(batches.whole(), |at| (batches.request(at, rest), prepared[at]))?;
            used += batches.pass(count);
            if !matches!(stop, Imported::All) {
                return Ok((used, stop));
            }
        }
    }

    /// Also returns the number of spans that are done with.
    fn spans<'r>(
        &mut self,
        spans: &[Span],
        request_at: impl Fn(usize) -> (Request<'r>, Prepared),
    ) -> Result<(usize, Imported), String> {
        for (count, span) in spans.iter().enumerate() {
            let (first, prepared) = request_at(span.requests.start);
            if prepared
                .command
                .is_some_and(|id| kind_of(self.engine, self.engine.table.row(id), first) == Kind::Other)
            {
                return Ok((count + 1, Imported::Other(first.to_owned())));
            }
            if !self.engine.has_values_for(self.client, span.commands().map(&request_at)) {
                self.engine.fetch_ahead(
                    self.client,
                    spans[count + 1..].iter().flat_map(Span::commands).map(&request_at),
                );
                return Ok((count, Imported::More));
            }
            if !self.engine.decode_for(self.decoding, self.client, (first, prepared)) {
                return Ok((count, Imported::More));
            }
            span.commands()
                .map(&request_at)
                .try_for_each(|(request, prepared)| self.command(request, prepared))?;
            if (self.engine.stopwatch)() > self.slice_end && !injected!("import-without-slices") {
                sometimes!("transfer: slice of an import ends by time");
                return Ok((count + 1, Imported::More));
            }
        }
        Ok((spans.len(), Imported::All))
    }

    fn command(&mut self, request: Request<'_>, prepared: Prepared) -> Result<(), String> {
        if request.name() == IMPORT {
            return import(self.engine, request, self.now).map_err(String::from);
        }
        self.engine.check_applied(request, prepared).map_err(|it| it.to_string())?;
        let row = self.engine.table.row(prepared.command.ok_or("The source has sent an unknown command")?);
        match kind_of(self.engine, row, request) {
            Kind::Skipped if row.command.name == "ping" => {
                return check_demand(self.engine, request.get(1).unwrap_or_default());
            }
            Kind::Skipped => return Ok(()),
            Kind::Other => return Err(format!("'{}' is not allowed in an import", row.command.name)),
            Kind::Applied => self.check_keys(row, request, prepared)?,
        }
        self.reply.clear();
        self.engine
            .apply(self.client, request, prepared, &mut self.reply, self.now)
            .map_err(|it| it.to_string())?;
        if self.engine.has_room_for_import(0) { Ok(()) } else { Err(NO_ROOM.into()) }
    }

    fn check_keys(&self, row: &Row, request: Request<'_>, prepared: Prepared) -> Result<(), String> {
        let is_foreign = |slot: &u16| !self.slots.contains(*slot);
        let foreign = match prepared.key.filter(|_| row.has_one_key) {
            Some((_, slot)) => Some(slot).filter(is_foreign),
            None => row.command.keys_of(request).map(|(key, _)| hash_slot(key)).find(is_foreign),
        };
        foreign.map_or(Ok(()), |slot| {
            Err(format!("The source has sent a key of slot {slot}, which is not in the job"))
        })
    }
}
