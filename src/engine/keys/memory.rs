//! Memory: how much the node uses, and eviction at `maxmemory`.
//!
//! The figure compared with `maxmemory` does not come from the allocator. It is the sum of the memory that
//! keyspace, clients and other parts know to have allocated, and of what the process used at its start. So it
//! is the same in every run of a simulation. INFO shows the allocator's own figures beside it.

use rand_core::Rng;
use seawall_base::time::Now;
use seawall_base::worked;
use seawall_config::MaxmemoryPolicy;
use seawall_data::keyspace::eviction::{Rules, choose_outside};
use seawall_data::keyspace::{Access, Key, Victim};
use seawall_ha::replication::Backlog;
use tracing::warn;

use super::compression::Compressing;
use super::eviction_policy::{access, policy};
use crate::activity::{Activity, Blocker};
use crate::changes::KeyChange;
use crate::changes::batch::{Origin, in_batch};
use crate::changes::listeners::announce;
use crate::flex::state::Flex;
use crate::observability::stats::CommandLog;
use crate::roles::regions::event::Cause;
use crate::roles::regions::figures::Figures;
use crate::roles::regions::losers;
use crate::roles::regions::pending::update_key;
use crate::roles::regions::writing::propagate_removal;
use crate::roles::transfer::state::hidden;
use crate::{Class, Engine, Failure};

/// The number of keys that one command evicts at most, so that no client waits long because of memory that
/// others have used. The next commands and the node's own steps continue.
const EVICTIONS_MAX: usize = 64;

/// The limit for `maxmemory-samples`. More samples would not give better choices, and with the largest value
/// of the parameter a command would never end.
const SAMPLES_MAX: usize = 64;

/// The memory of the replication backlog in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReplicationMemory {
    /// The part within `repl-backlog-size`, kept for partial resyncs.
    pub backlog: usize,
    /// The part beyond that, kept because a replica has not been sent it yet.
    pub replicas: usize,
}

impl ReplicationMemory {
    /// Both parts together.
    pub fn total(self) -> usize {
        self.backlog + self.replicas
    }
}

/// Whether more than this limit is used, without counting `without` bytes. 0 means no limit.
#[inline]
fn exceeds(engine: &Engine, limit: usize, without: usize) -> bool {
    limit != 0 && engine.used_memory().saturating_sub(without + engine.memory_not_evictable()) > limit
}

/// [`Engine::is_memory_full`] for any limit.
#[inline]
pub(crate) fn is_full_above(engine: &Engine, limit: usize) -> bool {
    let stays = |flex: &Flex| {
        let spillable = if engine.can_spill() { engine.spillable_bytes() } else { 0 };
        // A cold key frees so little that the buffers of a few clients would cost all keys.
        let passing = flex.tiering.transient_bytes() + engine.clients_memory();
        exceeds(engine, limit, engine.unfreed_bytes() + passing + spillable)
    };
    exceeds(engine, limit, engine.unfreed_bytes()) && engine.flex.as_deref().is_none_or(stays)
}

/// Logs a warning if `maxmemory` does not fit the memory that the process is known to have.
#[doc(hidden)]
pub fn warn_of_small_memory(engine: &Engine) {
    let is_known = engine.identity.system_memory_bytes > 0 || engine.identity.memory_limit_bytes.is_some();
    if let Some(warning) = engine.config.memory_warning(engine.usable_memory_bytes()).filter(|_| is_known) {
        warn!("{warning}");
    }
}

