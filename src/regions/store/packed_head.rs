//! The tight form of a head, for a key without conflicts whose stored cells are all in the head.
//!
//! It has a byte with the type, the part's base, the dot of the TTL, and the cells. All else follows from the cells, and
//! the expiry is that of the real value.

use super::head::{Head, Part};
use super::packed::{Numbers, read_time, write_time};
use super::stored::entries;
use crate::format::cell::Cell;
use crate::format::codec::{Buffer, Dot, Input, Output};
use crate::format::kind::PartKind;

/// The bits of the first byte. The lowest four are the type.
const PACKED: u8 = 0x80;
const HAS_EXPIRY: u8 = 0x10;
/// The two bits that say which dot the TTL has. Unless it is that of the base or of the latest cell, it follows.
const TTL_DOT: u8 = 0x60;
const AT_BASE: u8 = 0;
const AT_LATEST: u8 = 0x20;
const NEAR_LATEST: u8 = 0x40;
const ELSEWHERE: u8 = 0x60;

/// Stands for an expiry that the running command has removed. The record of that command replaces it.
const GONE_EXPIRY: i64 = i64::MIN;

pub fn is_packed(bytes: &[u8]) -> bool {
    bytes.first().is_some_and(|first| first & PACKED != 0)
}

/// Shows the cells that stand in a head.
#[inline]
fn each_cell(kind: PartKind, cells: &[u8], base: Dot, numbers: &Numbers, mut each: impl FnMut(Cell<'_>)) {
    if kind.is_collection() {
        entries(cells, numbers).for_each(|it| numbers.cells(it.cells, base).for_each(&mut each));
    } else {
        numbers.cells(cells, base).for_each(each);
    }
}

impl Part {
    /// Whether the cells in the head, with the implied ones, tell all that the part has noted.
    fn follows_from_cells(&self) -> bool {
        let has_only_base = || self.highest[..] == [self.base] && self.earliest_time == self.base.time;
        !self.cells.is_empty() || has_only_base() && !self.may_have_sums
    }
}

impl Head {
    /// Appends the head in this form, if it fits. Otherwise it returns false.
    #[inline]
    pub(super) fn write_packed(&self, numbers: &mut Numbers, out: &mut Vec<u8>) -> bool {
        let (&[(ttl, expiry)], [part]) = (&self.ttls[..], &self.parts[..]) else { return false };
        if !part.follows_from_cells() {
            return false;
        }
        let start = out.len();
        out.byte(PACKED | if expiry.is_some() { HAS_EXPIRY } else { 0 } | part.kind as u8);
        numbers.write_dot(part.base, out);
        let form = if ttl == part.base { AT_BASE } else { write_ttl_dot(ttl, part, numbers, out) };
        out[start] |= form;
        out.raw(&part.cells);
        true
    }

    /// Reads this form into an empty head. `expiry` looks up that of the real value.
    #[inline]
    pub(super) fn read_packed(
        &mut self,
        input: &mut Input<'_>,
        numbers: &Numbers,
        expiry: impl FnOnce() -> Option<i64>,
    ) -> Option<()> {
        let first = input.byte()?;
        let (kind, base) = (*PartKind::ALL.get(usize::from(first & 0xf))?, numbers.read_dot(input)?);
        let (other, distance) = match first & TTL_DOT {
            AT_BASE => (Some(base), 0),
            AT_LATEST => (None, 0),
            NEAR_LATEST => (None, read_time(input, 0)?),
            _ => (Some(numbers.read_dot(input)?), 0),
        };
        let latest = self.add_part_with_cells(Part::new(kind, base), input.0, numbers);
        let ttl = other.unwrap_or(Dot { time: latest.time.wrapping_add(distance), ..latest });
        self.ttls.push((ttl, (first & HAS_EXPIRY != 0).then(|| expiry().unwrap_or(GONE_EXPIRY))));
        Some(())
    }

    /// Returns the latest among the dots of the cells and the base.
    #[inline]
    fn add_part_with_cells(&mut self, mut part: Part, cells: &[u8], numbers: &Numbers) -> Dot {
        let mut latest = part.base;
        part.note(&Cell::shown(part.base));
        each_cell(part.kind, cells, part.base, numbers, |cell| {
            part.note(&cell);
            latest = latest.max(cell.dot);
        });
        part.cells = Buffer::from(cells);
        self.add_part(part);
        latest
    }
}

/// Appends what the first byte cannot say of the TTL's dot, and returns the bits for that byte.
fn write_ttl_dot(ttl: Dot, part: &Part, numbers: &mut Numbers, out: &mut Vec<u8>) -> u8 {
    let mut latest = part.base;
    each_cell(part.kind, &part.cells, part.base, numbers, |cell| latest = latest.max(cell.dot));
    if ttl == latest {
        AT_LATEST
    } else if ttl.writer == latest.writer {
        write_time(ttl.time, latest.time, out);
        NEAR_LATEST
    } else {
        numbers.write_dot(ttl, out);
        ELSEWHERE
    }
}
