//! The text for a broken promise: the batch, why it must be kept, and why it is lost, traced back to the
//! reading.

use super::evidence::{short, shows};
use super::log::{Batch, Effect, Fate, Log, Promise};
use super::solve::{Bounds, Demand, Reason, Solution};
use super::{Broken, Conflict, Kind};
use crate::quote::word;
use std::fmt::Write;
use std::time::Duration;

/// Most steps that are shown. Each reason refers to another batch, so a proof can be long.
const STEPS_MAX: usize = 6;

/// Describes a conflict.
pub(super) fn broken(log: &Log, number: usize, conflict: &Conflict) -> Broken {
    let (kind, proof) = match conflict {
        Conflict::Read { kind, text } => (*kind, text.clone()),
        Conflict::Both { position, solution, bounds } => {
            let kind = kind(log, *position, solution);
            (kind, Proof { log, number, solution, bounds: *bounds }.of(*position))
        }
    };
    let restart = &log.restarts()[number];
    let (crashed, what) = (restart.crashed.at, title(kind, restart.promise));
    Broken { restart: number, kind, text: format!("After the crash at {crashed:?}: {what}\n{proof}") }
}

impl Broken {
    /// The batch that the proof is about, if there is one. `log` is the one that was checked.
    pub fn batch<'a>(&self, log: &'a Log) -> Option<&'a Batch> {
        let (position, _) = self.text.lines().nth(1)?.strip_prefix("  batch ")?.split_once(':')?;
        log.batches().get(position.parse::<usize>().ok()?)
    }

    /// The first key whose reading the proof names.
    pub fn key<'a>(&self, log: &'a Log) -> Option<&'a [u8]> {
        let keys = log.batches().iter().flat_map(|batch| &batch.effects).map(Effect::key);
        keys.filter_map(|key| Some((self.text.find(&format!("key {} ", word(key)))?, key)))
            .min()
            .map(|(_, key)| key)
    }
}

fn kind(log: &Log, position: usize, solution: &Solution) -> Kind {
    let is_several = log.batches()[position].effects.len() > 1;
    match (solution.why_kept(position), solution.why_lost(position)) {
        (_, Some(Reason::Gone(_))) => Kind::Strange,
        (_, Some(Reason::TooNew)) => Kind::TooNew,
        (Some(Reason::Demanded), _) => Kind::Lost,
        (Some(Reason::Read(_)), Some(Reason::Read(_) | Reason::Uncovered(..) | Reason::Count(_)))
            if is_several =>
        {
            Kind::Half
        }
        (Some(Reason::Count(_)), Some(Reason::Read(_))) if is_several => Kind::Half,
        _ => Kind::Hole,
    }
}

fn title(kind: Kind, promise: Promise) -> String {
    let promised = match promise {
        Promise::None => "nothing is kept".into(),
        Promise::Unsynced => "what is kept is what was there at some moment".into(),
        Promise::EverySec { window } => {
            format!("what was acknowledged {window:?} before the crash is kept (P2)")
        }
        Promise::Before { at } => format!("what was acknowledged before {at:?} is kept"),
        Promise::Always => "what was acknowledged is kept (P1)".into(),
        Promise::SnapshotOnly => {
            "what was there at the last save point is kept, and nothing else (P3)".into()
        }
    };
    let what = match kind {
        Kind::Lost => "lost, against the promise",
        Kind::Hole => "a hole: lost, and something later is kept",
        Kind::TooNew => "kept, and came too late for it",
        Kind::Half => "half a transaction (P12)",
        Kind::Strange => "what cannot be there",
        Kind::Order => "elements out of order",
        Kind::Expiry => "an expiry that was not given",
        Kind::Expired => "an expired key has come back",
    };
    format!("{what}; promised: {promised}")
}

struct Proof<'a> {
    log: &'a Log,
    number: usize,
    solution: &'a Solution,
    bounds: Bounds,
}

