//! How far writers may be ahead of slow replicas. Without this limit, a slow replica would need one full
//! resync after another.
//!
//! The backlog keeps what a replica has not been sent yet. A replica that is behind by more than
//! `client-output-buffer-limit replica` is dropped. Writers are slowed down long before that, to the speed of
//! the slowest replica. They wait at these parts of the limit:
//!
//! ```text
//! behind by: 0 ────── 1/4 ═══ snapshot is sent ═══ 5/8 ═══ replica loads it ═══ 7/8 ── limit
//!                       1/32 ◄═══════════ stream is sent ═══ 3/4
//! ```
//!
//! A replica that stays behind has to catch up. For each byte that it is sent, writers may add only half a
//! byte, until the replica is as near as 1/32. Once it has caught up, a burst of writes may again take the
//! lead to 3/4.
//!
//! Nothing of the stream can be sent while a snapshot is sent or loaded. So the lead that writers may have
//! grows with the part of the snapshot that has been sent, and then with time. This slows writers down early
//! instead of stopping them at the end.
//!
//! A replica that has almost stopped reading does not slow down writers ([`Pace`]). It falls behind, and is
//! dropped at the limit. No replica slows them down below a least rate (`least_rate.rs`).

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::Monotonic;
use seawall_config::OutputLimit;

use super::replica_progress::Readiness;
use super::{Replica, Stage, Streaming};

/// The period over which a replica's progress is measured.
const WINDOW: Duration = Duration::from_secs(4);
/// A replica that takes less than this in a window, although there is more to send, makes no progress.
const WINDOW_BYTES_MIN: u64 = 64 * 1024;

/// After this many seconds of loading, writers may use half of the lead that is reserved for loading.
const HALF_LOADED: f64 = 20.0;

/// How fast a replica's socket takes what there is for it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Pace {
    since: Monotonic,
    taken: u64,
    /// Whether the socket has taken something since the last tick.
    has_taken: bool,
    /// When the socket last took something, or there was nothing to send.
    took_at: Monotonic,
    is_moving: bool,
}

impl Pace {
    /// The pace of a new link. It counts as moving until a window has passed.
    pub fn new(now: Monotonic) -> Pace {
        Pace { since: now, taken: 0, has_taken: false, took_at: now, is_moving: true }
    }

    /// The socket took this many bytes.
    #[inline]
    pub fn took(&mut self, bytes: u64) {
        self.taken += bytes;
        self.has_taken |= bytes > 0;
    }

    /// Updates the measurement; to be called regularly. `has_all`: there is nothing more to send at the
    /// moment.
    pub fn tick(&mut self, has_all: bool, now: Monotonic) {
        if std::mem::take(&mut self.has_taken) || has_all {
            self.took_at = now;
        }
        if has_all || self.taken >= WINDOW_BYTES_MIN {
            self.begin_window(true, now);
        } else if now - self.since >= WINDOW {
            sometimes!("primary: replica makes no progress");
            self.begin_window(false, now);
        }
    }

    fn begin_window(&mut self, is_moving: bool, now: Monotonic) {
        self.is_moving = is_moving;
        self.since = now;
        self.taken = 0;
    }

    /// Whether the replica makes progress.
    pub fn is_moving(&self) -> bool {
        self.is_moving
    }

    /// How long the socket has taken nothing, although there was something to send.
    pub fn stuck_for(&self, now: Monotonic) -> Duration {
        now - self.took_at
    }
}

/// How long a replica has been behind by more than the soft limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Excess {
    since: Option<Monotonic>,
}

impl Excess {
    /// Whether a replica that is this far behind has to be dropped. One that makes progress may stay up to
    /// the hard limit, if there is one, since writers wait for it long before.
    pub fn is_over(&mut self, lag: u64, is_moving: bool, limit: &OutputLimit, now: Monotonic) -> bool {
        if limit.hard_bytes > 0 && lag > limit.hard_bytes {
            return true;
        }
        if limit.soft_bytes == 0 || lag <= limit.soft_bytes || is_moving && limit.hard_bytes > 0 {
            self.since = None;
            return false;
        }
        sometimes!("primary: replica exceeds its soft limit");
        let since = *self.since.get_or_insert(now);
        now > since && (now - since).as_secs() >= limit.soft_seconds
    }
}

