//! All states that the documents of an index have had between the beginning of a query and its answer.

use std::collections::{BTreeMap, BTreeSet};

use seawall_data::keyspace::{SLOT_COUNT, hash_slot};
use seawall_engine::{Call, Engine};
use seawall_search::inspect;

use super::answer::Answer;
use super::corpus::{Corpus, Datum, scan, visible};
use super::question::Question;
use super::schema::{Field, field_named};
use super::verdict::{check_changing, check_complete, check_exact};
use crate::environment::NodeId;
use crate::events::{Finding, Rule};

const EXACT: Rule =
    Rule::new("exact-query", "A query has the keys, total, order and scores that a scan gives.");
const SLICED: Rule = Rule::new(
    "sliced-query",
    "A query has each document that matched throughout, once, and none that never did.",
);
const COMPLETE: Rule = Rule::new("complete-index", "No query answers from a part of an index.");

pub struct Window {
    pub question: Question,
    /// The server that was asked.
    pub server: NodeId,
    pub has_shards: bool,
    db: usize,
    fields: Vec<&'static Field>,
    parts: BTreeMap<NodeId, Part>,
    has_changed: bool,
    stored: Vec<Corpus>,
    /// The earliest and the latest time on the clock of any of its servers.
    times_ms: (i64, i64),
    moving_slots: BTreeSet<u16>,
    was_backfilling: bool,
    /// Why it cannot be judged.
    doubt: Option<&'static str>,
}

/// What one server adds to the answer.
struct Part {
    /// It differs after each change of the documents.
    stamp: (u64, usize, usize),
    slots: usize,
    corpus: Corpus,
}

impl Window {
    /// `None` if the server lacks the index.
    pub fn new(question: Question, server: NodeId, call: &Call<'_>) -> Option<Window> {
        let of_database = |db| Some((db, fields_of(call.engine, db, &question)?));
        let ((db, fields), has_shards) =
            (of_database(call.db_index()).or_else(|| of_database(0))?, !call.is_shard_query());
        Some(Window {
            db,
            fields,
            question,
            server,
            has_shards,
            parts: BTreeMap::new(),
            has_changed: true,
            stored: Vec::new(),
            times_ms: (i64::MAX, i64::MIN),
            moving_slots: BTreeSet::new(),
            was_backfilling: false,
            doubt: None,
        })
    }

    /// Looks at one server. [`Window::note_state`] must follow.
    pub fn look(&mut self, server: NodeId, engine: Option<&Engine>, now_ms: i64) {
        let slots = engine.map_or(0, |engine| self.slots_of(server, engine));
        let Some(engine) = engine.filter(|_| slots > 0) else {
            self.has_changed |= self.parts.remove(&server).is_some();
            return;
        };
        self.times_ms = (self.times_ms.0.min(now_ms), self.times_ms.1.max(now_ms));
        self.moving_slots.extend(engine.cluster.iter().flat_map(|it| it.open.keys()));
        let database = &engine.keyspace.databases[self.db];
        let stamp = (engine.changes, database.len(), database.memory_bytes());
        if self.parts.get(&server).is_none_or(|it| (it.stamp, it.slots) != (stamp, slots)) {
            let corpus = self.scan(engine);
            self.parts.insert(server, Part { stamp, slots, corpus });
            self.has_changed = true;
        }
    }

    fn slots_of(&self, server: NodeId, engine: &Engine) -> usize {
        match engine.cluster.as_ref().filter(|_| self.has_shards) {
            Some(cluster) if cluster.myself().is_primary() => cluster.my_head().slots.len(),
            None if self.has_shards && engine.strong.is_enabled => {
                usize::from(engine.is_serving_group()) * engine.strong.owned().len()
            }
            None if server == self.server => SLOT_COUNT.into(),
            _ => 0,
        }
    }

