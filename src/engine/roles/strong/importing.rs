//! The target of a move: answers the requests of the source.

use std::hash::{Hash, Hasher};

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_ha::cluster::NodeId;
use seawall_ha::shard::{Checksum, Job, Move, Record, Request, Stage, Target};
use siphasher::sip::SipHasher13;

use super::disks;
use super::state::Import;
use crate::roles::transfer::{Imported, Importer, Peer};
use crate::session::SessionHandle;
use crate::{Engine, Failure};

/// An import ends if its source is silent for this many times `group-timeout`.
const SILENT_TIMEOUTS: u32 = 4;

/// What the source says of a move before it sends keys.
#[derive(Clone, Copy, Debug)]
pub struct ImportTerms {
    /// The job's name in the list of jobs.
    pub name: NodeId,
    /// The memory that the keys take at the source.
    pub bytes: usize,
    /// The checksum of the source's function libraries, or 0 without any.
    pub functions: u64,
}

impl Import {
    fn new(moved: &Move, now: Now) -> Import {
        Import {
            importer: Importer::new(moved.slots.clone(), Peer::Seawall),
            checksum: Checksum::default(),
            heard_at: now.mono,
        }
    }
}

#[doc(hidden)]
impl Engine {
    /// At the source: the terms of its move.
    pub fn import_terms(&self, moved: &Move) -> ImportTerms {
        let name = self.strong.primary.job_name.unwrap_or(moved.source);
        ImportTerms {
            name,
            bytes: self.size_of_slots(&moved.slots).bytes,
            functions: self.checksum_of_functions(),
        }
    }

    /// 0 without any library.
    pub fn checksum_of_functions(&self) -> u64 {
        let mut hasher = SipHasher13::new();
        self.scripts.libraries().iter().for_each(|(_, library)| u8::hash_slice(&library.text, &mut hasher));
        if self.scripts.libraries().is_empty() { 0 } else { hasher.finish() }
    }

    /// SHARD IMPORT.
    pub fn begin_shard_import(
        &mut self,
        client: SessionHandle,
        moved: &Move,
        terms: ImportTerms,
        now: Now,
    ) -> Result<(), Failure> {
        self.own_shard()?;
        self.check_terms(terms)?;
        self.answer_source(client, Request::Import, moved, now)?;
        self.drop_stale_definitions(now);
        self.list_job(terms.name, &Job { stage: Stage::Importing, moved: moved.clone() }, now);
        self.strong.primary.import = Some(Import::new(moved, now));
        Ok(())
    }

    fn check_terms(&self, ImportTerms { bytes, functions, .. }: ImportTerms) -> Result<(), Failure> {
        self.check_same_functions(functions)?;
        if !self.has_room_for_import(bytes) {
            return Err(Failure::new(format!(
                "OOM The target has no room for {bytes} bytes below its maxmemory."
            )));
        }
        disks::check_writable(self)?;
        if bytes == 0 { Ok(()) } else { disks::check_room(self) }
    }

    /// Refuses a source whose function libraries have this checksum, if it has any and they are not those of this shard.
    pub fn check_same_functions(&self, theirs: u64) -> Result<(), Failure> {
        let error = "ERR The two shards have different functions. Load the same libraries at both.";
        if theirs == 0 || theirs == self.checksum_of_functions() {
            Ok(())
        } else {
            Err(Failure::fixed(error))
        }
    }

    /// SHARD DATA. False if its slice has ended, and the request has to run again.
    pub fn import_shard_data(
        &mut self,
        client: SessionHandle,
        bytes: &[u8],
        now: Now,
    ) -> Result<bool, Failure> {
        let mut import = self.take_import(client, now)?;
        let bytes = if import.importer.has_more() { b"" } else { bytes };
        (import.checksum, import.heard_at) = (import.checksum.with(bytes), now.mono);
        let applied = self.apply_import(&mut import.importer, client, bytes, now);
        self.strong.primary.import = Some(import);
        self.update_shard_job(|job| job.heard_at = now.wall);
        applied.inspect_err(|failure| self.abandon_import(&failure.to_string(), now))
    }