impl Engine {
    /// The memory in use in bytes: `used_memory` in INFO.
    pub fn used_memory(&self) -> usize {
        let logs = [&self.slowlog, &self.large_requests, &self.large_replies];
        self.identity.startup_memory_bytes
            + self.keyspace.memory_bytes()
            + self.incoming_bytes()
            + self.regions.as_ref().map_or(0, |regions| regions.memory_bytes())
            + self.flex.as_ref().map_or(0, |flex| flex.tiering.memory_bytes())
            + self.background.compression.overhead_bytes()
            + self.hosting.memory_bytes()
            + self.feed.memory_bytes()
            + self.garbage.bytes()
            + self.transfer.trimmed_bytes
            + self.export_buffered_bytes()
            + self.states.status().memory_bytes
            + self.clients_memory()
            + self.scripts.memory_bytes()
            + self.tracking.memory_bytes()
            + logs.map(CommandLog::memory_bytes).iter().sum::<usize>()
            + self.replication_memory().total()
            + self.aof_memory()
    }

    /// Effects that wait to be written, and the entries of a group's log that are in memory.
    pub(crate) fn aof_memory(&self) -> usize {
        let raft = self.group.as_ref().and_then(|state| state.group.raft());
        (self.aof.policy.held() + raft.map_or(0, |raft| raft.log().memory_bytes())) as usize
    }

    /// The part of the memory in use that does not count for `maxmemory`: data that replicas and the AOF have
    /// not taken yet, and the change feed. Evicting keys would add to these. Nor do long reads count, which may still fail and must then have
    /// changed nothing, or unsent replies, for which a few slow readers would empty a cache. The dictionaries of compressed
    /// values do not count, or compression could cost a small cache more keys than it saves.
    pub fn memory_not_evictable(&self) -> usize {
        // Also after the last replica has gone, until the backlog is trimmed.
        self.replication_memory().total().saturating_sub(self.config.repl_backlog_size_bytes as usize)
            + self.aof_memory()
            + self.export_buffered_bytes()
            + self.regions.as_ref().map_or(0, |it| it.passing_bytes(&self.config))
            + self.feed.memory_bytes()
            + self.background.compression.overhead_bytes()
            + self.given.copied_bytes()
            + self.sessions.room.not_evictable()
    }

    /// The memory of the replication backlog.
    pub fn replication_memory(&self) -> ReplicationMemory {
        let total = self.replication.backlog.as_ref().map_or(0, Backlog::memory_bytes);
        let backlog = total.min(self.config.repl_backlog_size_bytes as usize);
        match self.replication.replicas.is_empty() {
            true => ReplicationMemory { backlog: total, replicas: 0 },
            false => ReplicationMemory { backlog, replicas: total - backlog },
        }
    }

    /// The memory of all clients in bytes. Replies that share a string divide its size among them.
    pub fn clients_memory(&self) -> usize {
        self.sessions.memory_bytes() - self.sessions.room.held().repeated
    }

    /// Evicts keys until `maxmemory` is met, as far as one command may do so. Fails if the command needs
    /// memory, the limit is exceeded and nothing can be evicted.
    ///
    /// Memory that a command has added beyond the limit is freed before the next command, however many keys
    /// that costs. Otherwise a few large values among many small keys would grow faster than eviction can
    /// free.
    #[inline(never)]
    pub(crate) fn make_room(&mut self, needs_memory: bool, now: Now) -> Result<(), Failure> {
        self.is_out_of_memory = match self.blocker(Activity::Eviction, now.mono) {
            // The limit must stay as it is for the scripts that follow in the suspended one's transaction.
            Some(Blocker::Script) => return Ok(()),
            Some(_) => false,
            None => !self.evict_if_full(now),
        };
        if self.is_out_of_memory && needs_memory { Err(self.out_of_memory()) } else { Ok(()) }
    }

    /// Evicts keys if the limit is exceeded. False if it is exceeded and nothing can be evicted.
    fn evict_if_full(&mut self, now: Now) -> bool {
        if self.leaves_memory_to_primary() {
            return true;
        }
        if !self.garbage.is_empty() && exceeds(self, self.config.maxmemory_bytes as usize, 0) {
            // Memory that waits to be freed counts as used. It is freed first, so that no key is evicted for
            // it.
            self.free_garbage();
        }
        if self.sees_room()
            || !self.is_memory_full()
            || self.config.value_compression.enabled
                && self.background.compression.may_make_room()
                && Compressing::measured(self, now).is_some_and(Compressing::make_room)
        {
            self.stats.note_memory_full(false, now.mono);
            self.keyspace_bytes_seen = self.keyspace.memory_bytes();
            return true;
        }
        if self.fail_imports_for_memory() {
            return true;
        }
        let begin = self.measure();
        let found = self.evict_enough(now);
        self.note_since("eviction-cycle", begin, now);
        self.stats.note_memory_full(self.is_memory_full(), now.mono);
        found || self.tolerates_excess()
    }

