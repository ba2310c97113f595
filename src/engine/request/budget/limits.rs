//! The size of the budget, and what handlers ask of it.

use seawall_base::injected;

use super::room::{SMALL_BYTES, Sizes};
use crate::durability::effects::Reader;
use crate::flex::process;
use crate::request::running::Source;
use crate::triggers::Triggers;
use crate::{Call, Engine, Failure};

/// A lower `maxmemory` does not lower the budget.
const DERIVED_BYTES_MIN: u64 = 256 << 20;
/// The memory that is assumed where the system does not tell it.
const ASSUMED_MEMORY_BYTES: u64 = 16 << 30;
/// However much the data take, requests get this part of the usable memory.
const FREE_DIVISOR: u64 = 32;
/// Sums of a few such sizes do not overflow.
const BYTES_MAX: u64 = usize::MAX as u64 / 8;
const SLICES_PER_MS: u64 = 4;
/// Work that holds up all clients gets this part of `request-max-time`.
const AT_ONCE_DIVISOR: u64 = 10;

impl Engine {
    /// The bytes that one request may take if no other takes any.
    pub(crate) fn whole_budget_bytes(&self) -> usize {
        self.sessions.room.whole()
    }

    /// Follows the parameters. Data beyond `maxmemory`, as a replica may have them, stay readable.
    pub(crate) fn resize_budget(&mut self) {
        let (usable, quarter) = (self.usable_memory_bytes(), self.usable_memory_bytes() / 4);
        let (whole, shared) = match (self.config.request_max_memory_bytes, self.config.maxmemory_bytes) {
            (0, 0) => (quarter, quarter),
            (0, limit) => {
                (limit.max(self.keyspace.memory_bytes() as u64).max(DERIVED_BYTES_MIN).min(quarter), quarter)
            }
            (bytes, _) => (bytes, bytes),
        };
        process::update_ceiling(self, whole);
        let free = process::free_bytes(self).map_or(u64::MAX, |it| it.max(usable / FREE_DIVISOR));
        let most = free.max(self.config.request_max_memory_bytes).clamp(SMALL_BYTES as u64, BYTES_MAX);
        let [whole, shared, spare] =
            [whole, shared, shared.max(quarter)].map(|it| it.clamp(SMALL_BYTES as u64, most) as usize);
        let behind_reads = (spare / 4).min((most as usize - spare).max((usable / FREE_DIVISOR / 4) as usize));
        self.sessions.room.resize(Sizes { whole, shared, spare, written: spare + behind_reads });
        self.sessions.room.unsent_allowance = unsent_allowance_bytes(self);
    }

    /// Whether the requests of all clients endanger the process. A command may copy its arguments, so they count twice.
    /// `copied_bytes` of the input are such a copy already.
    #[doc(hidden)]
    pub fn has_too_much_input(&self, copied_bytes: usize) -> bool {
        let held = self.sessions.room.held();
        let input = held.input.saturating_sub(copied_bytes);
        let needed = || self.keyspace.memory_bytes() + held.unsent + held.unfinished + 2 * input;
        input > self.sessions.room.spare() / 2 && needed() as u64 > self.usable_memory_bytes() / 4 * 3
    }

    /// The memory of the machine, or the limit of the process if that is less.
    #[doc(hidden)]
    pub fn usable_memory_bytes(&self) -> u64 {
        let machine = Some(self.identity.system_memory_bytes).filter(|bytes| *bytes > 0);
        machine.into_iter().chain(self.identity.memory_limit_bytes).min().unwrap_or(ASSUMED_MEMORY_BYTES)
    }

    /// The slices that a long read may take.
    pub(crate) fn slices_max(&self) -> u64 {
        match self.config.request_max_time_ms {
            0 => u64::MAX,
            ms => ms * SLICES_PER_MS,
        }
    }

