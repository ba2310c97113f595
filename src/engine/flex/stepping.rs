//! The work on cold values in the background.

use std::time::Duration;

use seawall_base::time::Now;
use seawall_base::{injected, sometimes};
use seawall_data::flex::Status;
use seawall_data::keyspace::tiering::{Keyspaces, LostValue, Tiering};
use seawall_data::keyspace::{Database, Policy, hash_slot};
use tracing::{info, warn};

use super::state::STATE_WAITER;
use crate::Engine;
use crate::activity::Activity;
use crate::clients::session::SessionHandle;
use crate::keys::eviction_policy::policy;
use crate::roles::transfer::state::hidden;

/// A full cache has room and none in turns. The log tells of room only after so many ticks.
const RECOVERY_TICKS: u64 = 100;

/// The result of a step.
#[derive(Clone, Copy, Default, Debug)]
pub struct Stepped {
    /// Another step can do more.
    pub has_more: bool,
    /// The values have come for which the state of a module waits.
    pub wakes_state: bool,
}

#[doc(hidden)]
impl Engine {
    /// Whether requests have left work for [`Engine::step_flex`].
    pub fn has_flex_work(&self) -> bool {
        self.flex
            .as_ref()
            .is_some_and(|flex| flex.has_new_writer || flex.tiering.has_work(self.flex_memory()))
    }

