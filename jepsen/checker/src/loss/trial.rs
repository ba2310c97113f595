//! Determines the fate of each acknowledged write, the cause of each loss, and whether the write had to
//! survive.

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use super::evidence::{self, Trace, Weighed};
use super::ledger::{Allowance, Durability, Event, Kept, Ledger, Write};
use super::report::{Cause, Fate, Loss};
use crate::durability;

/// Optional checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// Checks P5: all lost writes of one reign were acknowledged within this time. It is
    /// `min-replicas-max-lag`, in whole seconds. Set it only if `min-replicas-to-write` covers every replica
    /// that could be promoted.
    pub window_max: Option<Duration>,
}

/// A promise of docs/promises.md that is checked here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Promise {
    /// P4: only a last part of a reign may be lost, and only by a failover or restart.
    P4,
    /// P5: the time span of lost writes is limited.
    P5,
    /// P6: writes confirmed by WAIT survive if the node with the highest offset is promoted.
    P6,
    /// P7: writes confirmed by WAITAOF survive that, and power loss.
    P7,
    /// P12: transactions are atomic.
    P12,
}

/// A promise that was broken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Broken {
    /// The promise.
    pub promise: Promise,
    /// The proof, as text.
    pub text: String,
}

impl Broken {
    /// The number of the promise in docs/promises.md. `ledger` is the one that was measured.
    pub fn number(&self, ledger: &Ledger) -> &'static str {
        match self.promise {
            Promise::P4 if ledger.is_cluster => "P9",
            Promise::P4 => "P4",
            Promise::P5 => "P5",
            Promise::P6 => "P6",
            Promise::P7 => "P7",
            Promise::P12 => "P12",
        }
    }

    /// The first write that the proof names.
    pub fn write<'a>(&self, ledger: &'a Ledger) -> Option<&'a Write> {
        let named = ledger.writes.iter().filter_map(|write| Some((self.text.find(&describe(write))?, write)));
        named.min_by_key(|(place, _)| *place).map(|(_, write)| write)
    }

    /// The key that the proof is about, if it holds what it cannot hold.
    pub fn key<'a>(&self, ledger: &'a Ledger) -> Option<&'a [u8]> {
        let (_, rest) = self.text.split_once(' ')?;
        let mut keys = ledger.writes.iter().flat_map(|write| &write.effects).map(durability::Effect::key);
        keys.find(|key| {
            rest.strip_prefix(&*String::from_utf8_lossy(key)).is_some_and(|rest| rest.starts_with(" holds"))
        })
    }
}

impl fmt::Display for Broken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?}: {}", self.promise, self.text)
    }
}

/// The fate of each write, by its position; `None` if it was not acknowledged.
pub(super) fn try_all(ledger: &Ledger, evidence: &[Weighed]) -> Vec<Option<Fate>> {
    let seen = evidence::last_seen(ledger);
    let writes = ledger.writes.iter().zip(seen).enumerate();
    writes.map(|(position, (write, seen))| fate(ledger, evidence, position, write, seen)).collect()
}

fn fate(
    ledger: &Ledger,
    evidence: &[Weighed],
    position: usize,
    write: &Write,
    seen: Option<Duration>,
) -> Option<Fate> {
    let acknowledged = write.acknowledged?;
    let (last, earlier) = evidence.split_last()?;
    let was_missing = earlier
        .iter()
        .zip(&ledger.looks)
        .any(|(weighed, look)| acknowledged < look.began && weighed.all[position] == Some(Trace::Gone));
    Some(match last.all[position]? {
        Trace::There if was_missing => Fate::Recovered,
        Trace::There => Fate::Survived,
        Trace::Open => Fate::Open,
        Trace::Gone => Fate::Lost(loss(ledger, write, acknowledged, seen.unwrap_or_default())),
    })
}

/// Whether a write still had to survive after everything that happened.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Cover {
    /// It must be present.
    Whole,
    /// The event with this position has removed the last copy that was guaranteed.
    Gone(usize),
    /// It was acknowledged by a node that was no longer the primary since the promotion with this position.
    Deposed(usize),
}

