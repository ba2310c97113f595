//! FAILOVER in the engine: writes wait, a replica catches up, and the role is handed to it (see
//! [`Failover`]).

use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_ha::replication::{Failover, Step};
use tracing::{info, warn};

use crate::activity::{Activity, Blocker};
use crate::{Engine, PausePurpose, PauseScope};

impl Engine {
    /// Begins a failover. From now on writes wait.
    pub fn begin_failover(&mut self, failover: Failover, now: Now) {
        debug_assert!(!self.replication.is_replica(), "only a primary can hand its role over");
        debug_assert!(!self.replication.failover.is_under_way(), "there is one pause, for one failover");
        match &failover {
            Failover::WaitingForSync { target: Some((host, port)), .. } => {
                info!("FAILOVER requested to {host}:{port}.")
            }
            _ => info!("FAILOVER requested to any replica."),
        }
        let offset = self.replication_offset();
        let replication = &mut self.replication;
        replication.failover = failover;
        sometimes!("failover: writes begin to wait");
        replication.serving.holds_pings = true;
        // Replicas acknowledge once a second, which is long for a failover. GETACK makes them answer at once,
        // but adds to the offset that they have to reach. So it is sent only if no replica can take over yet.
        replication.serving.wants_acks =
            replication.replicas.values().all(|replica| replica.acked() < offset);
        self.pause.start(PausePurpose::Failover, PauseScope::Writes, None, now.mono);
    }

    /// Checks whether the failover can continue. Call it after each acknowledgement of a replica, and
    /// regularly. All effects must have been handed over.
    pub fn step_failover(&mut self, now: Now) {
        let blocker = self.blocker(Activity::Handover, now.mono);
        if !self.replication.failover.is_under_way() || blocker.is_some_and(|it| it != Blocker::ModuleWriter)
        {
            return;
        }
        // No replica has the final offset while a module may write, but the timeout runs.
        let offset = if blocker.is_some() { u64::MAX } else { self.replication_offset() };
        let replication = &mut self.replication;
        match replication.failover.step(replication.replicas.values(), offset, now.mono) {
            Step::Wait => {}
            Step::HandTo { host, port, is_forced } => {
                let why = if is_forced {
                    "is not synced before the timeout, forcing failover"
                } else {
                    "is synced, failing over"
                };
                sometimes!("failover: role is handed over");
                sometimes!("failover: is forced after its timeout", is_forced);
                info!("Failover target {host}:{port} {why}.");
                if !is_forced {
                    self.confirm_up_to(offset);
                }
                self.follow(&host, port, now);
            }
            Step::GiveUp => {
                sometimes!("failover: times out");
                warn!("Failover attempt aborted: the replica never caught up before the timeout");
                self.end_failover();
            }
        }
    }

    /// Aborts a failover. This node stays the primary, or becomes it again.
    pub fn abort_failover(&mut self, why: &str, now: Now) {
        warn!("Failover attempt aborted: {why}");
        if self.replication.failover == Failover::InProgress && self.replication.is_replica() {
            sometimes!("failover: is aborted after the demotion");
            self.promote(now);
        }
        self.end_failover();
    }

    /// Ends a failover, whether it succeeded or not. Writes do not wait any longer. If this node is a replica
    /// now, they are refused.
    pub fn end_failover(&mut self) {
        // After a timeout the state is `Idle` already, but the pause still exists.
        if self.pause.is_for(PausePurpose::Failover) {
            self.replication.failover = Failover::Idle;
            self.replication.serving.holds_pings = false;
            self.end_pause(PausePurpose::Failover);
        }
    }
}