    pub(super) fn with_tiering(
        &mut self,
        work: impl FnOnce(&mut Tiering, &mut Keyspaces<'_>) -> bool,
    ) -> bool {
        let Some(flex) = &mut self.flex else { return false };
        let has_more = work(
            &mut flex.tiering,
            &mut Keyspaces { live: &mut self.keyspace, incoming: self.following.incoming.as_mut() },
        );
        flex.tiering.read_times.drain(..).for_each(|time| flex.read_times.record(time.as_nanos() as u64));
        for value in std::mem::take(&mut flex.tiering.discarded) {
            self.discard_value(Some(value));
        }
        has_more
    }

    /// Does a slice of the work, after the store has got the outcomes of its operations. It may order others.
    pub fn step_flex(&mut self, now: Now) -> Stepped {
        let mut has_more = self.with_tiering(|tiering, keyspaces| tiering.finish(keyspaces, now.mono));
        if injected!("flex-spill-breaks-watch")
            && self.flex.iter().any(|it| it.tiering.store.counts().spilling_bytes > 0)
        {
            self.break_watches(|_| true);
        }
        has_more |= self.read_for_sample();
        self.settle_losses(now);
        if self.keyspace.has_failed_snapshot() {
            sometimes!("flex: snapshot ends at a lost value");
            self.give_up_snapshot("A cold value cannot be read");
        }
        if let Some(flex) = self.flex.as_mut().filter(|flex| flex.is_all_cold && flex.has_new_writer) {
            flex.tiering.hurry();
        }
        has_more |= self.release_fetched();
        // Values that have become cold must not pile up as garbage.
        has_more |= !self.garbage.is_empty() && self.free_garbage();
        has_more |= self.begin_operations(now);
        self.flex.iter_mut().filter(|_| !has_more).for_each(|flex| flex.tiering.rest());
        self.wake_writers(has_more);
        Stepped { has_more, wakes_state: self.wake_readers() }
    }

    /// Lets fetched values become cold again, if blocking reads have brought too many. A request that reads keys which it
    /// has not named calls it between them.
    #[inline]
    pub fn release_unforeseen(&mut self) {
        if self.flex.as_mut().is_some_and(|flex| std::mem::take(&mut flex.has_unforeseen)) {
            while self.release_fetched() {}
        }
    }

    /// True if more can be done.
    #[inline(never)]
    fn release_fetched(&mut self) -> bool {
        let (memory, garbage_bytes) = (self.flex_memory(), self.garbage.bytes());
        let has_more = self.with_tiering(|tiering, keyspaces| tiering.release_fetched(keyspaces, memory));
        if self.garbage.bytes() > garbage_bytes {
            self.free_owed_garbage(self.garbage.bytes() - garbage_bytes);
        }
        has_more
    }

    fn begin_operations(&mut self, now: Now) -> bool {
        let (memory, is_within_batch) = (self.flex_memory(), self.is_script_suspended());
        let data_bytes = super::batch::data_bytes(self);
        let Engine { flex: Some(flex), keyspace, following, states, .. } = self else { return false };
        flex.growth.settle(data_bytes, is_within_batch);
        let mut keyspaces = Keyspaces { live: keyspace, incoming: following.incoming.as_mut() };
        flex.tiering.begin(&mut keyspaces, memory, &|key| states.needs_value(key), now.mono)
    }

    /// Returns whether the state of a module is among them.
    fn wake_readers(&mut self) -> bool {
        let Some(ready) = self.flex.as_mut().map(|flex| &mut flex.tiering.waiters.ready) else {
            return false;
        };
        let wakes_state = ready.contains(&STATE_WAITER);
        self.woken
            .extend(ready.drain(..).filter(|id| *id != STATE_WAITER).map(|id| SessionHandle(id as u32)));
        wakes_state
    }

    /// The one that has waited longest goes first.
    fn wake_writers(&mut self, has_more: bool) {
        let must_wait = self.flex.as_ref().is_none_or(|it| it.writers.is_empty()) || self.waits_for_spills();
        let Some(flex) = &mut self.flex else { return };
        flex.has_new_writer = false;
        let is_spilling = || {
            has_more || flex.tiering.store.counts().spilling_bytes > 0 && flex.tiering.status() == Status::Ok
        };
        if !(must_wait || flex.is_all_cold && is_spilling()) {
            let first = self.woken.len();
            self.woken.extend(
                flex.writers
                    .iter_mut()
                    .filter_map(|(it, is_woken)| (!std::mem::replace(is_woken, true)).then_some(*it)),
            );
            self.woken[first..].sort_by_key(|client| self.sessions[*client].place_in_line);
        }
    }

    /// Call it periodically, before a step.
    pub fn tick_flex(&mut self, passed: Duration) {
        self.log_flex_status();
        let limits = self.load_limits();
        let Some(flex) = &mut self.flex else { return };
        flex.snapshot_bytes = self.keyspace.databases.iter().map(Database::snapshot_memory_bytes).sum();
        flex.tiering.store.limits.replace(limits);
        flex.tiering.tick(passed);
        self.aof.policy.on_cold_values_changed(flex.tiering.store.changed_bytes.take());
    }

    fn log_flex_status(&mut self) {
        let (why, is_full) = (self.why_not_spilled(), self.is_memory_full());
        let Some(flex) = &mut self.flex else { return };
        if is_full && why.is_none() && !std::mem::replace(&mut flex.has_logged_keys, true) {
            warn!(
                "Keys, and values that cannot be cold, fill maxmemory. So maxmemory-policy applies although the file has room."
            );
        }
        flex.good_ticks = if why.is_some() { 0 } else { flex.good_ticks + 1 };
        let status = flex.tiering.status();
        if (why.is_some() || flex.good_ticks > RECOVERY_TICKS)
            && std::mem::replace(&mut flex.logged_status, status) != status
        {
            sometimes!("flex: file is full", status == Status::Full);
            match why {
                Some(why) => warn!("{why} Values stay in memory, and maxmemory-policy applies."),
                None => info!("The file of cold values takes values again."),
            }
        }
    }

    /// A cache evicts a value that cannot be read. For any other server it is as if its memory had failed: serving on
    /// would need an error in each handler, and no save could succeed.
    fn settle_losses(&mut self, now: Now) {
        while self.flex.as_ref().is_some_and(|flex| flex.tiering.has_loss())
            && (!self.may_evict_any() || self.may_run(Activity::Eviction, now.mono))
            && let Some(lost) = self.flex.as_mut().and_then(|flex| flex.tiering.take_loss(&self.keyspace))
        {
            let is_needed = lost.key.as_ref().is_some_and(|(db, key)| {
                !self.may_evict_any()
                    || hidden!(self).spares(hash_slot(key))
                    || self.keyspace.databases[*db].is_blessed(key)
            });
            if is_needed && !injected!("flex-failed-read-is-miss") {
                return self
                    .flex
                    .iter()
                    .for_each(|flex| flex.tiering.store.disk.give_up(lost.extent, &lost.error));
            }
            self.do_without(&lost, now);
        }
    }

    fn may_evict_any(&self) -> bool {
        let policy = policy(self.config.maxmemory_policy);
        let is_primary =
            !self.replication.is_replica() && self.group.is_none() && self.persistence.loading().is_none();
        is_primary && policy != Policy::NoEviction && !policy.is_volatile()
    }

    fn do_without(&mut self, LostValue { extent, error, key }: &LostValue, now: Now) {
        let result = if key.is_some() { "Its key is evicted" } else { "No key needs it any more" };
        warn!("Can't read the cold value at offset {}: {error}. {result}.", extent.offset());
        if let Some((db, key)) = key {
            sometimes!("flex: lost value is evicted");
            self.evict(*db, key, now);
        }
    }

    /// A save is tried again. The reason is for an export.
    pub(super) fn give_up_snapshot(&mut self, why: &'static str) {
        if self.persistence.saving_for() == Some(crate::persistence::Purpose::Dump) {
            self.persistence.schedule();
        }
        self.fail_export(why);
        self.abort_save();
        self.flex.iter().for_each(|flex| flex.tiering.store.expect_held_segments());
    }
}
