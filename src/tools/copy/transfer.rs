//! Brings named keys of the target to the state that they have at the source. Every write of a key begins here.

use std::collections::BTreeSet;
use std::hash::RandomState;

use super::error::{Error, Result};
use super::opaque::Pair;
use super::plan::{self, Existing, Mode, Route, Tally, key_title};
use super::side::{Side, Update, Written};
use super::types::{GRAPH, graph_refusal};
use super::values::{CLOCK_TOLERANCE_MS, Codec, Comparison, Key, Stored};
use crate::backup::snapshot::limits;
use crate::replies::counted;

pub struct Transfer {
    pub source: Side,
    pub target: Side,
    pub existing: Existing,
    /// Whether the target had keys at the start.
    pub had_keys: bool,
    /// Whether a write was sent to the target, even if no reply has come.
    pub has_sent: bool,
    /// Whether the source may have lost writes that the target has.
    pub is_source_doubted: bool,
    pub written: u64,
    pub deleted: u64,
    pub batches: u64,
    /// What the source has and the target does not get, for the report.
    pub left_out: BTreeSet<String>,
    pub codec: Codec,
    /// The types of loadable modules for which the target has saved other fields than it was given.
    pub unstable_types: BTreeSet<&'static str>,
    batch_keys: usize,
}

impl Transfer {
    pub fn new(source: Side, target: Side, existing: Existing) -> Transfer {
        let (had_keys, has_sent, written, deleted, batches, left_out) = Default::default();
        let codec = Codec::new(limits(), RandomState::new());
        Transfer {
            source,
            target,
            existing,
            had_keys,
            has_sent,
            is_source_doubted: false,
            written,
            deleted,
            batches,
            left_out,
            codec,
            unstable_types: BTreeSet::new(),
            batch_keys: 1,
        }
    }

    /// The databases to go over, by the last INFO.
    pub fn routes(&self) -> Result<Vec<Route>> {
        plan::routes(&self.source.databases(), &self.target.databases()).map_err(Error::Fatal)
    }

    pub fn refresh(&mut self) -> Result<()> {
        self.source.refresh().and_then(|()| self.target.refresh())
    }

    pub fn may_delete(&self) -> bool {
        self.existing.may_delete(self.had_keys || self.target.links.iter().any(|link| link.has_other_writers))
    }

    /// Fails if, by its last INFO, the target drops keys, or has clients whose writes the copy would undo.
    pub fn check_target(&self) -> Result<()> {
        self.target.links.iter().try_for_each(|link| match link.evicted_keys {
            0 if !link.has_other_writers || self.existing == Existing::Replace => Ok(()),
            0 => Err(Error::Fatal(format!(
                "Another client has written to the target{}. The copy has stopped, so that it does not undo such \
                 writes. --replace copies into a target that is in use.",
                // A server counts the commands of an import like those of a client.
                if link.node.is_in_cluster() { ", or slots have moved atomically there" } else { "" }
            ))),
            count => Err(Error::Fatal(format!("{} has evicted {}. Raise its maxmemory.", link.title, counted(count, "key")))),
        })
    }

    /// Libraries and users belong to no database, so a mirror of one database leaves those of the target.
    pub fn mirrors_all_databases(&self) -> bool {
        self.existing == Existing::Mirror
            && [&self.source, &self.target].iter().all(|side| side.endpoint.database.is_none())
    }

    /// Says so if the clocks of the two sides differ.
    pub fn clock_warning(&self) -> Option<String> {
        let now_ms = self.source.now_ms();
        let ahead_ms =
            self.target.links.iter().map(|link| link.now_ms() - now_ms).max_by_key(|it| it.abs())?;
        let (seconds, how) = (ahead_ms.abs() / 1000, if ahead_ms > 0 { "earlier" } else { "later" });
        (ahead_ms.abs() > CLOCK_TOLERANCE_MS).then(|| {
            format!("The clocks of source and target differ, so keys expire {seconds} s {how} in the target.")
        })
    }

