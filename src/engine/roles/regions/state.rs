//! What the engine keeps for a region, and the view through which the region's code reaches the keys.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use seawall_base::injected;
use seawall_base::time::{Monotonic, Now};
use seawall_config::Config;
use seawall_data::dump::Limits;
use seawall_data::keyspace::{Access, Cleared, Key, Keyspace, Place, Removed};
use seawall_regions::Vector;
use seawall_regions::format::OpenBatch;
use seawall_regions::links::Peers;
use seawall_regions::store::{Loading, MergeFile, Saving, Store};

use super::conflicted::Conflicted;
use super::event::Event;
use super::hidden_keys::HiddenKeys;
use super::outbox::Outbox;
use super::rules::Rule;
use crate::Engine;
use crate::clients::client::SessionHandle;
use crate::durability::effects::Effects;
use crate::keys::garbage::Garbage;

/// All that a server keeps for its region.
pub(crate) struct RegionState {
    /// The metadata of the keys. `None` while the keys are those of a plain server.
    pub store: Option<Store>,
    /// The ID of this server's writer, and what it knows of the other regions. `None` unless the server is a primary and
    /// has metadata.
    pub peers: Option<Peers>,
    /// The rule of each command, by its number in the command table. Empty unless the server has started with `region`.
    pub rules: Vec<Rule>,
    /// What the running atomic batch has written so far. It is empty between atomic batches.
    pub batch: OpenBatch,
    pub source: Source,
    /// The keys that the running handler has changed. They count as replaced if it reports nothing.
    pub changed: ChangedKeys,
    /// The expired keys that the running handler has looked up, by database and name (`aside.rs`).
    pub aside: BTreeMap<(usize, Vec<u8>), Removed>,
    /// The limits of compact encodings as of the last tick.
    pub limits: Limits,
    /// The time of the last tick or write, for callers that do not have it at hand.
    pub now: Now,
    /// The metadata of a file, until their last part has been read.
    pub loading: Option<Loading>,
    /// The complete metadata of keys that are being loaded beside the present ones.
    pub incoming: Option<Store>,
    pub snapshot: Option<Snapshot>,
    /// Where the record stands by which this server has adopted its keys, until files and replicas have it.
    pub unsaved_adoption: Option<Positions>,
    /// The unfinished request of each client, with the client's count of commands when it began. By that count, a later
    /// request of the client does not continue it.
    pub requests: BTreeMap<SessionHandle, (u64, Unfinished)>,
    /// The streams, by database and name, of which XREAD has held entries back since their readers were last tried.
    pub held_streams: BTreeSet<(usize, Vec<u8>)>,
    /// The digests of the definitions and of the shared users when they were last compared.
    pub compared_users: Option<(u64, u64)>,
    /// The backlog has grown, or keys are pending, and the node's tasks have not been told.
    pub has_news: bool,
    pub counts: Counts,
    pub start: Start,
    /// When a tick has first found this server in that role.
    pub primary_since: Option<Monotonic>,
    /// This process has begun the metadata as a primary, and has not loaded them.
    pub has_begun_metadata: bool,
    /// This process has brought or written keys.
    pub has_written_keys: bool,
    /// Why this primary stays a plain server, and the `maxmemory` for which that holds.
    pub refused_adoption: Option<(String, u64)>,
    pub outbox: Outbox,
    pub conflicted: Conflicted,
    pub open_merge_file: Option<OpenMergeFile>,
    /// The last file for a merge could not be made.
    pub lacks_merge_file: bool,
    pub state_file: StateFile,
}

/// What is changing keys at the moment.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// The server itself, as in expiry and eviction, or nothing.
    Other,
    /// A handler. Unless it reports, the keys that it changes count as replaced.
    Handler,
    /// A handler that reports what it does to each key.
    ReportingHandler,
    /// A record of a peer, the primary or the AOF. Its changes must not be recorded a second time.
    Record,
}

/// A snapshot of the metadata that is under way.
pub(crate) struct Snapshot {
    pub saving: Saving,
    /// The store with which the snapshot began, if another has taken its place since.
    pub replaced_store: Option<Store>,
}

/// Where a record ends, by each of the three counts that tell whether it is safe.
#[derive(Clone, Copy)]
pub(crate) struct Positions {
    /// The position in the AOF.
    pub aof: u64,
    /// The engine's count of changes, which an RDB file must have reached.
    pub changes: u64,
    /// The offset in the replication stream.
    pub offset: u64,
}

