//! All writes to all keys.

use std::collections::BTreeMap;

use super::batches::{BatchId, Batches, Dot, Vector, View};
use super::commands::{Command, Step};
use super::deliveries::{Deliveries, Read};
use super::edit::{Change, Editor};
use super::key::{Judged, KeyState};
use super::shown::{Key, Kind, Shown, short};
use super::streams::StreamPart;
use super::writes::{Write, latest};

/// A message shows this many of the last commands of a key.
const NOTES_MAX: usize = 24;

#[derive(Debug, Default)]
struct KeyHistory {
    writes: Vec<Write>,
    deliveries: Deliveries,
    /// The commands, for messages.
    notes: Vec<(BatchId, String)>,
}

/// All writes of all regions.
#[derive(Debug, Default)]
pub struct Model {
    /// Begin a batch here, record its writes, and end it.
    pub batches: Batches,
    keys: BTreeMap<Key, KeyHistory>,
}

/// Recording.
impl Model {
    /// Records a command at one of its [keys](Command::keys). `after` is `None` if the key is absent then. `before` tells
    /// what has changed in a stream, and which order the server has given a list. For other types it may be left out.
    /// Fails if the command cannot have run on the model's value.
    pub fn run(
        &mut self,
        batch: BatchId,
        command: Command<'_>,
        key: &Key,
        [before, after]: [Option<&Shown>; 2],
    ) -> Result<(), String> {
        let view = self.batches.view_within(batch);
        let model = KeyState::of(self.writes(key), view, before);
        let before =
            before.filter(|it| it.kind != Kind::Stream || model.kind.is_some() || model.doubt.is_some());
        let read = Read::of(command, &key.1);
        let step = after.map(|after| Step { command, key: &key.1, model: &model, before, after });
        let gone = step.as_ref().map(Step::gone).unwrap_or_default();
        let was_there = command.has_changed && (model.kind.is_some() || model.doubt.is_some());
        let changes =
            step.map_or(Ok(Vec::from_iter(was_there.then_some(Change::Clear))), |it| it.changes(&gone));
        let judged = read.as_ref().zip(after).filter(|_| model.doubt.is_none());
        let changes = judged
            .map_or(Ok(()), |(read, after)| self.check_read(batch, key, (command, read), after))
            .and(changes)
            .map_err(|why| self.explain(key, view, after, &format!("after {}, {why}", command.describe())))?;
        let deliveries = &mut self.apply(batch, key, command.describe(), changes).deliveries;
        after.into_iter().for_each(|it| deliveries.record(batch, (command, read.as_ref()), before, it));
        Ok(())
    }

    /// The server deletes a key by itself.
    pub fn delete(&mut self, batch: BatchId, key: &Key, cause: &str) {
        self.apply(batch, key, format!("({cause})"), vec![Change::Clear]);
    }

    /// The server removes the values of a string or document that have lost against a concurrent one.
    #[doc(hidden)]
    pub fn remove_losers(&mut self, batch: BatchId, key: &Key) {
        let model = self.state(key, self.batches.view_within(batch));
        let winner =
            latest(model.writes(), model.view).map(|(write, it)| Change::KeepOne(it.kind, write.number));
        let change = model.doubt.map(Change::Unknown).or(winner);
        self.apply(batch, key, "(losers removed)".into(), Vec::from_iter(change));
    }

    /// The server had this key before it joined a region.
    pub fn adopt(&mut self, batch: BatchId, key: &Key, shown: &Shown) {
        self.apply(batch, key, "(adopted)".into(), Change::replacing(shown)).deliveries.adopt(batch, shown);
    }

    /// The server deletes fields that have expired.
    pub fn expire_fields(&mut self, batch: BatchId, key: &Key, fields: &[Vec<u8>]) {
        let model = self.state(key, self.batches.view_within(batch));
        let has_others = model.names().any(|name| fields.iter().all(|it| it != name));
        let removals =
            fields.iter().map(|it| Change::Remove(it)).chain(model.expiry.map(|at| Change::Ttl(Some(at))));
        let changes = match (model.doubt, model.kind) {
            (Some(reason), _) => vec![Change::Unknown(reason)],
            (_, Some(kind)) if has_others => removals.chain([Change::KeepOnly(kind)]).collect(),
            _ => vec![Change::Clear],
        };
        let names = Vec::from_iter(fields.iter().map(|it| short(it))).join(" ");
        self.apply(batch, key, format!("(expired fields {names})"), changes);
    }

    fn apply(
        &mut self,
        batch: BatchId,
        key: &Key,
        note: String,
        changes: Vec<Change<'_>>,
    ) -> &mut KeyHistory {
        if changes.iter().any(Change::is_certain) {
            self.batches.add_key(batch, key);
        }
        let history = self.keys.entry(key.clone()).or_default();
        history.notes.push((batch, note));
        if changes.iter().any(|change| matches!(change, Change::Clear)) {
            history.deliveries.clear(batch);
        }
        let mut editor = Editor::new(&mut history.writes, batch, self.batches.view_within(batch));
        changes.into_iter().for_each(|change| editor.apply(change));
        history
    }
}

