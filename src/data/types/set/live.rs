//! Shows a set without the members that have expired and are not removed yet, as on a replica.

use std::ops::ControlFlow;

use super::SetRef;
use super::read::Choice;
use crate::types::hash::is_due;
use crate::types::listpack::Item;
use crate::types::payload::View;
use crate::types::table::below;

/// After this many expired members in a row, repeated draws collect the others.
const DUE_DRAWS_MAX: usize = 64;

/// The members of a set that have not expired at a certain time. Its methods are those of [`SetRef`].
#[derive(Clone, Copy, Debug)]
pub struct Live<'a> {
    set: SetRef<'a>,
    /// The time, if a member has expired by then.
    now_ms: Option<i64>,
}

impl<'a> From<SetRef<'a>> for Live<'a> {
    /// Shows all members, whatever their expiries.
    #[inline]
    fn from(set: SetRef<'a>) -> Live<'a> {
        Live { set, now_ms: None }
    }
}

#[allow(missing_docs)] // the methods of `SetRef` are documented
impl<'a> Live<'a> {
    /// Hides the members whose expiry is before this time, in Unix milliseconds.
    #[inline]
    pub fn at(set: SetRef<'a>, now_ms: i64) -> Live<'a> {
        Live { set, now_ms: is_due(set.soonest(), now_ms).then_some(now_ms) }
    }

    /// The set itself, if none of its members is hidden.
    pub fn whole(self) -> Option<SetRef<'a>> {
        self.now_ms.is_none().then_some(self.set)
    }

    /// Whether a member has an expiry, also if that has passed.
    #[inline]
    pub fn has_expiries(self) -> bool {
        self.set.soonest().is_some()
    }

    /// The expiry of a member that is not hidden.
    pub fn expiry_of(self, text: &[u8]) -> Option<i64> {
        self.set.expiry_of(text).flatten().filter(|at_ms| self.now_ms.is_none_or(|now_ms| *at_ms >= now_ms))
    }

    /// The number of members with those that are hidden.
    #[inline]
    pub fn stored_len(self) -> usize {
        self.set.len()
    }

    #[inline]
    pub fn len(self) -> usize {
        self.set.len() - self.now_ms.map_or(0, |now_ms| self.set.due_len(now_ms))
    }

    pub fn is_empty(self) -> bool {
        self.len() == 0
    }

    #[inline]
    pub fn contains(self, text: &[u8]) -> bool {
        match self.now_ms {
            None => self.set.contains(text),
            Some(now_ms) => self.set.expiry_of(text).is_some_and(|expiry_ms| !is_due(expiry_ms, now_ms)),
        }
    }

    #[inline]
    pub fn contains_item(self, member: Item<'_>) -> bool {
        match self.now_ms {
            None => self.set.contains_item(member),
            Some(_) => self.contains(member.text(&mut itoa::Buffer::new())),
        }
    }

    #[inline]
    pub fn try_for_each(self, mut each: impl FnMut(Item<'a>) -> ControlFlow<()>) -> ControlFlow<()> {
        self.set
            .try_for_each(|member| if self.hides(member) { ControlFlow::Continue(()) } else { each(member) })
    }

    #[inline]
    pub fn for_each(self, mut each: impl FnMut(Item<'a>)) {
        self.set.for_each(|member| {
            if !self.hides(member) {
                each(member);
            }
        });
    }

    pub fn scan(self, cursor: u64, mut each: impl FnMut(Item<'a>)) -> u64 {
        self.set.scan(cursor, |member| {
            if !self.hides(member) {
                each(member);
            }
        })
    }

    pub fn random(self, random: &mut impl FnMut() -> u64) -> Option<Item<'a>> {
        match (self.set, self.now_ms) {
            (_, None) => self.set.random(random),
            (SetRef::Large(table), Some(now_ms)) => {
                table.random_live(now_ms, random).map(|it| Item::Bytes(it.key()))
            }
            _ => self.nth(below(random(), self.len().max(1))),
        }
    }

    /// Gives `each` so many random members, which may repeat. If most are hidden, the others are collected once.
    pub fn random_repeated(
        self,
        count: usize,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(Item<'a>),
    ) {
        let drawn = (0..count).map_while(|_| self.draw(random)).map(&mut each).count();
        if drawn < count {
            let mut all = Vec::new();
            self.for_each(|member| all.push(member));
            (drawn..count).filter_map(|_| all.get(below(random(), all.len().max(1))).copied()).for_each(each);
        }
    }

    /// `None` if a few draws have met only hidden members.
    fn draw(self, random: &mut impl FnMut() -> u64) -> Option<Item<'a>> {
        (0..DUE_DRAWS_MAX).map_while(|_| self.set.random(random)).find(|it| !self.hides(*it))
    }

    pub fn random_distinct(
        self,
        count: usize,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(Item<'a>),
    ) {
        let Some(now_ms) = self.now_ms else { return self.set.random_distinct(count, random, each) };
        let len = self.len();
        if let SetRef::Large(table) = self.set
            && (count.saturating_mul(3) < len || len == 0)
        {
            return table.choose_few_live((count.min(len), now_ms), random, |it| each(Item::Bytes(it.key())));
        }
        let mut choice = Choice::new(count, len);
        self.for_each(|member| {
            if choice.takes_next(random) {
                each(member);
            }
        });
    }

    fn nth(self, rank: usize) -> Option<Item<'a>> {
        let (mut passed, mut found) = (0, None);
        let _ = self.try_for_each(|member| {
            (passed, found) = (passed + 1, (passed == rank).then_some(member));
            if found.is_some() { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        found
    }

    #[inline]
    fn hides(self, member: Item<'_>) -> bool {
        self.now_ms.is_some() && !self.contains_item(member)
    }
}