    /// Whether writes go on although no key was found to evict. As in Redis, blessed keys that the policy could otherwise
    /// evict may take a quarter more than `maxmemory`.
    fn tolerates_excess(&self) -> bool {
        let limit = self.config.maxmemory_bytes as usize;
        self.keyspace.blessed_len() > 0
            && self.evictable_bytes() > 0
            && !is_full_above(self, limit + limit / 4)
    }

    /// Evicts as many keys as one command may. False if nothing is left to evict and the limit is still
    /// exceeded.
    fn evict_enough(&mut self, now: Now) -> bool {
        let mut evictions = 0;
        let mut done = |engine: &Engine| {
            evictions += 1;
            let is_held = || engine.keyspace.memory_bytes() <= engine.keyspace_bytes_seen;
            !engine.is_memory_full() || evictions > EVICTIONS_MAX && is_held()
        };
        let mut found = true;
        while !done(self) && found {
            found = match crate::flex::blocks::reclaim_blocks(self) {
                true => return !self.is_memory_full(),
                false => losers::remove_some(self, now) || self.evict_one(now),
            };
        }
        self.keyspace_bytes_seen = self.keyspace.memory_bytes();
        found
    }

    /// Whether keys have to be evicted: `maxmemory` is exceeded even without the memory that waits to be
    /// freed, and no wait for the disk would help.
    pub(crate) fn is_memory_full(&self) -> bool {
        is_full_above(self, self.config.maxmemory_bytes as usize)
    }

    /// The memory that waits to be freed.
    pub(crate) fn unfreed_bytes(&self) -> usize {
        self.garbage.bytes() + self.transfer.trimmed_bytes + self.states.status().garbage_bytes
    }

    /// Whether `maxmemory` is exceeded, and the policy finds no key to evict.
    pub(crate) fn cannot_make_room(&self) -> bool {
        use MaxmemoryPolicy::{AllkeysLfu, AllkeysLrm, AllkeysLru, AllkeysRandom, Noeviction};
        let has_no_victim = || match self.config.maxmemory_policy {
            Noeviction => true,
            AllkeysLfu | AllkeysLrm | AllkeysLru | AllkeysRandom => {
                self.keyspace.len() == self.keyspace.blessed_len()
            }
            _ => self.keyspace.databases.iter().all(|database| database.volatile_len() == 0),
        };
        self.is_memory_full()
            && has_no_victim()
            && !self.background.compression.is_making_room()
            && !self.tolerates_excess()
            && !Figures::of(self).may_have_losers()
    }

    /// The bytes that the policy could free.
    pub(crate) fn evictable_bytes(&self) -> usize {
        match self.config.maxmemory_policy {
            MaxmemoryPolicy::Noeviction => 0,
            named if policy(named).is_volatile() => {
                self.keyspace.databases.iter().map(|it| it.volatile_bytes()).sum()
            }
            _ => self.keyspace.memory_bytes(),
        }
    }

    /// Logs a warning if a new `maxmemory` is less than the memory in use.
    pub fn warn_of_low_limit(&self) {
        warn_of_small_memory(self);
        if exceeds(self, self.config.maxmemory_bytes as usize, self.spillable_bytes()) {
            let used = self.used_memory().saturating_sub(self.memory_not_evictable());
            warn!(
                "WARNING: the new maxmemory value set via CONFIG SET ({}) is smaller than the current memory usage ({used}). This will \
                 result in key eviction and/or the inability to accept new write commands depending on the maxmemory-policy.",
                self.config.maxmemory_bytes
            );
        }
    }

