//! What the engine keeps for a region.

use std::collections::BTreeMap;

use seawall_base::time::{Monotonic, Now};
use seawall_config::Config;
use seawall_data::dump::Limits;
use seawall_data::keyspace::{Key, Place};
use seawall_regions::Vector;
use seawall_regions::format::OpenBatch;
use seawall_regions::links::Peers;
use seawall_regions::store::{Loading, Saving, Store};

use super::aside::Aside;
use super::event::Event;
use super::rules::Rule;
use crate::Engine;
use crate::clients::client::SessionHandle;

pub(crate) struct Regions {
    /// `None` while the keys are those of a plain server.
    pub store: Option<Store>,
    /// Present at a primary. It has the writer.
    pub peers: Option<Peers>,
    /// For each command. Empty unless the server has started with `region`.
    pub rules: Vec<Rule>,
    pub batch: OpenBatch,
    pub source: Source,
    pub changed: ChangedKeys,
    /// Both are as of the last tick or write, for callers that do not have them at hand.
    pub limits: Limits,
    pub now: Now,
    pub loading: Option<Loading>,
    /// The metadata of keys that are loaded beside the present ones.
    pub incoming: Option<Store>,
    /// The snapshot under way. If its store was replaced meanwhile, it keeps that.
    pub saving: Option<(Saving, Option<Store>)>,
    pub unsaved_adoption: Option<Positions>,
    /// Each has its client's count of commands, so that a later request does not continue it.
    pub requests: BTreeMap<SessionHandle, (u64, Unfinished)>,
    /// The backlog has grown, or keys are pending, and the node's tasks have not been told.
    pub has_news: bool,
    /// The hidden keys that the running handler has looked up.
    pub aside: Aside,
    pub counts: Counts,
}

/// What is changing keys at the moment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    Other,
    /// A handler. Unless it reports, the keys that it changes count as replaced.
    Handler,
    /// A handler that reports what it does to each key.
    ReportingHandler,
    Record,
}

/// Where a record stands in the files and in the replication stream.
#[derive(Clone, Copy)]
pub(crate) struct Positions {
    pub aof: u64,
    pub changes: u64,
    pub offset: u64,
}

/// A request that has not ended with its handler.
pub(crate) enum Unfinished {
    /// The database and the cursor at which it goes on.
    Flush(usize, u64),
    Wait {
        vector: Vector,
        peers: usize,
        deadline: Option<Monotonic>,
    },
    /// The connection becomes a link to this peer.
    Sync(String),
}

#[derive(Default)]
pub(crate) struct Counts {
    pub partial_syncs: u64,
    pub merges: u64,
    pub received_writes: u64,
    /// For each database.
    pub hidden_keys: BTreeMap<usize, HiddenKeys>,
}

/// The expired keys that the walks of the expiry cycle keep.
#[derive(Default)]
pub(crate) struct HiddenKeys {
    pub count: usize,
    pub in_this_walk: usize,
    /// When the last walk and this one began, in Unix milliseconds.
    pub began_ms: [i64; 2],
}

/// The keys that a handler has changed.
#[derive(Default)]
pub(crate) struct ChangedKeys {
    bytes: Vec<u8>,
    keys: Vec<(usize, Place, std::ops::Range<usize>)>,
}

impl ChangedKeys {
    const KEPT: usize = 1024;

    #[inline]
    pub fn push(&mut self, db: usize, key: &Key<'_>) {
        self.keys.push((db, key.place(), self.bytes.len()..self.bytes.len() + key.bytes.len()));
        self.bytes.extend_from_slice(key.bytes);
    }

    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (usize, Key<'_>)> {
        self.keys.iter().map(|(db, place, range)| (*db, place.key(&self.bytes[range.clone()])))
    }

    #[inline]
    pub fn clear(&mut self) {
        self.bytes.clear();
        self.keys.clear();
        self.bytes.shrink_to(Self::KEPT);
        self.keys.shrink_to(Self::KEPT);
    }
}

