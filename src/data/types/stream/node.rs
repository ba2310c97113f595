//! A node: consecutive entries in one listpack, in the form that RDB files use.
//!
//! The fields of the first entry become the *master* fields. Entries with the same fields store only their
//! values. The elements of the listpack are (Redis, `t_stream.c`):
//!
//! | part | elements |
//! |---|---|
//! | master | existing entries, deleted entries, number of fields, names of fields, 0 |
//! | entry with the master fields | flags, ID (two), values, length |
//! | entry with other fields | flags, ID (two), number of fields, names and values in turn, length |
//!
//! The ID of an entry is stored as the difference to that of the node. The length of an entry is the number
//! of its elements before this one. Together with the 0 of the master, it makes it possible to read
//! backwards. Deleted entries are only marked. They stay until the whole node is removed or compacted.
//!
//! Guarantee: every node of a stream, and every [`NodeRef`] made by [`NodeRef::parse`], is well formed. So
//! reading it never leaves its bytes.

use super::id::StreamId;
use crate::types::listpack::{Item, Iter, Listpack, ListpackRef};

const DELETED: i64 = 1;
const SAME_FIELDS: i64 = 2;
/// The number of elements before an entry's fields and values: the flags and the two parts of the ID.
const ENTRY_HEAD: usize = 3;

/// A view of a node.
#[derive(Clone, Copy, Debug)]
pub struct NodeRef<'a> {
    /// The ID of the first entry that the node ever had. The IDs of its entries are stored as differences to
    /// it.
    pub base: StreamId,
    pub(super) pack: ListpackRef<'a>,
}

/// The elements before the entries.
#[derive(Clone, Copy, Debug)]
pub(super) struct Master {
    /// The number of entries that still exist.
    pub(super) live: usize,
    /// The number of entries that are marked as deleted.
    pub(super) deleted: usize,
    fields: usize,
    /// The place of the first field name.
    names: usize,
    /// The place of the first entry.
    pub(super) entries: usize,
}

/// An entry of a stream.
#[derive(Clone, Copy, Debug)]
pub struct Entry<'a> {
    /// The ID of the entry.
    pub id: StreamId,
    pack: ListpackRef<'a>,
    /// The place where the entry begins.
    pub(super) place: usize,
    flags: i64,
    fields: usize,
    names: usize,
    /// The place where the names and values, or the values alone, begin.
    body: usize,
}

impl<'a> Entry<'a> {
    /// The number of fields. Each has a value.
    #[allow(clippy::len_without_is_empty, reason = "an entry has a field")]
    #[inline]
    pub fn len(&self) -> usize {
        self.fields
    }

    /// Fields and values in turn. There are twice as many as [`Entry::len`].
    #[inline]
    pub fn words(&self) -> Words<'a> {
        let names = (self.flags & SAME_FIELDS != 0).then(|| self.pack.iter_from(self.names));
        let words = self.pack.iter_from(self.body);
        Words { names, words, left: self.fields * 2 }
    }

    #[inline]
    pub(super) fn is_deleted(&self) -> bool {
        self.flags & DELETED != 0
    }

    /// The number of elements with names and values.
    #[inline]
    fn body_len(&self) -> usize {
        if self.flags & SAME_FIELDS != 0 { self.fields } else { self.fields * 2 }
    }

    /// The place after the entry.
    #[inline]
    pub(super) fn end(&self) -> usize {
        (0..=self.body_len()).fold(self.body, |place, _| self.pack.next(place))
    }
}

/// Iterates over the fields and values of an entry in turn.
#[derive(Clone, Debug)]
pub struct Words<'a> {
    /// The names, if the entry has the master fields.
    names: Option<Iter<'a>>,
    words: Iter<'a>,
    left: usize,
}

impl<'a> Iterator for Words<'a> {
    type Item = Item<'a>;

    #[inline]
    fn next(&mut self) -> Option<Item<'a>> {
        self.left = self.left.checked_sub(1)?;
        match &mut self.names {
            Some(names) if self.left % 2 == 1 => names.next(),
            _ => self.words.next(),
        }
    }

    fn size_hint(&self) -> (usize, Option<usize>) {
        (self.left, Some(self.left))
    }
}

/// The integer in an element that must be one.
#[inline]
fn integer(item: Item<'_>) -> i64 {
    match item {
        Item::Int(number) => number,
        // Never happens in a well-formed node.
        Item::Bytes(_) => 0,
    }
}

