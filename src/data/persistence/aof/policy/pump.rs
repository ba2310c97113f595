//! Runs after every input: decides which writes, syncs and acknowledgements are possible now.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::actions::{Action, Fsync, Rewrite};
use super::state::{AofPolicy, EXPOSURE_MAX, Portions, Running, State};

/// `everysec`: the time from the start of one sync to the start of the next.
const SYNC_INTERVAL: Duration = Duration::from_secs(1);

impl AofPolicy {
    /// Requests what can be done now. After a write, nothing else is requested, because its result decides
    /// what comes next.
    pub(super) fn pump(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        self.assert_invariants();
        if self.has_exited {
            return;
        }
        self.ask_for_fresh(now, out);
        if self.delegated.is_some() {
            return self.acknowledge(now, out);
        }
        if let Some(bytes) = self.due_write(now) {
            return out.push(Action::Write { bytes });
        }
        self.finish(out);
        if let Some(bytes) = self.due_write(now) {
            return out.push(Action::Write { bytes });
        }
        self.sync(now, out);
        self.acknowledge(now, out);
    }

    /// What every input must leave true.
    fn assert_invariants(&self) {
        debug_assert!(self.written <= self.accepted, "more was written than accepted: {self:?}");
        debug_assert!(self.synced <= self.written, "more counts as durable than was written: {self:?}");
        debug_assert!(
            self.fresh_synced <= self.written,
            "more of a new file counts as durable than was written"
        );
        debug_assert!(self.acknowledged <= self.accepted, "effects were acknowledged before they exist");
        debug_assert!(!self.rewriting || self.is_in_force(), "a rewrite runs beside no AOF: {self:?}");
        debug_assert!(
            self.running.is_none() || self.delegated.is_none(),
            "a sync could count a write that has not ended"
        );
    }

    fn ask_for_fresh(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        let is_waiting = matches!(self.state, State::Waiting { .. });
        if is_waiting && !self.asked && self.rewrite_retry.is_none_or(|at| at <= now) {
            self.asked = true;
            out.push(Action::StartRewrite(Rewrite::Fresh));
        }
    }

    /// The number of bytes to write now, if any.
    fn due_write(&mut self, now: Monotonic) -> Option<u64> {
        let end = match self.state {
            State::Off | State::Waiting { .. } | State::Switching { is_sound: false } => return None,
            State::Switching { .. } => self.boundary,
            State::Closing { .. } | State::Fresh { .. } | State::On => self.accepted,
        };
        let bytes = end.checked_sub(self.written).filter(|bytes| *bytes > 0)?;
        let must_wait = self.portions == Portions::Rest || self.write_retry.is_some_and(|at| now < at);
        if must_wait || self.must_postpone(now) {
            return None;
        }
        Some(bytes)
    }

    /// Whether a write must wait for the running sync. On many file systems, a write blocks while the same
    /// file is being synced, and the whole node would be blocked with it.
    fn must_postpone(&mut self, now: Monotonic) -> bool {
        let has_begun = self.portions == Portions::Next;
        if self.running.is_none() || self.fsync() != Fsync::EverySecond || has_begun {
            return false;
        }
        let since = *self.postponed.get_or_insert(now);
        if now - since < EXPOSURE_MAX {
            return true;
        }
        self.delayed_syncs += 1;
        sometimes!("aof: write stops waiting for a slow sync");
        false
    }

    /// Leaves Switching or Closing when everything is durable.
    fn finish(&mut self, out: &mut Vec<Action>) {
        match self.state {
            State::Switching { is_sound: true } if self.synced >= self.boundary => {
                self.running = None;
                self.next_file(out);
            }
            State::Closing { reopen } if self.synced >= self.accepted => self.close(reopen, out),
            _ => {}
        }
    }

    fn sync(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        let is_fresh = matches!(self.state, State::Fresh { .. });
        let covered = if is_fresh { self.fresh_synced } else { self.synced };
        // One sync will cover all portions. An earlier one would delay the rest.
        if self.running.is_some() || self.written <= covered || self.portions != Portions::None {
            return;
        }
        let is_due = match self.state {
            State::Off | State::Waiting { .. } | State::Switching { is_sound: false } => false,
            State::Switching { .. } => self.written >= self.boundary,
            State::Closing { .. } => self.written >= self.accepted,
            State::On if self.is_hurried => self.written >= self.accepted,
            State::On if (self.synced + 1..=self.written).contains(&self.urgent) => true,
            State::On | State::Fresh { .. } => match self.fsync() {
                Fsync::Always => self.gather.is_over(now, self.accepted),
                Fsync::EverySecond | Fsync::No => self.is_second_over(now),
            },
        };
        if is_due {
            self.begin_sync(now, out);
        }
    }

    /// Whether `everysec` wants its next sync.
    pub(super) fn is_second_over(&self, now: Monotonic) -> bool {
        self.fsync() == Fsync::EverySecond && now - self.synced_at >= SYNC_INTERVAL
    }

    fn begin_sync(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        self.ticket += 1;
        let exposed = self.exposed;
        if self.written == self.accepted {
            self.exposed = None;
        }
        self.running = Some(Running { ticket: self.ticket, through: self.written, exposed });
        self.synced_at = now;
        out.push(Action::Sync { ticket: self.ticket });
    }

    pub(super) fn acknowledge(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        self.spares_readers = false;
        let through = match self.state {
            _ if self.has_only_unrefusable_effects() => self.accepted,
            State::Waiting { promised: true } | State::Fresh { promised: true } => return,
            State::Off | State::Waiting { .. } | State::Fresh { .. } => self.accepted,
            State::Switching { is_sound: false } => self.synced,
            State::On | State::Switching { .. } | State::Closing { .. } => match self.fsync() {
                Fsync::Always => self.synced,
                Fsync::EverySecond if self.is_exposed(now) => {
                    // New writes wait before they run. Readers must not wait for the expiries that still take place.
                    self.spares_readers = true;
                    self.synced
                }
                // Syncs are suspended during a rewrite. But effects must be written, so that a crash of the
                // process does not lose them.
                Fsync::No if self.settings.fsync == Fsync::Always => self.written,
                _ if self.delegated.is_some() => self.written,
                _ if self.portions != Portions::None && self.is_prompt => {
                    // A crash of the process must not lose what was acknowledged.
                    self.spares_readers = true;
                    sometimes!("aof: only writers wait for a write in portions");
                    return;
                }
                Fsync::EverySecond | Fsync::No => self.accepted,
            },
        };
        if through > self.acknowledged {
            self.acknowledged = through;
            out.push(Action::Acknowledge { through });
        }
    }
}