/// The offset up to which writers may go with these replicas.
///
/// - `limit`: how far a replica may be behind, in bytes. 0 means no limit.
/// - `held`: bytes that count against the lead while a snapshot is sent. The server passes 0, since the memory of a
///   snapshot does not fall while writers wait, once a large value has been deleted or copied.
pub fn write_until<'a>(
    replicas: impl IntoIterator<Item = &'a Replica>,
    limit: u64,
    held: u64,
    now: Monotonic,
) -> u64 {
    if limit == 0 {
        return u64::MAX;
    }
    replicas.into_iter().filter_map(|replica| reach(replica, limit, held, now)).min().unwrap_or(u64::MAX)
}

/// The offset up to which one replica lets writers go. `None`: it does not limit them.
fn reach(replica: &Replica, limit: u64, held: u64, now: Monotonic) -> Option<u64> {
    let is_awaited = replica.is_moving(now) && !replica.only_snapshot && !replica.is_never_promoted;
    let from = replica.needs_from().filter(|_| is_awaited)?;
    let eighth = limit / 8;
    let lead = match replica.stage() {
        Stage::Greeting | Stage::Waiting { .. } => return None,
        Stage::Loading(loading) => {
            let sent = eighth * 3 / 1000 * u64::from(loading.sent_permille.min(1000));
            (2 * eighth + sent).saturating_sub(held)
        }
        Stage::Streaming(Streaming { readiness: Readiness::AwaitingAck { since }, .. }) => {
            let seconds = (now - *since).as_secs_f64();
            5 * eighth + (2.0 * eighth as f64 * seconds / (seconds + HALF_LOADED)) as u64
        }
        Stage::Streaming(streaming) => (6 * eighth).saturating_sub(streaming.sent_behind / 2).max(eighth / 4),
    };
    Some(from + lead)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;
    const LIMIT: u64 = 256 * MIB;

    fn at(millis: u64) -> Monotonic {
        Monotonic(1) + Duration::from_millis(millis)
    }

    fn streaming(sent: u64) -> Replica {
        let mut replica = Replica::new(None, at(0));
        replica.begin_partial_resync(sent, at(0));
        replica
    }

    fn loading(permille: u32) -> Replica {
        let mut replica = Replica::new(None, at(0));
        replica.begin_full_resync(at(0));
        replica.begin_snapshot(1000, at(0));
        replica.on_snapshot_sent(0, permille, true);
        replica
    }

    #[test]
    fn the_slowest_that_moves_says_how_far_writers_may_go() {
        let replicas = [streaming(5), streaming(7)];
        assert_eq!(write_until(&replicas, LIMIT, 0, at(0)), 5 + LIMIT / 4 * 3);
        assert_eq!(write_until(&replicas[1..], LIMIT, 0, at(0)), 7 + LIMIT / 4 * 3);
        assert_eq!(write_until(&replicas, 0, 0, at(0)), u64::MAX);
        assert_eq!(write_until(&[], LIMIT, 0, at(0)), u64::MAX);
        let waiting = Replica::new(None, at(0));
        assert_eq!(write_until([&waiting], LIMIT, 0, at(0)), u64::MAX);
    }

    #[test]
    fn one_that_stays_behind_comes_nearer_with_what_it_is_sent() {
        let mut replica = streaming(0);
        let lead = |replica: &Replica| write_until([replica], LIMIT, 0, at(0)) - replica.sent();
        replica.on_sent(100 * MIB);
        replica.note_rest(false);
        assert_eq!(lead(&replica), LIMIT / 4 * 3 - 50 * MIB);
        replica.on_sent(1000 * MIB);
        assert_eq!(lead(&replica), LIMIT / 32);
        replica.note_rest(true);
        assert_eq!(lead(&replica), LIMIT / 4 * 3, "a burst is no reason to wait");
    }

    #[test]
    fn while_a_snapshot_is_sent_the_lead_grows_with_it() {
        let lead = |permille, held| write_until([&loading(permille)], LIMIT, held, at(0)) - 1000;
        assert_eq!(lead(0, 0), LIMIT / 4);
        assert!(lead(1, 0) > lead(0, 0) && lead(999, 0) > lead(500, 0));
        assert!(lead(1000, 0) <= LIMIT / 8 * 5);
        assert_eq!(lead(0, 10 * MIB), LIMIT / 4 - 10 * MIB);
        assert_eq!(lead(0, LIMIT), 0, "what is held back takes memory as well");
    }

    #[test]
    fn a_replica_that_has_stopped_reading_does_not_slow_down_writers() {
        let mut replica = streaming(0);
        let mut reached = |now: u64, taken: u64, has_all: bool| {
            replica.on_sent(taken);
            replica.note_rest(has_all);
            replica.on_tick(0, at(now));
            write_until([&replica], LIMIT, 0, at(now)) < u64::MAX
        };
        assert!(reached(3900, 0, false), "not yet");
        assert!(!reached(4000, 0, false));
        assert!(!reached(4100, 1000, false), "next to nothing");
        assert!(reached(4200, WINDOW_BYTES_MIN, false), "it moves again");
        assert!(reached(20_000, 0, true), "who has all there is has nothing to take");
        assert!(reached(23_900, 0, false));
        assert!(!reached(24_000, 0, false));
    }

    #[test]
    fn while_a_replica_loads_writers_are_slow_as_long_as_it_lives() {
        let mut replica = loading(1000);
        replica.end_snapshot(false, at(0));
        let lead = |replica: &Replica, seconds: u64| write_until([replica], LIMIT, 0, at(seconds * 1000));
        assert_eq!(lead(&replica, 0) - 1000, LIMIT / 8 * 5);
        assert!(lead(&replica, 3) > lead(&replica, 0));
        assert_eq!(lead(&replica, 6), u64::MAX, "nothing was heard of it");
        replica.on_input(at(1_000_000));
        assert!(lead(&replica, 1000) - 1000 < LIMIT / 8 * 7);
        replica.on_ack(1000, None, at(1_001_000));
        assert_eq!(lead(&replica, 1001) - 1000, LIMIT / 4 * 3);
    }

    #[test]
    fn a_replica_that_takes_a_little_is_not_stuck() {
        let mut pace = Pace::new(at(0));
        pace.tick(false, at(5000));
        assert_eq!(pace.stuck_for(at(5000)), Duration::from_secs(5));
        pace.took(1);
        pace.tick(false, at(6000));
        assert_eq!(pace.stuck_for(at(6000)), Duration::ZERO);
        assert!(!pace.is_moving());
    }

    #[test]
    fn a_replica_that_moves_may_be_behind_as_far_as_the_hard_limit() {
        let limit = OutputLimit { hard_bytes: 100, soft_bytes: 10, soft_seconds: 5 };
        let over = |limit: OutputLimit, steps: &[(u64, u64, bool)]| -> Vec<bool> {
            let mut excess = Excess::default();
            let look = |(seconds, lag, moves): &(u64, u64, bool)| {
                excess.is_over(*lag, *moves, &limit, at(seconds * 1000))
            };
            steps.iter().map(look).collect()
        };
        assert_eq!(over(limit, &[(0, 50, true), (9, 100, true), (10, 101, true)]), [false, false, true]);
        assert_eq!(over(limit, &[(0, 50, false), (4, 50, false), (5, 50, false)]), [false, false, true]);
        assert_eq!(over(limit, &[(0, 50, false), (4, 50, true), (8, 50, false)]), [false, false, false]);
        let soft_only = OutputLimit { hard_bytes: 0, ..limit };
        assert_eq!(over(soft_only, &[(0, 50, true), (5, 50, true)]), [false, true]);
        assert_eq!(
            over(OutputLimit::default(), &[(0, 1 << 40, false), (99, 1 << 40, false)]),
            [false, false]
        );
    }
}
