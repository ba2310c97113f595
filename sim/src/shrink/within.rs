//! Shrinks a run within its scenario, by leaving out its [parts](crate::variation). The clients and the checks stay
//! those of the scenario, so the first candidate always fails.

use std::fmt;
use std::ops::Range;
use std::time::Duration;

use super::trial::Check;
use crate::events::{self, Request, Rule, seconds};
use crate::scenario::{Judgement, Report, Scenario, Settings};
use crate::variation::{Course, ROUNDS, Variation};

/// The rounds of a client are left out in this many pieces.
const PIECES: u64 = 4;
/// The search for the cause halves the time this often, with this many branches each time.
const HALVINGS: u32 = 5;
const BRANCHES: u64 = 3;

type Piece = (String, Range<u64>);

/// A failing run with fewer parts. `Display` describes it.
#[derive(Debug)]
pub struct Reduced {
    check: Check,
    /// The numbers of faults and actions, and of rounds.
    before: [u64; 2],
    last: Failing,
    /// Most branches fail from some moment in this time on.
    decided: Range<Duration>,
}

#[derive(Debug)]
struct Failing {
    variation: Variation,
    course: Course,
    replay: String,
    end: Duration,
}

/// `None` if the run does not fail.
pub fn reduce(
    scenario: &Scenario,
    settings: Settings,
    variation: Variation,
    runs_max: u64,
) -> Option<Reduced> {
    let (check, last) = play(scenario, settings, variation)?;
    let mut reduced = Reduced { check, before: last.size(), decided: Duration::ZERO..last.end, last };
    let check = reduced.check.clone();
    let fails =
        |variation| play(scenario, settings, variation).filter(|(other, _)| *other == check).map(|it| it.1);
    reduced.leave_out(false, runs_max * 2 / 3, &fails);
    // A client that sends nothing is not served either.
    if !Rule::is_time_limit(check.name()) {
        reduced.leave_out(true, runs_max / 3, &fails);
    }
    reduced.find_cause(&fails);
    Some(reduced)
}

fn play(scenario: &Scenario, settings: Settings, variation: Variation) -> Option<(Check, Failing)> {
    let with_replay = |report: Report| (report.replay(), report);
    let (((replay, report), record), course) =
        variation.apply(|| events::record(Request::outline(), || with_replay((scenario.run)(settings))));
    let Judgement::Failed(why) = &report.judgement else { return None };
    Some((Check::of(&record, why), Failing { variation, course, replay, end: report.virtual_time }))
}

impl Failing {
    /// The parts that have taken place. The last piece of a kind stands for all later ones too.
    fn pieces(&self, of_rounds: bool) -> Vec<Piece> {
        let kinds = self.course.parts.iter().filter(|(kind, _)| kind.starts_with(ROUNDS) == of_rounds);
        let pieces = kinds.flat_map(|(kind, &count)| {
            let length = if of_rounds { count.div_ceil(PIECES) } else { 1 };
            let end = move |first| if first + length < count { first + length } else { u64::MAX };
            (0..count).step_by(length as usize).map(move |first| (kind.clone(), first..end(first)))
        });
        pieces.filter(|(kind, numbers)| !self.variation.leaves_out(kind, numbers.start)).collect()
    }

    fn size(&self) -> [u64; 2] {
        let mut size = [0; 2];
        for (kind, count) in &self.course.parts {
            size[usize::from(kind.starts_with(ROUNDS))] +=
                (0..*count).filter(|it| !self.variation.leaves_out(kind, *it)).count() as u64;
        }
        size
    }

    fn without(&self, pieces: &[Piece]) -> Variation {
        let mut left_out = [&self.variation.left_out, pieces].concat();
        left_out.sort_by(|one, other| (&one.0, one.1.start).cmp(&(&other.0, other.1.start)));
        left_out.dedup_by(|(kind, next), (last_kind, last)| {
            let is_joined = kind == last_kind && next.start <= last.end;
            last.end = last.end.max(if is_joined { next.end } else { 0 });
            is_joined
        });
        Variation { left_out, ..self.variation.clone() }
    }
}

impl Reduced {
    /// Leaves out all pieces, then halves, quarters and so on.
    fn leave_out(&mut self, of_rounds: bool, runs_max: u64, fails: &impl Fn(Variation) -> Option<Failing>) {
        let (mut length, mut start) = (self.last.pieces(of_rounds).len(), 0);
        for _ in 0..runs_max {
            let pieces = self.last.pieces(of_rounds);
            if start >= pieces.len() {
                (length, start) = (length.min(pieces.len()) / 2, 0);
            }
            let Some(piece) = pieces[start..].chunks(length.max(1)).next().filter(|_| length > 0) else {
                return;
            };
            match fails(self.last.without(piece)).filter(|smaller| smaller.size() < self.last.size()) {
                Some(smaller) => self.last = smaller,
                None => start += length,
            }
        }
    }

    fn find_cause(&mut self, fails: &impl Fn(Variation) -> Option<Failing>) {
        self.decided.end = self.last.end;
        for _ in 0..HALVINGS {
            let middle = (self.decided.start + self.decided.end) / 2;
            let is_decided =
                (0..BRANCHES).all(|salt| fails(self.last.variation.branched(middle, salt)).is_some());
            *if is_decided { &mut self.decided.end } else { &mut self.decided.start } = middle;
        }
    }

    /// Whether any part could be left out.
    pub fn is_smaller(&self) -> bool {
        self.last.size() < self.before
    }
}

impl fmt::Display for Reduced {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ([faults, rounds], [all_faults, all_rounds]) = (self.last.size(), self.before);
        let left: Vec<String> =
            self.last.pieces(false).into_iter().map(|(kind, it)| format!("{kind}:{}", it.start)).collect();
        writeln!(f, "check: {}", self.check.name())?;
        writeln!(f, "size: {faults} of {all_faults} faults and actions, {rounds} of {all_rounds} rounds")?;
        writeln!(f, "left: {}", if left.is_empty() { "no fault".into() } else { left.join(", ") })?;
        let Range { start, end } = self.decided;
        writeln!(f, "cause: between {} and {}. Later branches all fail", seconds(start), seconds(end))?;
        write!(f, "replay: {}", self.last.replay)
    }
}
