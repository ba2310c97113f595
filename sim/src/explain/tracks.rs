//! A chart with a track for each machine: its faults as bands, its role, its votes and resyncs, and the lost write.

use std::time::Duration;

use seawall_report::markup::escape;
use seawall_report::page::legend;
use seawall_report::plot::{axis, bar, row, text};
use seawall_report::span::{Span, WIDTH};

use super::cause::{Cause, ends_process, strikes};
use crate::environment::NodeId;
use crate::events::{Event, Fault, Record, Role, What, seconds};

/// Height of a row of bands, in pixels.
const BAND_PX: u32 = 15;
/// Most rows of bands in a track. Further faults share the last one.
const BANDS_MAX: usize = 3;
/// Height of the rest of a track, in pixels.
const ROLE_PX: u32 = 34;
/// Width of the line at the cause, in units of the chart.
const CAUSE_WIDTH: u32 = 30;

/// The tracks of some machines in some time.
pub(super) struct Chart<'a> {
    pub record: &'a Record,
    pub from: Duration,
    pub until: Duration,
    pub cause: Option<&'a Cause>,
}

impl Chart<'_> {
    pub fn html(&self, nodes: &[NodeId]) -> String {
        let span = Span::between(self.from, self.until);
        let tracks: String = nodes.iter().map(|node| self.track(*node, &span)).collect();
        let marks = [
            ("shade", "fault"),
            ("primary", "primary"),
            ("replica", "replica or sentinel"),
            ("unlinked", "link down"),
            ("silent", "down or loading"),
            ("mark", "vote, epoch or resync"),
            ("kept", "has the write"),
            ("cause", "cause"),
        ];
        let used = marks
            .into_iter()
            .filter(|(class, _)| *class == "shade" || tracks.contains(&format!("<rect class=\"{class}\"")));
        format!("<div class=\"chart\">\n{tracks}{}</div>\n{}", axis(&span), legend(used))
    }

    fn track(&self, node: NodeId, span: &Span) -> String {
        let mut drawing = Drawing { span, shapes: String::new(), texts: String::new() };
        let top = self.faults(node, &mut drawing) * BAND_PX;
        let events: Vec<&Event> =
            self.record.events.iter().filter(|event| event.node == node && event.at <= self.until).collect();
        self.roles(&events, top, &mut drawing);
        self.write(&events, top, &mut drawing);
        self.marks(&events, top, &mut drawing);
        if let Some(cause) = self.cause.filter(|cause| cause.node == node) {
            let x = span.x(cause.at).min(WIDTH - CAUSE_WIDTH);
            drawing.shapes += &bar("cause", (x, x + CAUSE_WIDTH), (0, top + ROLE_PX), &cause.text);
        }
        row(&escape(self.record.name(node)), "track", top + ROLE_PX, &drawing.shapes, &drawing.texts)
    }

    /// Draws the faults of a machine, so that they overlap as little as possible. Returns the number of rows.
    fn faults(&self, node: NodeId, drawing: &mut Drawing<'_>) -> u32 {
        let is_shown = |fault: &&Fault| {
            strikes(fault, node)
                && fault.from <= self.until
                && fault.until.is_none_or(|until| until >= self.from)
        };
        let mut ends: Vec<Duration> = Vec::new();
        for fault in self.record.faults.iter().filter(is_shown) {
            let until = fault.until.unwrap_or(self.record.end);
            let free = ends
                .iter()
                .position(|end| *end < fault.from)
                .or((ends.len() < BANDS_MAX).then_some(ends.len()));
            let place = free.unwrap_or(BANDS_MAX - 1);
            ends.resize(ends.len().max(place + 1), until);
            ends[place] = ends[place].max(until);
            let (top, described) = (place as u32 * BAND_PX, self.record.describe_fault(fault));
            let title = format!("{} to {}: {described}", seconds(fault.from), seconds(until));
            drawing.bar("fault", (fault.from, until), (top + 1, BAND_PX - 2), &title);
            free.inspect(|_| {
                drawing.label((fault.from, until), top + BAND_PX - 3, &[&described, fault.kind.name()])
            });
        }
        ends.len() as u32
    }

    fn roles(&self, events: &[&Event], top: u32, drawing: &mut Drawing<'_>) {
        let state = |event: &Event| match &event.what {
            What::Role(role) => Some(Some(role.clone())),
            What::Started | What::Exited => Some(None),
            What::FaultBegins(index) if ends_process(&self.record.faults[*index]) => Some(None),
            _ => None,
        };
        for (time, role) in self.periods(events, state) {
            let (class, (y, height)) = match &role {
                Some(Role::Primary) => ("primary", (3, 10)),
                Some(Role::Replica { is_linked: false, .. }) => ("unlinked", (6, 4)),
                Some(_) => ("replica", (6, 4)),
                None => ("silent", (4, 8)),
            };
            let name = role
                .clone()
                .map_or("is down or loads".into(), |role| self.record.describe(&What::Role(role)));
            drawing.bar(class, time, (top + y, height), &format!("from {}: {name}", seconds(time.0)));
            if let Some(Role::Replica { primary, .. }) = &role {
                drawing.label(time, top + ROLE_PX - 4, &[&format!("follows {}", self.record.host(primary))]);
            }
        }
        let named = |event: &Event| {
            matches!(event.what, What::Epoch { primary: Some(_), .. })
                .then(|| self.record.describe(&event.what))
        };
        let one_group = self.periods(events, named);
        one_group.iter().for_each(|(time, name)| drawing.label(*time, top + ROLE_PX - 4, &[name]));
    }

    /// Draws the time in which the machine has the lost write.
    fn write(&self, events: &[&Event], top: u32, drawing: &mut Drawing<'_>) {
        let followed = self.cause.and_then(|cause| cause.followed);
        let has_write = |event: &Event| match &event.what {
            What::Key(change) if Some(change.index) == followed => Some(change.has_write),
            _ => None,
        };
        for (time, _) in self.periods(events, has_write).into_iter().filter(|(_, has_it)| *has_it) {
            drawing.bar("kept", time, (top + 15, 5), &format!("has the write from {}", seconds(time.0)));
        }
    }

    fn marks(&self, events: &[&Event], top: u32, drawing: &mut Drawing<'_>) {
        let is_mark = |event: &&&Event| {
            event.at >= self.from
                && matches!(event.what, What::Vote { .. } | What::Epoch { .. } | What::Resync { .. })
        };
        for event in events.iter().filter(is_mark) {
            let x = drawing.span.x(event.at);
            let title = format!("{}: {}", seconds(event.at), self.record.describe(&event.what));
            drawing.shapes += &bar("mark", (x, x + CAUSE_WIDTH), (top + 1, 14), &title);
        }
    }

    /// The periods within the chart in which a state stays the same. `state` says which one an event begins.
    fn periods<T: PartialEq>(
        &self,
        events: &[&Event],
        state: impl Fn(&Event) -> Option<T>,
    ) -> Vec<((Duration, Duration), T)> {
        let mut changes: Vec<(Duration, T)> =
            events.iter().filter_map(|event| Some((event.at, state(event)?))).collect();
        changes.dedup_by(|later, earlier| later.1 == earlier.1);
        let ends: Vec<Duration> = changes.iter().skip(1).map(|(at, _)| *at).chain([self.until]).collect();
        let periods = changes.into_iter().zip(ends).map(|((from, state), until)| ((from, until), state));
        periods.filter(|((_, until), _)| *until > self.from).collect()
    }
}

/// The markup of one track.
struct Drawing<'a> {
    span: &'a Span,
    shapes: String,
    texts: String,
}

impl Drawing<'_> {
    fn bar(&mut self, class: &str, (from, until): (Duration, Duration), place: (u32, u32), title: &str) {
        self.shapes += &bar(class, (self.span.x(from), self.span.x(until)), place, title);
    }

    /// Writes the first of these labels that fits.
    fn label(&mut self, (from, until): (Duration, Duration), y: u32, labels: &[&str]) {
        let mut texts = labels.iter().map(|label| text(self.span.x(from), self.span.x(until), y, label));
        self.texts += &texts.find(|text| !text.is_empty()).unwrap_or_default();
    }
}
