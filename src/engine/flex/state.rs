//! What the engine keeps for cold values.

use std::collections::BTreeMap;

use seawall_data::flex::Status;
use seawall_data::keyspace::tiering::{Tiering, WaiterId};

use crate::clients::client::SessionHandle;
use crate::observability::stats::Durations;
use crate::state::cold::Wanted;

/// The waiter that stands for the background work of a module's state. The others are the indexes of sessions.
pub const STATE_WAITER: WaiterId = WaiterId::MAX;

/// The limit of the file while `flex-max-storage` is 0.
pub(super) struct DefaultLimit {
    pub bytes: u64,
    /// False while `flex-max-storage` is set.
    pub is_in_force: bool,
    /// Whether a load or a primary's data have needed more than the limit of the start.
    pub is_raised: bool,
}

/// Present with `enable-flex yes`.
pub struct Flex {
    /// Moves the values.
    pub tiering: Tiering,
    /// The clients that wait for spills, and whether each has been woken since.
    pub(super) writers: BTreeMap<SessionHandle, bool>,
    /// A client has begun to wait since the last step.
    pub(super) has_new_writer: bool,
    /// A blocking read has made a value hot.
    pub(super) has_unforeseen: bool,
    /// The gate for memory has just seen room, so the last gate need not count again.
    pub(super) has_seen_room: bool,
    pub(crate) threshold_bytes: usize,
    /// The values of a request may take the memory up to here.
    pub(super) ceiling_bytes: usize,
    pub(crate) growth: Growth,
    pub(super) reading: Reading,
    pub(super) default_limit: DefaultLimit,
    pub(super) is_all_cold: bool,
    /// What a snapshot has held at the last tick. It is no part of `used_memory`.
    pub(super) snapshot_bytes: usize,
    pub(super) logged_status: Status,
    pub(super) has_logged_keys: bool,
    /// The ticks since the status was last not `Ok`.
    pub(super) good_ticks: u64,
    pub(crate) read_times: Durations,
    pub(crate) wanted: Wanted,
}

/// What the batches since the last step in the background have done to the memory.
#[derive(Clone, Copy, Default)]
pub(crate) struct Growth {
    /// The memory of the data before them.
    pub(super) settled_bytes: usize,
    /// The size of the batch that is being applied.
    pub(super) input_bytes: usize,
    /// What they have added and no spill could free, and room for one value, so that the next command need not try again.
    pub tolerated_bytes: usize,
}

impl Growth {
    /// A step in the background has found this memory of the data.
    pub(super) fn settle(&mut self, data_bytes: usize, is_within_batch: bool) {
        match is_within_batch {
            true => self.settled_bytes = self.settled_bytes.min(data_bytes),
            false => *self = Growth { settled_bytes: data_bytes, ..Growth::default() },
        }
    }
}

/// The last reading of the allocator's figures.
#[derive(Default)]
pub(super) struct Reading {
    /// The pages in use, less the counted memory.
    pub uncounted_bytes: usize,
    /// The part of that beyond the allowance.
    pub excess_bytes: usize,
    /// The part of the excess that fits between `flex-hot-threshold` and the limit.
    pub harmless_bytes: usize,
    /// The count of spilled bytes at that time.
    pub spilled_bytes: u64,
}

impl Flex {
    pub(super) fn new(tiering: Tiering, default_storage_bytes: u64, is_all_cold: bool) -> Flex {
        Flex {
            tiering,
            writers: BTreeMap::new(),
            has_new_writer: false,
            has_unforeseen: false,
            has_seen_room: false,
            threshold_bytes: 0,
            ceiling_bytes: 0,
            growth: Growth::default(),
            reading: Reading::default(),
            default_limit: DefaultLimit { bytes: default_storage_bytes, is_in_force: true, is_raised: false },
            is_all_cold,
            snapshot_bytes: 0,
            logged_status: Status::Ok,
            has_logged_keys: false,
            good_ticks: 0,
            read_times: Durations::default(),
            wanted: Wanted::default(),
        }
    }

    /// Whether a client waits for a value or for room.
    pub fn is_waiting(&self, client: SessionHandle) -> bool {
        self.writers.get(&client) == Some(&false) || self.tiering.waiters.is_waiting(client.index())
    }

    /// The number of such clients.
    pub fn waiting_clients(&self) -> usize {
        let waiters = &self.tiering.waiters;
        let readers = waiters.ids().filter(|id| *id != STATE_WAITER && waiters.is_waiting(*id));
        readers.count() + self.writers.values().filter(|is_woken| !**is_woken).count()
    }

    /// CONFIG RESETSTAT
    pub fn reset_statistics(&mut self) {
        self.tiering.store.counters.take();
        self.read_times = Durations::default();
    }

    /// Ends a client's wait. Returns whether it has waited for values, and whether for room.
    #[inline]
    pub(crate) fn release(&mut self, client: SessionHandle) -> (bool, bool) {
        (
            self.tiering.waiters.remove(client.index()),
            !self.writers.is_empty() && self.writers.remove(&client).is_some(),
        )
    }
}