    /// Logs a warning if the data of the start exceed `maxmemory`, as after `enable-flex` was turned off.
    #[doc(hidden)]
    pub fn warn_of_large_load(&self) {
        if !self.keyspace.is_empty() && self.is_memory_full() && !self.leaves_memory_to_primary() {
            warn!(
                "The loaded data take {} bytes, which is more than maxmemory. maxmemory-policy applies now.",
                self.used_memory()
            );
        }
    }

    /// Evicts some keys between commands. True while more have to be evicted.
    pub fn evict_step(&mut self, now: Now) -> bool {
        let (is_full, evicted_keys) = (self.is_memory_full(), self.stats.evicted_keys);
        if !is_full {
            self.stats.note_memory_full(false, now.mono);
        }
        is_full
            && !self.leaves_memory_to_primary()
            && self.may_run(Activity::Eviction, now.mono)
            && self.make_room(true, now).is_ok()
            && (self.stats.evicted_keys > evicted_keys || self.keyspace.blessed_len() == 0)
            && self.is_memory_full()
    }

    /// Evicts one key. False if the policy allows none.
    fn evict_one(&mut self, now: Now) -> bool {
        worked!(1);
        let rules = Rules {
            policy: policy(self.config.maxmemory_policy),
            samples: (self.config.maxmemory_samples as usize).min(SAMPLES_MAX),
            access: self.access,
        };
        let (databases, hidden, now_ms) = (&self.keyspace.databases, hidden!(self), now.wall.millis());
        let random = || self.random.next_u64();
        let victim = match hidden.spares_any() {
            true => choose_outside(databases, (rules, now_ms), |slot| hidden.spares(slot), random),
            false => self.eviction.choose(databases, self.keyspace.hasher(), rules, now_ms, random),
        };
        let Some(Victim { database, key }) = victim else { return false };
        // A merge may have changed the key, also its TTL, so the choice is made again.
        if !update_key(self, database, &self.keyspace.hasher().key(&key)) {
            self.evict(database, &key, now);
        }
        true
    }

    pub(crate) fn evict(&mut self, db: usize, key: &[u8], now: Now) {
        let key: Key<'_> = self.keyspace.hasher().key(key);
        let begin = self.measure();
        let Some(evicted) = self.keyspace.databases[db].remove(&key) else { return };
        self.discard(evicted);
        self.note_since("eviction-del", begin, now);
        self.stats.evicted_keys += 1;
        let verb: &[u8] = if self.config.lazyfree_lazy_eviction { b"UNLINK" } else { b"DEL" };
        in_batch(self, Origin::Eviction, now, |engine| {
            engine.key_event(db, Class::Evicted, "evicted", &key);
            engine.key_changed(db, &key, None);
            announce(engine, KeyChange::Evicted { db, key: &key });
            propagate_removal(engine, (db, &key), verb, Cause::Evicted);
        });
    }

    /// How the access clocks of entries are to be read: as LRU or LFU.
    pub fn access(&self) -> Access {
        self.access
    }

    /// Whether the `maxmemory-policy` uses access clocks, so that they are worth saving.
    pub fn saves_use(&self) -> bool {
        use MaxmemoryPolicy::{AllkeysLfu, AllkeysLrm, AllkeysLru, VolatileLfu, VolatileLrm, VolatileLru};
        matches!(
            self.config.maxmemory_policy,
            AllkeysLfu | AllkeysLrm | AllkeysLru | VolatileLfu | VolatileLrm | VolatileLru
        )
    }

    /// Applies a change of the memory parameters.
    pub fn memory_policy_changed(&mut self) {
        self.access = access(&self.config);
        self.eviction.clear();
        self.background.compression.reconsider();
        self.configure_flex();
        self.resize_budget();
        // The next command must not have to evict all that a lower limit requires.
        self.keyspace_bytes_seen = self.keyspace.memory_bytes();
    }
}
