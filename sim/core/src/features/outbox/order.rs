//! The keys of an order, and the entries that its outbox must have.

use std::collections::BTreeMap;

use seawall_data::keyspace::{ObjectRef, Value, hash_slot};
use seawall_data::types::list::End;
use seawall_data::types::stream::StreamId;
use seawall_engine::Engine;

use crate::bare_engine::stored;
use crate::workload::reading::UNNOTED;

/// For each list, the entries that one element stands for. An element of `taken` has passed through `queue`, and one
/// of `timers` was the value of the string `timer`.
const LISTS: [(&str, &[&str]); 6] = [
    ("items", &["items rpush"]),
    ("failing", &["failing rpush", "failing began"]),
    ("endless", &["endless rpush", "endless began"]),
    ("queue", &["queue rpush"]),
    ("taken", &["queue rpush", "queue lpop", "taken rpush"]),
    ("timers", &["timers rpush", "timer set", "timer expire"]),
];

/// Whether triggers or their client write this key.
pub(crate) fn is_own_key(key: &[u8]) -> bool {
    memchr::memmem::find(key, b"}order").is_some()
}

/// The prefix of its keys.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Order(String);

impl Order {
    pub fn new(tag: &str, number: u64) -> Order {
        Order(format!("{UNNOTED}{{{tag}}}order:{number}:"))
    }

    pub fn of_key(key: &[u8]) -> Option<Order> {
        let key = str::from_utf8(key).ok().filter(|key| key.contains("}order:"))?;
        Some(Order(key[..=key.rfind(':')?].into()))
    }

    pub fn key(&self, part: &str) -> String {
        [&self.0, part].concat()
    }

    pub fn keys(&self) -> impl Iterator<Item = String> {
        LISTS.iter().map(|(list, _)| *list).chain(["timer", "outbox"]).map(|part| self.key(part))
    }

    pub fn slot(&self) -> u16 {
        hash_slot(self.0.as_bytes())
    }

    /// For each entry: how often the other keys demand it, and how often the outbox has it.
    pub fn tally(&self, engine: &Engine, db: usize) -> BTreeMap<String, [usize; 2]> {
        let mut tally = BTreeMap::<_, [usize; 2]>::new();
        self.demanded(engine, db).into_iter().for_each(|entry| tally.entry(entry).or_default()[0] += 1);
        self.read(engine, db, "outbox").into_iter().for_each(|entry| tally.entry(entry).or_default()[1] += 1);
        tally
    }

    fn demanded(&self, engine: &Engine, db: usize) -> Vec<String> {
        let written =
            LISTS.iter().flat_map(|(list, entries)| entries.repeat(self.read(engine, db, list).len()));
        let mut expired = self.read(engine, db, "timers");
        expired.pop_if(|_| stored(engine, db, self.key("timer").as_bytes()).is_some());
        written
            .map(String::from)
            .chain(expired.iter().map(|value| format!("timer expired {value}")))
            .collect()
    }

    /// The elements of a list, or the last words of a stream's entries.
    fn read(&self, engine: &Engine, db: usize, part: &str) -> Vec<String> {
        let (mut all, stored) = (Vec::new(), stored(engine, db, self.key(part).as_bytes()));
        let mut add = |bytes: Vec<u8>| all.push(String::from_utf8_lossy(&bytes).into_owned());
        match stored.as_ref().map(|it| it.entry().value()) {
            Some(Value::Object(ObjectRef::List(list))) => {
                list.take(End::Front, 0, usize::MAX, |element| add(element.to_vec()));
            }
            Some(Value::Object(ObjectRef::Stream(stream))) => {
                stream.log().visit(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
                    add(entry.words().last().map(|word| word.to_vec()).unwrap_or_default())
                });
            }
            _ => {}
        }
        all
    }
}
