//! The expiries of members.
//!
//! A large set keeps them as a large hash does. A small one is a listpack with a mark, in which each member is followed by
//! its expiry, or by 0 for none. It keeps that form when its last expiry has gone.

use super::change::SMALL_BYTES_MAX;
use super::read::place_of;
use super::{Limits, Set, SetRef};
use crate::types::HashKey;
use crate::types::hash::is_due;
use crate::types::listpack::{Item, Listpack, ListpackRef};
use crate::types::payload::Payload;

#[doc(hidden)]
impl<'a> SetRef<'a> {
    /// The earliest expiry among all members, in Unix milliseconds.
    #[inline]
    pub fn soonest(self) -> Option<i64> {
        match self {
            SetRef::Small(pack) if pack.has_expiries() => soonest(pack),
            SetRef::Large(table) => table.soonest(),
            _ => None,
        }
    }

    /// Whether a member has an expiry, or the set has the small form for that.
    pub fn has_timed_form(self) -> bool {
        matches!(self, SetRef::Small(pack) if pack.has_expiries()) || self.soonest().is_some()
    }

    /// The expiry of a member, which may have passed. The outer option is `None` if there is no such member.
    pub fn expiry_of(self, text: &[u8]) -> Option<Option<i64>> {
        match self {
            SetRef::Small(pack) if pack.has_expiries() => {
                place_of(pack, Item::of(text)).map(|place| expiry(pack.get(pack.next(place))))
            }
            SetRef::Large(table) => table.get(table.hash_of(text), text).map(|entry| entry.expiry()),
            _ => self.contains(text).then_some(None),
        }
    }

    /// [`SetRef::scan`] with the expiry of each member.
    pub fn scan_with_expiry(self, cursor: u64, mut each: impl FnMut(Item<'a>, Option<i64>)) -> u64 {
        match self {
            SetRef::Large(table) => return table.scan(cursor, |it| each(Item::Bytes(it.key()), it.expiry())),
            SetRef::Small(pack) if pack.has_expiries() => pairs(pack).for_each(|it| each(it.0, it.1)),
            _ => self.for_each(|member| each(member, None)),
        }
        0
    }

    /// [`SetRef::for_each`] with the expiry of each member.
    pub fn each_with_expiry(self, mut each: impl FnMut(Item<'a>, Option<i64>)) {
        let mut cursor = self.scan_with_expiry(0, &mut each);
        while cursor != 0 {
            cursor = self.scan_with_expiry(cursor, &mut each);
        }
    }

    /// The number of members that have expired.
    pub(super) fn due_len(self, now_ms: i64) -> usize {
        match self {
            SetRef::Small(pack) if pack.has_expiries() => {
                pairs(pack).filter(|it| is_due(it.1, now_ms)).count()
            }
            SetRef::Large(table) => table.due_len(now_ms),
            _ => 0,
        }
    }
}

#[doc(hidden)]
impl Set {
    /// Sets the expiry of a member, or removes it. Returns false if there is no such member.
    pub fn set_expiry(
        &mut self,
        text: &[u8],
        expiry_ms: Option<i64>,
        limits: &Limits,
        secret: HashKey,
    ) -> bool {
        match self {
            Set::Large(table) => table.edit().set_expiry(text, expiry_ms),
            Set::Small(pack) if pack.view().has_expiries() => {
                let place = place_of(pack.view(), Item::of(text)).map(|place| pack.view().next(place));
                place.map(|place| pack.replace(place, item(expiry_ms))).is_some()
            }
            _ if expiry_ms.is_none() || !self.view().contains(text) => self.view().contains(text),
            _ => {
                self.make_timed(limits, secret);
                self.set_expiry(text, expiry_ms, limits, secret)
            }
        }
    }

    /// Removes up to `count` expired members, and calls `each` with them. A small set loses all expired members.
    pub fn expire(&mut self, now_ms: i64, count: usize, mut each: impl FnMut(&[u8])) {
        match self {
            Set::Small(pack) if pack.view().has_expiries() => retain(pack, |member, expiry_ms| {
                let goes = is_due(expiry_ms, now_ms);
                if goes {
                    each(member.text(&mut itoa::Buffer::new()));
                }
                !goes
            }),
            Set::Large(table) => table.edit().expire(now_ms, count, &mut each),
            _ => {}
        }
    }

    /// Removes a member if it has expired. Returns true if it did.
    pub fn take_due(&mut self, text: &[u8], now_ms: i64) -> bool {
        is_due(self.view().expiry_of(text).flatten(), now_ms) && self.remove(text)
    }

    /// Changes an intset or a plain listpack to a form that can hold expiries.
    fn make_timed(&mut self, limits: &Limits, secret: HashKey) {
        let is_oversized = matches!(self, Set::Small(pack) if pack.view().is_oversized());
        let mut timed = Listpack::with_expiries().filter(|_| !is_oversized);
        self.view().for_each(|member| _ = timed.take_if(|pack| !push(pack, limits, member, None)));
        match timed {
            Some(pack) => *self = Set::Small(pack),
            None => self.enlarge(secret),
        }
    }
}

/// Adds a new member to a listpack with expiries. False if it does not fit.
#[inline(never)]
pub(super) fn push(pack: &mut Listpack, limits: &Limits, member: Item<'_>, expiry_ms: Option<i64>) -> bool {
    let view = pack.view();
    let fits = view.len() / 2 < limits.small
        && member.text_len() <= limits.small_bytes
        && view.bytes().len() + member.packed_bytes() < SMALL_BYTES_MAX;
    if fits {
        pack.push_all([member, item(expiry_ms)].into_iter());
    }
    fits
}

/// Removes the members of a listpack with expiries for which `keep` returns false.
pub(super) fn retain(pack: &mut Listpack, mut keep: impl FnMut(Item<'_>, Option<i64>) -> bool) {
    let mut kept = Listpack::with_expiries().expect("the lean form stays enabled");
    let staying = pairs(pack.view()).filter(|(member, expiry_ms)| keep(*member, *expiry_ms));
    kept.push_all(staying.flat_map(|(member, expiry_ms)| [member, item(expiry_ms)]));
    *pack = kept;
}

#[inline(never)]
fn soonest(pack: ListpackRef<'_>) -> Option<i64> {
    pairs(pack).filter_map(|(_, expiry_ms)| expiry_ms).min()
}

fn pairs(pack: ListpackRef<'_>) -> impl Iterator<Item = (Item<'_>, Option<i64>)> {
    let mut items = pack.iter();
    std::iter::from_fn(move || Some((items.next()?, expiry(items.next()?))))
}

fn expiry(item: Item<'_>) -> Option<i64> {
    if let Item::Int(at_ms @ 1..) = item { Some(at_ms) } else { None }
}

fn item(expiry_ms: Option<i64>) -> Item<'static> {
    Item::Int(expiry_ms.unwrap_or(0))
}