impl<'a> NodeRef<'a> {
    /// Checks bytes from elsewhere. `None` if they are not a well-formed node with ascending IDs.
    pub fn parse(base: StreamId, bytes: &'a [u8]) -> Option<NodeRef<'a>> {
        let mut last = None;
        NodeRef::parse_with(base, bytes, |id| id >= base && last.replace(id) < Some(id))
    }

    /// Checks all but the order of the IDs, which `is_in_order` gets one after the other.
    pub(super) fn parse_with(
        base: StreamId,
        bytes: &'a [u8],
        mut is_in_order: impl FnMut(StreamId) -> bool,
    ) -> Option<NodeRef<'a>> {
        let pack = ListpackRef::parse(bytes)?;
        let mut reader = Reader { items: pack.iter() };
        let (live, deleted) = (reader.count()?, reader.count()?);
        let fields = reader.count()?;
        reader.skip(fields)?;
        if fields == 0 || reader.integer()? != 0 {
            return None;
        }
        let mut found = [0, 0];
        while !reader.is_at_end() {
            let (id, flags) = reader.entry(base, fields)?;
            if !is_in_order(id) {
                return None;
            }
            found[(flags & DELETED) as usize] += 1;
        }
        (found == [live, deleted]).then_some(NodeRef { base, pack })
    }

    /// The bytes of the format.
    #[inline]
    pub fn bytes(self) -> &'a [u8] {
        self.pack.bytes()
    }

    /// The number of entries that still exist.
    #[doc(hidden)]
    pub fn live(self) -> usize {
        self.master().live
    }

    /// The number of entries, including deleted ones.
    #[inline]
    pub(super) fn entry_count(self) -> usize {
        let mut items = self.pack.iter();
        let mut next = || items.next().map_or(0, integer) as usize;
        next() + next()
    }

    #[inline]
    pub(super) fn master(self) -> Master {
        let mut place = self.pack.start();
        let mut next = || {
            let item = self.pack.get(place);
            place = self.pack.next(place);
            integer(item) as usize
        };
        let (live, deleted, fields) = (next(), next(), next());
        let names = place;
        let entries = (0..=fields).fold(names, |place, _| self.pack.next(place));
        Master { live, deleted, fields, names, entries }
    }

    /// Whether an entry begins at a place. The place must be where the previous entry ends.
    #[inline]
    pub(super) fn has_entry(self, place: usize) -> bool {
        place < self.pack.end()
    }

    /// The entry that begins at a place.
    #[inline]
    pub(super) fn entry(self, master: &Master, place: usize) -> Entry<'a> {
        let pack = self.pack;
        let flags = integer(pack.get(place));
        let ms_at = pack.next(place);
        let seq_at = pack.next(ms_at);
        let id = StreamId::from_delta(self.base, (integer(pack.get(ms_at)), integer(pack.get(seq_at))));
        let after = pack.next(seq_at);
        let (fields, body) = match flags & SAME_FIELDS {
            0 => (integer(pack.get(after)) as usize, pack.next(after)),
            _ => (master.fields, after),
        };
        Entry { id, pack, place, flags, fields, names: master.names, body }
    }

    /// The place of the first entry from an ID on, including deleted ones, or the end. It searches from both
    /// ends at once, because readers mostly want entries near one of them.
    pub(super) fn seek(self, master: &Master, id: StreamId) -> usize {
        let (mut front, mut back) = (master.entries, self.pack.end());
        if id <= self.base {
            return front;
        }
        while front < back {
            let first = self.entry(master, front);
            if first.id >= id {
                return front;
            }
            front = first.end();
            match self.entry_before(back) {
                Some(before) if self.entry(master, before).id >= id => back = before,
                _ => return back,
            }
        }
        back
    }

    /// The entry with this ID, unless it was deleted.
    #[inline]
    pub(super) fn get(self, id: StreamId) -> Option<Entry<'a>> {
        let master = self.master();
        let place = self.seek(&master, id);
        let entry = self.has_entry(place).then(|| self.entry(&master, place))?;
        (entry.id == id && !entry.is_deleted()).then_some(entry)
    }

    /// The beginning of the entry that ends at a place. `None` if no entry comes before it.
    #[inline]
    pub(super) fn entry_before(self, place: usize) -> Option<usize> {
        let last = self.pack.prev(place)?;
        let elements = integer(self.pack.get(last));
        if elements == 0 {
            return None;
        }
        (0..elements).try_fold(last, |place, _| self.pack.prev(place))
    }

    /// The ID of the first entry, even if it was deleted.
    pub(super) fn first_id(self) -> StreamId {
        let master = self.master();
        self.entry(&master, master.entries).id
    }

    /// The ID of the last entry, even if it was deleted.
    #[doc(hidden)]
    pub fn last_id(self) -> StreamId {
        let place = self.entry_before(self.pack.end());
        place.map_or(self.base, |place| self.entry(&self.master(), place).id)
    }
}

