//! Reads sets whose members have TTLs. Their expiries are stored as those of hash fields are, and expired members are kept
//! until the primary removes them.

use std::borrow::Cow;

use super::{hash, pack};
use crate::dump::format::Format;
use crate::dump::limits::Limits;
use crate::dump::reader::Reader;
use crate::types::{Expiry, Set};

/// A set that is being read.
#[derive(Debug)]
pub(super) struct Building {
    set: Set,
    /// The earliest expiry in Redis's format, in which the others are differences to it. `None` in Valkey's.
    soonest_ms: Option<i64>,
    left: usize,
}

impl Building {
    pub(super) fn begin(format: Format, from: &mut Reader<'_>) -> Option<Building> {
        let soonest_ms = if format == Format::SetTimed { Some(from.millis()?) } else { None };
        match from.count()? {
            0 => from.is_empty_value(),
            left => Some(Building { set: Set::default(), soonest_ms, left }),
        }
    }

    pub(super) fn go_on(&mut self, from: &mut Reader<'_>, limits: &Limits) -> Option<Set> {
        while self.left > 0 {
            let (member, expiry) = from.whole(|from| self.member(from))?;
            add(&mut self.set, &member, expiry, limits)?;
            self.left -= 1;
        }
        Some(std::mem::take(&mut self.set))
    }

    fn member<'a>(&self, from: &mut Reader<'a>) -> Option<(Cow<'a, [u8]>, Expiry)> {
        let Some(soonest_ms) = self.soonest_ms else { return Some((from.text()?, hash::valkey(from)?)) };
        let expiry = hash::distance(from, soonest_ms)?;
        Some((from.text()?, expiry))
    }
}

/// Reads the earliest expiry, which the members tell too, and then a listpack of members and expiries.
pub(super) fn listpack(from: &mut Reader<'_>, limits: &Limits) -> Option<Set> {
    from.millis()?;
    let pairs = pack::listpack(from)?;
    if pairs.view().is_empty() {
        return from.is_empty_value();
    }
    let (mut set, mut items) = (Set::default(), pairs.view().iter());
    while let Some(member) = items.next() {
        add(&mut set, member.text(&mut itoa::Buffer::new()), hash::expiry_of(items.next()?)?, limits)?;
    }
    Some(set)
}

/// `None` if the member is there already.
fn add(set: &mut Set, member: &[u8], expiry: Expiry, limits: &Limits) -> Option<()> {
    let secret = limits.hash.hash_key;
    set.add(member, &limits.set, secret).then_some(())?;
    if let Expiry::At(at_ms) = expiry {
        set.set_expiry(member, Some(at_ms), &limits.set, secret);
    }
    Some(())
}
