//! FAILOVER: a primary hands its role to a replica that has all writes, so that no acknowledged write is
//! lost.
//!
//! ```text
//!             FAILOVER                  a replica has all writes              the target took over
//! Idle ──────────────► WaitingForSync ──────────────────────► InProgress ─────────────► Idle, as its replica
//!   ▲                    │ writes wait                          │ writes wait
//!   │  ABORT, or timeout │       └── timeout with FORCE ───────►│
//!   └────────────────────┴────────── ABORT, or refused ─────────┘
//! ```
//!
//! *In progress*, this node is already a replica of the target, and asks it to take over with
//! `PSYNC id offset FAILOVER`. Writes wait from the beginning to the end, so the target has all of them
//! (unless FORCE gave that up).
//!
//! If the answer to that request is lost, the target may have taken over. This node then asks again, learns
//! that the target is a primary, and stays its replica. Redis takes the role back in this case, and there are
//! two primaries.

use seawall_base::time::Monotonic;

use super::Replica;

/// The state of a FAILOVER.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum Failover {
    /// No failover is under way.
    #[default]
    Idle,
    /// Writes wait until a replica has all of them.
    WaitingForSync {
        /// The host and port of the replica that is to take over. `None`: the first replica that has all
        /// writes.
        target: Option<(String, u16)>,
        /// When the failover is given up, or forced.
        deadline: Option<Monotonic>,
        /// At the deadline the target takes over, even if it lacks writes.
        force: bool,
    },
    /// The target has been asked to take over.
    InProgress,
}

/// What the caller has to do next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Nothing yet.
    Wait,
    /// Become a replica of this node, and ask it to take over.
    HandTo {
        /// The address at which it listens.
        host: String,
        /// The port on which it listens.
        port: u16,
        /// It may lack writes: the deadline has passed, and FORCE was given.
        is_forced: bool,
    },
    /// The deadline has passed. This node stays primary, and writes continue.
    GiveUp,
}

impl Failover {
    /// The state as INFO shows it, in `master_failover_state`.
    pub fn word(&self) -> &'static str {
        match self {
            Failover::Idle => "no-failover",
            Failover::WaitingForSync { .. } => "waiting-for-sync",
            Failover::InProgress => "failover-in-progress",
        }
    }

    /// Whether a failover is under way.
    pub fn is_under_way(&self) -> bool {
        *self != Failover::Idle
    }

    /// Checks whether a replica has everything up to `offset`, or the deadline has passed.
    pub fn step<'a>(
        &mut self,
        replicas: impl IntoIterator<Item = &'a Replica>,
        offset: u64,
        now: Monotonic,
    ) -> Step {
        let Failover::WaitingForSync { target, deadline, force } = self else { return Step::Wait };
        let is_meant = |replica: &&Replica| match target {
            Some((host, port)) => replica.is_at(host, *port),
            None => true,
        };
        let has_everything = |replica: &&Replica| replica.has_acknowledged() && replica.acked() >= offset;
        let next = match replicas.into_iter().filter(is_meant).find(has_everything) {
            Some(replica) => Step::HandTo { host: replica.address(), port: replica.port, is_forced: false },
            None if deadline.is_none_or(|deadline| now < deadline) => return Step::Wait,
            None => match target.take().filter(|_| *force) {
                Some((host, port)) => Step::HandTo { host, port, is_forced: true },
                None => Step::GiveUp,
            },
        };
        *self = if next == Step::GiveUp { Failover::Idle } else { Failover::InProgress };
        next
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replication::Replica;

    const OFFSET: u64 = 100;

    fn at(seconds: u64) -> Monotonic {
        Monotonic(seconds * 1_000_000_000)
    }

    fn replica(host: &str, acked: u64) -> Replica {
        let mut replica = Replica::new(None, at(0));
        replica.announced_ip = host.into();
        replica.port = 7000;
        replica.begin_partial_resync(acked, at(0));
        replica
    }

    fn waiting(target: Option<&str>, force: bool) -> Failover {
        let target = target.map(|host| (host.to_owned(), 7000));
        Failover::WaitingForSync { target, deadline: Some(at(10)), force }
    }

    fn hand_to(host: &str, is_forced: bool) -> Step {
        Step::HandTo { host: host.into(), port: 7000, is_forced }
    }

    #[test]
    fn a_replica_that_has_everything_takes_over() {
        let (behind, complete) = (replica("a", OFFSET - 1), replica("b", OFFSET));
        let mut failover = waiting(None, false);
        assert_eq!(failover.step([&behind], OFFSET, at(1)), Step::Wait);
        assert_eq!(failover.step([&behind, &complete], OFFSET, at(2)), hand_to("b", false));
        assert_eq!(failover, Failover::InProgress);
        assert_eq!(failover.step([&complete], OFFSET, at(99)), Step::Wait, "it has been handed over");
    }

    #[test]
    fn a_target_is_waited_for_until_the_time_is_over() {
        let (behind, complete) = (replica("a", OFFSET - 1), replica("b", OFFSET));
        let mut failover = waiting(Some("a"), false);
        assert_eq!(failover.step([&behind, &complete], OFFSET, at(9)), Step::Wait);
        assert_eq!(failover.step([&behind, &complete], OFFSET, at(10)), Step::GiveUp);
        assert_eq!(failover, Failover::Idle);
        let mut forced = waiting(Some("a"), true);
        assert_eq!(forced.step([&behind, &complete], OFFSET, at(10)), hand_to("a", true));
    }
}