/// Creates a node with its first entry.
pub(super) fn create<'w>(id: StreamId, words: impl ExactSizeIterator<Item = &'w [u8]> + Clone) -> Listpack {
    let fields = words.len() / 2;
    let names = words.clone().step_by(2).map(Item::of);
    let head = [Item::Int(1), Item::Int(0), Item::Int(fields as i64)];
    let mut pack = Listpack::new();
    pack.push_all(head.into_iter().chain(names).chain([Item::Int(0)]));
    push_entry(&mut pack, id.delta(id), true, words);
    pack
}

/// Appends an entry.
#[inline]
pub(super) fn append<'w>(
    base: StreamId,
    pack: &mut Listpack,
    id: StreamId,
    words: impl ExactSizeIterator<Item = &'w [u8]> + Clone,
) {
    assert_standard(pack);
    let (start, mut master) = (pack.view().start(), pack.view().iter());
    let (live, _deleted) = (master.next().map_or(0, integer), master.next());
    let same = has_fields(master, words.clone());
    pack.replace(start, Item::Int(live + 1));
    push_entry(pack, id.delta(base), same, words);
}

/// Nodes are written to files as they are. The assertion also lets the compiler drop the code for the other form.
#[inline(always)]
fn assert_standard(pack: &Listpack) {
    assert!(!pack.view().is_lean());
}

/// Whether an entry has the master fields. `master` begins at their number.
#[inline]
fn has_fields<'w>(mut master: Iter<'_>, mut words: impl ExactSizeIterator<Item = &'w [u8]>) -> bool {
    let mut same = master.next() == Some(Item::Int(words.len() as i64 / 2));
    while same && let (Some(name), Some(_value)) = (words.next(), words.next()) {
        same = master.next() == Some(Item::of(name));
    }
    same
}

#[inline]
fn push_entry<'w>(
    pack: &mut Listpack,
    (ms, seq): (i64, i64),
    same: bool,
    mut words: impl ExactSizeIterator<Item = &'w [u8]>,
) {
    assert_standard(pack);
    let fields = words.len() / 2;
    pack.push_with(|tail| {
        tail.push(Item::Int(if same { SAME_FIELDS } else { 0 }));
        tail.push(Item::Int(ms));
        tail.push(Item::Int(seq));
        if !same {
            tail.push(Item::Int(fields as i64));
        }
        while let (Some(name), Some(value)) = (words.next(), words.next()) {
            if !same {
                tail.push(Item::of(name));
            }
            tail.push(Item::of(value));
        }
        tail.push(Item::Int((ENTRY_HEAD + if same { fields } else { 1 + 2 * fields }) as i64));
    });
}

/// Marks the entry at a place as deleted. The places of other entries do not change. The caller must then
/// update the master with [`count_deleted`].
pub(super) fn mark_deleted(pack: &mut Listpack, place: usize) {
    let flags = integer(pack.view().get(place)) | DELETED;
    pack.replace(place, Item::Int(flags));
}

/// Updates the counts of the master after entries were marked as deleted.
pub(super) fn count_deleted(pack: &mut Listpack, master: &Master, marked: usize) {
    let start = pack.view().start();
    pack.replace(start, Item::Int((master.live - marked) as i64));
    let second = pack.view().next(start);
    pack.replace(second, Item::Int((master.deleted + marked) as i64));
}

/// Reads the elements of a node that may be malformed.
struct Reader<'a> {
    items: Iter<'a>,
}

impl Reader<'_> {
    fn integer(&mut self) -> Option<i64> {
        match self.items.next()? {
            Item::Int(number) => Some(number),
            Item::Bytes(_) => None,
        }
    }

    fn count(&mut self) -> Option<usize> {
        usize::try_from(self.integer()?).ok()
    }

    fn skip(&mut self, elements: usize) -> Option<()> {
        for _ in 0..elements {
            self.items.next()?;
        }
        Some(())
    }

    fn is_at_end(&self) -> bool {
        self.items.clone().next().is_none()
    }

    /// Reads an entry, and returns its ID and flags.
    fn entry(&mut self, base: StreamId, master_fields: usize) -> Option<(StreamId, i64)> {
        let flags = self.integer().filter(|flags| *flags & !(DELETED | SAME_FIELDS) == 0)?;
        let id = StreamId::from_delta(base, (self.integer()?, self.integer()?));
        let elements = if flags & SAME_FIELDS != 0 {
            self.skip(master_fields)?;
            ENTRY_HEAD + master_fields
        } else {
            let fields = self.count().filter(|fields| *fields > 0)?;
            let words = fields.checked_mul(2)?;
            self.skip(words)?;
            ENTRY_HEAD + 1 + words
        };
        (self.count()? == elements).then_some((id, flags))
    }
}
