//! The spans of long work: saves, loads, full resyncs, backups and the migration of slots.

use seawall_base::time::{Now, UnixTime};

use super::overview::direction;
use super::spans::{Span, SpanId, TraceId};
use crate::Engine;

impl Engine {
    pub(super) fn new_trace_id(&mut self) -> TraceId {
        self.observation.spans.ids += 1;
        TraceId::of(&format!("{} {}", self.identity.run_id, self.observation.spans.ids))
    }

    pub(super) fn new_span_id(&mut self) -> SpanId {
        SpanId(self.new_trace_id().0 as u64)
    }

    /// Work has ended now. Each of its stages is given with its beginning, and lasts until the next one begins.
    pub fn trace_work(&mut self, name: &str, stages: &[(&str, UnixTime)], has_failed: bool, now: UnixTime) {
        let Some((_, began)) = stages.first().filter(|_| self.observation.spans.is_on) else { return };
        let ids = (self.new_trace_id(), self.new_span_id());
        let root = Span { has_failed, ..Span::new(name, ids, (*began, now)) };
        let ends = stages.iter().skip(1).map(|(_, began)| *began).chain([now]);
        for ((name, began), ended) in stages.iter().zip(ends).filter(|_| stages.len() > 1) {
            let child = root.child(name, self.new_span_id(), (*began, ended));
            self.observation.spans.push(child);
        }
        self.observation.spans.push(root);
    }

    /// Notes when slots are opened, and makes a span for each that has been closed.
    pub(super) fn trace_migrations(&mut self, now: Now) {
        let Some(cluster) = &self.cluster else { return };
        let known = &mut self.observation.open_slots;
        if known.len() == cluster.open.len() && known.keys().eq(cluster.open.keys()) {
            return;
        }
        let closed: Vec<_> = known.extract_if(.., |slot, _| !cluster.open.contains_key(slot)).collect();
        cluster.open.iter().for_each(|(slot, open)| _ = known.entry(*slot).or_insert((*open, now.wall)));
        for (slot, (open, began)) in closed {
            let ids = (self.new_trace_id(), self.new_span_id());
            let mut span = Span::new("slot migration", ids, (began, now.wall));
            span.set("seawall.slot", Some(u64::from(slot)));
            span.set("seawall.migration.direction", Some(direction(open)));
            span.set("seawall.migration.peer", Some(self.partner_address(open).as_str()));
            self.observation.spans.push(span);
        }
    }
}
