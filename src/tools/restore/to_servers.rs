//! `--into`: sends each key with RESTORE to the primary that has its slot.

use std::collections::{BTreeMap, VecDeque};
use std::fmt::Display;
use std::io;

use seawall_base::hash_slot::{SLOT_COUNT, hash_slot};
use seawall_base::protocol::client::{Value, encode};
use seawall_data::dump::{
    self, BackLengths, Dialect, VERSION_7_4, VERSION_8_6, VERSION_8_8, VERSION_8_12, VERSION_MIN,
    VERSION_VALKEY_9, Version,
};
use seawall_engine::stored;

use super::confirming::{self, Written};
use super::contents::Contents;
use super::data::{Data, Entry};
use super::existing::{Existing, allowed_changes, check_empty, missing_users};
use super::room::{self, Estimate};
use crate::backup::TRANSFER_TIMEOUT;
use crate::connection::{Connection, Login};
use crate::deployment::failover::Obstacle;
use crate::deployment::{Deployment, Kind, Node, Shard, owners};
use crate::indexes::asking::{self, Failure};
use crate::indexes::{Catalog, Words};
use crate::rate::RateLimit;
use crate::regions;
use crate::replies::{Fields, field, printable};
use crate::storage::terminal::note;
use crate::triggers;
use crate::users::{Rules, is_on_its_way, set_request};

/// Requests are sent when they have this size. The replies to the last such batch are read after that.
const BATCH_BYTES: usize = 128 << 10;

/// Keys are taken to need at most this many times the size of their requests.
const GROWTH_MAX: u64 = 16;

/// The errors of a server that is being replaced, or cannot write for the moment.
const TRANSIENT: [&str; 9] = [
    "CLUSTERDOWN",
    "LOADING",
    "MASTERDOWN",
    "MISCONF",
    "MOVED",
    "NOREPLICAS",
    "READONLY",
    "TRYAGAIN",
    "UNBLOCKED",
];

/// The types of modules, each with a command that only a server with that type has. The names of modules would not do:
/// Redis and Valkey both have `bf`, with different types.
const MODULE_TYPES: [(&str, &str); 11] = [
    ("pathhash", "PHSET"),
    ("bloomfltr", "BF.LOAD"),
    ("CMSk-TYPE", "CMS.INCRBY"),
    ("MBbloom--", "BF.LOADCHUNK"),
    ("MBbloomCF", "CF.ADD"),
    ("ReJSON-RL", "JSON.SET"),
    ("TDIS-TYPE", "TDIGEST.ADD"),
    ("TopK-TYPE", "TOPK.ADD"),
    ("trietype0", "FT.SUGADD"),
    ("TSDB-TYPE", "TS.ADD"),
    ("vectorset", "VADD"),
];

/// The primaries of a deployment.
pub struct Servers {
    primaries: Vec<Primary>,
    /// The index of the primary for each slot. Empty outside a cluster.
    owners: Vec<usize>,
}

impl Servers {
    /// Fails unless every slot has a primary that answers. Without `existing`, none may have keys.
    pub fn connect(found: &Deployment, login: &Login, existing: Option<Existing>) -> Result<Servers, String> {
        let shards = owners::shards(found)?;
        let owners = if found.kind == Kind::Cluster { slot_owners(&shards)? } else { Vec::new() };
        let primaries =
            owners::primaries(found)?.into_iter().map(|node| Primary::open(node, login, existing));
        Ok(Servers { primaries: primaries.collect::<Result<_, _>>()?, owners })
    }

    /// Checks that all servers can take the keys.
    pub fn check(&mut self, contents: &Contents) -> Result<(), String> {
        self.primaries.iter_mut().try_for_each(|primary| primary.check(contents))
    }

    /// Fails if a key would fire a trigger. It reads the sources once more, if a server has triggers.
    pub fn check_no_trigger_fires(&mut self, all: &[Data], contents: &Contents) -> Result<(), String> {
        for primary in self.primaries.iter_mut().filter(|_| !contents.databases.is_empty()) {
            let found = triggers::Filters::of(&mut primary.connection, &primary.info);
            primary.triggers = found.map_err(|e| primary.failure("its triggers cannot be read: ", &e))?;
        }
        if self.primaries.iter().all(|it| it.triggers.is_empty()) {
            return Ok(());
        }
        contents
            .read(all, "Matching triggers", &mut |entry| self.owner(entry.key).check_no_trigger_fires(&entry))
    }

