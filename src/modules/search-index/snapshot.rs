//! The segments of an index, and which of their rows are live. Each document has exactly one live row.

use std::rc::Rc;

use seawall_search_query::document::{ColumnValue, DocId};
use seawall_search_query::schema::{Definition, FieldId};

use crate::collections::bitmap::Bitmap;
use crate::collections::paged::Paged;
use crate::segment::Segment;
use crate::segment::column::Column;

const COMMON_PREFIX_BYTES_MAX: usize = 256;

/// An index at one moment. It shares its memory with the index, until that changes.
#[derive(Clone, Debug)]
pub struct Snapshot(pub(crate) Rc<State>);

impl Snapshot {
    /// The number of documents.
    pub fn len(&self) -> usize {
        self.0.len
    }

    /// Whether it has no document.
    pub fn is_empty(&self) -> bool {
        self.0.len == 0
    }

    /// Whether it has the document.
    pub fn contains(&self, doc: DocId) -> bool {
        self.0.locate(doc).is_some()
    }

    /// The key of a document. Empty for one that it does not have.
    #[inline]
    pub fn key(&self, doc: DocId) -> &[u8] {
        self.0.key(doc)
    }

    /// The fingerprint that a document was put with. 0 for one that it does not have.
    pub fn fingerprint(&self, doc: DocId) -> u128 {
        self.0.locate(doc).map_or(0, |it| self.0.segment(it.part()).row(it.row).fingerprint)
    }

    /// Whether a merge has put an unchanged document into another segment since this snapshot.
    pub fn has_moved(&self, doc: DocId, later: &Snapshot) -> bool {
        let part = |it: &Snapshot| it.0.locate(doc).map(Location::part);
        self.fingerprint(doc) == later.fingerprint(doc) && part(self) != part(later)
    }

    /// The first value of a field that has a column.
    #[inline]
    pub fn column(&self, doc: DocId, field: FieldId) -> Option<ColumnValue<'_>> {
        self.0.value(self.0.locate(doc)?, field)
    }

    /// All values of a field that has a column, in the order of the document.
    #[inline]
    pub fn column_values(&self, doc: DocId, field: FieldId) -> Option<impl Iterator<Item = ColumnValue<'_>>> {
        let location = self.0.locate(doc)?;
        Some(self.0.segment(location.part()).column(field)?.values(location.row))
    }

    /// The value of a TAG field of a hash as it is stored, if the index has a copy. Whether it has one depends on the
    /// order of writes, so the caller must get the same from the key otherwise.
    #[inline]
    pub fn copied_tag(&self, doc: DocId, field: FieldId) -> Option<&[u8]> {
        let location = self.0.locate(doc)?;
        self.0.segment(location.part()).column(field)?.copy(location.row)
    }
}

/// A segment, with the rows that are still documents.
#[derive(Clone, Debug)]
pub struct Part {
    pub segment: Rc<Segment>,
    pub live: Rc<Bitmap>,
    /// The estimated sizes of the live rows and of those that have been.
    pub live_bytes: usize,
    pub dead_bytes: usize,
}

impl Part {
    fn memory_bytes(&self) -> usize {
        self.segment.memory_bytes() + self.live.memory_bytes()
    }
}

/// A row of a part, in six bytes.
#[derive(Clone, Copy, Default, Debug)]
pub struct Location {
    part: [u8; 4],
    pub row: u16,
}

impl Location {
    #[inline]
    pub fn new(part: usize, row: u16) -> Location {
        Location { part: (part as u32).to_ne_bytes(), row }
    }

    #[inline]
    pub fn part(self) -> usize {
        u32::from_ne_bytes(self.part) as usize
    }
}

/// Marks the location of an unused [`DocId`]. The other bits of its part are the next unused one.
const UNUSED: usize = 1 << 31;

#[derive(Clone, Default, Debug)]
pub struct State {
    pub definition: Rc<Definition>,
    /// A part keeps its number, so there are gaps.
    pub parts: Vec<Option<Part>>,
    pub locations: Paged<Location>,
    /// The length of `locations` if all are used.
    first_unused: usize,
    pub len: usize,
    /// The sum of the documents' lengths.
    pub length: u64,
    /// All keys begin with it, so sorting skips it.
    pub common_prefix: Vec<u8>,
    part_bytes: usize,
}

impl State {
    pub fn new(definition: Rc<Definition>) -> State {
        State { definition, ..State::default() }
    }

    #[inline]
    pub fn part(&self, part: usize) -> &Part {
        self.parts[part].as_ref().expect("a part is removed only when nothing refers to it")
    }

