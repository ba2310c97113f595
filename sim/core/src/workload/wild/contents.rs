//! What a node holds of the wild client's keys and libraries, to compare it before and after a restart or a move.
//!
//! A fingerprint cannot do that: keys expire meanwhile, and MIGRATE sends a TTL instead of the time of expiry.

use std::collections::BTreeMap;
use std::io::Write;

use seawall_data::keyspace::{EntryRef, ObjectRef, Value, View, hash_slot};
use seawall_data::types::Stream;
use seawall_data::types::list::End;
use seawall_data::types::stream::StreamId;
use seawall_engine::Engine;

use super::recount::each_entry;
use crate::events::{Finding, Rule};
use crate::features::outbox;
use crate::workload::reading::UNNOTED;

const KEPT: Rule = Rule::new("kept", "A restart from complete files, or the move of a slot, changes no key.");
/// The number of bytes of a value that a verdict shows, from a little before the first difference.
const SHOWN_BYTES_MAX: usize = 300;

/// Keys by their database and name. Libraries have no database.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Contents(BTreeMap<(Option<usize>, Vec<u8>), Content>);

#[derive(Debug, Default)]
struct Content {
    /// The value in a form that does not depend on its encoding.
    text: Vec<u8>,
    expiry_ms: Option<i64>,
    /// The first expiry of the key or of one of its fields.
    soonest_ms: Option<i64>,
}

impl Contents {
    /// The keys and libraries of the wild client.
    pub fn of(engine: &Engine) -> Contents {
        Contents::with_prefixes(engine, UNNOTED.as_bytes(), b"wild")
    }

    /// All keys and libraries.
    pub fn all(engine: &Engine) -> Contents {
        Contents::with_prefixes(engine, b"", b"")
    }

    fn with_prefixes(engine: &Engine, of_keys: &[u8], of_libraries: &[u8]) -> Contents {
        let mut all = BTreeMap::new();
        for (db, database) in engine.keyspace.databases.iter().enumerate() {
            each_entry(database, |entry| {
                if entry.key().starts_with(of_keys)
                    && !outbox::is_own_key(entry.key())
                    && !crate::features::feed::is_own_key(entry.key())
                    && !crate::loadable::is_own_key(entry.key())
                {
                    let mut content = database.with_value(entry, Content::of);
                    if database.is_blessed(entry.key()) {
                        content.add(b"blessed");
                    }
                    all.insert((Some(db), entry.key().to_vec()), content);
                }
            });
        }
        for (name, library) in
            engine.scripts.libraries().iter().filter(|(name, _)| name.starts_with(of_libraries))
        {
            all.insert((None, name.to_vec()), Content { text: library.text.to_vec(), ..Content::default() });
        }
        Contents(all)
    }

    /// Only the keys of one hash slot.
    pub fn in_slot(mut self, slot: u16) -> Contents {
        self.0.retain(|(db, key), _| db.is_some() && hash_slot(key) == slot);
        self
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A key that had expired at this time, or one of whose fields had.
    pub fn expired_at(&self, at_ms: i64) -> Option<String> {
        self.0.iter().find(|(_, content)| content.is_due(at_ms)).map(|(place, _)| name(place))
    }

    /// The first key that has changed, except by expiry until `now_ms`. Expiries of keys may differ by `slack_ms`.
    /// `event` says what has happened in between.
    pub fn change(&self, later: &Contents, event: &str, now_ms: i64, slack_ms: i64) -> Option<Finding> {
        self.0.keys().chain(later.0.keys()).find_map(|place| {
            let both = [self.0.get(place), later.0.get(place)];
            let is_due = both.iter().flatten().any(|content| content.is_due(now_ms + slack_ms));
            let what = difference(both, slack_ms).filter(|_| !is_due)?;
            let text = format!("the node holds other data after {event}: {} {what}", name(place));
            Some(KEPT.broken(text).key(&place.1))
        })
    }
}

fn difference(both: [Option<&Content>; 2], slack_ms: i64) -> Option<String> {
    let [Some(before), Some(after)] = both else {
        return Some(if both[0].is_some() { "is lost" } else { "has appeared" }.into());
    };
    if before.text != after.text {
        let from = before.text.iter().zip(&after.text).take_while(|(one, other)| one == other).count();
        let from = from.saturating_sub(SHOWN_BYTES_MAX / 2);
        let part =
            |text: &[u8]| text[from..text.len().min(from + SHOWN_BYTES_MAX)].escape_ascii().to_string();
        return Some(format!("has changed\n  from {}\n  to   {}", part(&before.text), part(&after.text)));
    }
    let [one, other] = [before, after].map(|content| content.expiry_ms);
    (one.unwrap_or(0).abs_diff(other.unwrap_or(0)) > slack_ms.unsigned_abs())
        .then(|| format!("has changed its expiry from {one:?} to {other:?}"))
}

fn name((db, key): &(Option<usize>, Vec<u8>)) -> String {
    let key = key.escape_ascii();
    db.map_or_else(|| format!("library {key}"), |db| format!("{key} of database {db}"))
}

impl Content {
    fn of(entry: EntryRef<'_>) -> Content {
        let mut content = Content { text: Vec::new(), expiry_ms: entry.expiry(), soonest_ms: entry.expiry() };
        match entry.value() {
            Value::Object(object) => content.add_object(object),
            text => text.write_to(&mut content.text),
        }
        content
    }