/// A request that has not ended with its handler.
pub(crate) enum Unfinished {
    /// FLUSHDB or FLUSHALL goes on at this cursor of SCAN.
    Flush { db: usize, cursor: u64 },
    /// REGION WAIT ends when this number of peers have acknowledged the vector.
    Wait { vector: Vector, peers: usize, deadline: Option<Monotonic> },
    /// After REGION SYNC, the connection becomes a link to this peer.
    Sync { peer: String, is_extended: bool },
}

/// The counters that INFO shows.
#[derive(Default)]
pub(crate) struct Counts {
    pub partial_syncs: u64,
    pub merges: u64,
    pub received_writes: u64,
    /// The hidden keys of each database.
    pub hidden_keys: BTreeMap<usize, HiddenKeys>,
}

/// A list of keys. Their names share one buffer, so that a small command allocates nothing.
#[derive(Default)]
pub(crate) struct ChangedKeys {
    bytes: Vec<u8>,
    /// The database, the hash and the place in `bytes` of each key.
    keys: Vec<(usize, Place, Range<usize>)>,
}

impl ChangedKeys {
    /// After a large command, the buffers shrink to this capacity.
    const KEPT: usize = 1024;

    #[inline]
    pub fn push(&mut self, db: usize, key: &Key<'_>) {
        self.keys.push((db, key.place(), self.bytes.len()..self.bytes.len() + key.bytes.len()));
        self.bytes.extend_from_slice(key.bytes);
    }

