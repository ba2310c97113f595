//! Slows down the guessing of passwords, for each address and for each name.
//!
//! An attempt counts as failed from its start, so that many at once gain nothing. One that comes too early is refused:
//! if it waited, it would keep one of the few threads.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

/// Failures without a delay. Then it is one second, and doubles.
const FREE_FAILURES: u32 = 3;
const DELAY_MAX: Duration = Duration::from_secs(30);
const FORGOTTEN_AFTER: Duration = Duration::from_secs(15 * 60);
const SUBJECTS_MAX: usize = 4096;

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Subject {
    Address(IpAddr),
    Name(String),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Failures {
    count: u32,
    last_at: Instant,
}

impl Failures {
    fn time_left(&self, now: Instant) -> Option<Duration> {
        let delay = Duration::from_secs(2_u64.saturating_pow(self.count.checked_sub(FREE_FAILURES)?));
        Some((self.last_at + delay.min(DELAY_MAX)).duration_since(now)).filter(|it| !it.is_zero())
    }
}

#[derive(Default)]
pub struct LoginDelays(BTreeMap<Subject, Failures>);

impl LoginDelays {
    /// The error is the time until an attempt is allowed.
    pub fn begin(&mut self, address: IpAddr, name: &str, now: Instant) -> Result<(), Duration> {
        self.0.retain(|_, it| now.duration_since(it.last_at) < FORGOTTEN_AFTER);
        let subjects = [Subject::Address(address), Subject::Name(name.into())];
        subjects.iter().filter_map(|it| self.0.get(it)?.time_left(now)).max().map_or(Ok(()), Err)?;
        subjects.into_iter().for_each(|it| self.count(it, now));
        Ok(())
    }

    /// The address keeps its earlier failures, or one known password would allow endless guesses at others.
    pub fn on_success(&mut self, address: IpAddr, name: &str) {
        self.0.remove(&Subject::Name(name.into()));
        if let Some(it) = self.0.get_mut(&Subject::Address(address)) {
            // Its delay had passed, and does not begin again.
            let last_at = it.last_at.checked_sub(DELAY_MAX).unwrap_or(it.last_at);
            *it = Failures { count: it.count.saturating_sub(1), last_at };
        }
    }

    /// At the limit the subject with the fewest failures goes, so that a flood of new names frees no other.
    fn count(&mut self, subject: Subject, now: Instant) {
        let count = self.0.remove(&subject).map_or(1, |it| it.count.saturating_add(1));
        if self.0.len() == SUBJECTS_MAX
            && let Some(fewest) = self.0.iter().min_by_key(|it| it.1).map(|it| it.0.clone())
        {
            self.0.remove(&fewest);
        }
        self.0.insert(subject, Failures { count, last_at: now });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds of the first 100 in which an attempt is allowed, with one attempt in each.
    fn allowed(attempt: impl Fn(u8) -> (u8, u8)) -> Vec<u8> {
        let (mut delays, start) = (LoginDelays::default(), Instant::now());
        let is_allowed = |second: &u8| {
            let ((host, name), now) = (attempt(*second), start + Duration::from_secs((*second).into()));
            delays.begin([127, 0, 0, host].into(), &name.to_string(), now).is_ok()
        };
        (0..100).filter(is_allowed).collect()
    }

    #[test]
    fn guesses_are_delayed_if_they_share_the_address_or_the_name() {
        assert_eq!(allowed(|second| (1, second)), [0, 1, 2, 3, 5, 9, 17, 33, 63, 93]);
        assert_eq!(allowed(|second| (second, 1)), [0, 1, 2, 3, 5, 9, 17, 33, 63, 93]);
        assert_eq!(allowed(|second| (second, second)).len(), 100);
    }
}
