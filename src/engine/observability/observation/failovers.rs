//! Collects failovers, logs them, and makes their spans.
//!
//! All nodes that see a failover derive its trace ID from what they all know, so they write one trace without a
//! further message: in a cluster and in a group from the epoch, otherwise from the new primary's replication ID.

use seawall_base::time::Now;
use seawall_ha::overview::{FailoverRecord, Outcome, host_and_port, wall_at};
use seawall_ha::replication::{ReplicationId, Upstream};
use tracing::info;

use super::LinkEnd;
use super::history::RoleChange;
use super::spans::{Span, SpanId, TraceId};
use crate::Engine;

/// Failovers that state machines have seen.
impl Engine {
    pub(super) fn collect_sentinel_failovers(&mut self) {
        let records = self.sentinel.as_mut().map(|sentinel| sentinel.take_failovers());
        records.into_iter().flatten().for_each(|record| self.record_failover(record));
    }

    /// Call it after each input to the cluster's state machine.
    pub(crate) fn observe_cluster(&mut self, now: Now) {
        let records = self.cluster.as_mut().map(|cluster| std::mem::take(&mut cluster.report.failovers));
        records.into_iter().flatten().for_each(|record| self.record_failover(record));
        if self.observation.spans.is_on {
            self.trace_migrations(now);
        }
    }

    /// Call it when the primary of the group may have changed.
    pub(crate) fn observe_group(&mut self, now: Now) {
        let Some(state) = &mut self.group else { return };
        let is_caught_up = matches!(state.group.state_word(), "primary" | "follower");
        self.observation.has_been_in_group |= is_caught_up && state.group.primary_address().is_some();
        state.group.take_ended_failover(now).into_iter().for_each(|record| self.record_failover(record));
    }

    /// The failovers that this node has seen, with those that have not ended. The earliest comes first.
    pub fn failovers(&self, now: Now) -> Vec<FailoverRecord> {
        let mut all: Vec<FailoverRecord> = self.observation.history.records().cloned().collect();
        all.extend(self.cluster.iter().flat_map(|cluster| cluster.running_failovers()));
        all.extend(self.group.as_ref().and_then(|state| state.group.last_failover(now)));
        all.sort_by_key(|record| record.began);
        all
    }
}

/// What a server sees of a failover in its own replication.
impl Engine {
    /// This replica of `old` has just become a primary. If it has never had its data, it replaces nothing.
    pub(crate) fn note_promotion(&mut self, old: &Upstream, has_followed: bool, now: Now) {
        (self.observation.role_change, self.observation.link_end) = (None, LinkEnd::Passing);
        match self.cluster {
            Some(_) => self.amend_failover("promotion", None, now),
            None if has_followed => self.record_promotion(old, now),
            None => {}
        }
    }

    fn record_promotion(&mut self, old: &Upstream, now: Now) {
        let from = host_and_port(&old.host, old.port);
        let mut record = self.own_failover(from, self.own_address(), now);
        record.report = format!("This node has replaced {}.", host_and_port(&old.host, old.port));
        if let Some(at) = old.down_since {
            record.began = wall_at(now, at);
            record.add_stage("without a primary", now.wall);
        }
        record.add_stage("promotion", now.wall);
        record.end(Outcome::Done);
        self.record_failover(record);
    }

    /// This node is about to follow another primary. `written` is the stream that it has had until now as a primary.
    pub(crate) fn note_role_change(&mut self, written: Option<(ReplicationId, u64)>, now: Now) {
        self.observation.link_end = LinkEnd::Passing;
        let (stream, old) = (self.replication.stream.id(), self.replication.upstream.as_ref());
        if self.observation.role_change.as_ref().is_some_and(|change| change.stream == stream) {
            return;
        }
        let from = old.map_or_else(|| self.own_address(), |old| host_and_port(&old.host, old.port));
        let written = written.filter(|(id, _)| *id == stream).map(|(_, end)| end);
        self.observation.role_change =
            Some(RoleChange { at: now.wall, from, stream, written, continued: None });
    }

    /// The snapshot that is arriving tells which stream its primary continues.
    pub fn note_continued(&mut self, continued: Option<(ReplicationId, u64)>) {
        self.observation.role_change.iter_mut().for_each(|change| change.continued = continued);
    }

