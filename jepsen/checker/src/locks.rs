//! Judges locks: for how long one lock had several holders, and whether its fencing tokens went back.
//!
//! Both can happen when a fault loses the write that took the lock. So they are figures of a deployment. They break
//! a promise only if they happen before the first such fault.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The time in which a client relied on having a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hold {
    /// The lock's number.
    pub lock: u64,
    /// When the client asked for the lock.
    pub asked: Duration,
    /// When it learned that it had the lock.
    pub from: Duration,
    /// When it stopped using the lock: before it sent the release, and before its lease ended.
    pub until: Duration,
    /// The fencing token that came with the lock, if the algorithm has any.
    pub token: Option<i64>,
}

/// What the holds of a run show.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Number of times that a client got a lock.
    pub granted: usize,
    /// Number of times that a client got a lock that another one held.
    pub granted_twice: usize,
    /// The time in which a lock had more than one holder, summed over all locks.
    pub shared: Duration,
    /// When a lock first had two holders.
    pub first_shared: Option<Duration>,
    /// Number of tokens that were not higher than one that a client had got before they were asked for. A resource
    /// that checks tokens refuses these holders, or cannot tell them from an earlier one. `None` without tokens.
    pub stale_tokens: Option<usize>,
    /// What no fault explains.
    pub broken: Vec<String>,
}

/// Judges the holds of a run. `lossy_from` is the beginning of the first fault that can lose a write.
pub fn check(holds: &[Hold], lossy_from: Option<Duration>) -> Report {
    let mut locks: BTreeMap<u64, Vec<&Hold>> = BTreeMap::new();
    holds.iter().for_each(|hold| locks.entry(hold.lock).or_default().push(hold));
    let mut report = Report { granted: holds.len(), ..Report::default() };
    let lossy_from = lossy_from.unwrap_or(Duration::MAX);
    for holds in locks.values_mut() {
        holds.sort_by_key(|hold| hold.from);
        report.add_overlaps(holds, lossy_from);
        report.add_tokens(holds, lossy_from);
    }
    report
}

impl Report {
    /// `holds` are those of one lock, in the order of their beginnings.
    fn add_overlaps(&mut self, holds: &[&Hold], lossy_from: Duration) {
        let (mut held_until, mut counted_until) = (Duration::ZERO, Duration::ZERO);
        for hold in holds {
            let shared_until = held_until.min(hold.until);
            if hold.from < shared_until {
                self.shared += shared_until.saturating_sub(hold.from.max(counted_until));
                counted_until = counted_until.max(shared_until);
                self.add_second_holder(hold, lossy_from);
            }
            held_until = held_until.max(hold.until);
        }
    }

    fn add_second_holder(&mut self, hold: &Hold, lossy_from: Duration) {
        self.granted_twice += 1;
        self.first_shared = Some(self.first_shared.map_or(hold.from, |first| first.min(hold.from)));
        if hold.from < lossy_from {
            self.accuse(hold, "got a second holder");
        }
    }

    fn add_tokens(&mut self, holds: &[&Hold], lossy_from: Duration) {
        let mut highest: Vec<Option<i64>> = Vec::with_capacity(holds.len());
        for (place, hold) in holds.iter().enumerate() {
            highest.push(highest.last().copied().flatten().max(hold.token));
            let Some(token) = hold.token else { continue };
            let earlier = holds[..place].partition_point(|other| other.from < hold.asked);
            let known = highest[..earlier].last().copied().flatten().filter(|known| token <= *known);
            *self.stale_tokens.get_or_insert(0) += usize::from(known.is_some());
            if let Some(known) = known.filter(|_| hold.from < lossy_from) {
                self.accuse(hold, &format!("came with the token {token} after {known}"));
            }
        }
    }

    fn accuse(&mut self, hold: &Hold, what: &str) {
        let (lock, at) = (hold.lock, hold.from.as_secs_f64());
        self.broken.push(format!("lock {lock} {what} at {at:.3} s, before any fault that can lose a write"));
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} granted; ", self.granted)?;
        match self.first_shared.map(|first| first.as_secs_f64()) {
            None => write!(f, "never two holders")?,
            Some(first) => {
                let (seconds, times) = (self.shared.as_secs_f64(), self.granted_twice);
                write!(f, "two holders for {seconds:.2} s, in {times} grants from {first:.1} s on")?
            }
        }
        match self.stale_tokens {
            None => Ok(()),
            Some(0) => write!(f, "; no token went back"),
            Some(stale) => write!(f, "; {stale} tokens went back"),
        }
    }
}
