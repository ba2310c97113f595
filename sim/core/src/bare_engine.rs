//! An engine without a node: no files, threads, replicas or pipelines. Checks compare servers with one.

use std::io::ErrorKind;

use seawall_base::protocol::client::{Decoder, Value};
use seawall_base::protocol::request::{OwnedRequest, Request};
use seawall_config::Config;
use seawall_data::dump;
use seawall_data::keyspace::{Database, EntryRef};
use seawall_data::types::OwnedEntry;
use seawall_engine::session::{SessionHandle, User};
use seawall_engine::{Engine, Flow, Identity, host};
use seawall_ha::proxy::Table;
use seawall_runtime::{Address, Now};

/// Use it only within [`apart`].
pub struct BareEngine {
    pub engine: Engine,
    pub client: SessionHandle,
    /// What the applied commands say about proxies. An engine outside a group ignores that.
    pub(crate) proxies: Table,
}

/// Runs code of the server so that it leaves no event, meets no probe point, and takes no time.
pub fn apart<T>(action: impl FnOnce() -> T) -> T {
    crate::probe::unobserved(|| crate::events::sink::unrecorded(action))
}

/// An entry with its value. That of a cold one is a copy, which the server has not noticed.
pub struct Stored<'a>(EntryRef<'a>, Option<OwnedEntry>);

impl<'a> Stored<'a> {
    fn of(database: &Database, entry: EntryRef<'a>) -> Stored<'a> {
        Stored(entry, crate::probe::unobserved(|| database.read_cold(entry)))
    }

    pub fn entry(&self) -> EntryRef<'_> {
        self.1.as_ref().map_or(self.0, OwnedEntry::entry)
    }
}

/// Shows an entry with its value, also within a request of the server.
pub fn with_value<T>(database: &Database, entry: EntryRef<'_>, look: impl FnOnce(EntryRef<'_>) -> T) -> T {
    look(Stored::of(database, entry).entry())
}

/// A key as it is stored, also if it has expired.
pub fn stored<'a>(engine: &'a Engine, db: usize, key: &[u8]) -> Option<Stored<'a>> {
    let database = engine.keyspace.databases.get(db)?;
    Some(Stored::of(database, database.get(&engine.keyspace.hasher().key(key))?))
}

/// The command that makes this entry.
pub fn restoring(engine: &Engine, entry: EntryRef<'_>) -> OwnedRequest {
    let payload = dump::payload(entry.value(), engine.config.rdb_compatibility.version(), false);
    let expiry = entry.expiry().unwrap_or(0).to_string();
    [b"RESTORE", entry.key(), expiry.as_bytes(), &payload, b"ABSTTL", b"REPLACE"].into_iter().collect()
}

impl Default for BareEngine {
    fn default() -> BareEngine {
        BareEngine::new()
    }
}

impl BareEngine {
    pub fn new() -> BareEngine {
        BareEngine::with(Config::default())
    }

    /// It has the modules of this configuration, and makes no snapshots.
    pub fn with(config: Config) -> BareEngine {
        let table = crate::loadable::with_host(seawall_commands::table(), &config);
        let mut engine = Engine::new(config, table, Identity::default(), 0);
        host::start(&mut engine, |_, _, _, _| Err(ErrorKind::Unsupported.into()), Now::default())
            .expect("the mock has these modules");
        BareEngine { client: connect(&mut engine), engine, proxies: Table::default() }
    }

    /// Runs a request through all gates. `None` if it would have to wait, or needs a node.
    pub fn run(&mut self, request: Request<'_>, now: Now) -> Option<Vec<u8>> {
        let (prepared, mut reply) =
            (self.engine.prepare(self.engine.sessions[self.client].db, request), Vec::new());
        if self.engine.run(self.client, request, prepared, &mut reply, now) == Flow::Continue {
            return Some(reply);
        }
        self.engine.disconnect(self.client);
        self.client = connect(&mut self.engine);
        None
    }

    /// Applies a command as from a log, so nothing expires.
    pub fn apply(&mut self, request: Request<'_>) -> Result<(), String> {
        crate::proxies::apply(&mut self.proxies, request);
        self.engine.begin_batch(Now::default());
        let applied = self.engine.replay(self.client, request, &mut Vec::new(), Now::default());
        self.engine.end_batch(Now::default());
        applied.map_err(|unapplied| unapplied.to_string())
    }
}

fn connect(engine: &mut Engine) -> SessionHandle {
    let address = Address::Unix("bare".into());
    engine.sessions.open(address.clone(), address, Some(User::Default), Now::default())
}

/// The first reply in these bytes, if it is complete.
pub fn decoded(bytes: &[u8]) -> Option<Value> {
    let mut decoder = Decoder::default();
    decoder.feed(bytes);
    std::iter::from_fn(|| decoder.next().ok()?).find(|value| !matches!(value, Value::Push(_)))
}