    /// This replica has finished a resync.
    pub fn note_resynced(&mut self, now: Now) {
        self.observation.link_end = LinkEnd::Passing;
        let Some(change) = self.observation.role_change.take() else { return };
        let continued = change.continued.or(self.replication.stream.second());
        let Some((_, from)) = continued.filter(|(id, _)| *id == change.stream) else { return };
        let lost = change.written.map(|end| end.saturating_sub(from));
        match self.cluster {
            Some(_) => self.amend_failover("follow", lost, now),
            None => self.record_following(change, lost, now),
        }
    }

    fn record_following(&mut self, change: RoleChange, lost_bytes_max: Option<u64>, now: Now) {
        let Some(new) = self.replication.upstream.as_ref().map(|it| host_and_port(&it.host, it.port)) else {
            return;
        };
        let report = format!("This node follows {new}, which has replaced {}.", change.from);
        let mut record = FailoverRecord {
            began: change.at,
            lost_bytes_max,
            report,
            ..self.own_failover(change.from, new, now)
        };
        record.add_stage("follow", now.wall);
        record.end(Outcome::Done);
        self.record_failover(record);
    }

    fn own_failover(&self, from: String, to: String, now: Now) -> FailoverRecord {
        let (number, key) = (self.observation.history.done, Some(self.replication.stream.id().to_string()));
        FailoverRecord { number, key, from: Some(from), to: Some(to), began: now.wall, ..Default::default() }
    }

    /// Adds a stage to the last failover of this node's shard, unless it has had its last one here.
    fn amend_failover(&mut self, stage: &'static str, lost_bytes_max: Option<u64>, now: Now) {
        let is_open =
            |last: &FailoverRecord| last.stages.iter().all(|it| !["promotion", "follow"].contains(&it.name));
        let Some(mut record) = self.observation.history.last.clone().filter(is_open) else { return };
        record.add_stage(stage, now.wall);
        record.lost_bytes_max = lost_bytes_max;
        self.record_failover(record);
    }
}

/// The log and the trace.
impl Engine {
    fn record_failover(&mut self, record: FailoverRecord) {
        let earlier = self.observation.history.put(record.clone()).filter(|earlier| earlier.key.is_some());
        let Some(trace) = record.key.as_deref().map(TraceId::of) else { return };
        let is_loss_new = earlier.as_ref().is_some_and(|it| it.lost_bytes_max != record.lost_bytes_max);
        if !record.is_foreign && (earlier.is_none() || is_loss_new) {
            log(&record, trace);
        }
        if self.observation.spans.is_on {
            self.trace_failover(&record, trace, earlier.map(|earlier| earlier.stages.len()));
        }
    }

    /// `traced` is the number of stages whose spans exist, if the failover has its span.
    fn trace_failover(&mut self, record: &FailoverRecord, trace: TraceId, traced: Option<usize>) {
        let id = SpanId::of(&format!("{} {trace}", self.identity.run_id));
        let root = Span::new("failover", (trace, id), (record.began, record.last_moment()));
        for stage in record.stages.iter().skip(traced.unwrap_or(0)) {
            let child = root.child(stage.name, self.new_span_id(), (stage.began, stage.ended));
            self.observation.spans.push(child);
        }
        if traced.is_none() {
            self.observation.spans.push(described(root, record));
        }
    }
}

fn described(mut span: Span, record: &FailoverRecord) -> Span {
    span.has_failed = record.outcome == Outcome::Aborted;
    span.set("seawall.shard", Some(record.shard.as_str()).filter(|name| !name.is_empty()));
    span.set("seawall.epoch", record.epoch);
    span.set("seawall.failover.from", record.from.as_deref());
    span.set("seawall.failover.to", record.to.as_deref());
    span.set("seawall.failover.lost_bytes_max", record.lost_bytes_max);
    span
}

fn log(record: &FailoverRecord, trace: TraceId) {
    let (from, to) = (record.from.as_deref().unwrap_or("?"), record.to.as_deref());
    let seconds = record.duration().unwrap_or_default().as_secs_f64();
    let lost = record.lost_bytes_max.map(|bytes| format!(" At most {bytes} bytes of writes were lost."));
    let what =
        to.map_or(format!("{from} stays the primary"), |to| format!("{to} is the primary after {from}"));
    info!(
        log.event = "failover",
        log.trace_id = %trace,
        log.result = record.outcome.word(),
        log.epoch = record.epoch,
        log.duration_seconds = seconds,
        log.lost_bytes_max = record.lost_bytes_max,
        "End of a failover, after {seconds:.3} s: {}.{}",
        what.escape_debug(),
        lost.unwrap_or_default()
    );
}
