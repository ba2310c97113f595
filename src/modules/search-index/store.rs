//! Writes to an index, and its work in the background.

use std::rc::Rc;

use seawall_search_query::document::{DocId, Document, Values};
use seawall_search_query::schema::Definition;
use seawall_search_query::work::Work;

use crate::keys::Keys;
use crate::merge::{Merge, compaction, policy};
use crate::retired::Retired;
use crate::segment::writer::Writer;
use crate::segment::{Row, Segment};
use crate::slices::repeat;
use crate::snapshot::{Location, Snapshot, State};

/// With this many full segments that are not yet sealed, writers must help.
const UNSEALED_MAX: usize = 4;
const LOOKUP_UNITS: usize = 20;

/// The documents of an index, without their vectors.
#[derive(Debug)]
pub struct Store {
    state: Rc<State>,
    keys: Keys,
    writer: Writer,
    /// The part that takes new rows.
    open: Option<usize>,
    /// Full parts whose sealing has not begun.
    unsealed: usize,
    merge: Option<Box<Merge>>,
    may_need_merge: bool,
    /// How many more merges a compaction may begin. Without a limit, writes could keep it going for ever.
    compacting_merges: usize,
    merge_count: u64,
    /// The `maxmemory` of the server, or 0.
    memory_limit_bytes: usize,
    retired: Retired,
}

/// For FT.INFO. Unlike answers, these depend on how far merging has come.
#[derive(Clone, Copy, Default, Debug)]
pub struct Figures {
    /// The number of segments.
    pub segments: usize,
    /// How many merges have ended.
    pub merges: u64,
    /// Documents, with the removed ones that still take memory.
    pub rows: usize,
    /// Words and stems. Each counts once for every segment that has it.
    pub terms: usize,
    /// Postings of words, stems and tags.
    pub postings: usize,
    /// Words and stems with their postings, without positions.
    pub text_bytes: usize,
    /// Positions.
    pub position_bytes: usize,
    /// Tags with their postings.
    pub tag_bytes: usize,
    /// Numbers, places, SORTABLE texts and copies of tags.
    pub column_bytes: usize,
    /// Keys, fingerprints, lengths and scores.
    pub document_bytes: usize,
    /// The tables that find a key's document.
    pub key_table_bytes: usize,
}

impl Store {
    /// An empty index.
    pub fn new(definition: Rc<Definition>) -> Store {
        Store {
            state: Rc::new(State::new(definition)),
            keys: Keys::default(),
            writer: Writer::default(),
            open: None,
            unsealed: 0,
            merge: None,
            may_need_merge: false,
            compacting_merges: 0,
            merge_count: 0,
            memory_limit_bytes: 0,
            retired: Retired::default(),
        }
    }

    /// Takes a definition with further fields. A document has them once it is put again, whatever its fingerprint.
    pub fn redefine(&mut self, definition: Rc<Definition>) {
        Rc::make_mut(&mut self.state).definition = definition;
    }

    /// Adds or replaces a document, in one step. Does nothing if the key has this fingerprint already.
    pub fn put(&mut self, key: &[u8], document: &Document, fingerprint: u128, work: &mut Work) -> DocId {
        work.spend(LOOKUP_UNITS);
        let doc = match self.find(key) {
            Some(doc) if self.is_current(doc, fingerprint) => return doc,
            Some(doc) => doc,
            None => self.add_key(key),
        };
        self.mark_dead(doc);
        self.append(key, document, Row { doc, fingerprint, ..Row::default() }, work);
        work.spend(LOOKUP_UNITS + key.len() / 8 + document.fields.iter().map(indexing_units).sum::<usize>());
        doc
    }

    fn is_current(&self, doc: DocId, fingerprint: u128) -> bool {
        let row = self.state.locate(doc).map(|it| self.state.segment(it.part()).row(it.row));
        let field_count = self.state.definition.fields.len();
        row.is_some_and(|row| row.fingerprint == fingerprint && usize::from(row.field_count) == field_count)
    }

    fn add_key(&mut self, key: &[u8]) -> DocId {
        let doc = Rc::make_mut(&mut self.state).add_document(key);
        self.keys.insert(key, doc);
        doc
    }

