//! Follows single keys through the servers, and copies all data of a server at a moment.

use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use seawall_data::keyspace::{EntryRef, ObjectRef, Value};
use seawall_data::types::View;
use seawall_data::types::list::End;
use seawall_data::types::stream::StreamId;
use seawall_engine::Engine;
use seawall_engine::command::Flag;

use super::text::quoted;
use super::{What, sink};
use crate::bare_engine::{Stored, stored};

/// The label of the only item of a module's value.
const FINGERPRINT: &[u8] = b"fingerprint";

/// A key to follow, with the value or element that shows a particular write.
#[doc(hidden)]
pub type Followed = (Vec<u8>, Option<Vec<u8>>);

/// A server has another value of a key that is followed.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct KeyChange {
    /// The index of the key among those that are followed.
    pub index: usize,
    /// The key.
    pub key: Vec<u8>,
    /// The new value in a few words.
    pub value: String,
    /// Equal for equal values. 0 if the key does not exist.
    pub print: u64,
    /// Whether the value shows the write that is followed.
    pub has_write: bool,
    /// What has changed it.
    pub source: Source,
}

/// What has changed a key.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub enum Source {
    /// The server has started, and loaded its files.
    Start,
    /// It has loaded the snapshot of its primary.
    FullResync,
    /// It has evicted keys.
    Eviction,
    /// It has removed expired keys.
    Expiry,
    /// It has run these write commands in one step. One of them has changed the key.
    Commands(Vec<&'static str>),
}

/// What was last seen of the followed keys in one process.
#[derive(Default)]
pub(super) struct Keys {
    prints: Vec<u64>,
    /// Figures that change whenever a key may have: commands, keys, offset, evicted keys, expired keys.
    figures: [u64; 5],
    calls: Vec<u64>,
    /// Why all data are being replaced, if they are.
    replacement: Option<Source>,
}

impl Keys {
    pub fn update(
        &mut self,
        engine: &Engine,
        followed: &[Followed],
        is_replacing: bool,
        changes: &mut Vec<What>,
    ) {
        if is_replacing {
            return self.on_full_resync();
        }
        let Some(source) = self.source(engine) else { return };
        self.prints.resize(followed.len(), 0);
        for (index, (key, element)) in followed.iter().enumerate() {
            let (print, has_write) = examine(engine, key, element.as_deref());
            if std::mem::replace(&mut self.prints[index], print) != print || source == Source::Start {
                let (key, value, source) = (key.clone(), describe(engine, key), source.clone());
                changes.push(What::Key(KeyChange { index, key, value, print, has_write, source }));
            }
        }
    }

    pub fn on_full_resync(&mut self) {
        self.replacement = Some(Source::FullResync);
    }

    /// What may have changed keys since the last call. `None` if nothing can have.
    fn source(&mut self, engine: &Engine) -> Option<Source> {
        let (stats, keys, offset) =
            (&engine.stats, engine.keyspace.len() as u64, engine.replication.stream.offset());
        let now = [stats.total_commands_processed, keys, offset, stats.evicted_keys, stats.expired_keys];
        let before = std::mem::replace(&mut self.figures, now);
        let replacement = self.replacement.take().or(self.calls.is_empty().then_some(Source::Start));
        let names = if now == before && replacement.is_none() { Vec::new() } else { self.new_calls(engine) };
        replacement.or(match now {
            [.., evicted, _] if evicted > before[3] => Some(Source::Eviction),
            [.., expired] if expired > before[4] && names.is_empty() => Some(Source::Expiry),
            _ => (!names.is_empty() || now[1..] != before[1..]).then_some(Source::Commands(names)),
        })
    }

    fn new_calls(&mut self, engine: &Engine) -> Vec<&'static str> {
        self.calls.resize(engine.stats.commands.len(), 0);
        let rows = engine.table().rows().iter().zip(&engine.stats.commands).zip(&mut self.calls);
        let is_new = |now: u64, before: &mut u64| std::mem::replace(before, now) < now;
        let called = rows.filter_map(|((row, stats), before)| is_new(stats.calls, before).then_some(row));
        called.filter(|row| row.has(Flag::Write)).map(|row| row.command.name).collect()
    }
}

/// The entries of a key, each with the number of its database.
fn entries<'a>(engine: &'a Engine, key: &'a [u8]) -> impl Iterator<Item = (usize, Stored<'a>)> {
    let databases = engine.keyspace.databases.iter().enumerate().filter(|(_, database)| !database.is_empty());
    databases.filter_map(move |(db, _)| Some((db, stored(engine, db, key)?)))
}

/// A checksum of the key in all databases, and whether it has this element.
fn examine(engine: &Engine, key: &[u8], element: Option<&[u8]>) -> (u64, bool) {
    let (mut print, mut has_it) = (0_u64, false);
    for (db, stored) in entries(engine, key) {
        let entry = stored.entry();
        print = print.wrapping_add(hash((db, entry.expiry())));
        each_item(entry.value(), &mut |label, item| {
            print = print.wrapping_add(hash((label, item)));
            has_it |= Some(item) == element;
        });
    }
    (print, has_it)
}

fn hash(what: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    what.hash(&mut hasher);
    hasher.finish()
}