    fn take_import(&mut self, client: SessionHandle, now: Now) -> Result<Import, Failure> {
        let moved = self.strong.primary.target.import_of(self.own_shard()?, self.sessions[client].id);
        let moved = moved.ok_or(Failure::fixed(Target::NO_IMPORT))?;
        let resumed = injected!("import-survives-failover").then(|| Import::new(moved, now));
        self.strong.primary.import.take().or(resumed).ok_or(Failure::fixed(Target::NO_IMPORT))
    }

    fn apply_import(
        &mut self,
        importer: &mut Importer,
        client: SessionHandle,
        bytes: &[u8],
        now: Now,
    ) -> Result<bool, Failure> {
        disks::check_writable(self)?;
        if !bytes.is_empty() {
            disks::check_room(self)?;
        }
        match self.import_bytes(importer, client, bytes, now) {
            Ok(Imported::All) => Ok(true),
            Ok(Imported::More) => Ok(false),
            Ok(Imported::Other(_)) => Err(Failure::fixed("ERR The source has sent a command without keys.")),
            Err(why) => Err(Failure::new(format!("ERR {why}"))),
        }
    }

    /// SHARD SEAL, with the source's number of keys and its checksum of all that it has sent.
    pub fn seal_shard_import(
        &mut self,
        client: SessionHandle,
        moved: &Move,
        sent: (usize, Checksum),
        now: Now,
    ) -> Result<(), Failure> {
        let import = self.take_import(client, now)?;
        let keys = self.size_of_slots(&moved.slots).keys;
        let is_whole = (keys, import.checksum) == sent && import.importer.pending_bytes() == 0;
        let sealed = match is_whole || injected!("import-survives-failover") {
            true => {
                let fits = if keys == 0 { Ok(()) } else { disks::check_room(self) };
                fits.and_then(|()| self.answer_source(client, Request::Seal, moved, now))
            }
            false => {
                Err(Failure::new(format!("ERR The target's {keys} keys are not the source's {}.", sent.0)))
            }
        };
        sealed.inspect_err(|failure| self.abandon_import(&failure.to_string(), now))
    }

    /// Adds the record for a request of the source.
    pub fn answer_source(
        &mut self,
        client: SessionHandle,
        request: Request,
        moved: &Move,
        now: Now,
    ) -> Result<(), Failure> {
        let (state, session) = (self.own_shard()?.clone(), &mut self.sessions[client]);
        let record = self
            .strong
            .primary
            .target
            .on_request(&state, session.id, request, moved)
            .map_err(Failure::fixed)?;
        if !request.awaits_commit() {
            session.inspections = session.commands;
        }
        sometimes!("shard: target imports", request == Request::Import);
        sometimes!("shard: target seals", request == Request::Seal);
        sometimes!("shard: target takes", record == Some(Record::Take));
        sometimes!("shard: TAKE comes again", record.is_none());
        sometimes!(
            "shard: target drops a sealed import",
            request == Request::Drop && state.move_at(Stage::Sealed) == Some(moved)
        );
        record.iter().for_each(|record| self.add_record(record, now));
        Ok(())
    }

    /// Ends an import whose connection has ended or is silent, or that an operator has cancelled.
    pub(super) fn end_abandoned_import(&mut self, now: Now) {
        let (primary, longest) = (&self.strong.primary, self.shard_timeout() * SILENT_TIMEOUTS);
        let is_silent = primary.import.as_ref().is_some_and(|import| now.mono - import.heard_at > longest);
        let is_cancelled =
            primary.job_name.and_then(|name| self.slot_jobs.get(name)).is_some_and(|job| job.is_cancelled);
        if is_silent
            || is_cancelled
            || primary.target.connection.and_then(|id| self.sessions.find(id)).is_none()
        {
            self.abandon_import("The connection to the source has ended.", now);
        }
    }

    fn abandon_import(&mut self, why: &str, now: Now) {
        self.strong.primary.target.connection = None;
        if let Some(record) = self.strong.state().and_then(|state| self.strong.primary.target.next(state)) {
            sometimes!("shard: target gives an import up");
            self.update_shard_job(|job| job.message = why.to_owned());
            self.add_record(&record, now);
        }
    }
}