    /// Reads the sources once more, if a server has a `maxmemory`.
    pub fn check_room(&mut self, all: &[Data], contents: &Contents) -> Result<(), String> {
        if self.primaries.iter().any(|it| room::room_for_plain_values(&it.info).is_some()) {
            contents.read(all, "Measuring", &mut |entry| self.owner(entry.key).measure(&entry))?;
        }
        self.primaries.iter_mut().try_for_each(Primary::finish_requests)?;
        self.primaries.iter().try_for_each(|it| it.estimate.check(&it.info).map_err(|why| it.about(why)))
    }

    fn owner(&mut self, key: &[u8]) -> &mut Primary {
        &mut self.primaries[self.owners.get(usize::from(hash_slot(key))).copied().unwrap_or(0)]
    }

    /// Sends the libraries without triggers, the users, the definitions of search and the keys, and waits for replicas and disks.
    pub fn fill(
        mut self,
        all: &[Data],
        contents: &Contents,
        rate: &RateLimit,
    ) -> Result<Vec<Written>, Obstacle> {
        self.send(all, contents, rate).map_err(|why| {
            match self.primaries.iter().any(|it| it.is_unavailable) {
                true => Obstacle::Transient(why),
                false => Obstacle::Final(why),
            }
        })
    }

    /// Loads the libraries that [`Servers::fill`] has held back, and waits for replicas and disks.
    pub fn load_triggers(mut self, all: &[Data], contents: &Contents) -> Result<Vec<Written>, String> {
        for primary in &mut self.primaries {
            let missing = primary.missing_libraries(contents)?;
            for (_, code) in missing.iter().filter(|(name, _)| contents.with_triggers.contains(*name)) {
                primary.ask(&triggers::load_request(code))?;
            }
        }
        self.primaries.iter_mut().map(|primary| primary.end(all)).collect()
    }

    fn send(&mut self, all: &[Data], contents: &Contents, rate: &RateLimit) -> Result<Vec<Written>, String> {
        for kind in stored::Kind::keys_last() {
            self.send_kind(kind, all, contents, rate)?;
        }
        self.primaries.iter_mut().try_for_each(Primary::finish_requests)?;
        self.primaries.iter_mut().try_for_each(|primary| primary.wait_for_indexes(&contents.catalog))?;
        self.primaries.iter_mut().map(|primary| primary.end(all)).collect()
    }

    fn send_kind(
        &mut self,
        kind: stored::Kind,
        all: &[Data],
        contents: &Contents,
        rate: &RateLimit,
    ) -> Result<(), String> {
        let mut primaries = self.primaries.iter_mut();
        match kind {
            // Libraries with triggers come after the keys, which would fire them.
            stored::Kind::Functions => {
                primaries.try_for_each(|it| it.load_libraries(|name| !contents.with_triggers.contains(name)))
            }
            // A target that is a region records each RESTORE as a write of its own.
            stored::Kind::RegionMetadata => Ok(()),
            // A target with a feed makes an entry for each RESTORE.
            stored::Kind::Feed => Ok(()),
            // It is about the connections of one group.
            stored::Kind::ProxyTable => Ok(()),
            stored::Kind::SharedUsers => primaries.try_for_each(Primary::set_users),
            stored::Kind::ModuleStates => primaries.try_for_each(|it| it.define_indexes(&contents.catalog)),
            stored::Kind::Keys => {
                contents.read(all, "Sending", &mut |entry| self.owner(entry.key).restore(&entry, rate))
            }
        }
    }
}

fn slot_owners(shards: &[&Shard]) -> Result<Vec<usize>, String> {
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
        // Only the releases that have all of Redis 8.12 count blessed keys.
        _ if info.get("blessed_keys").is_some() => VERSION_8_12,
        _ if info.get("seawall_version").is_some() => VERSION_8_8,
        (Some((9.., _)), _) => return (VERSION_7_4, VERSION_VALKEY_9),
        (_, release) if release >= (8, 12) => VERSION_8_12,
        (_, release) if release >= (8, 8) => VERSION_8_8,
        (_, release) if release >= (8, 6) => VERSION_8_6,
        (_, release) if release >= (7, 4) => VERSION_7_4,
        (_, release) if release >= (7, 0) => VERSION_MIN,
        _ => 0,
    };
    (reads, reads)
}