    fn is_due(&self, at_ms: i64) -> bool {
        self.soonest_ms.is_some_and(|soonest_ms| soonest_ms <= at_ms)
    }

    fn add_object(&mut self, object: ObjectRef<'_>) {
        let mut unordered = Vec::new();
        self.add(object.type_name().as_bytes());
        match object {
            ObjectRef::List(list) => {
                list.take(End::Front, 0, list.len(), |element| self.add(&element.to_vec()))
            }
            ObjectRef::Set(set) => set.each_with_expiry(|member, expiry| {
                self.soonest_ms = self.soonest_ms.into_iter().chain(expiry).min();
                let expiry = expiry.map(|at_ms| format!("@{at_ms}")).unwrap_or_default();
                unordered.push([member.to_vec(), expiry.into_bytes()].concat());
            }),
            ObjectRef::SortedSet(set) => set.elements(0..set.len(), false).for_each(|element| {
                self.add(&element.member.to_vec());
                // Adding 0 turns -0 into 0. Only a large sorted set keeps that sign.
                self.add_fact(element.score + 0.0);
            }),
            ObjectRef::Hash(hash) => hash.each(i64::MIN, |field| {
                self.soonest_ms = self.soonest_ms.into_iter().chain(field.expiry).min();
                let expiry = field.expiry.map(|at_ms| format!("@{at_ms}")).unwrap_or_default();
                unordered.push([field.name.to_vec(), field.value.to_vec(), expiry.into_bytes()].join(&b'='));
            }),
            ObjectRef::Stream(stream) => self.add_stream(stream),
            ObjectRef::Module(module) => self.add_fact((module.len(), "fingerprint", module.fingerprint())),
        }
        unordered.sort_unstable();
        unordered.iter().for_each(|part| self.add(part));
    }

    fn add_stream(&mut self, stream: &Stream) {
        self.add_fact((stream.log().figures(), stream.producers().figures().limits));
        stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
            self.add_fact((entry.id.ms, entry.id.seq));
            entry.words().for_each(|word| self.add(&word.to_vec()));
        });
        for (name, group) in stream.groups().iter() {
            self.add(name);
            self.add_fact((group.last_id, group.entries_read, group.nacked().collect::<Vec<_>>()));
            for (id, pending) in group.pending_from(StreamId::MIN) {
                self.add_fact((id.ms, id.seq, pending.deliveries, pending.delivered_ms));
            }
            for consumer in group.consumers() {
                self.add(consumer.name());
                consumer.pending_from(StreamId::MIN).for_each(|id| self.add_fact((id.ms, id.seq)));
            }
        }
    }

    fn add(&mut self, part: &[u8]) {
        self.text.extend_from_slice(part);
        self.text.push(b' ');
    }

    fn add_fact(&mut self, fact: impl std::fmt::Debug) {
        write!(self.text, "{fact:?} ").expect("a vector takes what is written");
    }
}
