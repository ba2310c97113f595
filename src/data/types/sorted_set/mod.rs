//! Sorted sets: members with a score, ordered by score. Members with equal scores are ordered by their bytes.
//!
//! A small sorted set is a listpack; see `small`. A large one stores the member and score of each element in
//! a cell (`arena`). A hash table finds cells by member (`index`). A B+-tree that counts its elements finds
//! them by order (`tree`, made of `node`s). Every lookup takes O(log n), whether by member, score or rank.
//! Compared with a skip list and a hash table, an element takes two thirds of the memory, and a lookup
//! touches a third of the cache lines.
//!
//! A position between elements is a [`Cut`]. Ranges are ranges of ranks, which [`SortedSetRef::rank`] finds.

mod arena;
mod elements;
mod index;
mod large;
mod node;
mod small;
#[cfg(test)]
mod tests;
mod tree;
mod walk;

use std::ops::Range;

use crate::types::HashKey;
use crate::types::listpack::{Listpack, ListpackRef};
use crate::types::payload::EMBEDDED_BYTES_MAX;
use crate::types::payload::{Payload, View};
use crate::types::shared::Shared;

pub use elements::{Element, Elements};
pub use large::Large;
pub use tree::Cut;

/// The limits of the small form.
#[derive(Clone, Copy)]
pub struct Limits {
    /// The most elements.
    pub entries: u64,
    /// The longest member, in bytes.
    pub value_bytes: u64,
    /// The secret with which a large sorted set hashes its members.
    pub hash_key: HashKey,
}

/// The result of an update.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Update {
    /// The score before. `None` if the member did not exist.
    pub old: Option<f64>,
    /// The new score. `None` if nothing was changed.
    pub new: Option<f64>,
}

impl Update {
    /// Whether the member was added.
    pub fn added(&self) -> bool {
        self.old.is_none() && self.new.is_some()
    }

    /// Whether the score of an existing member was changed.
    pub fn rescored(&self) -> bool {
        matches!((self.old, self.new), (Some(old), Some(new)) if old != new)
    }
}

/// A sorted set that can be changed. A score is never NaN.
#[derive(Clone, Debug)]
#[allow(missing_docs)] // the head of this module describes both forms
pub enum SortedSet {
    Small(Listpack),
    Large(Shared<Large>),
}

/// A view of a [`SortedSet`].
#[derive(Clone, Copy, Debug)]
#[allow(missing_docs)] // the head of this module describes both forms
pub enum SortedSetRef<'a> {
    Small(ListpackRef<'a>),
    Large(&'a Shared<Large>),
}

impl Default for SortedSet {
    fn default() -> Self {
        SortedSet::Small(Listpack::new())
    }
}

impl Payload for SortedSet {
    type Ref<'a> = SortedSetRef<'a>;

    #[inline]
    fn view(&self) -> SortedSetRef<'_> {
        match self {
            SortedSet::Small(pack) => SortedSetRef::Small(pack.view()),
            SortedSet::Large(large) => SortedSetRef::Large(large),
        }
    }

    #[inline]
    fn memory_bytes(&self) -> usize {
        match self {
            SortedSet::Small(pack) => pack.memory_bytes(),
            SortedSet::Large(large) => large.memory_bytes(),
        }
    }

    fn pack(self) -> Result<(u8, Vec<u8>), SortedSet> {
        match self {
            SortedSet::Small(pack)
                if pack.view().bytes().len() <= EMBEDDED_BYTES_MAX || pack.view().is_oversized() =>
            {
                Ok((0, pack.into_lean_bytes(|_| false)))
            }
            // The last members of a longer one must be found without a walk over all others.
            SortedSet::Small(pack) => Ok((0, pack.into_standard().into_bytes())),
            large => Err(large),
        }
    }

    #[inline]
    fn unpack(_tag: u8, bytes: Vec<u8>) -> SortedSet {
        SortedSet::Small(Listpack::from_bytes(bytes))
    }

    #[inline]
    fn view_packed(_tag: u8, bytes: &[u8]) -> SortedSetRef<'_> {
        SortedSetRef::Small(ListpackRef::trusted(bytes))
    }

    fn dismantle(&mut self, elements: usize) -> bool {
        match self {
            SortedSet::Small(_) => true,
            SortedSet::Large(large) => large.is_watched() || large.edit().dismantle(elements),
        }
    }
}

impl View for SortedSetRef<'_> {
    fn encoding(&self) -> &'static str {
        match self {
            SortedSetRef::Small(pack) if !pack.is_oversized() => "listpack",
            // The name of the form that Redis uses for large sorted sets. Clients expect it.
            _ => "skiplist",
        }
    }

    #[inline]
    fn len(&self) -> usize {
        match self {
            SortedSetRef::Small(pack) => small::len(*pack),
            SortedSetRef::Large(large) => large.len(),
        }
    }
}

impl SortedSet {
    /// Calls `decide` with the score of a member, or `None` if the member does not exist. The member gets the
    /// score that `decide` returns, which must not be NaN. If it returns `None`, nothing changes. This takes
    /// only one lookup.
    pub fn update(
        &mut self,
        member: &[u8],
        limits: &Limits,
        decide: impl FnOnce(Option<f64>) -> Option<f64>,
    ) -> Update {
        let (old, new) = match self {
            SortedSet::Large(large) => large.edit().update(member, decide),
            SortedSet::Small(pack) if pack.view().is_oversized() => {
                return self.update_oversized(member, limits, decide);
            }
            SortedSet::Small(pack) => {
                let (old, new) = small::update(pack, member, decide);
                if let (None, Some(score)) = (old, new) {
                    self.add(member, score, limits);
                }
                (old, new)
            }
        };
        Update { old, new }
    }

