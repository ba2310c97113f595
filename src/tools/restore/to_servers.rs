//! `--into`: sends each key with RESTORE to the primary that has its slot.

use std::collections::VecDeque;
use std::fmt::Display;

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_base::protocol::client::{Value, encode};
use seawall_data::dump::{
    self, VERSION_7_4, VERSION_8_6, VERSION_8_8, VERSION_MIN, VERSION_VALKEY_9, Version,
};

use super::confirming;
use super::contents::Contents;
use super::data::{Data, Entry};
use crate::backup::{choice, snapshot};
use crate::connection::{Connection, Login};
use crate::deployment::{Deployment, Kind, Node, Shard};
use crate::replies::{Fields, printable};

pub const PARTLY: &str = "The target may have a part of the data. Empty it before the next attempt.";

/// Requests are sent when they have this size. The replies to the last such batch are read after that.
const BATCH_BYTES: usize = 128 << 10;

/// The types of modules, each with a command that only a server with that type has. The names of modules would not do:
/// Redis and Valkey both have `bf`, with different types.
const MODULE_TYPES: [(&str, &str); 9] = [
    ("bloomfltr", "BF.LOAD"),
    ("CMSk-TYPE", "CMS.INCRBY"),
    ("MBbloom--", "BF.LOADCHUNK"),
    ("MBbloomCF", "CF.ADD"),
    ("ReJSON-RL", "JSON.SET"),
    ("TDIS-TYPE", "TDIGEST.ADD"),
    ("TopK-TYPE", "TOPK.ADD"),
    ("TSDB-TYPE", "TS.ADD"),
    ("vectorset", "VADD"),
];

/// The primaries of a deployment without keys.
pub struct Servers {
    primaries: Vec<Primary>,
    /// The index of the primary for each slot. Empty outside a cluster.
    owners: Vec<usize>,
}

impl Servers {
    /// Fails unless every slot has a primary that answers and has no keys.
    pub fn connect(found: &Deployment, login: &Login) -> Result<Servers, String> {
        let shards = choice::shards(found)?;
        let owners = if found.kind == Kind::Cluster { owners(&shards)? } else { Vec::new() };
        let open = |shard: &&Shard| match choice::primary_of(found, shard) {
            Some(node) => Primary::open(node, login),
            None => {
                Err(format!("The target has a shard without a primary.{}", choice::failures(found, shard)))
            }
        };
        Ok(Servers { primaries: shards.iter().map(open).collect::<Result<_, _>>()?, owners })
    }

    /// Sends the libraries and the keys, after it has checked that all servers can take them.
    pub fn fill(mut self, all: &[Data], contents: &Contents) -> Result<(), String> {
        let checked = self.primaries.iter_mut().try_for_each(|primary| primary.check(contents));
        checked.map_err(|why| format!("{why}\nNothing was changed."))?;
        self.send(all, contents).map_err(|why| format!("{why}\n{PARTLY}"))
    }

    fn send(&mut self, all: &[Data], contents: &Contents) -> Result<(), String> {
        self.primaries.iter_mut().try_for_each(Primary::load_libraries)?;
        contents.read(all, "Sending", &mut |entry| {
            let owner = self.owners.get(usize::from(hash_slot(entry.key))).copied().unwrap_or(0);
            self.primaries[owner].restore(&entry)
        })?;
        self.primaries.iter_mut().try_for_each(Primary::end)
    }
}

fn owners(shards: &[&Shard]) -> Result<Vec<usize>, String> {
    let owner = |slot: u16| {
        let found = shards.iter().position(|shard| shard.slots.iter().any(|range| range.contains(&slot)));
        found.ok_or_else(|| format!("Slot {slot} of the target has no owner."))
    };
    (0..SLOT_COUNT).map(owner).collect()
}