/// Judging.
impl Model {
    /// All keys that were ever written.
    pub fn keys(&self) -> impl Iterator<Item = &Key> {
        self.keys.keys()
    }

    /// Compares a key with the value of the writes that a vector covers.
    pub fn check(&self, vector: &Vector, key: &Key, shown: Option<&Shown>) -> Result<Judged, String> {
        self.check_in(self.batches.view(vector), key, shown)
    }

    /// Compares a key with what the next command of a batch must see.
    pub fn check_within(&self, batch: BatchId, key: &Key, shown: Option<&Shown>) -> Result<Judged, String> {
        self.check_in(self.batches.view_within(batch), key, shown)
    }

    /// Describes a key that differs between two servers in something that the model leaves open.
    pub fn history(&self, vector: &Vector, key: &Key, shown: Option<&Shown>) -> String {
        self.explain(key, self.batches.view(vector), shown, "it differs")
    }

    /// The expiry that the next command of a batch sees, or `i64::MAX`. `None` if the model cannot tell.
    pub fn expiry(&self, batch: BatchId, key: &Key) -> Option<i64> {
        let state = self.state(key, self.batches.view_within(batch));
        state.doubt.is_none().then_some(state.expiry.unwrap_or(i64::MAX))
    }

    /// The batches unknown to this one that have given a longer TTL to some of what it sees of a key.
    pub fn extensions(&self, batch: BatchId, key: &Key) -> Vec<Dot> {
        let view = self.batches.view_within(batch);
        let state = self.state(key, view);
        let is_longer = |it: &&Write| it.lasts_until().zip(state.expiry).is_some_and(|(new, old)| new > old);
        let keeps =
            |it: &&Write| state.writes().any(|(old, _)| old.is_live(self.batches.view_within(it.batch)));
        let unknown = self.writes(key).iter().filter(|it| !view.has(it.batch));
        unknown.filter(is_longer).filter(keeps).filter_map(|it| self.batches.dot(it.batch)).collect()
    }

    fn check_in(&self, view: View<'_>, key: &Key, shown: Option<&Shown>) -> Result<Judged, String> {
        let state = KeyState::of(self.writes(key), view, shown);
        state.check(shown).map_err(|why| self.explain(key, view, shown, &why))
    }

    fn check_read(
        &self,
        batch: BatchId,
        key: &Key,
        read: (Command<'_>, &Read),
        after: &Shown,
    ) -> Result<(), String> {
        let Some(KeyHistory { writes, deliveries, .. }) = self.keys.get(key) else { return Ok(()) };
        if let Some(id) = deliveries.skipped((&self.batches, batch), read, after) {
            return Err(format!("the group has skipped the entry {id}"));
        }
        // An ID that was given twice names two entries.
        let updates = || writes.iter().filter_map(Write::update).filter(|it| it.kind == Kind::Stream);
        let is_unique = |id: &_| {
            updates().filter(|it| StreamPart::of(&it.result.name) == StreamPart::Entry(*id)).count() == 1
        };
        let repeated = deliveries.repeated((&self.batches, batch), read, after).into_iter().find(is_unique);
        repeated.map_or(Ok(()), |id| Err(format!("the group has delivered the entry {id} again")))
    }

    fn writes(&self, key: &Key) -> &[Write] {
        self.keys.get(key).map_or(&[], |history| &history.writes)
    }

    fn state<'a>(&'a self, key: &Key, view: View<'a>) -> KeyState<'a> {
        KeyState::of(self.writes(key), view, None)
    }

    fn explain(&self, key: &Key, view: View<'_>, shown: Option<&Shown>, why: &str) -> String {
        let notes = self.keys.get(key).into_iter().flat_map(|history| &history.notes);
        let lines = notes.filter(|(batch, _)| view.has(*batch)).rev().take(NOTES_MAX);
        let lines = String::from_iter(lines.map(|(batch, note)| self.describe(key, view, *batch, note)));
        let (name, db, shown) = (short(&key.1), key.0, shown.map_or("nothing".into(), Shown::to_string));
        format!(
            "{name} of database {db}: {why}\n  it shows {shown}\n  its writes, the last one first:{lines}"
        )
    }

    fn describe(&self, key: &Key, view: View<'_>, batch: BatchId, note: &str) -> String {
        let is_live = self.writes(key).iter().any(|it| it.batch == batch && it.is_live(view));
        let dot = self.batches.dot(batch).map_or("this batch".into(), |dot| dot.to_string());
        format!("\n    {} {dot} {note}", if is_live { "live" } else { "    " })
    }
}