    pub fn sync(&mut self, route: Route, mut keys: &[Key], mode: Mode, tally: &mut Tally) -> Result<()> {
        while !keys.is_empty() {
            let done = self.sync_batch(route, &keys[..keys.len().min(self.batch_keys)], mode, tally)?;
            (keys, self.batches) = (&keys[done..], self.batches + 1);
        }
        Ok(())
    }

    /// Returns how many of the keys have fitted into the batch.
    fn sync_batch(&mut self, route: Route, keys: &[Key], mode: Mode, tally: &mut Tally) -> Result<usize> {
        let (found, may_delete) = (self.read_both(route, keys, mode)?, self.may_delete());
        let mut updates = Vec::new();
        for (key, (stored, comparison)) in keys.iter().zip(&found) {
            tally.keys += u64::from(stored.is_some());
            stored.iter().try_for_each(|stored| self.check_module(key, route.from, stored))?;
            stored.iter().for_each(|stored| self.note_left_out(key, stored));
            if plan::is_sent(mode, *comparison, stored.is_some(), may_delete) {
                tally.changed += u64::from(comparison.is_some_and(|it| !it.is_match()));
                updates.push((key.as_slice(), stored.as_ref()));
            } else if let Some(comparison) = comparison {
                tally.add(*comparison, || key_title(key, route.to));
            }
        }
        let (before, unreadable) =
            (self.written + self.deleted, self.write(route.to, &mut updates)?.unreadable);
        updates.retain(|(key, _)| unreadable.iter().all(|it| it.0 != *key));
        unreadable.iter().try_for_each(|(key, refusal)| self.copy_plainly(route, key, refusal, tally))?;
        match mode {
            Mode::Write => tally.changed += self.written + self.deleted - before,
            Mode::Repair | Mode::Inspect => self.read_back(route, &updates, tally)?,
        }
        self.sync_blessings(route, &keys[..found.len()], mode, tally)?;
        // The pause comes after the write, so that no value gets stale during it.
        self.source.rate.pace(found.iter().flat_map(|it| &it.0).map(|it| it.payload.len()).sum());
        Ok(found.len())
    }

    fn read_both(
        &mut self,
        route: Route,
        keys: &[Key],
        mode: Mode,
    ) -> Result<Vec<(Option<Stored>, Option<Comparison>)>> {
        let fitting = if mode == Mode::Write { usize::MAX } else { self.target.fitting_keys(route.to) };
        let source = self.source.read(route.from, &keys[..keys.len().min(fitting)])?;
        let bytes_max = self.source.rate.step_bytes(plan::BATCH_BYTES_MAX);
        let next = |limit, all: &[Option<Stored>]| {
            plan::next_batch_keys(
                limit,
                all.len(),
                all.iter().flatten().map(|it| it.payload.len()).sum(),
                bytes_max,
            )
        };
        self.batch_keys = next(self.batch_keys, &source);
        if mode == Mode::Write {
            return Ok(source.into_iter().map(|stored| (stored, None)).collect());
        }
        let target = self.target.read(route.to, &keys[..source.len()])?;
        self.batch_keys = self.batch_keys.min(next(self.batch_keys, &target));
        let states = source.iter().zip(&target).map(|(source, target)| (source.as_ref(), target.as_ref()));
        let pairs = self.compare_all(route, keys.iter().map(Vec::as_slice).zip(states))?;
        let comparisons = Vec::from_iter(pairs.iter().map(|it| Some(it.comparison)));
        Ok(source.into_iter().zip(comparisons).collect())
    }