impl Proof<'_> {
    fn of(&self, position: usize) -> String {
        let mut text = format!("  batch {position}: {}\n", self.batch(position));
        text.push_str("  has to be kept:\n");
        self.chain(&mut text, position, Solution::why_kept);
        text.push_str("  is lost:\n");
        self.chain(&mut text, position, Solution::why_lost);
        text
    }

    /// Appends the reasons for a batch's state, back to a reading or a promise.
    fn chain(
        &self,
        text: &mut String,
        mut position: usize,
        why: impl Fn(&Solution, usize) -> Option<&Reason>,
    ) {
        for _ in 0..STEPS_MAX {
            let Some(reason) = why(self.solution, position) else { return };
            // Writing to a string does not fail.
            let _ = writeln!(text, "    {}", self.reason(reason));
            match reason {
                Reason::Order(other) => position = *other,
                _ => return,
            }
        }
        text.push_str("    ...\n");
    }

    fn reason(&self, reason: &Reason) -> String {
        match reason {
            Reason::Read(key) => self.key(key),
            Reason::Demanded => self.demand(),
            Reason::TooNew => match self.bounds.latest {
                Some(latest) if latest.at > Duration::ZERO => format!("it was sent after {:?}", latest.at),
                _ => "nothing is kept".into(),
            },
            Reason::Gone(None) => "it was refused".into(),
            Reason::Gone(Some(restart)) => {
                let crash = self.log.restarts()[*restart].crashed.at;
                format!("it was lost in the crash at {crash:?} already")
            }
            Reason::Order(other) => {
                format!("so is batch {other}, on the other side of it: {}", self.batch(*other))
            }
            Reason::OnlyExplanation(key) => format!("nothing else explains that {}", self.key(key)),
            Reason::Uncovered(key, None) => format!("{}, and nothing removed it", self.key(key)),
            Reason::Uncovered(key, Some(last)) => {
                format!(
                    "{}, as batch {last} left it, which was over before: {}",
                    self.key(key),
                    self.batch(*last)
                )
            }
            Reason::Count(key) => format!("{}: by number", self.key(key)),
        }
    }

    fn demand(&self) -> String {
        match self.bounds.demand {
            Demand::Nothing | Demand::Everything => "it was acknowledged".into(),
            Demand::Older(window, crashed) => {
                format!(
                    "it was acknowledged more than {window:?} before the crash at {crashed:?}, on a disk that worked"
                )
            }
            Demand::Before(moment) => {
                format!("it was acknowledged before {:?}, and what was then had to be kept", moment.at)
            }
        }
    }

    fn key(&self, key: &[u8]) -> String {
        let found = self.log.restarts()[self.number].reading.keys.get(key);
        format!("key {} {}", word(key), shows(found))
    }

    fn batch(&self, position: usize) -> String {
        let batch = &self.log.batches()[position];
        let effects: Vec<String> = batch.effects.iter().map(effect).collect();
        let end = match (batch.fate, batch.completed) {
            (Fate::Acknowledged, Some(completed)) => format!("acknowledged at {:?}", completed.at),
            (Fate::Refused, _) => "refused".into(),
            _ => "never answered".into(),
        };
        format!("client {} at {:?}, {end}: {}", batch.client, batch.invoked.at, effects.join("; "))
    }
}

/// Describes one effect of a batch.
pub(crate) fn effect(effect: &Effect) -> String {
    let key = word(effect.key());
    match effect {
        Effect::Write { value, deadline_ms: None, .. } => format!("write {key} {}", short(value)),
        Effect::Write { value, deadline_ms: Some(expiry_ms), .. } => {
            format!("write {key} {} until {expiry_ms} ms", short(value))
        }
        Effect::Delete { .. } => format!("delete {key}"),
        Effect::Increment { reply: None, .. } => format!("increment {key}"),
        Effect::Increment { reply: Some(reply), .. } => format!("increment {key} to {reply}"),
        Effect::Append { element, .. } => format!("append {} to {key}", short(element)),
    }
}
