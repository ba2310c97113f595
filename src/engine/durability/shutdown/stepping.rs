//! The shutdown and the rest of the engine: writes wait, replicas are asked how far they are.

use std::time::Duration;

use seawall_base::sometimes;
use seawall_base::time::{Monotonic, Now};
use seawall_ha::replication::Replica;
use tracing::warn;

use super::{Phase, Safeguards, Shutdown, ShutdownStep, Situation, first_rewrite};
use crate::activity::Activity;
use crate::roles::regions::figures::Figures;
use crate::{Engine, Failure, PausePurpose, PauseScope};

impl Engine {
    /// Refuses if this is a replica that writes its files for the last time. It would end at once as a primary, and
    /// they would lack its new replication ID.
    pub fn may_be_promoted(&self) -> Result<(), Failure> {
        match self.replication.is_replica() && !self.may_run_since_tick(Activity::NewStreamId) {
            true => Err(Failure::fixed("ERR Can't become a master while shutting down.")),
            false => Ok(()),
        }
    }

    /// A client or a signal asks for a shutdown. From now on writes wait. True if the node has to start a
    /// task for it. Call it only when all effects have been handed over.
    pub fn begin_shutdown(&mut self, how: Shutdown, now: Now) -> bool {
        self.begin_shutdown_with(how, Safeguards::default(), now)
    }

    /// [`Engine::begin_shutdown`] with FAILOVER or SAFE. They count only for the first one that asks.
    pub fn begin_shutdown_with(&mut self, how: Shutdown, safeguards: Safeguards, now: Now) -> bool {
        let patience = Duration::from_secs(self.config.shutdown_timeout_seconds.into());
        let is_script_running = self.is_script_suspended();
        let is_first = !self.shutdown.is_under_way();
        let needs_task = self.shutdown.ask(how, patience, is_script_running, now.mono);
        if is_first {
            self.shutdown.is_safe = safeguards.safe;
            sometimes!("shutdown: begins");
        }
        if is_first && safeguards.failover {
            self.shutdown.phase = self.failover_phase();
        }
        if is_first && self.shutdown.asks_sentinels() {
            self.begin_confirming();
        }
        self.hold_writes(now.mono);
        needs_task
    }

    /// Makes writes wait, and asks the replicas how far they are, if the shutdown is at that stage.
    fn hold_writes(&mut self, now: Monotonic) {
        if !self.shutdown.is_under_way() || self.shutdown.asks_sentinels() {
            return;
        }
        self.pause.start(PausePurpose::Shutdown, PauseScope::Writes, None, now);
        // Pings would add to the stream, so that replicas could never have all of it.
        self.replication.serving.holds_pings = true;
        self.ask_replicas();
    }

    /// With SAFE, fails the shutdown of a node that serves slots.
    fn check_safety(&mut self) {
        let has_slots = self.cluster.as_ref().is_some_and(|cluster| cluster.myself().is_voter());
        if self.shutdown.phase != Phase::CatchingUp
            || !std::mem::take(&mut self.shutdown.is_safe)
            || !has_slots
        {
            return;
        }
        let outcome = if self.shutdown.how.force { "Exit anyway" } else { "Can't exit" };
        warn!("This is a voting primary, and its shutdown may take the cluster down. {outcome}.");
        if !self.shutdown.how.force {
            self.shutdown.phase = Phase::Failed;
        }
    }

    /// Ends a shutdown that was aborted or has failed. Writes continue.
    pub fn end_shutdown(&mut self) {
        self.end_confirming();
        self.replication.serving.holds_pings = self.replication.failover.is_under_way();
        self.end_pause(PausePurpose::Shutdown);
        if let Some(until) = self.shutdown.election_until {
            self.pause.start(PausePurpose::Shutdown, PauseScope::Writes, Some(until), until);
        }
    }

