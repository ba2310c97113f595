//! A set whose members have TTLs, as the pieces that an RDB file has of it.
//!
//! [`Part::Member`](crate::types::Part::Member) has no room for an expiry. So a snapshot shows such a set as it shows the
//! value of a module, with the type [`TIMED_SET`].

use super::SetRef;
use crate::types::hash::SAVED_EXPIRY_MAX_MS;
use crate::types::module::{Framing, Piece, ValueType};
use crate::types::payload::View;

/// The type in the head of a large set whose members have TTLs. No stored value has it.
pub static TIMED_SET: ValueType = ValueType {
    name: "set",
    encoding: "hashtable",
    framing: Framing::Own { form: 35, number: 2 },
    small: None,
};

/// First come the earliest expiry and the number of members. Before each member stands the difference of its expiry to
/// the earliest one, plus one; 0 means none.
#[derive(Clone, Copy)]
pub(crate) struct TimedPieces {
    soonest_ms: i64,
    len: usize,
}

impl TimedPieces {
    pub(in crate::types) fn of(set: SetRef<'_>) -> TimedPieces {
        TimedPieces { soonest_ms: set.soonest().unwrap_or(0).min(SAVED_EXPIRY_MAX_MS), len: set.len() }
    }

    pub fn show_all(set: SetRef<'_>, each: &mut dyn FnMut(Piece<'_>)) {
        let pieces = TimedPieces::of(set);
        pieces.show_head(each);
        set.each_with_expiry(|it, expiry_ms| {
            pieces.show_member(it.text(&mut itoa::Buffer::new()), expiry_ms, each)
        });
    }

    pub(in crate::types) fn show_head(self, each: &mut dyn FnMut(Piece<'_>)) {
        each(Piece::Raw(&self.soonest_ms.to_le_bytes()));
        each(Piece::Length(self.len as u64));
    }

    pub(in crate::types) fn show_member(
        self,
        text: &[u8],
        expiry_ms: Option<i64>,
        each: &mut dyn FnMut(Piece<'_>),
    ) {
        let distance = |at_ms: i64| at_ms.min(SAVED_EXPIRY_MAX_MS).abs_diff(self.soonest_ms) + 1;
        each(Piece::Length(expiry_ms.map_or(0, distance)));
        each(Piece::Text(text));
    }
}