    /// The bytes by which the running request may still let the data and its effects grow. As in Redis it may go beyond
    /// `maxmemory`, but not endanger the process.
    pub(crate) fn growth_bytes_max(&self) -> usize {
        let limit = self.config.maxmemory_bytes as usize;
        if limit == 0 || self.is_applying() || self.leaves_memory_to_primary() {
            return usize::MAX;
        }
        if let Some(bytes) = Triggers::growth_bytes_max(self) {
            return bytes;
        }
        let effects =
            self.effects.pending_bytes(Reader::Log).max(self.effects.pending_bytes(Reader::Replicas))
                + self.triggers.queued_bytes()
                + self.feed.queued_bytes();
        let most = limit.max(self.keyspace_bytes_seen).saturating_add(self.sessions.room.spare());
        let Some(flex) = self.flex.as_ref().filter(|_| !injected!("flex-batch-does-not-spill")) else {
            return most.saturating_sub(self.keyspace.memory_bytes().max(effects));
        };
        // Values make way, unless that has just failed. The effects stay, and a replay holds three copies of them.
        let spillable_bytes = if flex.growth.tolerated_bytes == 0 { self.spillable_bytes() } else { 0 };
        let data_bytes = self.keyspace.memory_bytes() + flex.tiering.store.block_memory_bytes();
        let staying_bytes = data_bytes.saturating_sub(spillable_bytes);
        let effects_max = most.min((self.usable_memory_bytes() / 8) as usize);
        most.saturating_sub(staying_bytes).min(effects_max.saturating_sub(effects))
    }
}

/// Unsent replies evict no key while they fit into half of the memory above `maxmemory`. Beyond that they do, as in
/// Redis, since to lose keys is better than to be killed. With cold values, values are spilled for them instead.
fn unsent_allowance_bytes(engine: &Engine) -> usize {
    if engine.flex.is_some() {
        return 0;
    }
    (engine.usable_memory_bytes().saturating_sub(engine.config.maxmemory_bytes) / 2).min(BYTES_MAX) as usize
}

impl Call<'_> {
    /// Sets the limit for the reply of a request that has come directly from its client.
    #[inline(always)]
    pub(crate) fn limit_own_reply(&mut self, is_repeatable: bool) {
        self.reply.set_limit(self.reply.position() + self.engine.sessions.room.reply_max(is_repeatable));
    }

    /// Sets the limit for any reply. A command that cannot wait has the whole budget.
    #[inline(always)]
    pub(crate) fn limit_reply(&mut self, is_repeatable: bool, source: Source) {
        if self.engine.is_applying() {
            return;
        }
        if !self.is_nested() {
            return self.limit_own_reply(is_repeatable && source == Source::Client);
        }
        let (room, scripts) = (&self.engine.sessions.room, &self.engine.scripts);
        // A write beside a read may remove what that has read.
        let bytes = match is_repeatable {
            true if self.engine.budget.transaction_writes || scripts.batch_has_written => room.spare(),
            true => room.whole(),
            false => room.reply_max(false),
        };
        self.reply.set_limit(self.engine.budget.transaction_start + bytes);
    }

    /// The bytes that this command may take for its reply and its intermediate results.
    #[doc(hidden)]
    pub fn budget_bytes(&self) -> usize {
        if self.is_applying() {
            usize::MAX
        } else {
            self.reply.room_bytes().min(self.engine.whole_budget_bytes())
        }
    }

    /// Fails unless the budget has so many bytes for this command, which must not have changed anything yet.
    #[doc(hidden)]
    pub fn check_budget(&self, bytes: usize) -> Result<(), Failure> {
        if bytes <= self.budget_bytes() { Ok(()) } else { Err(Failure::OVER_BUDGET) }
    }

    /// A read stops when its reply lacks more bytes than this. To go on shows what it needs, but is not worth reads of the disk.
    #[doc(hidden)]
    #[inline]
    pub fn missing_bytes_max(&self) -> usize {
        if self.engine.flex.is_some() { 0 } else { usize::MAX }
    }

    /// Whether the command is applied, and no script looks at its reply.
    #[doc(hidden)]
    pub fn is_reply_unread(&self) -> bool {
        self.is_applying() && self.engine.nesting == 1
    }

    /// The work that this command may do at once, in slices of a quarter of a millisecond.
    #[doc(hidden)]
    pub fn budget_slices(&self) -> u64 {
        if self.is_applying() { u64::MAX } else { self.engine.slices_max().div_ceil(AT_ONCE_DIVISOR) }
    }

    /// The bytes by which this command may let a value grow, if it is to get this size.
    #[doc(hidden)]
    #[inline]
    pub fn growth_bytes_max(&self, bytes: u64) -> usize {
        if bytes <= SMALL_BYTES as u64 { usize::MAX } else { self.engine.growth_bytes_max() }
    }
}
