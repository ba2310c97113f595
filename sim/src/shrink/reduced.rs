//! A failing run of a named scenario: the parts that it has, and what is printed about it.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::trial::Check;
use crate::environment::NodeId;
use crate::events::{Finding, Record, printable, seconds};
use crate::history::Exchange;
use crate::variation::{Course, ROUNDS, Variation};

/// Most requests that are printed.
const REQUESTS_MAX: usize = 30;

/// Parts of one kind, by their numbers.
type Piece = (String, Range<u64>);

/// What counts as one piece of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Grain {
    Faults,
    /// All rounds of one client.
    Clients,
    Rounds,
}

#[derive(Debug)]
pub(super) struct Failing {
    pub check: Check,
    pub finding: Finding,
    pub variation: Variation,
    pub course: Course,
    pub record: Record,
    pub replay: String,
    pub end: Duration,
}

impl Failing {
    /// When the failure was seen. Some scenarios go on after that.
    pub fn seen(&self) -> Duration {
        self.finding.at.unwrap_or(self.end)
    }

    /// What has taken place until the failure, in order. The last part of a kind stands for all later ones too.
    pub fn pieces(&self, grain: Grain) -> Vec<Piece> {
        let parts = self.course.taken.iter().take_while(|(.., at)| *at <= self.seen());
        let parts = parts.filter(|(kind, ..)| kind.starts_with(ROUNDS) != (grain == Grain::Faults));
        let last = BTreeMap::from_iter(parts.clone().map(|(kind, number, _)| (kind.as_str(), *number)));
        if grain == Grain::Clients {
            return last.into_keys().map(|kind| (kind.to_owned(), 0..u64::MAX)).collect();
        }
        let end = |kind: &str, number: u64| if number < last[kind] { number + 1 } else { u64::MAX };
        parts.map(|(kind, number, _)| (kind.clone(), *number..end(kind, *number))).collect()
    }

    /// The numbers of faults and actions, of requests, and of rounds. Runs are compared in this order.
    pub fn size(&self) -> [usize; 3] {
        [self.pieces(Grain::Faults).len(), self.requests().len(), self.pieces(Grain::Rounds).len()]
    }

    pub fn without(&self, pieces: &[Piece]) -> Variation {
        let mut left_out = [&self.variation.left_out, pieces].concat();
        left_out.sort_by(|one, other| (&one.0, one.1.start).cmp(&(&other.0, other.1.start)));
        left_out.dedup_by(|(kind, next), (last_kind, last)| {
            let is_joined = kind == last_kind && next.start <= last.end;
            last.end = last.end.max(if is_joined { next.end } else { 0 });
            is_joined
        });
        Variation { left_out, ..self.variation.clone() }
    }

    /// The requests that were sent until the failure was seen.
    fn requests(&self) -> Vec<Exchange> {
        self.record.exchanges().into_iter().filter(|exchange| exchange.sent <= self.seen()).collect()
    }

    /// Of too many requests, prints the last ones with the witness's keys.
    fn write_requests(&self, all: &[Exchange], f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let has_key =
            |it: &Exchange| it.commands.iter().flatten().any(|word| self.finding.keys.contains(word));
        let is_by_key = all.len() > REQUESTS_MAX && all.iter().any(has_key);
        let shown =
            Vec::from_iter(all.iter().rev().filter(|it| !is_by_key || has_key(it)).take(REQUESTS_MAX));
        let which = if shown.len() < all.len() { "the last" } else { "all" };
        writeln!(
            f,
            "requests: {which} {}{}",
            shown.len(),
            if is_by_key { " with the keys of the failure" } else { "" }
        )?;
        shown.iter().rev().try_for_each(|it| {
            let client = self.record.name(NodeId(it.client as u32));
            writeln!(f, "  {}  {client} to {}  {}", seconds(it.sent), it.node, it.summary())
        })
    }
}

/// A failing run with fewer parts. `Display` describes it.
#[derive(Debug)]
pub struct Reduced {
    pub(super) before: [usize; 3],
    pub(super) last: Failing,
    /// Most branches fail from some moment in this time on.
    pub(super) decided: Option<Range<Duration>>,
    /// The number of runs of the search, and its work.
    pub(super) work: (u64, u64),
    /// Whether a bug was injected, and the same check fails without it.
    pub fails_without_bug: bool,
}

impl Reduced {
    /// Whether any part could be left out.
    pub fn is_smaller(&self) -> bool {
        self.last.size() < self.before
    }

    fn summary(&self) -> impl Iterator<Item = String> {
        let ([faults, requests, rounds], [all_faults, all_requests, all_rounds]) =
            (self.last.size(), self.before);
        let left = Vec::from_iter(
            self.last.pieces(Grain::Faults).iter().map(|(kind, it)| format!("{kind}:{}", it.start)),
        );
        let decided = self.decided.as_ref().map(|it| [it.start, it.end].map(seconds));
        let lines = [
            Some(format!("check: {}", self.last.check.name())),
            self.last.finding.text.lines().next().map(|line| format!("verdict: {}", printable(line))),
            self.fails_without_bug.then(|| "It fails without the injected bug too".into()),
            Some(format!(
                "size: {faults} of {all_faults} faults and actions, {rounds} of {all_rounds} rounds, \
                 {requests} of {all_requests} requests"
            )),
            Some(format!(
                "left: {}",
                if left.is_empty() { "no fault that can be left out".into() } else { left.join(", ") }
            )),
            decided.map(|[start, end]| format!("cause: between {start} and {end}. Later branches all fail")),
        ];
        lines.into_iter().flatten()
    }
}

impl fmt::Display for Reduced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.summary().try_for_each(|line| writeln!(f, "{line}"))?;
        self.last.write_requests(&self.last.requests(), f)?;
        writeln!(f, "work: {} runs, {:.1} million entries", self.work.0, self.work.1 as f64 / 1e6)?;
        write!(f, "replay: {}", self.last.replay)
    }
}
