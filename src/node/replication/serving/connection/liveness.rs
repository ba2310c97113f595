//! Decides whether a replica stays connected: it must not be silent for too long, nor lag too far behind.

use std::time::Duration;

use seawall_base::{buggify, sometimes};
use seawall_ha::replication::{Replica, Stage, common_codec};
use seawall_runtime::Runtime;
use tracing::{info, warn};

use super::{Link, name};

impl<R: Runtime> Link<R> {
    /// Runs once a second. Returns false if the replica must be disconnected.
    pub(super) fn tick(&mut self) -> bool {
        self.outlet.borrow().count_sent(&mut self.shared.engine.borrow_mut(), self.client, 0);
        if self.is_silent() || self.has_outdated_codec() || buggify!("primary: drops a replica") {
            return false;
        }
        if self.waits_for_bytes() {
            self.outlet.borrow_mut().unsent.extend_from_slice(b"\n");
        }
        !self.is_over_limit()
    }

    fn is_silent(&self) -> bool {
        let engine = self.shared.engine.borrow();
        let patience = Duration::from_secs(engine.config.repl_timeout_seconds.into());
        let Some(replica) = engine.replication.replicas.get(&self.client) else { return true };
        let is_silent = replica.silent_for(R::now()) > patience;
        if is_silent {
            sometimes!("primary: replica timed out");
            warn!("Disconnecting timedout replica ({}): {}", name(&engine, self.client), replica.stage());
        }
        is_silent
    }

    /// After a change of `repl-compression` the replicas reconnect, one after the other, with a partial resync.
    fn has_outdated_codec(&self) -> bool {
        let engine = self.shared.engine.borrow();
        let allowed = engine.config.link_codec();
        let is_outdated = |replica: &Replica| {
            replica.has_acknowledged()
                && replica.compression.map(|it| it.codec) != common_codec(allowed, std::iter::once(replica))
        };
        let first = engine.replication.replicas.iter().find(|(_, replica)| is_outdated(replica));
        let is_due = first.is_some_and(|(client, _)| *client == self.client);
        if is_due {
            info!(
                "Disconnecting replica {}, because repl-compression has changed",
                name(&engine, self.client)
            );
        }
        is_due
    }

    /// Whether the replica waits for a snapshot of which nothing can be sent yet.
    fn waits_for_bytes(&self) -> bool {
        match self.replica(|replica| *replica.stage()) {
            Some(Stage::Waiting { .. }) => true,
            Some(Stage::Loading(_)) => {
                let syncs = self.shared.syncs.borrow();
                syncs.of.get(&self.client).is_some_and(|transfer| transfer.borrow().is_unfinished_file())
            }
            _ => false,
        }
    }

    /// `client-output-buffer-limit replica`: whether the replica must be disconnected because it lags too far
    /// behind.
    pub(super) fn is_over_limit(&mut self) -> bool {
        let mut engine = self.shared.engine.borrow_mut();
        let Some(replica) = engine.replication.replicas.get(&self.client) else { return false };
        let lag = engine.replication.lag_bytes(replica);
        // The soft limit spares only a replica that writers wait for.
        let is_spared =
            engine.config.replica_slows_writers && !replica.is_never_promoted && replica.is_moving(R::now());
        let mut limit = engine.output_limit_of_replicas();
        // The backlog can hold more than the hard limit. A replica that was accepted beyond it must get the chance to
        // catch up, or it would ask for the same partial resync for as long as nobody writes.
        if limit.hard_bytes > 0 && lag > limit.hard_bytes {
            limit.hard_bytes = limit.hard_bytes.max(self.accepted_lag_bytes);
        } else {
            self.accepted_lag_bytes = 0;
        }
        let is_over = self.excess.is_over(lag, is_spared, &limit, R::now());
        if is_over {
            sometimes!("primary: replica exceeds its output limit");
            engine.close_over_limit(self.client, lag as usize);
        }
        is_over
    }
}