    /// An oversized listpack stands for a skip list, which keeps the sign of a zero. So it becomes large for such a score.
    #[inline(never)]
    fn update_oversized(
        &mut self,
        member: &[u8],
        limits: &Limits,
        decide: impl FnOnce(Option<f64>) -> Option<f64>,
    ) -> Update {
        let old = self.view().score(member);
        let Some(score) = decide(old) else { return Update { old, new: None } };
        match self {
            SortedSet::Small(pack) if old.is_some() && !is_negative_zero(score) => {
                small::update(pack, member, |_| Some(score));
            }
            _ => self.add(member, score, limits),
        }
        Update { old, new: Some(score) }
    }

    /// Sets the score of a member, and adds the member if it does not exist.
    pub fn set(&mut self, member: &[u8], score: f64, limits: &Limits) -> Update {
        self.update(member, limits, |_| Some(score))
    }

    /// Adds a member that does not exist yet, or gives one a score that an oversized listpack cannot hold.
    fn add(&mut self, member: &[u8], score: f64, limits: &Limits) {
        if let SortedSet::Small(pack) = self {
            let entries = small::len(pack.view());
            let fits = !pack.view().is_full(entries, limits.entries as usize)
                && (member.len() as u64 <= limits.value_bytes
                    || pack.admit_long(entries, member.len(), |_| false));
            let loses_sign = pack.view().is_oversized() && is_negative_zero(score);
            if fits && !loses_sign && pack.view().bytes().len() + member.len() < SMALL_BYTES_MAX {
                return small::insert(pack, member, score);
            }
            self.enlarge(limits.hash_key);
        }
        self.update(member, limits, |_| Some(score));
    }

    /// Turns the sorted set into a large one at once if `elements` elements are about to be added and that is
    /// too many for a small one.
    pub fn expect(&mut self, elements: usize, limits: &Limits) {
        if elements as u64 > limits.entries && matches!(self, SortedSet::Small(_)) {
            self.enlarge(limits.hash_key);
        }
    }

    fn enlarge(&mut self, hash_key: HashKey) {
        let mut large = Large::new(hash_key);
        let view = self.view();
        let mut digits = itoa::Buffer::new();
        for Element { member, score } in view.elements(0..view.len(), false) {
            large.update(member.text(&mut digits), |_| Some(score));
        }
        *self = SortedSet::Large(Shared::new(large));
    }

    /// Removes a member and returns its score. `None` if it does not exist.
    pub fn remove(&mut self, member: &[u8]) -> Option<f64> {
        match self {
            SortedSet::Large(large) => large.edit().remove(member),
            SortedSet::Small(pack) => {
                let place = small::find(pack.view(), member)?;
                let score = small::score_at(pack.view(), place);
                pack.remove_many(place, 2);
                Some(score)
            }
        }
    }

    /// Removes the elements in a range of ranks. The range may extend beyond the end.
    pub fn remove_ranks(&mut self, ranks: Range<usize>) {
        let end = ranks.end.min(self.view().len());
        let count = end.saturating_sub(ranks.start);
        match self {
            SortedSet::Large(large) => large.edit().remove_ranks(ranks.start, count),
            SortedSet::Small(pack) if count > 0 => {
                let place = pack.view().seek(2 * ranks.start as i64).unwrap_or(pack.view().end());
                pack.remove_many(place, 2 * count);
            }
            SortedSet::Small(_) => {}
        }
    }
}

fn is_negative_zero(score: f64) -> bool {
    score == 0.0 && score.is_sign_negative()
}

/// A small sorted set never becomes longer than this, whatever the limits say.
const SMALL_BYTES_MAX: usize = 1 << 30;

impl<'a> SortedSetRef<'a> {
    /// The score of a member.
    #[inline]
    pub fn score(self, member: &[u8]) -> Option<f64> {
        match self {
            SortedSetRef::Small(pack) => small::find(pack, member).map(|place| small::score_at(pack, place)),
            SortedSetRef::Large(large) => large.score(member),
        }
    }

    /// The number of elements before a cut.
    pub fn rank(self, cut: Cut<'_>) -> usize {
        match self {
            SortedSetRef::Small(pack) => small::behind(pack, cut).1,
            SortedSetRef::Large(large) => large.rank(cut),
        }
    }

    /// The elements in a range of ranks, in reverse order if `reverse` is true. The range may extend beyond
    /// the end.
    #[inline]
    pub fn elements(self, ranks: Range<usize>, reverse: bool) -> Elements<'a> {
        Elements::new(self, ranks, reverse)
    }

    /// Calls `each` for some elements and returns the next cursor. A walk begins at cursor 0 and ends when 0
    /// is returned. An element that is present throughout a walk is shown at least once. A small sorted set
    /// is shown whole.
    pub fn scan(self, cursor: u64, mut each: impl FnMut(Element<'_>)) -> u64 {
        match self {
            SortedSetRef::Small(_) => {
                self.elements(0..self.len(), false).for_each(each);
                0
            }
            SortedSetRef::Large(large) => {
                large.scan(cursor, |member, score| each(Element { member: Element::bytes(member), score }))
            }
        }
    }
}
