//! Reports: what this sentinel saw and decided when a primary failed or was replaced.
//!
//! A report begins with the first decision about a failure, and ends when the group has a new primary, or
//! when the old one is up again and nothing has been decided for a while. Each [`Decision`] is also logged,
//! and published to [`REPORT_CHANNEL`]. `explain` writes them.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::time::{Monotonic, UnixTime};
use serde::Serialize;

use super::address::Address;
use super::json::serialize_objects;

/// The channel of reports.
#[deprecated(note = "use `REPORT_CHANNEL`")]
pub const CHANNEL: &str = REPORT_CHANNEL;

/// Decisions are published to this channel, each as a JSON object. Redis has no such channel.
pub const REPORT_CHANNEL: &str = "+report";
/// How many reports of a group are kept.
const REPORTS_MAX: usize = 10;
/// How many decisions of a report are kept.
const DECISIONS_MAX: usize = 40;
/// A failure whose primary is up again is over after this long without another decision.
const QUIET: Duration = Duration::from_secs(10);

/// A detail of a decision.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[serde(untagged)]
pub enum Detail {
    /// A text or a time.
    Text(String),
    /// A number.
    Number(u64),
    /// What is known of several sentinels or servers.
    #[serde(serialize_with = "serialize_objects")]
    List(Vec<Details>),
}

/// Details with their names.
pub type Details = Vec<(&'static str, Detail)>;

impl From<&str> for Detail {
    fn from(text: &str) -> Detail {
        Detail::Text(text.to_owned())
    }
}

impl From<String> for Detail {
    fn from(text: String) -> Detail {
        Detail::Text(text)
    }
}

/// A decision, or something that decisions depend on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Decision {
    /// When it was made.
    pub at: UnixTime,
    /// Its kind, for programs.
    pub kind: &'static str,
    /// What happened and why, for people.
    pub text: String,
    /// The same in parts, and more.
    pub details: Details,
    /// `None` if it was made only once.
    pub repeated: Option<Repetition>,
}

/// How often a decision was made again, and when last.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Repetition {
    times: u64,
    last: UnixTime,
}

/// The primary that has replaced the old one.
#[derive(Clone, Debug)]
pub(super) struct NewPrimary {
    /// What clients get as its address.
    pub address: String,
    since: UnixTime,
    /// The epoch of its configuration.
    pub epoch: u64,
    /// The replication ID that it has taken at its promotion, once it has told it.
    pub stream: Option<String>,
}

impl Decision {
    /// All that is known, with names.
    pub fn fields(&self) -> Details {
        let mut fields = vec![
            ("time", Detail::Text(shown(self.at))),
            ("event", self.kind.into()),
            ("text", self.text.clone().into()),
        ];
        fields.extend(self.details.iter().cloned());
        if let Some(Repetition { times, last }) = self.repeated {
            fields.extend([("repeated", Detail::Number(times)), ("last-time", shown(last).into())]);
        }
        fields
    }
}

/// What happened from a failure, or an operator's request, to the new primary.
#[derive(Clone, Debug)]
pub struct Report {
    /// The primary that was to be replaced.
    pub(super) old: Address,
    /// What clients get as its address.
    pub(super) old_shown: String,
    /// `None` until the group has a new primary.
    pub(super) new: Option<NewPrimary>,
    /// The bytes of the old primary's replication stream that the new one never got. They are writes, and
    /// published messages. `None` if that is not known, or not yet.
    pub(super) lost: Option<u64>,
    /// Whether the old primary was seen as a replica since.
    pub(super) has_returned: bool,
    /// What was decided, the earliest first.
    pub(super) decisions: Vec<Decision>,
    /// When the old primary was last heard, if it has failed.
    pub(super) silent_since: Option<UnixTime>,
    pub(super) is_open: bool,
    changed_at: Monotonic,
    /// Whether it may have changed since [`Reports::take_changed`].
    has_changed: bool,
}

impl Report {
    /// All that is known, with names.
    pub fn fields(&self) -> Details {
        let result = match (&self.new, self.is_open) {
            (Some(_), _) => "new primary",
            (None, true) => "in progress",
            (None, false) => "no new primary",
        };
        let mut fields = vec![("result", result.into()), ("old-primary", self.old_shown.clone().into())];
        if let Some(new) = &self.new {
            fields.extend([
                ("new-primary", new.address.clone().into()),
                ("new-primary-since", shown(new.since).into()),
                ("config-epoch", Detail::Number(new.epoch)),
            ]);
        }
        fields.extend(self.lost.map(|bytes| ("lost-bytes-max", Detail::Number(bytes))));
        let decisions = self.decisions.iter().map(Decision::fields).collect();
        fields.push(("decisions", Detail::List(decisions)));
        fields
    }

    /// Adds a decision. One that was made before is only counted, and `false` is returned.
    fn add(&mut self, decision: Decision) -> bool {
        let is_same = |known: &&mut Decision| (known.kind, &known.text) == (decision.kind, &decision.text);
        if let Some(known) = self.decisions.iter_mut().find(is_same) {
            let times = known.repeated.map_or(0, |repeated| repeated.times) + 1;
            known.repeated = Some(Repetition { times, last: decision.at });
            known.details = decision.details;
            return false;
        }
        if self.decisions.len() == DECISIONS_MAX {
            // The first ones say why it began, and the last ones how it ended.
            self.decisions.remove(DECISIONS_MAX / 2);
        }
        self.decisions.push(decision);
        true
    }
}