/// The RDB version up to which a server has all types, and the one in which values are written for it.
pub fn versions(info: &Fields) -> (Version, Version) {
    let release = |field: &str| {
        let mut numbers = info.get(field)?.split('.').map(|number| number.parse::<u32>().ok());
        Some((numbers.next()??, numbers.next()??))
    };
    let reads = match (release("valkey_version"), release("redis_version").unwrap_or_default()) {
        _ if info.get("seawall_version").is_some() => VERSION_8_8,
        (Some((9.., _)), _) => return (VERSION_7_4, VERSION_VALKEY_9),
        (_, release) if release >= (8, 8) => VERSION_8_8,
        (_, release) if release >= (8, 6) => VERSION_8_6,
        (_, release) if release >= (7, 4) => VERSION_7_4,
        (_, release) if release >= (7, 0) => VERSION_MIN,
        _ => 0,
    };
    (reads, reads)
}

struct Primary {
    address: String,
    connection: Connection,
    /// Its INFO before anything was sent.
    info: Fields,
    writes: Version,
    /// The libraries that it lacks.
    libraries: Vec<Vec<u8>>,
    db: u64,
    requests: Vec<u8>,
    /// The key of each request that has no reply yet, and how many of these requests were sent.
    keys: VecDeque<Vec<u8>>,
    sent: usize,
}

impl Primary {
    fn open(node: &Node, login: &Login) -> Result<Primary, String> {
        let about = |e| format!("{}: {e}", node.address);
        let mut connection = snapshot::open(node, login).map_err(about)?;
        let info = Fields::of_lines(&connection.ask_ok(&["INFO"]).map_err(about)?);
        let (address, (_, writes)) = (node.address.clone(), versions(&info));
        let (libraries, requests, keys) = Default::default();
        let primary =
            Primary { address, connection, info, writes, libraries, db: 0, requests, keys, sent: 0 };
        primary.check_empty().map(|()| primary)
    }

    fn about(&self, why: impl Display) -> String {
        format!("{}: {why}", self.address)
    }

    fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Result<Value, String> {
        self.connection.ask_ok(words).map_err(|e| self.about(e))
    }

    fn check_empty(&self) -> Result<(), String> {
        let is_database =
            |name: &str| name.strip_prefix("db").is_some_and(|number| number.parse::<u32>().is_ok());
        match self.info.0.iter().find(|(name, keys)| is_database(name) && !keys.starts_with("keys=0,")) {
            Some((name, keys)) => {
                let keys = keys.split(',').next().unwrap_or_default();
                Err(format!("{} is not empty: {name} has {keys}. Nothing was changed.", self.address))
            }
            None if self.info.is("loading", "1") => Err(self.about("it is loading data.")),
            None => Ok(()),
        }
    }

    fn check(&mut self, contents: &Contents) -> Result<(), String> {
        let (version, key) = &contents.version;
        if *version > versions(&self.info).0 {
            let key = printable(key);
            return Err(
                self.about(format!("it is too old for the key '{key}', which needs RDB version {version}."))
            );
        }
        if let Some(db) = contents.databases.keys().next_back().filter(|db| **db > 0) {
            let selected = self.ask(&["SELECT", &db.to_string()]);
            selected.map_err(|why| format!("The source has keys in database {db}. {why}"))?;
            self.db = *db;
        }
        self.check_module_types(contents)?;
        self.libraries = self.missing_libraries(contents)?;
        Ok(())
    }

    /// A server that refuses COMMAND INFO may still have the types, so it passes.
    fn check_module_types(&mut self, contents: &Contents) -> Result<(), String> {
        for (name, command) in MODULE_TYPES {
            let Some(key) = contents.module_types.get(name) else { continue };
            let reply = self.connection.ask(&["COMMAND", "INFO", command]).map_err(|e| self.about(e))?;
            if let Some([Value::Null]) = reply.as_values() {
                let key = printable(key);
                return Err(self.about(format!("it lacks the module for the key '{key}', of type {name}.")));
            }
        }
        Ok(())
    }

