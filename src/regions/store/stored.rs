//! Finds the stored cells of an element, wherever its part keeps them.
//!
//! A string or document has its cells in its head. So has a small hash, set or sorted set in the second format, as a *short
//! list*: an entry of its own in the table `CELLS` would take more memory than the value. All other collections use that
//! table. A short list has the name and the packed cells of each element. A name leaves out what it shares with the first.

use seawall_data::keyspace::{Hash, Item, Kind};

use super::packed::Numbers;
use crate::format::cell::Cell;
use crate::format::codec::{Buffer, Dot, Input, Output};
use crate::format::kind::PartKind;

/// A longer list moves to the table. Each write of an element copies the whole list.
pub const SHORT_LIST_BYTES_MAX: usize = 400;
/// The first byte of an entry has two lengths of four bits. With this one for the rest of the name, the real one follows.
const LENGTH_MAX: usize = 15;

/// An entry of a short list.
pub struct Listed<'a> {
    shared: &'a [u8],
    rest: &'a [u8],
    pub cells: &'a [u8],
}

impl Listed<'_> {
    #[inline]
    fn is(&self, name: &[u8]) -> bool {
        name.strip_suffix(self.rest) == Some(self.shared)
    }

    pub fn name(&self) -> Buffer {
        let mut name = Buffer::from(self.shared);
        name.raw(self.rest);
        name
    }
}

/// The entries of a short list.
#[inline]
pub fn entries<'a>(list: &'a [u8], numbers: &Numbers) -> impl Iterator<Item = Listed<'a>> {
    let mut first = None;
    Input(list).checked_items(move |input| {
        let lengths = usize::from(input.byte()?);
        let rest =
            if lengths & 0xf == LENGTH_MAX { input.text()? } else { input.0.split_off(..lengths & 0xf)? };
        let shared = first.get_or_insert(rest).get(..lengths >> 4)?;
        Some(Listed { shared, rest, cells: numbers.split_cells(input)? })
    })
}

/// A short list in which an element has these packed cells. Without cells it has no entry.
pub fn with_entry(list: &[u8], numbers: &Numbers, name: &[u8], cells: &[u8]) -> Buffer {
    let (mut out, mut first) = (Buffer::with_capacity(list.len() + name.len() + cells.len() + 1), None);
    let mut push = |name: &[u8], cells: &[u8]| {
        let common =
            |first: &Buffer| first.iter().zip(name).take(LENGTH_MAX).take_while(|(a, b)| a == b).count();
        let shared = first.as_ref().map_or(0, common);
        first.get_or_insert_with(|| Buffer::from(name));
        let rest = &name[shared..];
        out.byte((shared << 4 | rest.len().min(LENGTH_MAX)) as u8);
        if rest.len() < LENGTH_MAX {
            out.raw(rest)
        } else {
            out.text(rest)
        }
        out.raw(cells);
    };
    entries(list, numbers).filter(|it| !it.is(name)).for_each(|it| push(&it.name(), it.cells));
    if !cells.is_empty() {
        push(name, cells);
    }
    out
}

/// The stored cells of one part.
#[derive(Clone, Copy)]
pub struct Stored<'a> {
    pub kind: PartKind,
    pub base: Dot,
    pub in_head: &'a [u8],
    pub table: Option<<Hash as Kind>::Ref<'a>>,
    pub numbers: &'a Numbers,
}

impl<'a> Stored<'a> {
    /// The encoded values and sums of an element. Empty if it has none, or only an implied one.
    #[inline]
    pub fn bytes(self, element: &[u8]) -> &'a [u8] {
        match self.table {
            Some(table) => table.get(element, i64::MIN).map_or(b"", bytes_of),
            None if !self.kind.is_collection() => self.in_head,
            None => entries(self.in_head, self.numbers).find(|it| it.is(element)).map_or(b"", |it| it.cells),
        }
    }

    pub fn decode(self, bytes: &'a [u8]) -> impl Iterator<Item = Cell<'a>> {
        self.numbers.cells(bytes, self.base)
    }

    pub fn cells(self, element: &[u8]) -> impl Iterator<Item = Cell<'a>> + use<'a> {
        self.decode(self.bytes(element))
    }

    /// A step of SCAN through the elements of a collection that have stored cells. `each` gets their names and their
    /// encoded cells. Returns the next cursor, which is 0 at the end.
    pub fn scan(self, cursor: u64, mut each: impl FnMut(&[u8], &[u8])) -> u64 {
        entries(self.in_head, self.numbers).for_each(|it| each(&it.name(), it.cells));
        let Some(table) = self.table else { return 0 };
        table.scan(cursor, i64::MIN, |it| each(it.name.text(&mut itoa::Buffer::new()), bytes_of(it.value)))
    }

    /// The names of the elements with stored cells that `is_wanted` accepts. It looks at all of them.
    pub fn names(self, mut is_wanted: impl FnMut(&[u8], &[u8]) -> bool) -> Vec<Vec<u8>> {
        let (mut names, mut cursor) = (Vec::new(), None);
        while cursor != Some(0) {
            let add = |name: &[u8], cells: &[u8]| names.extend(is_wanted(name, cells).then(|| name.to_vec()));
            cursor = Some(self.scan(cursor.unwrap_or(0), add));
        }
        names
    }
}

/// No cells are stored as an integer, since their first byte is no digit.
#[inline]
fn bytes_of(item: Item<'_>) -> &[u8] {
    if let Item::Bytes(bytes) = item { bytes } else { b"" }
}
