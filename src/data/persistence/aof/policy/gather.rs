//! Group commit for `appendfsync always`: how long a sync waits for more effects to cover.
//!
//! Clients that wait for their replies send more after they have them. If a sync began with the first of
//! these requests, it would cover only that one. The others would wait for it and then for the next sync, so
//! each sync would do half of what it could. So after a sync, the next one waits until about as much has
//! arrived as was just answered, but at most half as long as that sync took.
//!
//! With a fast disk there is no wait. A client that is alone never waits either: only effects that arrive
//! during a sync show that there are several clients.

use std::time::Duration;

use seawall_base::time::Monotonic;

/// After a sync that took less than this, there is no wait.
const SYNC_MIN: Duration = Duration::from_millis(1);
/// The longest wait.
const WAIT_MAX: Duration = Duration::from_millis(5);
/// After this many syncs without effects that arrived meanwhile, a client is considered to be alone.
const TRUSTED: u8 = 8;

/// A successful sync.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ended {
    /// How long it took.
    pub lasted: Duration,
    /// Number of bytes that it has made durable, and of those that have arrived since it began.
    pub covered: u64,
    pub pending: u64,
    /// Position after all effects.
    pub accepted: u64,
}

/// Decides how long the next sync waits.
#[derive(Debug, Default)]
pub(super) struct Gather {
    waiting: Option<Wait>,
    trusted: u8,
}

/// The next sync waits until effects reach the position `wanted`, or until the time `until`.
#[derive(Clone, Copy, Debug)]
struct Wait {
    wanted: u64,
    until: Monotonic,
}

impl Gather {
    /// Records a sync. Returns the end of the wait before the next one, if there is a wait.
    pub(super) fn on_synced(&mut self, now: Monotonic, ended: Ended) -> Option<Monotonic> {
        self.trusted = if ended.pending > 0 { TRUSTED } else { self.trusted.saturating_sub(1) };
        let is_worth_it = ended.lasted >= SYNC_MIN && ended.covered > ended.pending;
        let until = now + (ended.lasted / 2).min(WAIT_MAX);
        // An eighth may be missing, so that the last few clients do not delay all others.
        let wanted = ended.accepted + ended.covered - ended.covered / 8;
        self.waiting = (self.trusted > 0 && is_worth_it).then_some(Wait { wanted, until });
        self.waiting.map(|wait| wait.until)
    }

    /// Whether the next sync may begin.
    pub(super) fn is_over(&self, now: Monotonic, accepted: u64) -> bool {
        self.waiting.is_none_or(|Wait { wanted, until }| accepted >= wanted || now >= until)
    }
}