/// Follows the guaranteed copies of a write through all events. It was still present at `seen`, so earlier
/// events have not lost it.
fn cover(ledger: &Ledger, write: &Write, seen: Duration) -> Cover {
    let (Some(acknowledged), Some(assured)) = (write.acknowledged, write.assured) else {
        return Cover::Whole;
    };
    if ledger.is_cluster {
        return Cover::Whole;
    }
    if let Some(promotion) = deposed_by(ledger, write, acknowledged) {
        return Cover::Deposed(promotion);
    }
    // A confirmation by a node that was deposed before it is worth no more than the plain acknowledgement.
    let (durability, since) = match deposed_by(ledger, write, assured) {
        Some(_) => (Durability::Async, acknowledged),
        None => (write.durability, assured),
    };
    let mut holders = 1 + durability.replicas();
    for (position, event) in ledger.events.iter().enumerate() {
        match event {
            Event::Promoted(promotion) if promotion.decided >= since || covers(promotion, write, since) => {
                let left_out = ledger.nodes.saturating_sub(promotion.compared.len() as u32);
                if (!promotion.is_furthest || holders <= left_out) && event.at() >= seen {
                    return Cover::Gone(position);
                }
            }
            Event::Promoted(_) => {}
            Event::Restarted { at, .. } if *at < write.invoked => {}
            Event::Restarted { kept, .. } if keeps(durability, *kept) => {}
            Event::Restarted { node, at, .. } if ledger.primary_before(position) == *node => {
                if *at >= seen {
                    return Cover::Gone(position);
                }
            }
            // The current primary has the write, so at least one copy is left.
            Event::Restarted { .. } => holders = (holders - 1).max(1),
        }
    }
    Cover::Whole
}

/// Whether a restart that kept this much of the data keeps a write with this durability.
fn keeps(durability: Durability, kept: Kept) -> bool {
    match durability {
        Durability::WaitAof { local: 1, .. } => kept >= Kept::Synced,
        // Without the primary's own sync it is unknown which nodes have synced the write.
        Durability::WaitAof { .. } | Durability::Async | Durability::Wait(_) => kept == Kept::All,
    }
}

/// Whether a handover has included the write, because its node acknowledged it before the handover ended.
fn covers(promotion: &super::Promotion, write: &Write, at: Duration) -> bool {
    promotion.handed_over_by == Some(write.node) && at <= promotion.done
}

/// The last promotion before `at`, if it promoted another node than the one that answered.
fn deposed_by(ledger: &Ledger, write: &Write, at: Duration) -> Option<usize> {
    let promotions = ledger.events.iter().enumerate().rev();
    let last = promotions.into_iter().find_map(|(position, event)| match event {
        Event::Promoted(promotion) if promotion.decided < at => Some((position, promotion)),
        _ => None,
    });
    match last {
        Some((_, promotion)) if promotion.node == write.node || covers(promotion, write, at) => None,
        Some((position, _)) => Some(position),
        None => None,
    }
}

/// How a lost write was lost.
fn loss(ledger: &Ledger, write: &Write, acknowledged: Duration, seen: Duration) -> Loss {
    let first = cover(ledger, write, Duration::ZERO);
    let later = cover(ledger, write, seen);
    let allowed = allowed(ledger, write);
    // If no later event explains the loss, the first event that removed the guarantee does.
    let (cause, event) = match if later == Cover::Whole { first } else { later } {
        Cover::Whole => (allowed.map_or(Cause::Unexplained, |(cause, _)| cause), None),
        Cover::Deposed(event) => (Cause::Deposed, Some(event)),
        Cover::Gone(event) => match &ledger.events[event] {
            Event::Promoted(promotion) if promotion.is_furthest => (Cause::PromotedFurthest, Some(event)),
            Event::Promoted(_) => (Cause::PromotedBehind, Some(event)),
            Event::Restarted { .. } => (Cause::Restarted, Some(event)),
        },
    };
    let at = event.map(|event| ledger.events[event].at());
    let at = at.or_else(|| allowed?.1.moment().or_else(|| next_fault(ledger, acknowledged)));
    let before = at.map(|at| at.saturating_sub(acknowledged)).unwrap_or_default();
    let after = at.map(|at| acknowledged.saturating_sub(at)).unwrap_or_default();
    let window = window(ledger, acknowledged, at).or_else(|| last_ended(ledger, at?.max(acknowledged)));
    Loss { cause, event, window, before, after }
}

fn allowed<'a>(ledger: &'a Ledger, write: &Write) -> Option<(Cause, &'a Allowance)> {
    ledger.allowances.iter().find_map(|allowance| Some((allowance.cause_for(write)?, allowance)))
}

/// The first moment from `since` on at which a fault was in effect.
fn next_fault(ledger: &Ledger, since: Duration) -> Option<Duration> {
    let not_over = ledger.windows.iter().filter(|window| window.until.is_none_or(|end| end >= since));
    not_over.map(|window| window.from.max(since)).min()
}

/// The name of the fault that was the last to end before `at`. A failover or a restart can outlast its fault.
fn last_ended(ledger: &Ledger, at: Duration) -> Option<String> {
    let ended = ledger.windows.iter().filter(|window| window.until.is_some_and(|end| end <= at));
    ended.max_by_key(|window| window.until).map(|window| window.name.clone())
}

