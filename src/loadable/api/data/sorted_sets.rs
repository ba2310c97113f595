//! Keys with sorted sets.

use std::ffi::c_int;

use seawall_base::text::float::DoubleText;
use seawall_data::types::sorted_set::Cut;
use seawall_data::types::{SortedSet, SortedSetRef};

use super::access::{attempt, checked, held};
use crate::api::keys::{OpenKey, WRITE};
use crate::ffi::{Out, Status, functions};
use crate::text::{Held, Text};

functions! {
    ZsetAdd => add,
    ZsetIncrby => increment,
    ZsetRem => remove,
    ZsetScore => score,
    ZsetFirstInScoreRange => start_by_score::<false>,
    ZsetLastInScoreRange => start_by_score::<true>,
    ZsetFirstInLexRange => start_by_member::<false>,
    ZsetLastInLexRange => start_by_member::<true>,
    ZsetRangeCurrentElement => current,
    ZsetRangeNext => step::<false>,
    ZsetRangePrev => step::<true>,
    ZsetRangeEndReached => has_ended,
    ZsetRangeStop => stop,
}

const TYPES: &[&str] = &["zset", "none"];
const XX: c_int = 1;
const NX: c_int = 1 << 1;
const ADDED: c_int = 1 << 2;
const UPDATED: c_int = 1 << 3;
const SKIPPED: c_int = 1 << 4;
const GT: c_int = 1 << 5;
const LT: c_int = 1 << 6;

fn score_of(key: Option<&OpenKey>, member: &Text) -> Option<f64> {
    key?.read_as::<SortedSet, _>(|set| set.score(member.bytes()))
}

extern "C" fn score(key: Option<&OpenKey>, member: &Text, score: Out<f64>) -> Status {
    score.set_some(score_of(key, member))
}

/// The flag that says what becomes of a member. `None` if the score is not a number.
fn outcome(old: Option<f64>, new: f64, flags: c_int) -> Option<c_int> {
    (!new.is_nan()).then_some(match old {
        None if flags & XX != 0 => SKIPPED,
        None => ADDED,
        Some(old) if flags & NX != 0 || flags & GT != 0 && new <= old || flags & LT != 0 && new >= old => {
            SKIPPED
        }
        Some(old) if old == new => 0,
        Some(_) => UPDATED,
    })
}

/// Replaces the conditions in `flags` by the outcome, and returns that too.
fn update(key: Option<&OpenKey>, score: f64, member: &Text, flags: &mut c_int) -> Option<c_int> {
    let key = attempt(|| checked(key, TYPES, WRITE))?;
    let outcome = outcome(score_of(Some(key), member), score, std::mem::take(flags))?;
    if outcome & (ADDED | UPDATED) != 0 {
        attempt(|| key.change("ZADD", &[&DoubleText::of(score), member.bytes()]))?;
    }
    *flags = outcome;
    Some(outcome)
}

extern "C" fn add(key: Option<&OpenKey>, score: f64, member: &Text, flags: Option<&mut c_int>) -> Status {
    update(key, score, member, flags.unwrap_or(&mut 0)).is_some().into()
}

extern "C" fn increment(
    key: Option<&OpenKey>,
    by: f64,
    member: &Text,
    flags: Option<&mut c_int>,
    sum: Out<f64>,
) -> Status {
    let score = score_of(key, member).map_or(by, |old| old + by);
    let outcome = update(key, score, member, flags.unwrap_or(&mut 0));
    sum.set_some(outcome.filter(|outcome| *outcome != SKIPPED).map(|_| score));
    outcome.is_some().into()
}

extern "C" fn remove(key: Option<&OpenKey>, member: &Text, removed: Out<c_int>) -> Status {
    removed.set_some(attempt(|| Ok(checked(key, TYPES, WRITE)?.count("ZREM", &[member.bytes()])? as c_int)))
}