    fn append(&mut self, key: &[u8], document: &Document, row: Row, work: &mut Work) {
        let state = Rc::make_mut(&mut self.state);
        let open = *self.open.get_or_insert_with(|| state.add_part(Segment::default()));
        if Rc::strong_count(&state.part(open).segment) > 1 {
            // The write makes a copy.
            self.retired.add(Rc::clone(&state.part(open).segment), work);
        }
        let definition = Rc::clone(&state.definition);
        let row = state.write(open, |segment| self.writer.append(segment, &definition, (key, document), row));
        state.mark_live(Location::new(open, row));
        if policy::is_full(state.part(open)) {
            (self.open, self.may_need_merge) = (None, true);
            self.unsealed += 1;
        }
    }

    fn mark_dead(&mut self, doc: DocId) {
        let Some(location) = self.state.locate(doc) else { return };
        Rc::make_mut(&mut self.state).mark_dead(location);
        self.may_need_merge |= policy::is_wasteful(self.state.part(location.part()));
    }

    /// Removes a key. Its number may be given to the next new key.
    pub fn remove(&mut self, key: &[u8]) -> Option<DocId> {
        let doc = self.find(key)?;
        self.keys.remove(key);
        self.mark_dead(doc);
        let state = Rc::make_mut(&mut self.state);
        state.remove_document(doc);
        if let Some(open) = self.open.take_if(|open| state.part(*open).live.is_empty()) {
            self.retired.add(state.remove_part(open), &mut Work::of_units(0));
            self.release_if_empty();
        }
        Some(doc)
    }

    fn release_if_empty(&mut self) {
        if self.state.parts.is_empty() {
            self.state = Rc::new(State::new(Rc::clone(&self.state.definition)));
            self.writer = Writer::default();
        }
    }

    /// The document of a key.
    pub fn find(&self, key: &[u8]) -> Option<DocId> {
        self.keys.find(&self.state, key)
    }

    /// The key of a document. Empty for one that it does not have.
    pub fn key(&self, doc: DocId) -> &[u8] {
        self.state.key(doc)
    }

    /// The keys of all documents, in no order.
    pub fn keys(&self) -> impl Iterator<Item = &[u8]> {
        (0..).filter(|doc| self.state.locate(*doc).is_some()).take(self.len()).map(|doc| self.key(doc))
    }

    /// The number of documents.
    pub fn len(&self) -> usize {
        self.state.len
    }

    /// Whether it has no document.
    pub fn is_empty(&self) -> bool {
        self.state.len == 0
    }

    /// The index as it is now. While the snapshot lives, the next write copies the open segment.
    pub fn snapshot(&self) -> Snapshot {
        Snapshot(Rc::clone(&self.state))
    }

    /// Whether [`Store::step`] has something to do.
    pub fn has_work(&self) -> bool {
        self.merge.is_some() || self.may_need_merge || self.retired.has_unused()
    }

    /// Whether writes come faster than steps, so that writers must call [`Store::step`].
    pub fn is_behind(&self) -> bool {
        self.unsealed >= UNSEALED_MAX
    }

    /// Keeps the next merges small against this `maxmemory`. 0 means no limit.
    pub fn fit_merges_into(&mut self, memory_limit_bytes: usize) {
        self.memory_limit_bytes = memory_limit_bytes;
    }

    /// Seals, merges and frees segments.
    pub fn step(&mut self, work: &mut Work) {
        repeat(work, |work| {
            if self.retired.free_unused(work) {
                return false;
            }
            if self.merge.is_none() && self.may_need_merge {
                self.begin_merge(work);
            }
            if self.merge.take_if(|merge| merge.step(&mut self.state, &mut self.retired, work)).is_some() {
                self.merge_count += 1;
                self.release_if_empty();
            }
            !self.has_work()
        });
    }

    fn begin_merge(&mut self, work: &mut Work) {
        work.spend(self.state.parts.len());
        let parts = self.choose_merge();
        self.unsealed -= parts.iter().filter(|part| !self.state.segment(**part).is_sealed).count();
        self.may_need_merge = !parts.is_empty();
        self.merge = self.may_need_merge.then(|| Box::new(Merge::new(&self.state, parts)));
    }

