//! Replicas that are too old to read the snapshots that they are sent.
//!
//! Redis does not say which RDB version it reads. A replica that cannot read its snapshot closes the
//! connection, and asks for another one a second later. This module counts such failures, if the replica was
//! not known to read the snapshot's version. From the second failure on, the replica has to wait before it is
//! sent the next snapshot, twice as long each time.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use seawall_base::text::quote::write_quoted;
use seawall_base::time::Monotonic;

/// A single failure may have been that of the connection.
const FAILURES_MIN: u32 = 2;
const WAIT_MIN: Duration = Duration::from_secs(2);
const WAIT_MAX: Duration = Duration::from_secs(300);

/// What a replica must be able to read to load a snapshot.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Needs {
    /// The RDB version.
    pub version: u16,
    /// A key whose value cannot be written in an older version.
    pub key: Vec<u8>,
}

impl fmt::Display for Needs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut key = Vec::new();
        write_quoted(&mut key, &self.key);
        write!(f, "RDB version {}, because of key {}", self.version, String::from_utf8_lossy(&key))
    }
}

/// The address and port at which a replica listens. They identify it when it reconnects.
type Place = (String, u16);

#[derive(Debug)]
struct Attempts {
    failures: u32,
    until: Monotonic,
    needs: Needs,
}

/// The replicas that have failed to read their snapshots.
#[derive(Debug, Default)]
pub struct Unread {
    replicas: BTreeMap<Place, Attempts>,
}

impl Unread {
    /// Notes that a replica has disconnected before it had read its snapshot. Returns how long it has to wait
    /// for the next one, if at all.
    pub fn failed(&mut self, place: Place, needs: Needs, now: Monotonic) -> Option<Duration> {
        self.replicas.retain(|_, attempts| now <= attempts.until + 2 * WAIT_MAX);
        let attempts =
            self.replicas.entry(place).or_insert(Attempts { failures: 0, until: now, needs: needs.clone() });
        attempts.failures += 1;
        attempts.needs = needs;
        let doubled = attempts.failures.checked_sub(FAILURES_MIN)?;
        let wait = (WAIT_MIN * 2_u32.pow(doubled.min(16))).min(WAIT_MAX);
        attempts.until = now + wait;
        Some(wait)
    }

    /// Forgets a replica's failures: it has read its snapshot, or may try again at once.
    pub fn forget(&mut self, place: &Place) {
        self.replicas.remove(place);
    }

    /// If the replica has to wait: what it could not read, and how much longer it waits.
    pub fn waits(&self, place: &Place, now: Monotonic) -> Option<(&Needs, Duration)> {
        let attempts = self.replicas.get(place).filter(|attempts| now < attempts.until)?;
        Some((&attempts.needs, attempts.until - now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replica_that_never_reads_its_snapshot_is_sent_fewer_and_fewer() {
        let (mut unread, place) = (Unread::default(), ("10.0.0.1".to_owned(), 6379));
        let needs = Needs { version: 12, key: b"h".to_vec() };
        let (mut now, end, mut snapshots) = (Monotonic(1), Monotonic(1) + Duration::from_secs(3600), 0);
        while now < end {
            if unread.waits(&place, now).is_none() {
                unread.failed(place.clone(), needs.clone(), now);
                snapshots += 1;
            }
            now = now + Duration::from_secs(1);
        }
        assert!((10..25).contains(&snapshots), "{snapshots} in an hour");
        unread.forget(&place);
        assert!(
            unread.failed(place.clone(), needs, now).is_none(),
            "one failure may be that of a connection"
        );
        assert_eq!(unread.waits(&place, now), None);
    }
}