impl Regions {
    /// Makes the state if there is none.
    pub fn of(engine: &mut Engine) -> &mut Regions {
        let regions = engine
            .regions
            .take()
            .unwrap_or_else(|| Box::new(Regions::new(engine.load_limits(), engine.identity.started)));
        engine.regions.insert(regions)
    }

    #[cold]
    fn new(limits: Limits, now: Now) -> Regions {
        Regions {
            store: None,
            peers: None,
            rules: Vec::new(),
            batch: OpenBatch::default(),
            source: Source::Other,
            changed: ChangedKeys::default(),
            limits,
            now,
            loading: None,
            incoming: None,
            saving: None,
            unsaved_adoption: None,
            requests: BTreeMap::new(),
            has_news: false,
            aside: Aside::new(),
            counts: Counts::default(),
        }
    }

    pub fn metadata_bytes(&self) -> usize {
        let stores = [self.store.as_ref(), self.incoming.as_ref(), self.loading.as_ref().map(|it| &it.store)];
        stores.into_iter().flatten().map(Store::memory_bytes).sum::<usize>()
            + self.peers.as_ref().map_or(0, |it| it.merge_bytes)
    }

    pub fn backlog_bytes(&self) -> usize {
        self.store.as_ref().map_or(0, |store| store.backlog.memory_bytes())
    }

    /// The memory for which no key is evicted and no write refused: what a slow peer holds, and the spared hashes.
    pub fn passing_bytes(&self, config: &Config) -> usize {
        self.backlog_bytes().saturating_sub(config.region_backlog_bytes()) + self.spared_hash_bytes(config)
    }

    /// The hashes of a merge may use most of the tenth that links have beyond `maxmemory`.
    pub fn spared_hash_bytes(&self, config: &Config) -> usize {
        self.peers.as_ref().map_or(0, |it| it.merge_bytes).min(config.maxmemory_bytes as usize / 11)
    }

    #[inline(never)]
    pub fn memory_bytes(&self) -> usize {
        self.metadata_bytes() + self.backlog_bytes()
    }

    #[inline]
    pub fn has_pending_keys(&self) -> bool {
        self.store.as_ref().is_some_and(Store::has_pending_keys)
    }
}

#[inline]
pub(crate) fn store(engine: &Engine) -> Option<&Store> {
    engine.regions.as_ref()?.store.as_ref()
}

#[inline]
pub(crate) fn store_mut(engine: &mut Engine) -> Option<&mut Store> {
    engine.regions.as_mut()?.store.as_mut()
}

#[inline]
pub(super) fn peers(engine: &Engine) -> Option<&Peers> {
    engine.regions.as_ref()?.peers.as_ref()
}

/// Whether this server decides what happens to its keys.
#[inline]
pub(super) fn is_primary(engine: &Engine) -> bool {
    !engine.replication.is_replica()
        && !engine.is_applying()
        && engine.persistence.loading().is_none()
        && engine.group.as_ref().is_none_or(|state| state.is_serving())
}

/// Whether the tasks of links may have work.
#[inline]
pub fn take_news(engine: &mut Engine) -> bool {
    engine.regions.as_mut().is_some_and(|it| std::mem::take(&mut it.has_news))
}

/// What an earlier run of a client's present request has left.
pub(super) fn take_unfinished(engine: &mut Engine, client: SessionHandle) -> Option<Unfinished> {
    let (commands, unfinished) = engine.regions.as_mut()?.requests.remove(&client)?;
    (commands == engine.sessions[client].commands).then_some(unfinished)
}

pub(super) fn keep_unfinished(engine: &mut Engine, client: SessionHandle, unfinished: Unfinished) {
    let commands = engine.sessions[client].commands;
    Regions::of(engine).requests.insert(client, (commands, unfinished));
}

/// Passes on the large values that the store has removed.
#[inline]
pub(super) fn discard_garbage(engine: &mut Engine) {
    while let Some(removed) = store_mut(engine).and_then(Store::take_garbage) {
        engine.discard(removed);
    }
}

#[inline]
pub(super) fn observe(engine: &mut Engine, event: Event<'_>) {
    if let Some(observer) = engine.table.region_observer {
        engine.effects.note_work_at_end();
        observer(engine, event);
    }
}