    pub fn is_empty(&self) -> bool {
        self.keys.is_empty()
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

impl RegionState {
    /// The state of an engine. A plain server gets one here, when it meets the files or the stream of a region.
    pub fn of(engine: &mut Engine) -> &mut RegionState {
        let state = match engine.regions.take() {
            Some(state) => state,
            None => Box::new(RegionState::new(engine.load_limits(), engine.identity.started)),
        };
        engine.regions.insert(state)
    }

    #[cold]
    fn new(limits: Limits, now: Now) -> RegionState {
        RegionState {
            store: None,
            peers: None,
            rules: Vec::new(),
            batch: OpenBatch::default(),
            source: Source::Other,
            changed: ChangedKeys::default(),
            aside: BTreeMap::new(),
            limits,
            now,
            loading: None,
            incoming: None,
            snapshot: None,
            unsaved_adoption: None,
            requests: BTreeMap::new(),
            held_streams: BTreeSet::new(),
            compared_users: None,
            has_news: false,
            counts: Counts::default(),
            start: Start::Unknown,
            primary_since: None,
            has_begun_metadata: false,
            has_written_keys: false,
            refused_adoption: None,
            outbox: Outbox::default(),
            conflicted: Conflicted::default(),
            open_merge_file: None,
            lacks_merge_file: false,
            state_file: StateFile::default(),
        }
    }

    /// Forgets the writer with its links and its open batch. The next write begins a writer with a new ID, because a
    /// peer may have dots of the old one that this server has lost.
    pub fn end_writer(&mut self) {
        self.peers = None;
        self.batch = OpenBatch::default();
        self.outbox = Outbox::default();
        self.counts.hidden_keys.clear();
    }

    /// The memory of all metadata, also of those that a load or a merge has not put into force.
    pub fn metadata_bytes(&self) -> usize {
        let stores = [self.store.as_ref(), self.incoming.as_ref(), self.loading.as_ref().map(|it| &it.store)];
        stores.into_iter().flatten().map(Store::memory_bytes).sum::<usize>() + self.merge_hash_bytes()
    }

    fn merge_hash_bytes(&self) -> usize {
        self.peers.as_ref().map_or(0, |peers| peers.merge_bytes)
    }

    pub fn backlog_bytes(&self) -> usize {
        self.store.as_ref().map_or(0, |store| store.backlog.memory_bytes())
    }

    /// The memory that a merge needs until it has reached all keys.
    pub fn merge_bytes(&self) -> usize {
        self.merge_hash_bytes() + self.store.as_ref().map_or(0, |store| store.staged_bytes().0)
    }

    /// The memory for which no key is evicted and no write refused, since it is freed soon: the part of the backlog that
    /// a slow peer holds beyond its configured size, and that of a merge.
    pub fn passing_bytes(&self, config: &Config) -> usize {
        let of_merge = if injected!("region-evicts-for-merge") { 0 } else { self.merge_bytes() };
        self.backlog_bytes().saturating_sub(config.region_backlog_bytes()) + of_merge
    }

    #[inline(never)]
    pub fn memory_bytes(&self) -> usize {
        self.metadata_bytes()
            + self.backlog_bytes()
            + self.outbox.memory_bytes()
            + self.conflicted.memory_bytes()
    }

    /// Whether this is a primary that has started, and does not serve yet because it may lack writes of its peers.
    #[inline]
    pub fn is_catching_up(&self) -> bool {
        self.start != Start::Serving && self.peers.is_some()
    }

    /// Whether a merge or an adoption has not reached all keys yet (`pending.rs`).
    #[inline]
    pub fn has_pending_keys(&self) -> bool {
        self.store.as_ref().is_some_and(Store::has_pending_keys)
    }

    /// Takes what an earlier run of a client's present request has left. `commands` is the client's count of commands.
    pub fn take_unfinished(&mut self, client: SessionHandle, commands: u64) -> Option<Unfinished> {
        let (began_at, unfinished) = self.requests.remove(&client)?;
        // A gate may have refused that request when it was to run again. What it has left must not reach the next one.
        if began_at == commands { Some(unfinished) } else { None }
    }

    /// Keeps the rest of a client's present request for [`RegionState::take_unfinished`].
    pub fn keep_unfinished(&mut self, client: SessionHandle, commands: u64, unfinished: Unfinished) {
        self.requests.insert(client, (commands, unfinished));
    }
}

/// The state of a region, with those parts of the engine that its methods may use. They cannot reach clients, files or
/// replicas.
pub(crate) struct Region<'a> {
    pub state: &'a mut RegionState,
    pub keyspace: &'a mut Keyspace,
    pub effects: &'a mut Effects,
    pub config: &'a Config,
    pub access: &'a Access,
    /// The keys that are being loaded beside the present ones.
    pub incoming_keys: Option<&'a Keyspace>,
    garbage: &'a mut Garbage,
}

impl<'a> Region<'a> {
    /// `None` on a server that has never had to do with a region.
    #[inline(always)]
    pub fn of(engine: &'a mut Engine) -> Option<Region<'a>> {
        let state = engine.regions.as_deref_mut()?;
        // Merges and adoptions read many values without a lookup.
        engine.background.compression.close_if_many(&mut engine.keyspace);
        Some(Region {
            state,
            keyspace: &mut engine.keyspace,
            effects: &mut engine.effects,
            config: &engine.config,
            access: &engine.access,
            incoming_keys: engine.following.incoming.as_ref(),
            garbage: &mut engine.garbage,
        })
    }

    /// Has the large values that the store has removed freed in slices, so that no client waits for that.
    #[inline]
    pub fn discard_garbage(&mut self) {
        while let Some(removed) = self.state.store.as_mut().and_then(Store::take_garbage) {
            self.garbage.add_entry(removed, self.data_bytes());
        }
    }

    /// Has a table of metadata freed in slices.
    pub fn discard_later(&mut self, table: Cleared) {
        self.garbage.add_cleared(table, self.data_bytes());
    }

    fn data_bytes(&self) -> usize {
        self.keyspace.memory_bytes() + self.incoming_keys.map_or(0, Keyspace::memory_bytes)
    }
}

/// Whether this server decides what happens to its keys. It does not while it applies or loads what was decided before.
#[inline]
pub(crate) fn is_primary(engine: &Engine) -> bool {
    !engine.replication.is_replica()
        && !engine.is_applying()
        && engine.persistence.loading().is_none()
        && engine.group.as_ref().is_none_or(|state| state.is_serving())
}

/// Whether the node's tasks for links and pending keys may have got work since the last call.
#[inline]
pub fn take_news(engine: &mut Engine) -> bool {
    engine.regions.as_mut().is_some_and(|state| std::mem::take(&mut state.has_news))
}

/// Tells the simulator's model what has happened. A real server has no observer.
#[inline]
pub(super) fn observe(engine: &mut Engine, event: Event<'_>) {
    if let Some(observer) = engine.table.region_observer {
        // The model must hear of the batch's end also if nothing was written.
        engine.effects.note_work_at_end();
        observer(engine, event);
    }
}

/// Whether a process has the data that its clients may expect.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Start {
    /// It has not been a primary or followed one yet.
    Unknown,
    /// It has been a primary since this time, and waits for its peers.
    CatchingUp(Monotonic),
    Serving,
}

/// What the start has found in the file of the region (`state_file.rs`).
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Found {
    #[default]
    Nothing,
    Saved,
    Unsaved,
}

#[derive(Default)]
pub(crate) struct StateFile {
    pub found: Found,
    /// The last write of each region that the data files must have.
    pub last_writes: Vec<seawall_regions::Dot>,
    /// The peers have refused this region when it last heard them.
    pub is_refused: bool,
    /// Removes the file at once, since a restart may follow the reply of the request that has turned the region off.
    pub remove: Option<fn(&Config)>,
}

/// Makes an empty temporary file in `dir`.
pub type OpenMergeFile = fn(&Config) -> std::io::Result<Box<dyn MergeFile>>;