    /// SHUTDOWN ABORT. False if there is nothing to abort.
    pub fn abort_shutdown(&mut self) -> bool {
        let is_saving = self.shutdown.phase == Phase::Saving;
        let aborts = self.shutdown.abort();
        if aborts {
            sometimes!("shutdown: is aborted");
            if is_saving {
                sometimes!("shutdown: is aborted during its save");
                self.abort_save();
            }
            self.end_shutdown();
        }
        aborts
    }

    /// Notes the offset that replicas must reach, and asks them for an acknowledgement. This happens at the
    /// beginning, and again when a script that was running has ended.
    pub(super) fn ask_replicas(&mut self) {
        // What a script has written is never sent if the script does not end.
        let offset = if self.is_ending_script() {
            self.replication.stream.offset()
        } else {
            self.replication_offset()
        };
        if self.shutdown.asked_at == Some(offset) {
            return;
        }
        self.shutdown.written = offset;
        let is_handing_over = self.cluster.as_ref().is_some_and(|cluster| cluster.is_handing_over());
        if !self.may_run_since_tick(Activity::ReplicaMessage) || is_handing_over {
            // No command can be sent in the middle of a script, and Redis takes over only at exactly the offset that
            // it was told. Replicas acknowledge by themselves once a second.
            return;
        }
        if self.replicas_behind().next().is_some() {
            self.tell_replicas(&[b"REPLCONF", b"GETACK", b"*"]);
        }
        // A replica that connects later is not asked: the offset may be in the files by then.
        self.shutdown.asked_at = Some(self.replication_offset());
    }

    /// Decides what the shutdown does next. Call it only when all effects have been handed over.
    pub fn step_shutdown(&mut self, now: Now) -> ShutdownStep {
        self.confirm_writes();
        self.hold_writes(now.mono);
        self.advance_shutdown_failover(now.mono);
        // The failover may have ended, or added to the replication stream.
        self.hold_writes(now.mono);
        self.check_safety();
        let situation = Situation {
            now: now.mono,
            is_replica_behind: self.replicas_behind().next().is_some()
                || Figures::of(self).has_connected_peer_behind()
                || self.hosting.has_writers(),
            is_script_running: self.is_script_suspended(),
            // A member without data must save nothing, like a server that has only a part of them.
            is_loading: self.persistence.loading().is_some()
                || self.group.as_ref().is_some_and(|state| state.is_without_data()),
            is_saving: self.persistence.is_saving() || self.transfer.has_snapshot,
            saves_by_itself: !self.config.save.0.is_empty(),
            is_aof_incomplete: self.is_aof_incomplete() && !first_rewrite::was_tried(self),
        };
        if first_rewrite::is_awaited(self, &situation) {
            return ShutdownStep::Wait;
        }
        self.shutdown.step(&situation)
    }

    /// Whether the AOF is enabled, but does not hold the data yet.
    pub fn is_aof_incomplete(&self) -> bool {
        let policy = &self.aof.policy;
        let is_being_written = !policy.is_beginning() || self.aof.rewriting().is_some();
        self.config.appendonly && !policy.is_in_force() && is_being_written && !self.has_group_log()
    }

    /// The replicas that lack something written before the shutdown, or have not been sent the question after it.
    /// The question counts in the offset that is saved, so without it they would need a full resync after a restart.
    pub fn replicas_behind(&self) -> impl Iterator<Item = &Replica> {
        let (end, asked_at) = (self.shutdown.written, self.shutdown.asked_at.unwrap_or(0));
        let is_unasked = move |replica: &Replica| !replica.only_snapshot && replica.sent() < asked_at;
        let replicas = self.replication.served().map(|(_, replica)| replica);
        replicas.filter(move |replica| is_behind(replica, end) || is_unasked(replica))
    }
}

/// Whether a replica lacks something before this offset. A client that only wants a snapshot (`rdb-only`)
/// lacks nothing.
pub(super) fn is_behind(replica: &Replica, end: u64) -> bool {
    let streams = replica.is_streaming();
    let has = if replica.is_old { replica.sent() } else { replica.acked() };
    !replica.only_snapshot && !(streams && has >= end && (replica.is_old || replica.has_acknowledged()))
}