/// A [`Cut`] that owns its member.
enum Bound {
    Plain(Cut<'static>),
    Member(Vec<u8>, bool),
}

impl Bound {
    fn of_score(score: f64, after: bool) -> Option<Bound> {
        (!score.is_nan()).then_some(Bound::Plain(Cut::Score { score, after }))
    }

    /// The text is a bound of ZRANGEBYLEX.
    fn of_member(text: &Text, is_low: bool) -> Option<Bound> {
        match text.bytes() {
            b"-" => Some(Bound::Plain(Cut::Start)),
            b"+" => Some(Bound::Plain(Cut::End)),
            [sign @ (b'(' | b'['), member @ ..] => {
                Some(Bound::Member(member.to_vec(), (*sign == b'(') == is_low))
            }
            _ => None,
        }
    }

    fn rank(&self, set: SortedSetRef<'_>) -> usize {
        set.rank(match self {
            Bound::Plain(cut) => *cut,
            Bound::Member(member, after) => Cut::Member { member, after: *after },
        })
    }
}

/// It goes on from its element and not from a rank, so the set may change meanwhile.
struct Cursor {
    bounds: (Bound, Bound),
    element: Option<(Held, f64)>,
    has_ended: bool,
}

impl Cursor {
    fn neighbour(&self, set: SortedSetRef<'_>, goes_back: bool) -> Option<(Held, f64)> {
        let here = self.element.as_ref().map(|(member, score)| {
            set.rank(Cut::Element { score: *score, member: member.bytes(), after: !goes_back })
        });
        let start = here.filter(|_| !goes_back).unwrap_or_else(|| self.bounds.0.rank(set));
        let end = here.filter(|_| goes_back).unwrap_or_else(|| self.bounds.1.rank(set));
        let element = (start < end).then(|| set.elements(start..end, goes_back).next())??;
        Some((held(element.member), element.score))
    }

    /// At the end it stays on its last element.
    fn step(&mut self, key: &OpenKey, goes_back: bool) -> bool {
        let next = key.read_as::<SortedSet, _>(|set| self.neighbour(set, goes_back));
        self.has_ended |= next.is_none();
        next.map(|next| self.element = Some(next)).is_some()
    }
}

fn start(key: Option<&OpenKey>, bounds: Option<(Bound, Bound)>, goes_back: bool) -> Option<()> {
    stop(key);
    let key = checked(key, &["zset"], 0).ok()?;
    let mut cursor = Cursor { bounds: bounds?, element: None, has_ended: false };
    cursor.step(key, goes_back);
    key.attach(cursor);
    Some(())
}

extern "C" fn start_by_score<const BACK: bool>(
    key: Option<&OpenKey>,
    low: f64,
    high: f64,
    without_low: c_int,
    without_high: c_int,
) -> Status {
    start(key, Bound::of_score(low, without_low != 0).zip(Bound::of_score(high, without_high == 0)), BACK)
        .into()
}

extern "C" fn start_by_member<const BACK: bool>(key: Option<&OpenKey>, low: &Text, high: &Text) -> Status {
    start(key, Bound::of_member(low, true).zip(Bound::of_member(high, false)), BACK).into()
}

extern "C" fn current(key: Option<&OpenKey>, score: Out<f64>) -> Option<Held> {
    let element = key?.with_attached(|cursor: &mut Cursor| cursor.element.clone())??;
    score.set(element.1);
    Some(key?.owner.string(element.0.bytes()))
}

extern "C" fn step<const BACK: bool>(key: Option<&OpenKey>) -> c_int {
    key.and_then(|key| key.with_attached(|cursor: &mut Cursor| cursor.step(key, BACK)))
        .unwrap_or(false)
        .into()
}

extern "C" fn has_ended(key: Option<&OpenKey>) -> c_int {
    key.and_then(|key| key.with_attached(|cursor: &mut Cursor| cursor.has_ended)).unwrap_or(true).into()
}

extern "C" fn stop(key: Option<&OpenKey>) {
    key.and_then(OpenKey::detach::<Cursor>);
}
