//! The states of one module in all databases as one.
//!
//! Other servers have a state only for database 0, and would apply the commands of another database to it. So the state of
//! another database says everything in notes, which begin with the number of that database.

use std::any::Any;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use seawall_base::protocol::client::Value;
use seawall_base::protocol::request::Request;
use seawall_base::text::parse_u64;
use seawall_data::dump::module::ModuleAux;
use seawall_data::persistence::aof::BaseForm;
use tracing::warn;

use super::contract::{Change, Effect, Figure, ModuleState, Record, Records, Status, Turn};
use super::data::Data;

const NOTE_PREFIX: &[u8] = b"database:";

/// A note as a database's state has made it, in the form that files and the stream have.
pub(super) fn note_of_database(db: usize, note: Vec<u8>) -> Vec<u8> {
    if db == 0 { note } else { [NOTE_PREFIX, db.to_string().as_bytes(), b":", &note].concat() }
}

/// The database of a note in a file or the stream, and the note for its state.
pub fn database_of_note(note: &[u8]) -> (usize, &[u8]) {
    let split = || {
        let mut parts = note.strip_prefix(NOTE_PREFIX)?.splitn(2, |byte| *byte == b':');
        Some((parse_u64(parts.next()?)?.try_into().ok()?, parts.next()?))
    };
    split().unwrap_or((0, note))
}

/// The state of each database that has one.
pub(super) struct OneModule {
    first: Box<dyn ModuleState>,
    others: BTreeMap<usize, Box<dyn ModuleState>>,
    /// The database whose state takes the next step.
    turn: usize,
}

impl OneModule {
    pub(crate) fn new(first: Box<dyn ModuleState>) -> OneModule {
        OneModule { first, others: BTreeMap::new(), turn: 0 }
    }

    pub fn is<S: ModuleState>(&self) -> bool {
        (&*self.first as &dyn Any).is::<S>()
    }

    /// In the order of their numbers.
    pub fn all(&self) -> impl Iterator<Item = (usize, &dyn ModuleState)> {
        [(0, &*self.first)].into_iter().chain(self.others.iter().map(|(db, state)| (*db, &**state)))
    }

    /// `None` if the database has no state.
    #[inline]
    pub fn get(&self, db: usize) -> Option<&dyn ModuleState> {
        if db == 0 { Some(&*self.first) } else { self.others.get(&db).map(|state| &**state) }
    }

    #[inline]
    pub(crate) fn get_mut(&mut self, db: usize) -> Option<&mut dyn ModuleState> {
        if db == 0 { Some(&mut *self.first) } else { self.others.get_mut(&db).map(|state| &mut **state) }
    }

    pub(crate) fn get_or_add(&mut self, db: usize) -> &mut dyn ModuleState {
        if db == 0 {
            &mut *self.first
        } else {
            &mut **self.others.entry(db).or_insert_with(|| self.first.sibling())
        }
    }

    pub(crate) fn forget_empty(&mut self) {
        self.others.retain(|_, state| state.status().is_some());
    }

    fn following(&self, db: usize) -> usize {
        self.others.range((Excluded(db), Unbounded)).next().map_or(0, |it| *it.0)
    }

    fn step_one(&mut self, db: usize, data: Data<'_>, turn: &mut Turn) -> bool {
        let earlier = turn.effects.len();
        let has_more = self.get_mut(db).is_some_and(|state| state.step(data.of_database(db), turn));
        for effect in &mut turn.effects[earlier..] {
            if let Effect::Note(note) = effect {
                *note = note_of_database(db, std::mem::take(note));
            }
        }
        has_more
    }
}

impl ModuleState for OneModule {
    fn name(&self) -> &'static str {
        self.first.name()
    }

    fn status(&self) -> Option<Status> {
        self.all().filter_map(|(_, state)| state.status()).reduce(Status::and)
    }

    fn on_change(&mut self, change: Change<'_>) -> bool {
        let states = [&mut self.first].into_iter().chain(self.others.values_mut());
        states.fold(false, |is_concerned, state| state.on_change(change) | is_concerned)
    }

    fn needs_value(&self, key: &[u8]) -> bool {
        self.all().any(|(_, state)| state.needs_value(key))
    }

    /// The databases take turns. One that has asked for cold values keeps its turn, since they are pinned only until then.
    fn step(&mut self, data: Data<'_>, turn: &mut Turn) -> bool {
        self.turn = if self.get(self.turn).is_some() { self.turn } else { 0 };
        (0..=self.others.len()).any(|_| {
            let has_more = self.step_one(self.turn, data, turn);
            self.turn = if data.has_asked() { self.turn } else { self.following(self.turn) };
            has_more
        })
    }

    fn dismantle(&mut self) -> bool {
        self.first.dismantle() && self.others.values_mut().all(|state| state.dismantle())
    }

    fn prepare_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        let (db, note) = database_of_note(note);
        self.get_mut(db).is_none_or(|state| state.prepare_note(note, data.of_database(db)))
    }

    fn apply_note(&mut self, note: &[u8], data: Data<'_>) -> bool {
        let (db, note) = database_of_note(note);
        if db >= data.keyspace.databases.len() {
            warn!(
                "A definition of {} for database {db} is skipped, because 'databases' is too low",
                self.name()
            );
            return false;
        }
        self.get_or_add(db).apply_note(note, data.of_database(db))
    }

    fn may_skip(&self, request: Request<'_>) -> bool {
        self.first.may_skip(request)
    }

    fn shared_items(&self) -> Vec<(Vec<u8>, Vec<u8>)> {
        let all =
            self.all().flat_map(|(db, state)| state.shared_items().into_iter().map(move |item| (db, item)));
        all.map(|(db, (removal, note))| (note_of_database(db, removal), note_of_database(db, note))).collect()
    }

    fn aux_types(&self) -> &'static [&'static str] {
        self.first.aux_types()
    }

    fn load_aux(&mut self, aux: ModuleAux<'_>, data: Data<'_>) {
        self.first.load_aux(aux, data);
    }

    fn save(&self) -> Option<Box<dyn Records>> {
        let mut all = Vec::from_iter(self.all().filter_map(|(db, state)| Some((db, state.save()?))));
        all.reverse();
        (!all.is_empty()).then(|| Box::new(Saved(all)) as _)
    }

    fn fingerprint(&self) -> u64 {
        self.all()
            .fold(0, |sum, (db, state)| sum.wrapping_add(state.fingerprint().wrapping_mul(2 * db as u64 + 1)))
    }

    fn figures(&self) -> Vec<Figure> {
        let mut sums = self.first.figures();
        for state in self.others.values() {
            sums.iter_mut().zip(state.figures()).for_each(|(sum, figure)| sum.value += figure.value);
        }
        sums
    }

    fn export(&self, sent: &mut Vec<u8>) -> Vec<Vec<Vec<u8>>> {
        self.first.export(sent)
    }

    fn gossip(&self, reply: Option<&Value>) -> Option<Vec<Vec<u8>>> {
        self.first.gossip(reply)
    }
}

/// The records of each database that has some left, the lowest last.
struct Saved(Vec<(usize, Box<dyn Records>)>);

impl Records for Saved {
    fn next_record(&mut self, form: BaseForm) -> Option<Record> {
        loop {
            let (db, records) = self.0.last_mut()?;
            match records.next_record(form) {
                Some(Record::Note(note)) => return Some(Record::Note(note_of_database(*db, note))),
                Some(other) => return Some(other),
                None => drop(self.0.pop()),
            }
        }
    }
}