/// The name of the latest fault that was in effect between the acknowledgement of a write and the event that
/// lost it.
pub(super) fn window(ledger: &Ledger, acknowledged: Duration, lost: Option<Duration>) -> Option<String> {
    let until = lost.unwrap_or(acknowledged).max(acknowledged);
    let overlaps = |window: &&super::ledger::Window| {
        window.from <= until && window.until.is_none_or(|end| end >= acknowledged)
    };
    ledger.windows.iter().rev().find(overlaps).map(|window| window.name.clone())
}

/// All broken promises. Those that explain most come first.
pub(super) fn broken(
    ledger: &Ledger,
    settings: &Settings,
    evidence: &[Weighed],
    fates: &[Option<Fate>],
) -> Vec<Broken> {
    let mut all = Vec::new();
    for (position, fate) in fates.iter().enumerate() {
        let write = &ledger.writes[position];
        if let Some(Fate::Lost(loss)) = fate
            && loss.cause == Cause::Unexplained
        {
            let promise = match write.durability {
                Durability::Async => Promise::P4,
                Durability::Wait(_) => Promise::P6,
                Durability::WaitAof { .. } => Promise::P7,
            };
            all.push(Broken { promise, text: format!("lost, and had to survive: {}", describe(write)) });
        }
    }
    for weighed in evidence {
        let half = weighed.half.iter().map(|half| Broken {
            promise: Promise::P12,
            text: format!("there in part only: {}", describe(&ledger.writes[*half])),
        });
        let holes = weighed.holes.iter().map(|(lost, kept)| Broken {
            promise: Promise::P4,
            text: format!(
                "a hole: lost is {}\n  kept is the later {}",
                describe(&ledger.writes[*lost]),
                describe(&ledger.writes[*kept])
            ),
        });
        let strange = weighed
            .unwritten
            .iter()
            .chain(&weighed.strange)
            .cloned()
            .map(|text| Broken { promise: Promise::P4, text });
        all.extend(half.chain(holes).chain(strange));
    }
    all.extend(settings.window_max.into_iter().flat_map(|max| too_long(ledger, fates, max)));
    all
}

/// Whether since then only events happened that lose a last part of a reign. Restarts of a primary that loses
/// data are excluded, and so are promotions of a node without the highest offset.
fn only_failovers_since(ledger: &Ledger, at: Duration) -> bool {
    ledger.events.iter().enumerate().filter(|(_, event)| event.at() >= at).all(
        |(position, event)| match event {
            Event::Promoted(promotion) => promotion.is_furthest,
            Event::Restarted { node, kept, .. } => {
                *kept == Kept::All || ledger.primary_before(position) != *node
            }
        },
    )
}

/// Checks P5 for each reign. The time span runs from the first acknowledgement of a lost write to the moment
/// when the last lost write was sent. The last reply may have been delayed, so its time says nothing.
fn too_long(ledger: &Ledger, fates: &[Option<Fate>], max: Duration) -> Vec<Broken> {
    let mut spans: BTreeMap<(u32, usize), (usize, usize)> = BTreeMap::new();
    let at = |position: usize| ledger.writes[position].acknowledged.unwrap_or_default();
    let asked = |position: usize| ledger.writes[position].invoked;
    for (position, write) in ledger.writes.iter().enumerate() {
        let (Some(Fate::Lost(_)), Some(over)) = (&fates[position], write.acknowledged) else { continue };
        if !only_failovers_since(ledger, over) {
            continue;
        }
        let Some(reign) = ledger.reign(write.node, write.invoked, over) else { continue };
        let (first, last) = spans.entry(reign).or_insert((position, position));
        *first = if at(position) < at(*first) { position } else { *first };
        *last = if asked(position) > asked(*last) { position } else { *last };
    }
    let too_long = spans.values().filter(|(first, last)| asked(*last).saturating_sub(at(*first)) > max);
    let tell = |(first, last): &(usize, usize)| Broken {
        promise: Promise::P5,
        text: format!(
            "lost over {:?}, {max:?} at most: from {}\n  to {}",
            asked(*last).saturating_sub(at(*first)),
            describe(&ledger.writes[*first]),
            describe(&ledger.writes[*last])
        ),
    };
    too_long.map(tell).collect()
}

/// Describes a write in one line.
fn describe(write: &Write) -> String {
    let end = match (write.fate, write.acknowledged) {
        (durability::Fate::Acknowledged, Some(at)) => {
            format!("acknowledged at {at:?} ({})", write.durability)
        }
        _ => "never answered".into(),
    };
    let effects = evidence::describe(&write.effects);
    format!("client {} to node {} at {:?}, {end}: {effects}", write.client, write.node, write.invoked)
}
