//! Reading sets: membership, all members, random members, SCAN.

use std::collections::BTreeSet;
use std::ops::ControlFlow;

use seawall_base::text::number::parse_i64;

use super::SetRef;
use crate::types::listpack::{Item, ListpackRef};
use crate::types::payload::View;
use crate::types::table::below;

/// To choose random members, a set is read completely if it has fewer than this many times the members
/// wanted. From a larger set, members are drawn one by one.
const DRAWN_SHARE: usize = 3;

/// The place of a member in a listpack.
pub(super) fn place_of(pack: ListpackRef<'_>, member: Item<'_>) -> Option<usize> {
    match pack.has_expiries() {
        false => pack.find_item(pack.start(), member, 0),
        true => place_among_expiries(pack, member),
    }
}

#[inline(never)]
fn place_among_expiries(pack: ListpackRef<'_>, member: Item<'_>) -> Option<usize> {
    pack.find_item(pack.start(), member, 1)
}

impl<'a> SetRef<'a> {
    /// Whether a text is a member.
    #[inline]
    pub fn contains(self, text: &[u8]) -> bool {
        match self {
            SetRef::Ints(ints) => parse_i64(text).is_some_and(|number| ints.contains(number)),
            SetRef::Small(pack) => place_of(pack, Item::of(text)).is_some(),
            SetRef::Large(table) => table.get(table.hash_of(text), text).is_some(),
        }
    }

    /// Whether a member of another set is also a member of this one.
    pub fn contains_item(self, member: Item<'_>) -> bool {
        match (self, member) {
            (SetRef::Ints(ints), Item::Int(number)) => ints.contains(number),
            _ => self.contains(member.text(&mut itoa::Buffer::new())),
        }
    }

    /// Calls `each` for the members until it returns `Break`. The order depends on the form: ascending in an
    /// intset, as added in a listpack, and arbitrary in a table. Members of a large set are always
    /// [`Item::Bytes`], even if they are integers.
    pub fn try_for_each(self, mut each: impl FnMut(Item<'a>) -> ControlFlow<()>) -> ControlFlow<()> {
        match self {
            SetRef::Ints(ints) => ints.iter().map(Item::Int).try_for_each(each),
            SetRef::Small(pack) if pack.has_expiries() => pack.iter().step_by(2).try_for_each(each),
            SetRef::Small(pack) => pack.iter().try_for_each(each),
            SetRef::Large(table) => {
                let (mut cursor, mut flow) = (0, ControlFlow::Continue(()));
                loop {
                    cursor = table.scan(cursor, |entry| {
                        if flow.is_continue() {
                            flow = each(Item::Bytes(entry.key()));
                        }
                    });
                    if cursor == 0 || flow.is_break() {
                        return flow;
                    }
                }
            }
        }
    }

    /// Calls `each` for all members.
    pub fn for_each(self, mut each: impl FnMut(Item<'a>)) {
        let _ = self.try_for_each(|member| {
            each(member);
            ControlFlow::Continue(())
        });
    }

    /// Calls `each` for some members and returns the next cursor. A walk begins at cursor 0 and ends when 0
    /// is returned. A member that is present throughout a walk is shown at least once. Small sets are shown
    /// whole.
    pub fn scan(self, cursor: u64, mut each: impl FnMut(Item<'a>)) -> u64 {
        match self {
            SetRef::Large(table) => table.scan(cursor, |entry| each(Item::Bytes(entry.key()))),
            _ => {
                self.for_each(each);
                0
            }
        }
    }

    /// A random member. All are equally likely. `None` if the set is empty.
    pub fn random(self, random: &mut impl FnMut() -> u64) -> Option<Item<'a>> {
        if self.is_empty() {
            return None;
        }
        match self {
            SetRef::Ints(ints) => Some(Item::Int(ints.at(below(random(), ints.len())))),
            SetRef::Small(pack) => {
                let index = below(random(), self.len()) << u32::from(pack.has_expiries());
                let place = pack.seek(index as i64)?;
                Some(pack.get(place))
            }
            SetRef::Large(table) => table.random(random).map(|entry| Item::Bytes(entry.key())),
        }
    }

    /// Calls `each` for `count` different random members, or for all if there are fewer. All members are
    /// equally likely.
    pub fn random_distinct(
        self,
        count: usize,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(Item<'a>),
    ) {
        match self {
            SetRef::Large(table) if count < table.len() / DRAWN_SHARE => {
                let mut drawn = BTreeSet::new();
                while drawn.len() < count {
                    let Some(entry) = table.random(random) else { return };
                    if drawn.insert(entry.key()) {
                        each(Item::Bytes(entry.key()));
                    }
                }
            }
            _ => {
                let mut choice = Choice::new(count, self.len());
                self.for_each(|member| {
                    if choice.takes_next(random) {
                        each(member);
                    }
                });
            }
        }
    }
}

/// Chooses a given number of elements from a sequence of known length, in one pass. All choices are equally
/// likely (selection sampling: Knuth, The Art of Computer Programming 2, algorithm 3.4.2 S).
pub(super) struct Choice {
    wanted: usize,
    left: usize,
}

impl Choice {
    pub(super) fn new(wanted: usize, length: usize) -> Choice {
        Choice { wanted, left: length }
    }

    /// Whether the next element of the sequence is chosen.
    pub(super) fn takes_next(&mut self, random: &mut impl FnMut() -> u64) -> bool {
        let takes = below(random(), self.left) < self.wanted;
        self.left -= 1;
        self.wanted -= usize::from(takes);
        takes
    }
}
