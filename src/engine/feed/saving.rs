//! The feed in snapshots.
//!
//! A snapshot shows the moment when it began, although entries and consumer groups are read in slices later. New ones are
//! left out. Entries never change, and are read before they are dropped. A group is read before a command changes it.

use std::collections::{BTreeMap, VecDeque};
use std::mem::replace;

use seawall_base::{sometimes, tuned};
use seawall_data::types::stream::{Group, Pending, StreamId};
use seawall_ha::shard::slots_text;

use super::contents::Contents;
use super::record::{Note, kind};

/// The most pending entries in one slice.
const SLICE_PENDING: usize = 2048;

/// What a snapshot still lacks of the feed, in the order of these fields.
#[derive(Debug)]
pub(super) struct Unsaved {
    /// Notes that are ready.
    ready: VecDeque<Vec<u8>>,
    /// The first of the entries that have not been read. `None` if all have been.
    next_id: Option<StreamId>,
    last_id: StreamId,
    /// For each group that has not been read whole, the first of its pending entries that is left. `None` if the group
    /// has not been begun.
    groups: BTreeMap<Vec<u8>, Option<StreamId>>,
    /// The notes that come last.
    closing: VecDeque<Vec<u8>>,
}

impl Unsaved {
    pub fn of(stored: &Contents) -> Unsaved {
        let mut opening = Note::default();
        opening.begin(kind::RULES).text(stored.rules.text()).begin(kind::DROP).id(stored.dropped_id);
        Unsaved {
            ready: [opening.into_bytes()].into(),
            next_id: Some(StreamId::MIN),
            last_id: stored.last_id(),
            groups: stored.stream.groups().iter().map(|(name, _)| (name.to_vec(), None)).collect(),
            closing: closing_notes(stored),
        }
    }

    pub fn next_note(&mut self, stored: Option<&Contents>) -> Option<Vec<u8>> {
        if let Some(stored) = stored.filter(|_| self.ready.is_empty()) {
            self.read_entries(stored);
            while self.ready.is_empty()
                && let Some(name) = self.groups.keys().next().cloned()
            {
                self.read_group(stored, &name);
            }
        }
        self.ready.pop_front().or_else(|| self.closing.pop_front())
    }

    /// Must be called before the entries up to an ID are dropped, with their pending entries.
    pub fn keep_through(&mut self, stored: &Contents, id: StreamId) {
        while self.next_id.is_some_and(|next_id| next_id <= id) {
            sometimes!("feed: a snapshot keeps dropped entries");
            self.read_entries(stored);
        }
        Vec::from_iter(self.groups.keys().cloned()).iter().for_each(|name| self.keep_group(stored, name, id));
    }

    /// Must be called before a group, or its pending entries up to an ID, are changed.
    pub fn keep_group(&mut self, stored: &Contents, name: &[u8], id: StreamId) {
        while self.groups.get(name).is_some_and(|next_id| next_id.is_none_or(|next_id| next_id <= id)) {
            self.read_group(stored, name);
        }
    }

    /// Makes a note of the next entries, if there are any.
    fn read_entries(&mut self, stored: &Contents) {
        let Some(start) = self.next_id.take() else { return };
        let mut note = Note::default();
        stored.stream.log().visit_while(start..=self.last_id, usize::MAX, |entry| {
            note.copy(entry);
            self.next_id = entry.id.next().filter(|_| note.is_full());
            !note.is_full()
        });
        self.ready.extend((!note.is_empty()).then(|| note.into_bytes()));
    }

    /// Makes the notes of the next slice of a group.
    fn read_group(&mut self, stored: &Contents, name: &[u8]) {
        let (Some(start), Some(group)) = (self.groups.remove(name), stored.stream.groups().get(name)) else {
            return;
        };
        let mut notes = Notes::new(&mut self.ready, Note::default);
        if start.is_none() {
            notes.add_group(name, group);
        }
        let mut pending = group.pending_from(start.unwrap_or_default());
        notes.add_pending(name, group, pending.by_ref().take(tuned!(SLICE_PENDING, 1..=8)));
        notes.end();
        self.groups.extend(pending.next().map(|(id, _)| (name.to_vec(), Some(id))));
    }
}

/// The notes of all that is neither an entry nor in a consumer group.
fn closing_notes(stored: &Contents) -> VecDeque<Vec<u8>> {
    let mut all = VecDeque::new();
    let mut notes = Notes::new(&mut all, Note::default);
    notes
        .note()
        .begin(kind::FIGURES)
        .id(stored.last_id())
        .number(stored.stream.log().figures().entries_added);
    for moved in &stored.moved {
        let slots = slots_text(&moved.slots);
        notes.note().begin(kind::MOVED).text(slots.as_bytes()).id(*moved.ids.start()).id(*moved.ids.end());
    }
    notes.end();
    let mut notes = Notes::new(&mut all, Note::of_optional);
    if !stored.writer.is_empty() {
        notes.note().begin(kind::WRITER).text(&stored.writer);
    }
    stored.owners.iter().for_each(|(group, owner)| owner.write(group, notes.note()));
    notes.end();
    all
}

/// Puts records into notes of a limited size.
struct Notes<'a> {
    ended: &'a mut VecDeque<Vec<u8>>,
    open: Note,
    new_note: fn() -> Note,
}

impl Notes<'_> {
    fn new(ended: &mut VecDeque<Vec<u8>>, new_note: fn() -> Note) -> Notes<'_> {
        Notes { ended, open: new_note(), new_note }
    }

    /// The note for the next record.
    fn note(&mut self) -> &mut Note {
        if self.open.is_full() {
            self.ended.push_back(replace(&mut self.open, (self.new_note)()).into_bytes());
        }
        &mut self.open
    }

    fn end(self) {
        self.ended.extend((!self.open.is_empty()).then(|| self.open.into_bytes()));
    }

    /// Adds all of a group but the pending entries of its consumers.
    fn add_group(&mut self, name: &[u8], group: &Group) {
        self.note().begin(kind::GROUP).text(name).id(group.last_id).optional(group.entries_read);
        for consumer in group.consumers() {
            let note = self.note().begin(kind::CONSUMER).text(name).text(consumer.name());
            note.number(consumer.seen_ms as u64).optional(consumer.active_ms);
        }
        for id in group.nacked() {
            let deliveries = group.pending(id).map_or(0, |pending| pending.deliveries);
            self.note().begin(kind::NACKED).text(name).id(id).number(deliveries as u64);
        }
    }

    fn add_pending<'g>(
        &mut self,
        name: &[u8],
        group: &Group,
        all: impl Iterator<Item = (StreamId, &'g Pending)>,
    ) {
        let mut by_consumer = BTreeMap::<_, Vec<_>>::new();
        for (id, pending) in all.filter(|(_, pending)| !pending.is_nacked()) {
            by_consumer.entry(group.consumer_name(pending)).or_default().push((id, pending));
        }
        for (consumer, some) in by_consumer {
            let note = self.note().begin(kind::PENDING).text(name).text(consumer).number(some.len() as u64);
            for (id, pending) in some {
                note.id(id).number(pending.delivered_ms as u64).number(pending.deliveries as u64);
            }
        }
    }
}
