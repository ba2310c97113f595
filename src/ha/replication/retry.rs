//! When a replica reconnects after its link to the primary has ended.
//!
//! While there is no link, a failover may lose acknowledged writes. So after a failure that passes by itself
//! (the primary restarts, the network breaks) the replica reconnects within a second. Other failures last
//! until an operator removes the cause: a snapshot that is damaged, or a command that is unknown here.
//! Each attempt may cost the primary a fork and a transfer, so these waits double, up to five minutes.

use std::time::Duration;

/// The wait after a passing failure, and the first wait after a lasting one.
const SHORT: Duration = Duration::from_secs(1);
/// The longest wait.
const LONG: Duration = Duration::from_secs(300);

/// The waits between attempts to connect to one primary.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Retry {
    /// The last wait after a lasting failure.
    last: Duration,
}

impl Retry {
    /// How long to wait before the next attempt. `lasted`: how long the last link was established, if it was
    /// at all.
    pub fn wait(&mut self, is_lasting: bool, lasted: Option<Duration>) -> Duration {
        let lasted = lasted.unwrap_or_default();
        if lasted > self.last {
            // The link worked for longer than the last wait, so the doubling begins again.
            self.last = Duration::ZERO;
        }
        if !is_lasting {
            return if lasted >= SHORT { Duration::ZERO } else { SHORT };
        }
        self.last = (2 * self.last).clamp(SHORT, LONG);
        self.last
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn seconds(waits: impl IntoIterator<Item = Duration>) -> Vec<u64> {
        waits.into_iter().map(|wait| wait.as_secs()).collect()
    }

    #[test]
    fn what_lasts_is_tried_less_and_less_often() {
        let mut retry = Retry::default();
        let waits = seconds((0..11).map(|_| retry.wait(true, None)));
        assert_eq!(waits, [1, 2, 4, 8, 16, 32, 64, 128, 256, 300, 300]);
        assert_eq!(seconds([retry.wait(false, None), retry.wait(true, None)]), [1, 300]);
        // A link that ends at once counts no more than none.
        assert_eq!(retry.wait(true, Some(Duration::from_millis(5))).as_secs(), 300);
        assert_eq!(retry.wait(true, Some(Duration::from_secs(301))).as_secs(), 1);
    }

    #[test]
    fn what_passes_is_tried_again_at_once() {
        let mut retry = Retry::default();
        let lasted = |seconds| Some(Duration::from_secs(seconds));
        retry.wait(true, None);
        let waits = [None, lasted(0), lasted(1), lasted(100)].map(|lasted| retry.wait(false, lasted));
        assert_eq!(seconds(waits), [1, 1, 0, 0]);
    }
}