    /// Each key comes with its states at the source and at the target.
    fn compare_all<'a>(
        &mut self,
        route: Route,
        keys: impl Iterator<Item = (&'a [u8], (Option<&'a Stored>, Option<&'a Stored>))>,
    ) -> Result<Vec<Pair<'a>>> {
        let mut pairs = Vec::new();
        for (key, (source, target)) in keys {
            let comparison = self.compare(route, key, source, target)?;
            pairs.push(Pair { key, source, target, comparison, is_by_digest: false });
        }
        self.compare_opaque(route, &mut pairs).map(|()| pairs)
    }

    fn compare(
        &mut self,
        route: Route,
        key: &[u8],
        source: Option<&Stored>,
        target: Option<&Stored>,
    ) -> Result<Comparison> {
        match (self.codec.compare(source, target, self.source.now_ms()), source.zip(target)) {
            (Comparison::Different, Some(both)) if self.cannot_compare(key, both) => {
                self.compare_plainly(route, key, both)
            }
            (comparison, _) => Ok(comparison),
        }
    }

    fn cannot_compare(&mut self, key: &[u8], (source, target): (&Stored, &Stored)) -> bool {
        self.codec.cannot_compare(source, target, self.target.link_of(key).format)
    }

    /// Comes before each write. A source that has become the replica of an empty server must not empty the target.
    pub fn check_sides(&mut self, keys: &[&[u8]]) -> Result<()> {
        self.source.refresh_owners(keys.iter().copied())?;
        self.target.refresh_owners(keys.iter().copied())?;
        self.check_target()
    }

    pub fn write<'a>(&mut self, db: u64, updates: &mut Vec<Update<'a>>) -> Result<Written<'a>> {
        if updates.is_empty() {
            return Ok(Written::default());
        }
        self.check_sides(&Vec::from_iter(updates.iter().map(|(key, _)| *key)))?;
        updates.retain(|(_, stored)| stored.is_some() || self.may_delete());
        self.has_sent = true;
        let done = self.target.write(db, updates, &self.codec)?;
        (self.written, self.deleted) = (self.written + done.restored, self.deleted + done.deleted);
        Ok(done)
    }

    /// Compares with what was sent, and not with the source, where a busy key would always be ahead.
    fn read_back(&mut self, route: Route, mut updates: &[Update<'_>], tally: &mut Tally) -> Result<()> {
        while !updates.is_empty() {
            let keys: Vec<&[u8]> = updates.iter().map(|(key, _)| *key).collect();
            let found = self.target.read(route.to, &keys)?;
            let states = updates.iter().zip(&found).map(|((key, sent), kept)| (*key, (*sent, kept.as_ref())));
            for pair in self.compare_all(route, states)? {
                match self.compare_opaque_with_sent(route, &pair)? {
                    comparison if comparison.is_match() => tally.add(comparison, String::new),
                    _ if self.has_changed_since(route, &pair)? => {}
                    _ => return self.fail_at(&key_title(pair.key, route.to), pair.is_by_digest),
                }
            }
            updates = &updates[found.len()..];
        }
        Ok(())
    }

    /// Plain commands can only compare with the source, which tells nothing once its key has changed again.
    fn has_changed_since(&mut self, route: Route, pair: &Pair<'_>) -> Result<bool> {
        match pair.source.zip(pair.target).filter(|both| self.cannot_compare(pair.key, *both)) {
            Some((sent, _)) => {
                Ok(self.source.read_one(route.from, pair.key)?.is_none_or(|now| now.payload != sent.payload))
            }
            None => Ok(false),
        }
    }

    pub fn fail_at(&mut self, key: &str, is_by_digest: bool) -> Result<()> {
        self.refresh().and_then(|()| self.check_target())?;
        let cause = match is_by_digest {
            true => "Its digest differs, so the target's module has not loaded what the source's has saved."
                .into(),
            false => self
                .clock_warning()
                .unwrap_or("Its version may not be able to store all of that value.".into()),
        };
        Err(Error::Fatal(format!("The target has not kept {key} as it was written. {cause}")))
    }

    /// A graph may have been created since the types were checked.
    fn check_module(&mut self, key: &[u8], db: u64, stored: &Stored) -> Result<()> {
        let Some(name) = self.codec.opaque_type(stored) else { return Ok(()) };
        self.left_out.insert(format!("auxiliary data of the module type {name}, if there are any"));
        if name == GRAPH { Err(graph_refusal(&key_title(key, db))) } else { Ok(()) }
    }

    fn note_left_out(&mut self, key: &[u8], stored: &Stored) {
        if stored.is_time_series()
            && !(self.source.link_of(key).format.is_seawall && self.target.link_of(key).format.is_seawall)
        {
            self.left_out.insert("compaction rules of time series, if there are any".into());
        }
        if self.codec.loses_producers(stored, self.target.link_of(key).format) {
            self.left_out.insert("idempotent producers of streams, which Valkey does not have".into());
        }
    }
}
