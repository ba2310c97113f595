//! All keys of a server at one replication offset, with checksums in place of their values.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::io;

use seawall_base::protocol::client::Value;
use seawall_data::dump::{self, Limits};
use seawall_data::types::Value as Stored;
use seawall_engine::feed;

use super::servers::offset_of;
use crate::backup::snapshot::limits;
use crate::deployment::history::databases;
use crate::modules;
use crate::replies::{Fields, printable};
use crate::restore::checksum::{self, Coverage};
use crate::restore::data::view;
use crate::test_server::server::Server;

/// How often a state is read if keys come or go meanwhile.
const ATTEMPTS: usize = 100;
/// What is asked about each key.
const QUESTIONS: [&[&str]; 4] = [&["TYPE"], &["PEXPIRETIME"], &["DUMP"], &["DEBUG", "DIGEST-VALUE"]];

/// A database and a key.
pub type Name = (u64, Vec<u8>);
pub type Keys = BTreeMap<Name, Entry>;
type Words = Vec<Vec<u8>>;

pub struct State {
    pub offset: u64,
    pub is_primary: bool,
    pub keys: Keys,
}

#[derive(Clone, PartialEq)]
pub struct Entry {
    pub type_name: String,
    /// In Unix milliseconds.
    pub expiry_ms: Option<i64>,
    /// When the key or its first field expires.
    pub soonest_expiry_ms: Option<i64>,
    pub contents: Contents,
}

#[derive(Clone, Copy, PartialEq)]
pub enum Contents {
    /// A checksum of a built-in type's value, or of a type's own digest. It is equal just if the values are.
    Exact(u64),
    /// Checksums of what a module has saved, with the order of the fields and without it.
    Saved { ordered: u64, unordered: u64 },
}

impl Contents {
    /// Whether they differ by more than the order of the saved fields.
    pub fn differ_from(self, other: Contents) -> bool {
        match (self, other) {
            (Contents::Saved { unordered: one, .. }, Contents::Saved { unordered: two, .. }) => one != two,
            _ => self != other,
        }
    }
}

/// Only states of one reader can be compared.
pub struct Reader {
    secret: RandomState,
    limits: Limits,
}

impl Reader {
    pub fn new() -> Reader {
        Reader { secret: RandomState::new(), limits: limits() }
    }

    /// Reads in one transaction, since timers and threads of the module may write at any time.
    pub fn read(&self, server: &mut Server) -> io::Result<State> {
        for _ in 0..ATTEMPTS {
            let listed = list_keys(server)?;
            let replies = transaction(server, questions(&listed))?;
            if let Some(state) = self.state_of(&listed, &replies) {
                return Ok(state);
            }
        }
        Err(io::Error::other("its keys come and go too fast to be read"))
    }

    /// `None` if the server no longer has just the listed keys.
    fn state_of(&self, listed: &BTreeMap<u64, Words>, replies: &[Value]) -> Option<State> {
        let (info, mut rest) = replies.split_first().map(|(info, rest)| (Fields::of_lines(info), rest))?;
        let mut keys = Keys::new();
        for (db, names) in listed {
            rest.split_off(..2).filter(|it| sorted_keys(&it[1]) == *names)?;
            for name in names {
                let entry = self.entry_of(rest.split_off(..QUESTIONS.len())?);
                keys.extend(entry.map(|it| ((*db, name.clone()), it)));
            }
        }
        let has_all = databases(&info).all(|(db, _)| listed.contains_key(&db));
        has_all.then(|| State { offset: offset_of(&info), is_primary: info.is("role", "master"), keys })
    }

    /// By the replies to [`QUESTIONS`]. `None` for a key that has expired.
    fn entry_of(&self, replies: &[Value]) -> Option<Entry> {
        let [type_name, expiry_ms, payload, digests] = replies else { return None };
        let (expiry_ms, payload) = (expiry_ms.as_integer().filter(|it| *it >= 0), payload.as_bytes()?);
        let digest = digests.as_values().and_then(|it| it.first()?.as_bytes());
        let (contents, field_expiry_ms) = self.contents_of(payload, digest);
        Some(Entry {
            type_name: printable(type_name.as_bytes()?),
            expiry_ms,
            soonest_expiry_ms: expiry_ms.into_iter().chain(field_expiry_ms).min(),
            contents,
        })
    }

    /// Also returns when the first field of the value expires.
    fn contents_of(&self, payload: &[u8], digest: Option<&[u8]>) -> (Contents, Option<i64>) {
        let (secret, loaded) = (&self.secret, dump::value_of_payload(payload, &self.limits));
        let Some(value) = loaded.as_ref().map(view) else {
            return (Contents::Exact(secret.hash_one(payload)), None);
        };
        let contents = match (modules::unordered_checksum(value, secret), digest) {
            (Some(_), Some(digest)) if !modules::is_blank_digest(digest) => {
                Contents::Exact(secret.hash_one(digest))
            }
            (Some(unordered), _) => Contents::Saved { ordered: secret.hash_one(payload), unordered },
            (None, _) => {
                Contents::Exact(checksum::of(value, Coverage::Logged { horizon_ms: 0 }, secret).unwrap_or(0))
            }
        };
        (contents, if let Stored::Object(object) = value { object.soonest() } else { None })
    }

    /// Whether two payloads have the same fields, in any order.
    pub fn have_same_fields(&self, one: &[u8], other: &[u8]) -> bool {
        let checksum = |payload| {
            modules::unordered_checksum(view(&dump::value_of_payload(payload, &self.limits)?), &self.secret)
        };
        checksum(one).is_some_and(|it| checksum(other) == Some(it))
    }
}

fn words(all: &[&str]) -> Words {
    all.iter().map(|it| it.as_bytes().to_vec()).collect()
}

fn key_listing(db: u64) -> [Words; 2] {
    [words(&["SELECT", &db.to_string()]), words(&["KEYS", "*"])]
}

fn list_keys(server: &mut Server) -> io::Result<BTreeMap<u64, Words>> {
    let info = server.ask_fields(&["INFO", "keyspace"])?;
    let list = |(db, _)| Ok((db, sorted_keys(&ask_all(server, &key_listing(db))?[1])));
    databases(&info).map(list).collect()
}

/// The change feed is the check's own.
fn sorted_keys(reply: &Value) -> Words {
    let all = reply.as_values().unwrap_or_default().iter().filter_map(Value::as_bytes);
    let mut keys = Vec::from_iter(all.filter(|it| *it != feed::NAME).map(Vec::from));
    keys.sort();
    keys
}

fn questions(listed: &BTreeMap<u64, Words>) -> Vec<Words> {
    let mut all = vec![words(&["INFO", "replication", "keyspace"])];
    for (db, keys) in listed {
        all.extend(key_listing(*db));
        for key in keys {
            all.extend(QUESTIONS.map(|question| [words(question), vec![key.clone()]].concat()));
        }
    }
    all
}

fn ask_all(server: &mut Server, requests: &[Words]) -> io::Result<Vec<Value>> {
    server.ask_all(&Vec::from_iter(requests.iter().map(Vec::as_slice)))
}

/// An error within the reply of EXEC becomes an error too.
fn transaction(server: &mut Server, requests: Vec<Words>) -> io::Result<Vec<Value>> {
    let requests = [vec![words(&["MULTI"])], requests, vec![words(&["EXEC"])]].concat();
    let Some(Value::Array(replies)) = ask_all(server, &requests)?.pop() else {
        return Err(io::Error::other("it has not run a transaction"));
    };
    match replies.iter().find_map(Value::as_error) {
        Some(text) => Err(io::Error::other(printable(text))),
        None => Ok(replies),
    }
}
