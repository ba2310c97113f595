//! Changing sets: adding and removing members, and changes of form.

use seawall_base::text::number::parse_i64;

use super::read::{Choice, place_of};
use super::{Limits, Set, SetRef, timed};
use crate::types::HashKey;
use crate::types::intset::Intset;
use crate::types::listpack::{Item, Listpack};
use crate::types::payload::{Never, Payload, View};
use crate::types::shared::Shared;
use crate::types::table::{OwnedEntry, Walked};

/// An intset never has more members than this, whatever the limits say.
const INTS_MAX: usize = 1 << 30;
/// A listpack never becomes longer than this, whatever the limits say.
pub(super) const SMALL_BYTES_MAX: usize = 1 << 30;

/// Copies a table with all members. The copy has the same secret.
pub(super) fn copy(table: &Shared<Walked>) -> Shared<Walked> {
    table_of(SetRef::Large(table), table.hash_key())
}

fn table_of(set: SetRef<'_>, secret: HashKey) -> Shared<Walked> {
    let mut table = Walked::new(secret);
    set.each_with_expiry(|member, expiry_ms| {
        let mut digits = itoa::Buffer::new();
        let text = member.text(&mut digits);
        table.add(text);
        if expiry_ms.is_some() {
            table.set_expiry(text, expiry_ms);
        }
    });
    Shared::new(table)
}

/// A member that was removed from a set.
pub enum Popped {
    /// An integer.
    Int(i64),
    /// A copy of the member's text.
    Text(Vec<u8>),
    /// The entry of a large set.
    Entry(OwnedEntry<Never>),
}

impl Popped {
    /// The text of the member. The digits of an integer are written into `digits`.
    pub fn text<'a>(&'a self, digits: &'a mut itoa::Buffer) -> &'a [u8] {
        match self {
            Popped::Int(number) => digits.format(*number).as_bytes(),
            Popped::Text(text) => text,
            Popped::Entry(entry) => entry.key(),
        }
    }
}

impl Clone for Set {
    fn clone(&self) -> Set {
        match self {
            Set::Ints(ints) => Set::Ints(ints.clone()),
            Set::Small(pack) => Set::Small(pack.clone()),
            Set::Large(table) => Set::Large(copy(table)),
        }
    }
}

impl Set {
    /// Prepares for `count` new members by changing to a form that can hold them. `first` is the first of
    /// them. `secret` is for the table that the set may become.
    #[inline]
    pub fn expect(&mut self, first: &[u8], count: usize, limits: &Limits, secret: HashKey) {
        let fits = match self {
            Set::Ints(ints) if ints.view().is_empty() => {
                let (few, small) = (count <= limits.ints, count <= limits.small);
                let takes_ints = few && parse_i64(first).is_some();
                if small && !takes_ints {
                    *self = Set::Small(Listpack::new());
                }
                small || takes_ints
            }
            Set::Ints(_) => count <= limits.ints,
            Set::Small(_) => count <= limits.small,
            Set::Large(_) => true,
        };
        if !fits {
            self.enlarge(secret);
        }
    }

    /// Adds a member. Returns false if it exists already. `secret` is for the table that the set may become.
    #[inline]
    pub fn add(&mut self, text: &[u8], limits: &Limits, secret: HashKey) -> bool {
        match self {
            Set::Large(table) => table.edit().add(text),
            _ => self.add_item(Item::of(text), limits, secret),
        }
    }

    /// Adds a member of another set. Returns false if it exists already.
    pub fn add_item(&mut self, member: Item<'_>, limits: &Limits, secret: HashKey) -> bool {
        let added = match (&mut *self, member) {
            (Set::Ints(ints), Item::Int(number)) => {
                let added = ints.insert(number);
                if added && ints.view().len() > limits.ints.min(INTS_MAX) {
                    self.enlarge(secret);
                }
                return added;
            }
            // A member of a large set is given as text, even if it is an integer.
            (Set::Ints(_), Item::Bytes(text)) if parse_i64(text).is_some() => {
                return self.add_item(Item::of(text), limits, secret);
            }
            (Set::Ints(ints), _) => {
                let pack = spelt_out(ints, limits, member);
                pack.map(|pack| *self = Set::Small(pack)).is_some()
            }
            (Set::Small(pack), _) => {
                let member = if let Item::Bytes(text) = member { Item::of(text) } else { member };
                if place_of(pack.view(), member).is_some() {
                    return false;
                }
                push(pack, limits, member)
            }
            (Set::Large(table), _) => return table.edit().add(member.text(&mut itoa::Buffer::new())),
        };
        if !added {
            self.enlarge(secret);
            return self.add_item(member, limits, secret);
        }
        added
    }

    /// Removes a member. Returns false if it does not exist.
    #[inline]
    pub fn remove(&mut self, text: &[u8]) -> bool {
        match self {
            Set::Ints(ints) => parse_i64(text).is_some_and(|number| ints.remove(number)),
            Set::Small(pack) => match place_of(pack.view(), Item::of(text)) {
                Some(place) => {
                    pack.remove_many(place, 1 + usize::from(pack.view().has_expiries()));
                    pack.shrink();
                    true
                }
                None => false,
            },
            Set::Large(table) => table.edit().remove(text),
        }
    }

    /// Removes a member that was read from another set. Returns false if it does not exist.
    pub fn remove_item(&mut self, member: Item<'_>) -> bool {
        self.remove(member.text(&mut itoa::Buffer::new()))
    }