    fn part_mut(&mut self, part: usize) -> &mut Part {
        self.parts[part].as_mut().expect("a part is removed only when nothing refers to it")
    }

    #[inline]
    pub fn segment(&self, part: usize) -> &Segment {
        &self.part(part).segment
    }

    /// The part with this number, if it has a document.
    pub fn live_part(&self, part: usize) -> Option<&Part> {
        self.parts[part].as_ref().filter(|it| !it.live.is_empty())
    }

    #[inline]
    pub fn locate(&self, doc: DocId) -> Option<Location> {
        self.locations.get(doc as usize).copied().filter(|it| it.part() < UNUSED)
    }

    #[inline]
    pub fn key(&self, doc: DocId) -> &[u8] {
        self.locate(doc).map_or(&[], |it| self.segment(it.part()).key(it.row))
    }

    #[inline]
    pub fn value(&self, location: Location, field: FieldId) -> Option<ColumnValue<'_>> {
        self.segment(location.part()).column(field)?.value(location.row)
    }

    /// The caller then gives the document a live row.
    pub fn add_document(&mut self, key: &[u8]) -> DocId {
        if self.len == 0 {
            self.common_prefix = key[..key.len().min(COMMON_PREFIX_BYTES_MAX)].to_vec();
        }
        self.common_prefix.truncate(self.common_prefix.iter().zip(key).take_while(|(a, b)| a == b).count());
        let doc = self.first_unused;
        if doc == self.locations.len() {
            self.locations.push(Location::new(UNUSED + doc + 1, 0));
        }
        self.first_unused = self.locations[doc].part() - UNUSED;
        self.len += 1;
        doc as DocId
    }

    /// The caller has marked the document's row as dead.
    pub fn remove_document(&mut self, doc: DocId) {
        self.locations[doc as usize] = Location::new(UNUSED + self.first_unused, 0);
        self.first_unused = doc as usize;
        self.len -= 1;
    }

    /// Makes a row the one of its document.
    pub fn mark_live(&mut self, location: Location) {
        let part = self.part_mut(location.part());
        let (row, length) = (*part.segment.row(location.row), part.segment.length(location.row));
        let before_bytes = part.live.memory_bytes();
        Rc::make_mut(&mut part.live).insert(location.row);
        part.live_bytes += row.size_bytes as usize;
        self.part_bytes += part.live.memory_bytes() - before_bytes;
        self.length += u64::from(length);
        self.locations[row.doc as usize] = location;
    }

    pub fn mark_dead(&mut self, location: Location) {
        let part = self.part_mut(location.part());
        Rc::make_mut(&mut part.live).remove(location.row);
        part.live_bytes -= part.segment.row(location.row).size_bytes as usize;
        self.length -= u64::from(part.segment.length(location.row));
        self.count_dead(location);
    }

    pub fn count_dead(&mut self, location: Location) {
        let part = self.part_mut(location.part());
        part.dead_bytes += part.segment.row(location.row).size_bytes as usize;
    }

    /// None of its rows is live yet.
    pub fn add_part(&mut self, segment: Segment) -> usize {
        let at = self.parts.iter().position(Option::is_none).unwrap_or(self.parts.len());
        self.parts.resize(self.parts.len().max(at + 1), None);
        self.part_bytes += segment.memory_bytes();
        self.parts[at] =
            Some(Part { segment: Rc::new(segment), live: Rc::default(), live_bytes: 0, dead_bytes: 0 });
        at
    }

    pub fn remove_part(&mut self, part: usize) -> Rc<Segment> {
        let part = self.parts[part].take().expect("a part is removed once");
        while self.parts.pop_if(|last| last.is_none()).is_some() {}
        self.part_bytes -= part.memory_bytes();
        part.segment
    }

    /// Changes the open segment, after copying it if a snapshot shares it.
    pub fn write<T>(&mut self, part: usize, write: impl FnOnce(&mut Segment) -> T) -> T {
        let shared = &mut self.part_mut(part).segment;
        let (before_bytes, is_copied) = (shared.memory_bytes(), Rc::strong_count(shared) > 1);
        let segment = Rc::make_mut(shared);
        if is_copied {
            segment.column_bytes = segment.columns.iter().map(Column::memory_bytes).sum();
        }
        let result = write(segment);
        self.part_bytes = segment.memory_bytes() + self.part_bytes - before_bytes;
        result
    }

    pub fn memory_bytes(&self) -> usize {
        self.part_bytes + self.locations.memory_bytes()
    }

    pub fn recount_bytes(&self) -> usize {
        let parts = self.parts.iter().flatten().map(|it| it.segment.recount_bytes() + it.live.memory_bytes());
        parts.sum::<usize>() + self.locations.memory_bytes()
    }
}