    fn scan(&mut self, engine: &Engine) -> Corpus {
        if fields_of(engine, self.db, &self.question).as_ref() != Some(&self.fields) {
            self.doubt = Some("the schema has changed");
        }
        self.was_backfilling |= inspect::is_backfilling(engine, self.db, self.question.index().as_bytes());
        let mut corpus = scan(engine, (self.db, self.question.is_json), &self.fields);
        if let Some(cluster) = &engine.cluster {
            corpus.retain(|key, _| cluster.my_head().slots.contains(hash_slot(key.as_bytes())));
        } else if engine.strong.is_enabled {
            corpus.retain(|key, _| engine.strong.owned().contains(hash_slot(key.as_bytes())));
        }
        corpus
    }

    pub fn note_state(&mut self) {
        if !std::mem::take(&mut self.has_changed) {
            return;
        }
        if self.parts.values().map(|part| part.slots).sum::<usize>() != usize::from(SLOT_COUNT) {
            self.doubt = Some("a slot has no owner, or two");
        }
        self.stored.push(self.parts.values().flat_map(|part| part.corpus.clone()).collect());
        self.stored.dedup();
    }

    /// The servers that have a part of the answer.
    pub fn servers(&self) -> impl Iterator<Item = NodeId> {
        self.parts.keys().copied()
    }

    /// Why its answer cannot be judged.
    pub fn doubt(&self) -> Option<&'static str> {
        let has_unknown = self.stored.iter().flat_map(Corpus::values).any(|it| it.has(&Datum::Unknown));
        self.doubt.or(has_unknown.then_some("unknown value"))
    }

    /// Whether nodes with the same documents must give this answer.
    pub fn is_comparable(&self, answer: &Answer) -> bool {
        answer.cursor == 0 && (answer.claims_all || !self.was_backfilling)
    }

    /// The documents, if none has changed, moved or expired.
    pub fn steady(&self) -> Option<&Corpus> {
        let [only] = &self.stored[..] else { return None };
        let is_due = only.values().flat_map(|it| it.expiries_ms()).any(|at_ms| at_ms < self.times_ms.1);
        (!is_due && self.moving_slots.is_empty()).then_some(only)
    }

    /// What the query may have seen: each stored state, before and after each expiry.
    fn states(&self) -> Vec<Corpus> {
        let ((from_ms, to_ms), mut states) = (self.times_ms, Vec::new());
        for stored in &self.stored {
            let due =
                stored.values().flat_map(|it| it.expiries_ms()).filter(|it| (from_ms..to_ms).contains(it));
            states.extend(due.map(|at_ms| at_ms + 1).chain([from_ms]).map(|at_ms| visible(stored, at_ms)));
        }
        states.dedup();
        states
    }

    /// Returns the rule that applies. A query that reads only one server's index must be exact for one of the states.
    pub fn check(&self, answer: &Answer) -> Result<Rule, Box<Finding>> {
        let (question, states) = (&self.question, self.states());
        let is_of_one_state = states.len() == 1 || !self.has_shards && !question.reads_keys();
        let is_moving = |key: &str| self.moving_slots.contains(&hash_slot(key.as_bytes()));
        if self.was_backfilling && !answer.claims_all {
            let broken = |what| {
                COMPLETE.broken(format!("{question} answers from a part of the index: it {what}")).into()
            };
            return check_complete(question, answer, &states, is_moving).map(|()| COMPLETE).map_err(broken);
        }
        let checked = match is_of_one_state && self.moving_slots.is_empty() {
            true => {
                states.iter().map(|it| check_exact(question, answer, it)).reduce(Result::or).unwrap_or(Ok(()))
            }
            false => check_changing(question, answer, &states, is_moving),
        };
        let rule = if states.len() == 1 && self.moving_slots.is_empty() { EXACT } else { SLICED };
        checked
            .map(|()| rule)
            .map_err(|what| rule.broken(format!("{question} differs from a scan: it {what}")).into())
    }
}

fn fields_of(engine: &Engine, db: usize, question: &Question) -> Option<Vec<&'static Field>> {
    inspect::definition(engine, db, question.index().as_bytes())?
        .fields
        .iter()
        .map(|it| field_named(&it.name))
        .collect()
}