    /// Removes a random member and returns it. All are equally likely. `None` if the set is empty.
    pub fn pop(&mut self, random: &mut impl FnMut() -> u64) -> Option<Popped> {
        if let Set::Large(table) = self {
            return table.edit().take_random(random).map(Popped::Entry);
        }
        let popped = match self.view().random(random)? {
            Item::Int(number) => Popped::Int(number),
            Item::Bytes(text) => Popped::Text(text.to_vec()),
        };
        self.remove(popped.text(&mut itoa::Buffer::new()));
        Some(popped)
    }

    /// Removes `count` random members, and calls `each` with them. All are equally likely. The set must have
    /// more members than that. If only few members stay, they are moved to a new set, which may have a
    /// smaller form.
    pub fn pop_many(
        &mut self,
        count: usize,
        limits: &Limits,
        secret: HashKey,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(&[u8]),
    ) {
        let left = self.view().len() - count;
        match self {
            Set::Large(table) if left <= count / MOVED_SHARE => {
                let mut kept = Set::Small(Listpack::new());
                for entry in std::iter::from_fn(|| table.edit().take_random(random)).take(left) {
                    kept.add(entry.key(), limits, secret);
                    if entry.expiry().is_some() {
                        kept.set_expiry(entry.key(), entry.expiry(), limits, secret);
                    }
                }
                let rest = std::mem::replace(self, kept);
                rest.view().for_each(|member| each(member.text(&mut itoa::Buffer::new())));
            }
            Set::Large(table) => {
                std::iter::from_fn(|| table.edit().take_random(random))
                    .take(count)
                    .for_each(|entry| each(entry.key()));
            }
            _ => self.pop_chosen(Choice::new(count, left + count), random, each),
        }
    }

    /// Removes random members from a small set in one pass.
    fn pop_chosen(
        &mut self,
        mut choice: Choice,
        random: &mut impl FnMut() -> u64,
        mut each: impl FnMut(&[u8]),
    ) {
        let mut goes = |member: Item<'_>| {
            let goes = choice.takes_next(random);
            if goes {
                each(member.text(&mut itoa::Buffer::new()));
            }
            goes
        };
        match self {
            Set::Ints(ints) => ints.retain(|number| !goes(Item::Int(number))),
            Set::Small(pack) if pack.view().has_expiries() => timed::retain(pack, |member, _| !goes(member)),
            Set::Small(pack) => {
                let mut kept = Listpack::new();
                for member in pack.view().iter().filter(|member| !goes(*member)) {
                    kept.push_back(member);
                }
                if pack.view().is_oversized() {
                    kept.mark_oversized(|_| false);
                }
                *pack = kept;
            }
            Set::Large(_) => {}
        }
    }

    /// Turns a listpack of integers into an intset, if the limits allow it. Otherwise releases unused memory.
    /// This is for sets whose members were added as texts.
    pub fn settle(&mut self, limits: &Limits) {
        let Set::Small(pack) = self else { return };
        let all = pack.view();
        let fits = !all.has_expiries()
            && all.len() <= limits.ints
            && all.iter().all(|member| matches!(member, Item::Int(_)));
        if !fits {
            return pack.shrink();
        }
        let mut ints = Intset::new();
        for member in all.iter() {
            if let Item::Int(number) = member {
                ints.insert(number);
            }
        }
        *self = Set::Ints(ints);
    }

    /// Turns the set into a table.
    #[cold]
    pub(super) fn enlarge(&mut self, secret: HashKey) {
        if !matches!(self, Set::Large(_)) {
            *self = Set::Large(table_of(self.view(), secret));
        }
    }
}

/// Removing random members has a shortcut if at least this many are removed for each one that stays: the few
/// that stay are moved to a new set, and the old set is freed as a whole.
const MOVED_SHARE: usize = 5;

/// Adds a new member to a listpack. False if it does not fit.
#[inline]
fn push(pack: &mut Listpack, limits: &Limits, member: Item<'_>) -> bool {
    if pack.view().has_expiries() {
        return timed::push(pack, limits, member, None);
    }
    let takes = takes_one_more(pack, limits, member) || takes_long(pack, limits, member);
    if takes {
        pack.push_back(member);
    }
    takes
}

/// Whether one more member fits into a listpack.
fn takes_one_more(pack: &Listpack, limits: &Limits, member: Item<'_>) -> bool {
    let view = pack.view();
    !view.is_full(view.len(), limits.small)
        && member.text_len() <= limits.small_bytes
        && view.bytes().len() + member.packed_bytes() <= SMALL_BYTES_MAX
}

/// The members of an intset and one that is not an integer, as a listpack. `None` if they do not fit.
fn spelt_out(ints: &Intset, limits: &Limits, member: Item<'_>) -> Option<Listpack> {
    let view = ints.view();
    let digits = |number: Option<i64>| number.map_or(0, |number| Item::Int(number).text_len());
    let longest = digits(view.iter().next()).max(digits(view.iter().next_back()));
    if view.len() >= limits.small || member.text_len().max(longest) > limits.small_bytes {
        return None;
    }
    let members = || view.iter().map(Item::Int).chain([member]);
    let mut pack = Listpack::with_capacity(members().map(Item::packed_bytes).sum());
    members().for_each(|member| pack.push_back(member));
    Some(pack)
}

/// Whether a listpack takes a member although that is too long.
fn takes_long(pack: &mut Listpack, limits: &Limits, member: Item<'_>) -> bool {
    let entries = pack.view().len();
    !pack.view().is_full(entries, limits.small) && pack.admit_long(entries, member.text_len(), |_| false)
}
