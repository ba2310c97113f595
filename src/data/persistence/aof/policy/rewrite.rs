//! Rewrites: when one is wanted, how it begins and ends, and when a failed one is tried again.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;

use super::actions::{Action, Rewrite, Settings};
use super::state::{AofPolicy, Portions, State};

/// Longest time between attempts at a fresh rewrite.
const FRESH_RETRY_MAX: Duration = Duration::from_secs(60);
/// Number of automatic rewrites in a row that may fail before the next one is delayed, at first by a minute
/// and at most by an hour.
const REWRITE_FAILURES_FREE: u32 = 3;
const REWRITE_RETRY_MAX: Duration = Duration::from_secs(3600);

impl AofPolicy {
    /// A client wants a rewrite. Returns its kind, if one can begin.
    pub fn on_rewrite_requested(&mut self) -> Option<Rewrite> {
        self.rewrite_kind().inspect(|_| self.asked = true)
    }

    /// Writes have changed cold values of this size. A start pays for that as for so many bytes of the AOF.
    #[doc(hidden)]
    pub fn on_cold_values_changed(&mut self, bytes: u64) {
        self.refetched_bytes += bytes;
    }

    /// Lets growth count from this size, if the last base is smaller. A log that grows by new keys gains nothing from a rewrite.
    #[doc(hidden)]
    pub fn expect_base(&mut self, bytes: u64) {
        self.next_base_bytes = bytes;
    }

    /// A rewrite has begun: its file is open, and its snapshot shows the data of this moment.
    pub fn on_rewrite_started(&mut self, now: Monotonic, kind: Rewrite, out: &mut Vec<Action>) {
        self.asked = false;
        if self.rewrite_kind() != Some(kind) {
            // The state has changed since the rewrite was requested.
            out.push(Action::AbandonRewrite);
            return self.pump(now, out);
        }
        (self.boundary, self.refetched_bytes) = (self.accepted, 0);
        match kind {
            Rewrite::Beside => {
                self.rewriting = true;
                self.state = State::Switching { is_sound: true };
            }
            Rewrite::Fresh => {
                self.leave_file(out);
                self.fresh_synced = self.boundary;
                self.state = State::Fresh { promised: self.state != State::Waiting { promised: false } };
                out.push(Action::NextFile);
            }
        }
        self.pump(now, out);
    }

    /// A rewrite has ended: its files are in force and its base has this number of bytes, or it has failed.
    pub fn on_rewrite_ended(&mut self, now: Monotonic, result: Result<u64, ()>, out: &mut Vec<Action>) {
        self.asked = false;
        match self.state {
            State::On | State::Switching { .. } if self.rewriting => {
                self.rewriting = false;
                self.on_beside_ended(now, result, out);
            }
            State::Fresh { promised } => match result {
                Ok(base_bytes) => self.come_into_force(now, promised, base_bytes, out),
                Err(()) => self.fail_fresh(now, out),
            },
            _ if result.is_err() => self.count_failure(now),
            _ => {}
        }
        self.pump(now, out);
    }

    fn on_beside_ended(&mut self, now: Monotonic, result: Result<u64, ()>, out: &mut Vec<Action>) {
        let Ok(base_bytes) = result else {
            self.count_failure(now);
            if self.state == (State::Switching { is_sound: false }) {
                self.start_over(out);
            }
            return;
        };
        if matches!(self.state, State::Switching { .. }) {
            // The new base replaces the old file, so it does not matter whether that became durable.
            self.running = None;
            self.discard(self.boundary.saturating_sub(self.written), out);
            sometimes!("aof: rewrite ends before the old file is durable");
            self.next_file(out);
        }
        self.synced = self.synced.max(self.boundary);
        self.measure(base_bytes);
    }

    fn come_into_force(&mut self, now: Monotonic, promised: bool, base_bytes: u64, out: &mut Vec<Action>) {
        self.state = State::On;
        sometimes!("aof: comes into force again after an error", promised);
        sometimes!("aof: comes into force");
        self.synced = self.synced.max(self.fresh_synced);
        // If the AOF was not in force before, durability is promised only from now on.
        let since = self.exposed.filter(|_| promised).unwrap_or(now);
        self.exposed = (self.accepted > self.synced).then_some(since);
        if !promised {
            self.promised_from = self.accepted;
        }
        self.measure(base_bytes);
        self.accept(out);
    }

    fn measure(&mut self, base_bytes: u64) {
        self.log_bytes = base_bytes + self.written.saturating_sub(self.boundary);
        self.base_bytes = self.log_bytes;
        self.rewrite_failures = 0;
        self.rewrite_retry = None;
    }

    pub(super) fn wants_rewrite(&self) -> bool {
        let Settings { rewrite_percentage, rewrite_bytes_min, .. } = self.settings;
        // A snapshot needs more memory, and a write in portions holds much already.
        let is_calm = self.portions == Portions::None && self.error.is_none();
        let is_possible = self.state == State::On && !self.rewriting && !self.asked && is_calm;
        let replayed_bytes = self.log_bytes.max(self.base_bytes + self.refetched_bytes);
        let grown =
            u128::from(replayed_bytes) * 100 / u128::from(self.base_bytes.max(self.next_base_bytes).max(1));
        is_possible
            && !self.has_exited
            && rewrite_percentage > 0
            && replayed_bytes > rewrite_bytes_min
            && grown >= 100 + u128::from(rewrite_percentage)
    }

    fn count_failure(&mut self, now: Monotonic) {
        self.rewrite_failures = self.rewrite_failures.saturating_add(1);
        let doubled = |first: u64, times: u32| Duration::from_secs(first << times.min(20));
        let is_needed = matches!(self.state, State::Waiting { .. } | State::Fresh { .. });
        let delay = if is_needed {
            doubled(1, self.rewrite_failures - 1).min(FRESH_RETRY_MAX)
        } else {
            let times = self.rewrite_failures.checked_sub(REWRITE_FAILURES_FREE);
            times.map_or(Duration::ZERO, |times| doubled(60, times).min(REWRITE_RETRY_MAX))
        };
        self.rewrite_retry = Some(now + delay);
    }

    pub(super) fn fail_fresh(&mut self, now: Monotonic, out: &mut Vec<Action>) {
        let State::Fresh { promised } = self.state else { return };
        self.count_failure(now);
        out.push(Action::AbandonRewrite);
        self.leave_file(out);
        self.state = State::Waiting { promised };
        sometimes!("aof: first rewrite fails");
    }

    /// Abandons a file that cannot be trusted. A fresh rewrite from memory will replace it.
    pub(super) fn start_over(&mut self, out: &mut Vec<Action>) {
        if std::mem::take(&mut self.rewriting) {
            out.push(Action::AbandonRewrite);
        }
        self.leave_file(out);
        self.state = State::Waiting { promised: true };
        self.rewrite_retry = None;
    }
}
