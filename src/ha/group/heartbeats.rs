//! When a primary sends heartbeats: periodically, and to tell of a commit that no other message has told of.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// Followers learn of a commit this soon, also if nothing more is written.
const COMMIT_NOTICE: Duration = Duration::from_millis(5);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Heartbeats {
    /// When the last heartbeat was sent.
    pub sent_at: Monotonic,
    /// The commit offset that the followers were sent, and when.
    told: u64,
    told_at: Monotonic,
}

impl Heartbeats {
    pub fn due_at(&self, commit: u64, period: Duration) -> Monotonic {
        let periodic = self.sent_at + period;
        if commit > self.told { periodic.min(self.told_at + COMMIT_NOTICE) } else { periodic }
    }

    pub fn on_sent(&mut self, commit: u64, now: Monotonic) {
        *self = Heartbeats { sent_at: now, told: commit, told_at: now };
    }

    /// The messages of a round have carried this commit offset. If it was no news, the next commit is told no later
    /// for that. So followers learn of a single write at once.
    pub fn on_round(&mut self, commit: u64, now: Monotonic) {
        if commit > self.told {
            (self.told, self.told_at) = (commit, now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_millis(100);

    fn at(ms: u64) -> Monotonic {
        Monotonic::default() + Duration::from_millis(ms)
    }

    #[test]
    fn a_round_replaces_the_notice_of_a_commit_but_no_periodic_heartbeat() {
        let mut heartbeats = Heartbeats::default();
        heartbeats.on_round(10, at(4));
        assert_eq!([10, 11].map(|commit| heartbeats.due_at(commit, PERIOD)), [at(100), at(9)]);
        heartbeats.on_round(11, at(98));
        assert_eq!(heartbeats.due_at(12, PERIOD), at(100));
    }

    #[test]
    fn the_commit_of_a_single_write_is_told_at_once() {
        let mut heartbeats = Heartbeats::default();
        heartbeats.on_sent(10, at(1));
        heartbeats.on_round(10, at(50));
        assert!(heartbeats.due_at(11, PERIOD) <= at(50));
    }
}
