//! What passes between the clients of different regions without being data: published messages, and which keys are read.
//!
//! Both go to the peers that read from this server at the moment, in the order of the writes. Nothing keeps them for a peer
//! whose link is down, and no file has them.
//!
//! An eviction deletes a key in all regions. So with an LRU or LFU policy, each region tells the others of the keys that its
//! clients read. It does so once in a *round*, which lasts while an eighth of `maxmemory` is written. A cache has to be
//! written once over before an idle key is evicted, so a key in use is told several times meanwhile.

use seawall_base::time::Now;
use seawall_data::keyspace::{Access, Key};
use seawall_ha::sentinel::HELLO_CHANNEL;
use seawall_regions::links::{Passing, used_keys, write_used_key};

use super::figures::Figures;
use super::state::{Region, RegionState};
use crate::changes::batch::{Origin, in_batch};
use crate::durability::effects::Audience;
use crate::pubsub::Space;
use crate::{Call, Engine};

const ROUNDS_IN_MAXMEMORY: u64 = 8;
/// The keys of a round are remembered in a bit each, among this many for each key that the server has. A key whose bit
/// another has set is told in the next round, in which it has another bit.
const BITS_PER_KEY: usize = 8;
const BITS_MAX: usize = 1 << 27;
/// The keys that were read are sent with each tick, or when their names take this much.
const USED_BYTES_MAX: usize = 4096;

impl Region<'_> {
    /// Must be called at the end of each atomic batch, when its writes are in the backlog.
    #[inline]
    pub(super) fn send_messages(&mut self) {
        let RegionState { store: Some(store), outbox, .. } = &mut *self.state else { return };
        if !outbox.messages.is_empty() {
            outbox
                .messages
                .drain(..)
                .for_each(|it| Passing::parse(&it).into_iter().for_each(|it| store.backlog.pass(it)));
        }
    }

    pub(super) fn send_used_keys(&mut self) {
        let RegionState { store: Some(store), outbox, .. } = &mut *self.state else { return };
        if !outbox.used.is_empty() {
            store.backlog.pass(Passing::Used(&std::mem::take(&mut outbox.used)));
            self.after_batch();
        }
    }

    /// Counts a read in another region as a use of the key here.
    fn note_use_elsewhere(&self, (db, name, frequency): (usize, &[u8], u8), now_ms: i64) {
        let (key, access) = (self.keyspace.hasher().key(name), *self.access);
        let Some(entry) = self.keyspace.databases.get(db).and_then(|database| database.get(&key)) else {
            return;
        };
        let is_more_used =
            access == Access::Lru || u32::from(frequency) > access.frequency(entry.clock(), now_ms);
        if is_more_used && self.config.maxmemory_policy.counts_reads() {
            entry.set_clock(access.clock_restored(0, frequency, now_ms));
        }
    }

    fn note_read(&mut self, db: usize, key: &Key<'_>, now_ms: i64) {
        let RegionState { store: Some(store), outbox, .. } = &mut *self.state else { return };
        let (end, words) = (store.backlog.end(), (self.keyspace.len() * BITS_PER_KEY).min(BITS_MAX) / 64 + 1);
        if end.abs_diff(outbox.round) > self.config.maxmemory_bytes / ROUNDS_IN_MAXMEMORY
            || 2 * outbox.told.len() < words
        {
            (outbox.round, outbox.told) = (end, vec![0; words]);
        }
        // Commands such as TTL and EXISTS are no use of a key, and have not set its clock.
        let entry = outbox.is_first_use(db, key).then(|| self.keyspace.databases[db].get(key)).flatten();
        let Some(clock) = entry.map(|it| it.clock()).filter(|it| self.access.idle_seconds(*it, now_ms) == 0)
        else {
            return;
        };
        write_used_key((db, key.bytes, self.access.frequency(clock, now_ms) as u8), &mut outbox.used);
        if outbox.used.len() >= USED_BYTES_MAX {
            self.send_used_keys();
        }
    }
}

/// Tells the peers of the keys that a command has read, if their policy needs to know.
#[inline(never)]
pub(super) fn share_reads(call: &mut Call<'_>) {
    if !call.engine.config.maxmemory_policy.counts_reads() || !Figures::of(call.engine).has_readers() {
        return;
    }
    for (name, _) in call.engine.table.row(call.command).command.keys_of(call.request) {
        let (key, db, now_ms) = (call.key_named(name), call.db, call.now.wall.millis());
        Region::of(call.engine).into_iter().for_each(|mut region| region.note_read(db, &key, now_ms));
    }
}

impl Call<'_> {
    /// Sends a client's message to the other regions, if this server is the primary of one.
    #[doc(hidden)]
    #[inline]
    pub fn publish_to_regions(&mut self, space: Space, channel: &[u8], text: &[u8]) {
        // The sentinels of one region must not find those of another.
        if Figures::of(self.engine).has_readers()
            && self.engine.config.region.sends_messages
            && channel != HELLO_CHANNEL
        {
            let mut message = Vec::new();
            Passing::Published { is_sharded: space == Space::Shards, channel, text }.write(&mut message);
            RegionState::of(self.engine).outbox.messages.push(message);
            self.engine.effects.note_work_at_end();
        }
    }
}

/// Does what a peer has passed on.
pub(super) fn receive(engine: &mut Engine, passing: Passing<'_>, now: Now) {
    match passing {
        Passing::Published { is_sharded, channel, text } => {
            let (space, name) =
                if is_sharded { (Space::Shards, "SPUBLISH") } else { (Space::Channels, "PUBLISH") };
            in_batch(engine, Origin::Node, now, |engine| {
                engine.publish(space, channel, text);
                let db = engine.effects.selected().unwrap_or(0);
                engine.effects.push_for(Audience::REPLICAS, db, &[name.as_bytes(), channel, text]);
                engine.keep_message_for_proxies(space, channel, text);
            });
        }
        Passing::Used(keys) => {
            let Some(region) = Region::of(engine) else { return };
            used_keys(keys).for_each(|used| region.note_use_elsewhere(used, now.wall.millis()))
        }
        _ => {}
    }
}
