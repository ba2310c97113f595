//! How long one write waits for slow replicas.
//!
//! Flow control slows writers down, so that a replica stays below its limit. That saves a full resync, but no write. So
//! a write that has waited for a moment runs anyway, and the replica is dropped if it reaches its limit by that.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes};

use crate::Engine;
use crate::clients::session::SessionHandle;

/// How long a writer waits before it is checked again whether it may continue.
const RECHECK: Duration = Duration::from_millis(20);
/// After this time, the next check lets the write run.
const WAIT_MAX: Duration = Duration::from_millis(60);
/// A write that another gate has delayed for longer may wait for the replicas again.
const KEPT: Duration = Duration::from_secs(1);

/// The clients that have waited for replicas lately.
#[derive(Debug, Default)]
pub(super) struct WaitingWriters {
    /// For each, the number of the request that has waited, and when its wait began.
    waits: BTreeMap<SessionHandle, (u64, Monotonic)>,
    /// The last one that has waited long enough, and when. Its pipeline runs as long as the time stays the same.
    pub released: Option<(SessionHandle, Monotonic)>,
}

impl WaitingWriters {
    pub fn tick(&mut self, now: Monotonic) {
        self.waits.retain(|_, (_, since)| now - *since < KEPT);
    }

    fn waited(&mut self, client: SessionHandle, request: u64, now: Monotonic) -> Duration {
        let wait = self.waits.entry(client).or_insert((request, now));
        if wait.0 != request {
            *wait = (request, now);
        }
        now - wait.1
    }
}

impl Engine {
    /// Until when a writer has to wait for replicas. `None` if it need not wait.
    #[cold]
    pub(crate) fn writers_wait(&mut self, client: SessionHandle, now: Monotonic) -> Option<Monotonic> {
        // The least rate has given writers more room since the last tick.
        self.look_at_replicas(now);
        if !self.replication.holds_writers() {
            return None;
        }
        let waited = self.replication.serving.writers.waited(client, self.sessions[client].commands, now);
        if waited >= WAIT_MAX && !injected!("writers-wait-for-held-memory") {
            sometimes!("primary: writer has waited long enough for a slow replica");
            self.replication.serving.writers.released = Some((client, now));
            return None;
        }
        self.stats.writes_held_for_replicas += 1;
        sometimes!("primary: writer waits for a slow replica");
        Some(now + RECHECK)
    }
}