/// The last reports of a group.
#[derive(Debug, Default)]
pub struct Reports(VecDeque<Report>);

impl Reports {
    /// All reports, the latest first.
    pub(super) fn all(&self) -> impl ExactSizeIterator<Item = &Report> {
        self.0.iter()
    }

    /// The latest report.
    pub(super) fn last(&mut self) -> Option<&mut Report> {
        let report = self.0.front_mut()?;
        report.has_changed = true;
        Some(report)
    }

    /// The reports that may have changed since the last call, the earliest first.
    pub(super) fn take_changed(&mut self) -> impl Iterator<Item = &Report> {
        self.0
            .iter_mut()
            .rev()
            .filter_map(|report| std::mem::take(&mut report.has_changed).then_some(&*report))
    }

    /// Whether a failure is being reported.
    pub(super) fn is_open(&self) -> bool {
        self.0.front().is_some_and(|report| report.is_open)
    }

    /// Begins a report if none is open. `old` is the present primary.
    pub(super) fn open(&mut self, old: &Address, old_shown: String) {
        if self.is_open() {
            return;
        }
        self.0.truncate(REPORTS_MAX - 1);
        self.0.push_front(Report {
            old: old.clone(),
            old_shown,
            new: None,
            lost: None,
            has_returned: false,
            decisions: Vec::new(),
            silent_since: None,
            is_open: true,
            changed_at: Monotonic::default(),
            has_changed: true,
        });
    }

    /// Adds a decision to the latest report. False if the same was decided before.
    pub(super) fn add(&mut self, decision: Decision, now: Monotonic) -> bool {
        let Some(report) = self.last() else { return false };
        report.changed_at = now;
        report.add(decision)
    }

    /// Whether this text is in the open report.
    pub(super) fn contains(&self, text: &str) -> bool {
        let open = self.0.front().filter(|report| report.is_open);
        open.is_some_and(|report| report.decisions.iter().any(|decision| decision.text == text))
    }

    /// Replaces a detail of the last decision of this kind.
    pub(super) fn amend(&mut self, kind: &str, name: &str, detail: Detail) {
        let decisions = self.0.front_mut().map(|report| report.decisions.iter_mut());
        let decision = decisions.and_then(|mut all| all.rfind(|decision| decision.kind == kind));
        let details = decision.map(|decision| decision.details.iter_mut());
        if let Some((_, old)) = details.and_then(|mut all| all.find(|(known, _)| *known == name)) {
            *old = detail;
        }
    }

    /// The group has a new primary.
    pub(super) fn switched(&mut self, address: String, epoch: u64, since: UnixTime) {
        if let Some(report) = self.last() {
            report.new = Some(NewPrimary { address, since, epoch, stream: None });
            report.is_open = false;
        }
    }

    /// The primary is up, and no failover is in progress.
    pub(super) fn note_calm(&mut self, now: Monotonic) {
        if let Some(report) = self.0.front_mut().filter(|it| it.is_open && now - it.changed_at >= QUIET) {
            (report.is_open, report.has_changed) = (false, true);
        }
    }

    /// The failure in the latest report began at this time.
    pub(super) fn note_silence(&mut self, since: UnixTime) {
        self.last().into_iter().for_each(|report| report.silent_since = report.silent_since.or(Some(since)));
    }

    /// The present primary has said that it is one, and has this replication ID.
    pub(super) fn note_stream(&mut self, id: &str) {
        let Some(report) = self.0.front_mut() else { return };
        if let Some(new) = report.new.as_mut().filter(|new| new.stream.is_none()) {
            (new.stream, report.has_changed) = (Some(id.to_owned()), true);
        }
    }
}

/// A time in ISO 8601, in UTC.
pub fn shown(at: UnixTime) -> String {
    let time = chrono::DateTime::from_timestamp_micros(at.0).unwrap_or_default();
    time.format("%Y-%m-%dT%H:%M:%S%.3fZ").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decision(text: &str) -> Decision {
        let text = text.to_owned();
        let details = vec![("epoch", Detail::Number(2))];
        Decision { at: UnixTime(0), kind: "down", text, details, repeated: None }
    }

    #[test]
    fn a_report_stays_small_and_keeps_its_beginning_and_its_end() {
        let mut reports = Reports::default();
        for port in 0..12 {
            reports.open(&Address::new("10.0.0.1", port), port.to_string());
            for number in 0..100 {
                assert!(reports.add(decision(&number.to_string()), Monotonic(0)));
                assert!(!reports.add(decision(&number.to_string()), Monotonic(0)));
            }
            reports.switched("new".to_owned(), 1, UnixTime(0));
        }
        let old: Vec<&str> = reports.all().map(|report| report.old_shown.as_str()).collect();
        assert_eq!(old, ["11", "10", "9", "8", "7", "6", "5", "4", "3", "2"]);
        let decisions = &reports.last().unwrap().decisions;
        assert_eq!(decisions.len(), DECISIONS_MAX);
        assert_eq!([&decisions[0].text, &decisions[DECISIONS_MAX - 1].text], ["0", "99"]);
    }
}
