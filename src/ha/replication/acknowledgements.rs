//! Counts the replicas that have reached an offset, or that are up to date.

use std::time::Duration;

use seawall_base::time::Monotonic;

use super::Replica;

/// Which copies count.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Copies {
    /// Copies in memory (WAIT).
    Received,
    /// Copies on disk (WAITAOF).
    Synced,
}

/// The number of replicas that have everything up to this offset. Only replicas that stream count, and only
/// what they have acknowledged.
pub fn having<'a>(replicas: impl IntoIterator<Item = &'a Replica>, offset: u64, copies: Copies) -> usize {
    let has = |replica: &&Replica| {
        let reached = match copies {
            Copies::Received => replica.acked(),
            Copies::Synced => replica.synced(),
        };
        // This matters at offset 0, where data stands that was written before there was a replica. It takes
        // no acknowledgement to reach it.
        let is_copy = replica.is_another() && !replica.only_snapshot;
        is_copy && replica.has_acknowledged() && reached >= offset
    };
    replicas.into_iter().filter(has).count()
}

/// The number of replicas that have acknowledged every write older than `lag_max` (`min-replicas-to-write`).
/// Lags are compared in whole seconds.
///
/// In Redis a replica counts if it was heard of within that time, whatever it lacks. But such a replica may
/// lag far behind, or receive nothing at all if its link works in one direction only. Then the parameter
/// would bound nothing.
pub fn good<'a>(replicas: impl IntoIterator<Item = &'a Replica>, lag_max: Duration, now: Monotonic) -> usize {
    let is_near = |behind: Duration| behind.as_secs() <= lag_max.as_secs();
    let is_good = |replica: &&Replica| {
        let is_copy = replica.is_online() && replica.is_another();
        is_copy && replica.behind_for(now).is_some_and(is_near)
    };
    replicas.into_iter().filter(is_good).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_with_two_links_is_counted_once() {
        let (now, lag_max) = (Monotonic(1), Duration::from_secs(10));
        let streaming = |from| {
            let mut replica = Replica::new(None, now);
            replica.begin_partial_resync(from, now);
            replica.note_written(from, now);
            replica.on_ack(from, None, now);
            replica
        };
        let (mut old, young) = (streaming(10), streaming(20));
        old.on_sent(30);
        old.on_ack(20, None, now);
        let counted =
            |old: &Replica| (having([old, &young], 20, Copies::Received), good([old, &young], lag_max, now));
        assert_eq!(counted(&old), (2, 2));
        old.note_other_link();
        old.on_ack(40, None, now);
        assert_eq!(counted(&old), (1, 1), "it may have said so before it gave up the link");
        old.on_ack(41, None, now);
        assert_eq!(counted(&old), (2, 2), "two replicas behind one address");
    }

    #[test]
    fn a_replica_that_acknowledges_but_lacks_old_writes_is_not_good() {
        let at = |millis| Monotonic(1) + Duration::from_millis(millis);
        let mut replica = Replica::new(None, at(0));
        replica.begin_partial_resync(10, at(0));
        let is_good = |replica: &Replica, now| good([replica], Duration::from_secs(1), now) == 1;
        assert!(!is_good(&replica, at(0)), "nobody knows how old that is which it lacks");
        for tenth in 0..=30 {
            replica.note_written(10 + tenth, at(100 * tenth));
        }
        replica.on_ack(15, None, at(3000));
        assert_eq!(replica.behind_for(at(3000)), Some(Duration::from_millis(2500)));
        assert!(!is_good(&replica, at(3000)));
        replica.on_ack(40, None, at(3100));
        assert!(is_good(&replica, at(4900)) && !is_good(&replica, at(5000)));
    }
}
