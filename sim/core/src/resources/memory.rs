//! The memory of a server's machine, by the manual's sizing rule. A server that needs more is killed.
//!
//! A simulated node has no allocator of its own, so this takes the bytes that the server counts.

use std::collections::BTreeMap;

use seawall_data::flex::Status;
use seawall_engine::Engine;

use crate::events::{Finding, Rule};
use crate::server;
use crate::world::World;

const OUT_OF_MEMORY: Rule =
    Rule::new("out-of-memory", "A server stays within the memory that the manual asks for.");

/// The manual's 50 MB, scaled down like all sizes here: for the values of one request, and for all buffers.
const SPARE_DATA_BYTES: usize = 128 << 10;
const SPARE_BUFFER_BYTES: usize = 4 << 20;
/// What a member of a group may keep of its log: a cache, and the window of a move.
const LOG_BYTES: usize = 6 << 20;
/// What the manual asks for compression: 3 MB for dictionaries and buffers, and 4 MB for samples. They are not scaled down,
/// and no other buffer may use this. The rest of a training's memory belongs to its thread, and the server does not count it.
const COMPRESSION_BYTES: usize = (3 + 4) << 20;

#[derive(Default)]
struct Machine {
    maxmemory_bytes: usize,
    /// The least data since the server last had to take whatever came.
    excused_bytes: usize,
    /// The most data since nothing last waited to be freed. What has been removed from them is no buffer.
    unfreed_bytes: usize,
}

pub(super) fn watch() {
    let mut machines = BTreeMap::<_, Machine>::new();
    server::watch(move |life, engine| machines.entry(life).or_default().check(engine), World::crash);
}

impl Machine {
    fn check(&mut self, engine: &Engine) -> Option<Finding> {
        let blocks = engine.flex.as_ref().map_or(0, |it| it.tiering.store.block_memory_bytes());
        let data = engine.keyspace.memory_bytes() + engine.incoming_bytes() + blocks;
        let data_max = self.needed_maxmemory(engine, data) / 100 * 115 + SPARE_DATA_BYTES;
        self.unfreed_bytes = if engine.has_garbage() { self.unfreed_bytes.max(data) } else { data };
        let others =
            self.unfreed_bytes + engine.replication_memory().total() + io_within_maxmemory(engine, data);
        let compression = engine.background.compression.figures().overhead_bytes;
        let buffers = engine.used_memory().saturating_sub(others + compression.min(COMPRESSION_BYTES));
        let buffers_max = SPARE_BUFFER_BYTES + LOG_BYTES * usize::from(engine.group.is_some());
        let text = || {
            format!(
                "it is killed: its data take {data} of {data_max} bytes, and its buffers {buffers} of {buffers_max}"
            )
        };
        (data > data_max || buffers > buffers_max).then(|| OUT_OF_MEMORY.broken(text()))
    }

    /// The manual asks for a `maxmemory` that holds all that the server can neither refuse nor spill.
    fn needed_maxmemory(&mut self, engine: &Engine, data: usize) -> usize {
        let maxmemory = engine.config.maxmemory_bytes as usize;
        let is_new = std::mem::replace(&mut self.maxmemory_bytes, maxmemory) != maxmemory;
        self.excused_bytes =
            if is_new || !can_limit_data(engine) { data } else { self.excused_bytes.min(data) };
        let counts = engine.flex.as_ref().map(|it| it.tiering.store.counts());
        let staying = counts.map_or(0, |it| data.saturating_sub(it.spillable_bytes));
        maxmemory.max(self.excused_bytes).max(staying)
    }
}

/// Reads and writes of cold values count for `maxmemory`. What the data leave of it pays for them before the spare does.
fn io_within_maxmemory(engine: &Engine, data: usize) -> usize {
    let io_bytes = engine.flex.as_ref().map_or(0, |it| it.tiering.store.buffer_bytes());
    io_bytes.min((engine.config.maxmemory_bytes as usize).saturating_sub(data))
}

/// A load and a replica refuse nothing. They stay within `maxmemory` only while values can be spilled.
fn can_limit_data(engine: &Engine) -> bool {
    let is_follower = engine.replication.is_replica() || engine.has_group_log() && !engine.is_serving_group();
    match &engine.flex {
        Some(flex) => {
            flex.tiering.status() == Status::Ok
                && flex.tiering.store.room_bytes() > flex.tiering.store.live_bytes()
        }
        None => engine.config.maxmemory_bytes > 0 && !is_follower && engine.persistence.loading().is_none(),
    }
}
