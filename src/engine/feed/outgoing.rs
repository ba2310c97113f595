//! Chooses the entries that the source of a slot migration sends. `moving.rs` says why that is enough.

use seawall_base::{injected, sometimes, tuned};
use seawall_data::keyspace::hash_slot;
use seawall_data::types::stream::{Entry, StreamId};
use seawall_ha::cluster::SlotSet;

use super::contents::{Contents, Moved, has_moved};
use super::entry::{EVENT, GAP, with_key};
use super::record::{Note, kind};
use super::state::Feed;

/// Before the freeze, a backlog is sent in slices of this many entries, and those that were added since the last.
const SLICE_ENTRIES: usize = 8192;

/// How far an export has come in the feed.
#[derive(Default)]
pub(crate) struct Outgoing {
    /// The first and the last ID of the entries that have been looked at. `None` until some are sent.
    passed: Option<(StreamId, StreamId)>,
    /// The number of entries that the feed had got at the last slice.
    entries_added: Option<u64>,
    /// A reader at the source has not had a marker or a gap yet. It may never come back there.
    has_marker: bool,
    /// Little enough is left for the freeze.
    is_near: bool,
    was_frozen: bool,
}

impl Outgoing {
    pub fn is_near(&self, feed: &Feed) -> bool {
        self.is_near || feed.stored.is_none()
    }

    /// The notes that the target gets now. Once the slots are frozen, they are all that is left.
    pub fn next_notes(&mut self, feed: &mut Feed, slots: &SlotSet, is_frozen: bool) -> Vec<Vec<u8>> {
        match (is_frozen, std::mem::replace(&mut self.was_frozen, is_frozen)) {
            (false, _) => self.next_slice(feed, slots),
            (true, false) => self.rest(feed, slots),
            (true, true) => Vec::new(),
        }
    }

    /// The notes of the next slice. There are none while less than a slice is left, since readers may still take that here.
    fn next_slice(&mut self, feed: &Feed, slots: &SlotSet) -> Vec<Vec<u8>> {
        let Some(stored) = &feed.stored else { return Vec::new() };
        let (log, start) = (stored.stream.log(), self.start(stored));
        let added = log.figures().entries_added;
        let new = added.saturating_sub(self.entries_added.replace(added).unwrap_or(added));
        let count = tuned!(SLICE_ENTRIES, 4..=32) + new as usize;
        self.is_near = log.visit(start..=StreamId::MAX, count, |_| ()) < count;
        sometimes!("feed: a backlog moves in slices", !self.is_near);
        if self.is_near { Vec::new() } else { self.notes(stored, slots, count) }
    }

    /// The notes with all that is left at the freeze.
    fn rest(&mut self, feed: &mut Feed, slots: &SlotSet) -> Vec<Vec<u8>> {
        let Some(stored) = &feed.stored else { return Vec::new() };
        let mut notes = self.notes(stored, slots, usize::MAX);
        let mut last = Note::default();
        last.begin(kind::FIGURES).id(stored.last_id());
        if self.has_marker {
            last.entry(stored.last_id(), &[EVENT, GAP.as_bytes()]);
        }
        notes.push(last.into_bytes());
        feed.sent = self.passed.map(|(first, last)| Moved { slots: slots.clone(), ids: first..=last });
        notes
    }

    /// The first ID of the entries that the target still needs.
    fn start(&self, stored: &Contents) -> StreamId {
        let acknowledged_id = || stored.acknowledged_id().unwrap_or(stored.dropped_id);
        self.passed.map_or_else(acknowledged_id, |(_, last)| last).next().unwrap_or(StreamId::MAX)
    }

    fn notes(&mut self, stored: &Contents, slots: &SlotSet, count: usize) -> Vec<Vec<u8>> {
        let (start, mut notes, mut note) = (self.start(stored), heading(stored), Note::default());
        self.has_marker |= start <= stored.dropped_id;
        stored.stream.log().visit(start..=StreamId::MAX, count, |entry| {
            self.passed = Some((self.passed.map_or(entry.id, |(first, _)| first), entry.id));
            if self.takes(stored, slots, entry) {
                note.copy(entry);
            }
            if note.is_full() {
                notes.push(std::mem::take(&mut note).into_bytes());
            }
        });
        notes.push(note.into_bytes());
        notes
    }

    fn takes(&mut self, stored: &Contents, slots: &SlotSet, entry: &Entry<'_>) -> bool {
        let is_of_slots = with_key(entry, |_, key| slots.contains(hash_slot(key)));
        self.has_marker |= is_of_slots.is_none();
        is_of_slots == Some(true) && !has_moved(&stored.moved, entry) && !injected!("feed-stays-at-source")
    }
}

/// The notes with the rules and the names of the consumer groups.
fn heading(stored: &Contents) -> Vec<Vec<u8>> {
    let groups = stored.stream.groups().iter().map(|(name, _)| (kind::GROUP, name));
    let note = |(letter, text)| {
        let mut note = Note::default();
        note.begin(letter).text(text);
        note.into_bytes()
    };
    [(kind::RULES, stored.rules.text())].into_iter().chain(groups).map(note).collect()
}

impl Feed {
    /// The notes that begin an export, so that a target which cannot take the feed says so before it gets any key.
    pub(crate) fn first_exported_notes(&self) -> Vec<Vec<u8>> {
        self.stored.as_deref().map(heading).unwrap_or_default()
    }
}