/// What is written for a server with this INFO.
pub fn dialect(info: &Fields) -> Dialect {
    let release = |field| info.get(field).map(|text| text.as_bytes());
    let back_lengths = match (release("seawall_version"), release("valkey_version")) {
        (Some(_), _) => BackLengths::Padded,
        (None, Some(release)) => BackLengths::of_valkey(release),
        (None, None) => BackLengths::of_redis(release("redis_version").unwrap_or_default()),
    };
    Dialect { version: versions(info).1, back_lengths }
}

struct Primary {
    address: String,
    connection: Connection,
    /// Its INFO before anything was sent.
    info: Fields,
    writes: Dialect,
    existing: Option<Existing>,
    /// How many keys it had already, and has kept.
    kept: u64,
    /// Whether it has failed in a way that a failover or a little time may mend.
    is_unavailable: bool,
    /// The libraries that it lacks, by name.
    libraries: BTreeMap<Vec<u8>, Vec<u8>>,
    triggers: triggers::Filters,
    /// The shared users that it lacks.
    users: Rules,
    db: u64,
    requests: Vec<u8>,
    /// The key of each request that has no reply yet, and how many of these requests were sent.
    keys: VecDeque<Vec<u8>>,
    sent: usize,
    estimate: Estimate,
    /// Its room at the last look, if it has a limit at which it evicts.
    free_bytes: Option<u64>,
}

impl Primary {
    fn open(node: &Node, login: &Login, existing: Option<Existing>) -> Result<Primary, String> {
        let about = |e| format!("{}: {e}", node.address);
        let connect = if existing.is_some() { Node::connect_for_keys } else { Node::connect };
        let mut connection = connect(node, login, TRANSFER_TIMEOUT).map_err(about)?;
        let info = confirming::full_info(&mut connection).map_err(about)?;
        let (address, writes) = (node.address.clone(), dialect(&info));
        let (libraries, requests, keys) = Default::default();
        let primary = Primary {
            free_bytes: room::bytes_until_eviction(&info),
            estimate: Estimate::default(),
            address,
            connection,
            info,
            writes,
            existing,
            kept: 0,
            is_unavailable: false,
            libraries,
            triggers: triggers::Filters::default(),
            users: Rules::new(),
            db: 0,
            requests,
            keys,
            sent: 0,
        };
        check_empty(&node.address, &primary.info, existing).map(|()| primary)
    }

    fn about(&self, why: impl Display) -> String {
        format!("{}: {why}", self.address)
    }

    /// An error of the kind `Other` is a reply, and any other is one of the connection.
    fn failure(&mut self, lead: &str, error: &io::Error) -> String {
        let why = error.to_string();
        self.is_unavailable =
            error.kind() != io::ErrorKind::Other || TRANSIENT.iter().any(|it| why.starts_with(it));
        self.about(format!("{lead}{why}"))
    }

    fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Result<Value, String> {
        self.connection.ask_ok(words).map_err(|e| self.failure("", &e))
    }

    fn check(&mut self, contents: &Contents) -> Result<(), String> {
        let (version, key) = &contents.version;
        if *version > versions(&self.info).0 {
            let key = printable(key);
            let cause = if *version == VERSION_8_12 {
                " It is blessed, a Roaring bitmap, or a set with TTLs."
            } else {
                ""
            };
            return Err(self.about(format!(
                "it is too old for the key '{key}', which needs RDB version {version}.{cause}"
            )));
        }
        if let Some(db) = contents.databases.keys().next_back().filter(|db| **db > 0) {
            let selected = self.ask(&["SELECT", &db.to_string()]);
            selected.map_err(|why| format!("The source has keys in database {db}. {why}"))?;
            self.db = *db;
        }
        self.check_module_types(contents)?;
        self.check_region(contents)?;
        let users = missing_users(&mut self.connection, &self.info, &contents.users.rules(), self.existing);
        self.users = users.map_err(|e| format!("{} is unfit for --users: {e}.", self.address))?;
        let lost = match self.target_catalog(&contents.catalog)? {
            Ok(own) => {
                self.index_changes(&contents.catalog, &own).map(|_| contents.catalog.fitted_to(&own).1)?
            }
            Err(why) => {
                contents.catalog.names().map(|it| format!("{it}, because {} {why}", self.address)).collect()
            }
        };
        lost.iter().for_each(|what| note(&format!("Left out: {what}.")));
        self.libraries = self.missing_libraries(contents)?;
        Ok(())
    }