fn describe(engine: &Engine, key: &[u8]) -> String {
    let in_database = |(db, it): (usize, Stored<'_>)| match db {
        0 => Content::of(it.entry()).to_string(),
        _ => format!("{} in database {db}", Content::of(it.entry())),
    };
    let all: Vec<String> = entries(engine, key).map(in_database).collect();
    if all.is_empty() { "nothing".into() } else { all.join(" and ") }
}

/// Calls `each` with the items of a value. The label is a field, a score or an ID, and empty otherwise.
fn each_item(value: Value<'_>, each: &mut dyn FnMut(&[u8], &[u8])) {
    match value {
        Value::Int(number) => each(b"", number.to_string().as_bytes()),
        Value::Bytes(bytes) => each(b"", bytes),
        Value::Object(ObjectRef::List(list)) => {
            list.take(End::Front, 0, list.len(), |item| each(b"", &item.to_vec()))
        }
        Value::Object(ObjectRef::Set(set)) => set.for_each(|member| each(b"", &member.to_vec())),
        Value::Object(ObjectRef::Hash(hash)) => {
            hash.each(i64::MIN, |field| each(&field.name.to_vec(), &field.value.to_vec()))
        }
        Value::Object(ObjectRef::SortedSet(set)) => {
            for element in set.elements(0..set.len(), false) {
                each(element.score.to_string().as_bytes(), &element.member.to_vec());
            }
        }
        Value::Object(ObjectRef::Stream(stream)) => {
            stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
                let last = entry.words().last().map(|word| word.to_vec()).unwrap_or_default();
                each(format!("{}-{}", entry.id.ms, entry.id.seq).as_bytes(), &last);
            });
        }
        Value::Object(ObjectRef::Module(module)) => {
            each(FINGERPRINT, format!("{:016x}", module.fingerprint()).as_bytes())
        }
    }
}

/// A copy of a key's value.
#[derive(Clone, Debug, PartialEq)]
#[doc(hidden)]
pub struct Content {
    /// The type. Empty for a string.
    kind: &'static str,
    /// Labels and items.
    pub items: Vec<(Vec<u8>, Vec<u8>)>,
    expiry_ms: Option<i64>,
}

impl Content {
    fn of(entry: EntryRef<'_>) -> Content {
        let kind = match entry.value() {
            Value::Int(_) | Value::Bytes(_) => "",
            Value::Object(ObjectRef::List(_)) => "list",
            Value::Object(ObjectRef::Set(_)) => "set",
            Value::Object(ObjectRef::SortedSet(_)) => "sorted set",
            Value::Object(ObjectRef::Hash(_)) => "hash",
            Value::Object(ObjectRef::Stream(_)) => "stream",
            Value::Object(ObjectRef::Module(module)) => module.value_type().name,
        };
        let mut items = Vec::new();
        each_item(entry.value(), &mut |label, item| items.push((label.to_vec(), item.to_vec())));
        Content { kind, items, expiry_ms: entry.expiry() }
    }

    pub fn is_string(&self) -> bool {
        self.kind.is_empty()
    }
}

impl std::fmt::Display for Content {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (self.kind, self.items.last()) {
            ("", Some((_, text))) => f.write_str(&quoted(text))?,
            ("list", Some((_, last))) => {
                write!(f, "a list of {} that ends in {}", self.items.len(), quoted(last))?
            }
            (kind, Some((label, print))) if label == FINGERPRINT && kind != "hash" => {
                write!(f, "a value of type {kind} with the fingerprint {}", print.escape_ascii())?
            }
            (kind, _) => write!(f, "a {kind} of {}", self.items.len())?,
        }
        self.expiry_ms.map_or(Ok(()), |expiry_ms| write!(f, " with expiry {expiry_ms} ms"))
    }
}

/// All data of a server, by database and key, each with its fingerprint.
#[doc(hidden)]
pub type Data = BTreeMap<(usize, Vec<u8>), (u64, Content)>;

pub(super) fn copy(engine: &Engine) -> Data {
    let copy = |((db, key), print): ((usize, Vec<u8>), u64)| {
        let content = Content::of(stored(engine, db, &key)?.entry());
        Some(((db, key), (print, content)))
    };
    engine.keyspace.fingerprints().into_iter().filter_map(copy).collect()
}

/// Two sets of data that a checker has found to differ, by their fingerprints alone.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Mismatch {
    /// A part of the verdict.
    pub text: String,
    pub fingerprints: [u64; 2],
    /// Where each set is, such as `in memory`.
    pub places: [String; 2],
}

impl Mismatch {
    /// Returns the text. The explanation repeats the run, and names the keys and their values.
    pub fn note(self) -> String {
        let text = self.text.clone();
        sink::with_any(|sink| _ = sink.record.mismatch.get_or_insert(self));
        text
    }
}

/// Copies the data if the record asks for those with this fingerprint.
pub(crate) fn on_fingerprint(engine: &Engine, fingerprint: u64) {
    let mut is_wanted = false;
    sink::with_any(|sink| {
        is_wanted = sink.request.fingerprints.contains(&fingerprint)
            && !sink.record.copies_by_fingerprint.contains_key(&fingerprint);
    });
    if is_wanted {
        let data = crate::probe::unobserved(|| copy(engine));
        sink::with_any(|sink| drop(sink.record.copies_by_fingerprint.insert(fingerprint, data)));
    }
}
