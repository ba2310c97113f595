//! Which changes of sentinel.conf or nodes.conf are on disk.
//!
//! A vote, or an epoch that this node has begun, must be on disk before another node learns of it.
//! Otherwise a node that restarts could vote twice. So each change has a number, and what depends on it
//! waits until [`Saves::has`] confirms that number.

use std::time::Duration;

use crate::time::Monotonic;

/// The wait before a save that has failed is tried again, if no change comes before.
const RETRY: Duration = Duration::from_secs(2);

/// The number of a change.
pub type Change = u64;

/// Stands for no change. It counts as being on disk.
pub const NO_CHANGE: Change = 0;

/// How far the state on disk is behind the one in memory.
#[derive(Debug, Default)]
pub struct Saves {
    /// The last change in memory.
    last: Change,
    /// The last change that the save in progress contains.
    running: Option<Change>,
    /// The last change on disk.
    durable: Change,
    /// The last change that could not be saved.
    refused: Change,
    /// When a save that has failed is tried again.
    retry_at: Monotonic,
    /// Why the last save has failed. `None` after one that succeeded.
    pub failure: Option<String>,
}

impl Saves {
    /// Notes that the state has changed, and returns the number of the change.
    pub fn note(&mut self) -> Change {
        self.last += 1;
        self.last
    }

    /// The last change.
    pub fn last(&self) -> Change {
        self.last
    }

    /// Whether a change is on disk.
    pub fn has(&self, change: Change) -> bool {
        self.durable >= change
    }

    /// Whether a save that contained this change has failed, and none has succeeded since.
    pub fn has_refused(&self, change: Change) -> bool {
        self.refused >= change && !self.has(change)
    }

    /// Whether the outcome for a change is known.
    pub fn is_settled(&self, change: Change) -> bool {
        self.has(change) || self.has_refused(change)
    }

    /// Begins a save if there are new changes and none is in progress.
    pub fn begin(&mut self) -> bool {
        self.durable.max(self.refused) < self.last && self.start()
    }

    /// Begins a save again that has failed, if it is time.
    pub fn retry(&mut self, now: Monotonic) -> bool {
        self.failure.is_some() && now >= self.retry_at && self.start()
    }

    fn start(&mut self) -> bool {
        if self.running.is_some() {
            return false;
        }
        self.running = Some(self.last);
        true
    }

    /// The save in progress has ended.
    pub fn end(&mut self, result: Result<(), String>, now: Monotonic) {
        let Some(change) = self.running.take() else { return };
        debug_assert!(self.durable.max(self.refused) <= change, "saves end in the order of their changes");
        self.retry_at = now + RETRY;
        match result {
            Ok(()) => self.durable = change,
            Err(_) => self.refused = change,
        }
        self.failure = result.err();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_is_durable_only_after_a_save_that_contains_it() {
        let (mut saves, now) = (Saves::default(), Monotonic(0));
        let first = saves.note();
        assert!(saves.begin());
        let second = saves.note();
        assert!(!saves.begin());
        saves.end(Ok(()), now);
        assert_eq!([saves.has(first), saves.has(second)], [true, false]);
        assert!(saves.begin());
        saves.end(Err("disk full".into()), now);
        assert_eq!([saves.has(second), saves.has_refused(second)], [false, true]);
        assert!(!saves.begin() && !saves.retry(now));
        assert!(saves.retry(now + RETRY));
        saves.end(Ok(()), now + RETRY);
        assert_eq!([saves.has(second), saves.has_refused(second)], [true, false]);
        assert!(!saves.begin() && !saves.retry(now + 2 * RETRY));
    }
}