    /// RESTORE with REPLACE deletes a key if the TTL that it brings has ended meanwhile.
    fn check_no_trigger_fires(&self, entry: &Entry<'_>) -> Result<(), String> {
        let may_delete = entry.expiry_ms.is_some() && self.existing != Some(Existing::Keep);
        let events = [Some("restore"), may_delete.then_some("del"), entry.is_blessed.then_some("bless")];
        let Some(name) =
            self.triggers.fired_by(entry.db, entry.key, &Vec::from_iter(events.into_iter().flatten()))
        else {
            return Ok(());
        };
        Err(self.about(format!(
            "the key '{}' would fire the trigger '{name}' there. Select other keys with --pattern, or add --existing and \
             --fire-triggers to let it run.",
            printable(entry.key)
        )))
    }

    fn check_region(&self, contents: &Contents) -> Result<(), String> {
        let stream = contents.stream.as_ref().filter(|_| !regions::holds_streams(&self.info));
        let unfit = contents.unfit_for_regions.as_ref().map(|(key, name)| (key, *name));
        match regions::name(&self.info).and(unfit.or(stream.map(|key| (key, regions::STREAM)))) {
            Some((key, name)) => {
                Err(self.about(regions::type_refusal(&format!("the key '{}'", printable(key)), name)))
            }
            None => Ok(()),
        }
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
    fn missing_libraries(&mut self, contents: &Contents) -> Result<BTreeMap<Vec<u8>, Vec<u8>>, String> {
        let mut missing = contents.libraries.clone();
        let listed =
            if missing.is_empty() { Value::Null } else { self.ask(&["FUNCTION", "LIST", "WITHCODE"])? };
        for library in listed.as_values().unwrap_or_default() {
            let name = field(library, "library_name");
            let differs = missing.get(name).is_some_and(|code| code != field(library, "library_code"));
            match self.existing {
                None if differs => {
                    return Err(
                        self.about(format!("it has another library with the name {}.", printable(name)))
                    );
                }
                Some(Existing::Replace) if differs => {}
                _ => _ = missing.remove(name),
            }
        }
        Ok(missing)
    }

    fn set_users(&mut self) -> Result<(), String> {
        let all = std::mem::take(&mut self.users);
        all.iter().try_for_each(|(name, rules)| match self.connection.ask_ok(&set_request(name, rules)) {
            Err(e) if !is_on_its_way(e.to_string().as_bytes()) => Err(self.failure("", &e)),
            _ => Ok(()),
        })
    }

    fn load_libraries(&mut self, is_due: impl Fn(&[u8]) -> bool) -> Result<(), String> {
        let all = std::mem::take(&mut self.libraries);
        all.iter()
            .filter(|(name, _)| is_due(name))
            .try_for_each(|(_, code)| self.ask(&[&b"FUNCTION"[..], b"LOAD", b"REPLACE", code]).map(drop))
    }

    /// After the inner failure, the keys are restored without indexes.
    fn target_catalog(&mut self, source: &Catalog) -> Result<Result<Catalog, Failure>, String> {
        if source.is_empty() {
            return Ok(Ok(Catalog::default()));
        }
        self.select(0)?;
        match asking::catalog(&mut self.connection, &self.info, source.names()) {
            Ok(own) => Ok(Ok(own)),
            Err(Failure::Broken(error)) => Err(self.failure("", &error)),
            Err(Failure::Refused(command, text)) => {
                Err(self.index_failure(command, &io::Error::other(printable(&text))))
            }
            Err(why) => Ok(Err(why)),
        }
    }

    fn index_changes(&self, source: &Catalog, own: &Catalog) -> Result<Vec<Words>, String> {
        allowed_changes(&source.fitted_to(own).0, own, self.existing).map_err(|why| self.about(why))
    }

    /// It asks again, since another primary of its cluster may have passed the definitions on.
    fn define_indexes(&mut self, source: &Catalog) -> Result<(), String> {
        let Ok(own) = self.target_catalog(source)? else { return Ok(()) };
        for words in self.index_changes(source, &own)? {
            self.connection
                .ask_ok(&words)
                .map_err(|e| self.index_failure(&printable(&words[..2].join(&b' ')), &e))?;
        }
        Ok(())
    }

    fn index_failure(&mut self, command: &str, error: &io::Error) -> String {
        let why = self.failure(&format!("{command} has failed: "), error);
        if self.is_unavailable { why } else { why + "\n--no-indexes leaves search indexes out." }
    }

    fn wait_for_indexes(&mut self, source: &Catalog) -> Result<(), String> {
        source.index_names().try_for_each(|index| {
            self.select(index.2)?;
            confirming::wait_for_backfill(&mut self.connection, index).map_err(|e| self.failure("", &e))
        })
    }

    fn select(&mut self, db: u64) -> Result<(), String> {
        if std::mem::replace(&mut self.db, db) != db {
            // If it failed within a batch, the keys after it would go to the wrong database.
            self.finish_requests()?;
            self.ask(&["SELECT", &db.to_string()])?;
        }
        Ok(())
    }

    fn measure(&mut self, entry: &Entry<'_>) -> Result<(), String> {
        self.select(entry.db)?;
        self.estimate.add(entry, self.writes, &mut self.connection).map_err(|e| self.about(e))
    }

    fn restore(&mut self, entry: &Entry<'_>, rate: &RateLimit) -> Result<(), String> {
        self.select(entry.db)?;
        let (payload, expiry) =
            (dump::payload(entry.value, self.writes, false), entry.expiry_ms.unwrap_or(0).to_string());
        let words = [&b"RESTORE"[..], entry.key, expiry.as_bytes(), &payload, b"ABSTTL", b"REPLACE"];
        encode(
            &mut self.requests,
            if self.existing == Some(Existing::Replace) { &words } else { &words[..5] },
        );
        self.keys.push_back(entry.key.to_vec());
        if entry.is_blessed {
            encode(&mut self.requests, &[&b"BLESS"[..], b"SET", entry.key, b"NO-EVICT"]);
            self.keys.push_back(entry.key.to_vec());
        }
        let bytes = self.requests.len();
        if bytes < rate.step_bytes(BATCH_BYTES)
            && self.free_bytes.is_none_or(|it| it / GROWTH_MAX > bytes as u64)
        {
            return Ok(());
        }
        rate.pace(bytes);
        if self.free_bytes.is_some() { self.check_evictions() } else { self.send_batch() }
    }

    /// A server that evicts gets one batch at a time, and smaller ones as its room shrinks.
    fn check_evictions(&mut self) -> Result<(), String> {
        self.finish_requests()?;
        let now = Fields::of_lines(&self.ask(&["INFO"])?);
        self.free_bytes = room::free_bytes(&now);
        confirming::loss(&self.info, &now).map_or(Ok(()), |why| Err(self.about(why)))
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
            Ok(Value::Error(text))
                if self.existing == Some(Existing::Keep) && text.starts_with(b"BUSYKEY") =>
            {
                self.kept += 1;
                return Ok(());
            }
            // BLESS has come after a key that expired on its way.
            Ok(Value::Error(text)) if text == b"ERR no such key" => return Ok(()),
            Ok(Value::Error(text)) => io::Error::other(printable(&text)),
            Ok(_) => return Ok(()),
            Err(e) => e,
        };
        Err(self.failure(&format!("RESTORE of the key '{}' has failed: ", printable(&key)), &why))
    }

    fn finish_requests(&mut self) -> Result<(), String> {
        self.estimate.flush(&mut self.connection).map_err(|e| self.about(e))?;
        self.send_batch()?;
        (0..std::mem::take(&mut self.sent)).try_for_each(|_| self.read_reply())
    }

    fn end(&mut self, all: &[Data]) -> Result<Written, String> {
        let info = confirming::make_durable(&mut self.connection, &self.address, &self.info, all);
        Ok(Written {
            info: info.map_err(|e| self.failure("", &e))?,
            address: self.address.clone(),
            kept: self.kept,
        })
    }
}