    fn choose_merge(&mut self) -> Vec<usize> {
        let bytes_max = policy::sealed_bytes_max(self.memory_limit_bytes);
        let mut parts = policy::choose(&self.state, self.open, bytes_max);
        if parts.is_empty() && self.compacting_merges > 0 {
            parts = compaction::choose(&self.state, bytes_max);
            self.compacting_merges = if parts.is_empty() { 0 } else { self.compacting_merges - 1 };
        }
        parts
    }

    /// Lets the next steps make the index as small as they can.
    #[doc(hidden)]
    pub fn compact(&mut self) {
        self.unsealed += usize::from(self.open.take().is_some());
        (self.compacting_merges, self.may_need_merge) = (self.state.parts.len(), true);
        self.writer = Writer::default();
    }

    /// About the most that [`Store::compact`] frees. Takes time for each segment.
    #[doc(hidden)]
    pub fn surplus_bytes(&self) -> usize {
        let bytes_max = policy::sealed_bytes_max(self.memory_limit_bytes);
        compaction::surplus_bytes(&self.state, bytes_max) + self.writer.memory_bytes()
    }

    /// Frees some of an index that is no longer used. Returns whether dropping the rest is quick.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        (self.merge, self.open, self.unsealed, self.may_need_merge) = (None, None, 0, false);
        repeat(work, |work| {
            if self.keys.remove_any() {
                work.spend(2);
            } else if let Some(last) = self.state.parts.len().checked_sub(1) {
                self.retired.add(Rc::make_mut(&mut self.state).remove_part(last), work);
            }
            self.state.parts.is_empty() && !self.retired.remove_any(work)
        })
    }

    /// Bytes that it has allocated, with the segments that only snapshots still need. It takes constant time.
    pub fn memory_bytes(&self) -> usize {
        self.state.memory_bytes()
            + self.retired.memory_bytes()
            + self.keys.memory_bytes()
            + self.buffer_bytes()
    }

    /// The part of that which only snapshots still need.
    pub fn retired_bytes(&self) -> usize {
        self.retired.memory_bytes()
    }

    /// The part of that which is freed when the present merge ends.
    pub fn transient_bytes(&self) -> usize {
        self.merge.as_ref().map_or(0, |merge| merge.transient_bytes())
    }

    /// What [`Store::memory_bytes`] must be.
    pub fn recount_bytes(&self) -> usize {
        self.state.recount_bytes()
            + self.retired.recount_bytes()
            + self.keys.recount_bytes()
            + self.buffer_bytes()
    }

    fn buffer_bytes(&self) -> usize {
        self.writer.memory_bytes() + self.merge.as_ref().map_or(0, |merge| merge.memory_bytes())
    }

    /// Takes time for each segment.
    pub fn figures(&self) -> Figures {
        let sum =
            |of: fn(&Segment) -> usize| self.state.parts.iter().flatten().map(|it| of(&it.segment)).sum();
        Figures {
            segments: sum(|_| 1),
            merges: self.merge_count,
            rows: sum(|it| it.rows.len()),
            terms: sum(|it| it.texts.terms.len()),
            postings: sum(|it| it.posting_count),
            text_bytes: sum(|it| it.texts.memory_bytes() - it.texts.postings.records.len()),
            position_bytes: sum(|it| it.texts.postings.records.len()),
            tag_bytes: sum(|it| it.tags.memory_bytes()),
            column_bytes: sum(|it| it.column_bytes),
            document_bytes: sum(Segment::row_bytes),
            key_table_bytes: self.keys.memory_bytes() + self.state.locations.memory_bytes(),
        }
    }
}

fn indexing_units(values: &Values) -> usize {
    match values {
        Values::Texts(texts) => texts.iter().map(|text| 5 + 3 * text.len()).sum(),
        Values::Numbers(numbers) => 3 + numbers.len(),
        Values::LongNumbers(numbers) => 3 + numbers.len(),
        Values::Places(places) => 3 + places.len(),
        Values::Shapes(shapes) => shapes.iter().map(|it| 3 + it.encoded().len() / 16).sum(),
        Values::Missing | Values::Vectors(_) => 1,
    }
}
