//! The periodic work of observation, and the figures that it gives: writes at risk, and writes that wait.

use std::time::Duration;

use seawall_base::time::{Monotonic, Now};
use seawall_config::AppendFsync;

use super::DELAYS;
use super::unconfirmed::Sample;
use crate::{Engine, PausePurpose};

impl Engine {
    /// Call it at each tick, and before figures are shown.
    pub fn observe(&mut self, now: Now) {
        self.observation.spans.is_on = !self.config.trace_endpoint().is_empty();
        self.sample_replicas(now.mono);
        self.sample_disk(now.mono);
        self.sample_delay(now.mono);
        self.collect_sentinel_failovers();
    }

    fn sample_replicas(&mut self, now: Monotonic) {
        let (sample, replication, seen) = (self.replicated(), &self.replication, &mut self.observation);
        let has_replica = replication.served().any(|(_, replica)| !replica.only_snapshot);
        seen.expects_replicas &= replication.backlog.is_some();
        match seen.expects_replicas && !replication.is_replica() {
            true => seen.unreplicated.sample(sample, now),
            false => seen.unreplicated.reset(sample),
        }
        seen.expects_replicas |= has_replica || replication.is_replica();
    }

    fn replicated(&self) -> Sample {
        let acknowledged = self.replication.served().map(|(_, replica)| replica.acked()).max();
        Sample {
            changes: self.changes,
            written: self.replication_offset(),
            confirmed: acknowledged.unwrap_or(0),
        }
    }

    fn sample_disk(&mut self, now: Monotonic) {
        match (self.synced(), self.syncs_aof()) {
            (sample, true) => self.observation.unsynced.sample(sample, now),
            (sample, false) => self.observation.unsynced.reset(sample),
        }
    }

    fn synced(&self) -> Sample {
        Sample {
            changes: self.changes,
            written: self.aof.policy.accepted(),
            confirmed: self.aof.policy.synced(),
        }
    }

    /// With `appendfsync no` the system decides, and does not tell.
    fn syncs_aof(&self) -> bool {
        self.config.appendonly && self.config.appendfsync != AppendFsync::No
    }

    fn sample_delay(&mut self, now: Monotonic) {
        let since = self.observation.sampled_at.replace(now).unwrap_or(now);
        let place = self.write_delay(now).and_then(|reason| DELAYS.iter().position(|it| *it == reason));
        place.into_iter().for_each(|place| self.observation.delayed[place] += now - since);
    }
}

/// The figures.
impl Engine {
    /// The bytes of writes that no replica has acknowledged, and the age of the oldest. A group acknowledges no
    /// such write to a client.
    pub fn unreplicated(&self, now: Monotonic) -> Option<(u64, Duration)> {
        match self.replication.is_replica() {
            true => None,
            false if self.group.is_some() => Some((0, Duration::ZERO)),
            false if !self.observation.expects_replicas => None,
            false => {
                let at_risk = self.observation.unreplicated.at_risk(self.replicated(), now);
                Some(at_risk).filter(|(bytes, _)| *bytes > 0 || !self.has_only_resyncing_replicas())
            }
        }
    }

    /// They may lack data of any age, so it is not known that nothing is at risk.
    fn has_only_resyncing_replicas(&self) -> bool {
        let mut replicas = self.replication.served().filter(|(_, it)| !it.only_snapshot).peekable();
        replicas.peek().is_some() && !replicas.any(|(_, replica)| replica.is_streaming())
    }

    /// The bytes of writes that the AOF has not synced, and the age of the oldest.
    pub fn unsynced(&self, now: Monotonic) -> Option<(u64, Duration)> {
        match self.group {
            Some(_) => Some((0, Duration::ZERO)),
            None => self.syncs_aof().then(|| self.observation.unsynced.at_risk(self.synced(), now)),
        }
    }

    /// In a group: the bytes of this member's log that are not known to be committed.
    pub fn commit_lag_bytes(&self) -> Option<u64> {
        let raft = self.group.as_ref()?.group.raft()?;
        Some(raft.log().end().offset.saturating_sub(raft.commit()))
    }

    /// Why a write would wait now: one of [`DELAYS`]. During `migration` only writes of certain keys do.
    pub fn write_delay(&self, now: Monotonic) -> Option<&'static str> {
        let paused = self.pause.reason(now).map(|(purpose, ..)| match purpose {
            PausePurpose::Client => "pause",
            PausePurpose::Shutdown => "shutdown",
            PausePurpose::Failover => "failover",
            PausePurpose::Reload => "reload",
        });
        let others = [
            (self.is_script_suspended(), "script"),
            (self.replication.serving.stalls.is_asking(), "fence"),
            (self.replication.holds_writers(), "slow_replica"),
            (!self.migrations.is_empty() || self.transfer.frozen().is_some(), "migration"),
        ];
        let other = others.into_iter().find(|(applies, _)| *applies).map(|(_, reason)| reason);
        paused.or_else(|| self.cluster.as_ref()?.write_delay()).or_else(|| self.delay_in_group(now)).or(other)
    }

    fn delay_in_group(&self, now: Monotonic) -> Option<&'static str> {
        let state = self.group.as_ref()?;
        let is_elected = state.group.raft().is_some_and(|raft| raft.is_primary());
        match state.is_serving() {
            true => state.holds_writers().then_some("slow_replica"),
            false if is_elected => Some("promotion"),
            false => state.awaits_successor(now).then_some("election"),
        }
    }
}