    /// FLUSHALL leaves libraries, so the same ones may be there already.
    fn missing_libraries(&mut self, contents: &Contents) -> Result<Vec<Vec<u8>>, String> {
        let mut missing = contents.libraries.clone();
        let listed =
            if missing.is_empty() { Value::Null } else { self.ask(&["FUNCTION", "LIST", "WITHCODE"])? };
        for library in listed.as_values().unwrap_or_default() {
            let name = field(library, "library_name");
            if missing.remove(name).is_some_and(|code| code != field(library, "library_code")) {
                return Err(self.about(format!("it has another library with the name {}.", printable(name))));
            }
        }
        Ok(missing.into_values().collect())
    }

    fn load_libraries(&mut self) -> Result<(), String> {
        let all = std::mem::take(&mut self.libraries);
        all.iter().try_for_each(|code| self.ask(&[&b"FUNCTION"[..], b"LOAD", code]).map(drop))
    }

    fn restore(&mut self, entry: &Entry<'_>) -> Result<(), String> {
        if std::mem::replace(&mut self.db, entry.db) != entry.db {
            // If it failed within a batch, the keys after it would go to the wrong database.
            self.finish_requests()?;
            self.ask(&["SELECT", &entry.db.to_string()])?;
        }
        let (payload, expiry) =
            (dump::payload(entry.value, self.writes, false), entry.expiry_ms.unwrap_or(0));
        encode(
            &mut self.requests,
            &[&b"RESTORE"[..], entry.key, expiry.to_string().as_bytes(), &payload, b"ABSTTL"],
        );
        self.keys.push_back(entry.key.to_vec());
        if self.requests.len() < BATCH_BYTES { Ok(()) } else { self.send_batch() }
    }

    /// The server works on this batch while the next one is made.
    fn send_batch(&mut self) -> Result<(), String> {
        let sent = self.connection.send(&self.requests);
        self.requests.clear();
        let answered = std::mem::take(&mut self.sent);
        (0..answered).try_for_each(|_| self.read_reply())?;
        self.sent = self.keys.len();
        // A server that refuses a value as too large says so before it closes the connection.
        sent.or_else(|e| (0..self.sent).try_for_each(|_| self.read_reply()).and(Err(self.about(e))))
    }

    fn read_reply(&mut self) -> Result<(), String> {
        let key = self.keys.pop_front().unwrap_or_default();
        let why = match self.connection.receive() {
            Ok(Value::Error(text)) => printable(&text),
            Ok(_) => return Ok(()),
            Err(e) => e.to_string(),
        };
        Err(self.about(format!("RESTORE of the key '{}' has failed: {why}", printable(&key))))
    }

    fn finish_requests(&mut self) -> Result<(), String> {
        self.send_batch()?;
        (0..std::mem::take(&mut self.sent)).try_for_each(|_| self.read_reply())
    }

    /// A server with `maxmemory` may accept all keys, and drop some.
    fn end(&mut self) -> Result<(), String> {
        self.finish_requests()?;
        let after = Fields::of_lines(&self.ask(&["INFO", "stats"])?);
        let evicted = |info: &Fields| info.number::<u64>("evicted_keys").unwrap_or(0);
        match evicted(&after).saturating_sub(evicted(&self.info)) {
            0 => confirming::wait_for_copies(&mut self.connection, &self.address).map_err(|e| self.about(e)),
            count => Err(self.about(format!("it has evicted {count} keys. Raise its maxmemory."))),
        }
    }
}

/// A text in a reply of names and values.
pub fn field<'a>(reply: &'a Value, name: &str) -> &'a [u8] {
    let mut pairs = reply.as_values().unwrap_or_default().chunks_exact(2);
    let pair = pairs.find(|pair| pair[0].as_bytes() == Some(name.as_bytes()));
    pair.and_then(|pair| pair[1].as_bytes()).unwrap_or_default()
}
