//! The feed in snapshots.
//!
//! A snapshot shows the moment when it began. The consumer groups are written down then. The entries are read in slices
//! later, which is right since entries never change: new ones are left out, and old ones are read before they are dropped.

use std::collections::VecDeque;
use std::mem::take;

use seawall_base::sometimes;
use seawall_data::types::stream::{Consumer, Group, StreamId};
use seawall_ha::shard::slots_text;

use super::contents::Contents;
use super::record::{Note, kind};

/// The most pending entries in one record.
const PENDING_PER_RECORD: usize = 256;

/// What a snapshot still lacks of the feed, in the order of these fields.
#[derive(Debug)]
pub(super) struct Unsaved {
    /// Notes that are ready.
    ready: VecDeque<Vec<u8>>,
    /// The first of the entries that have not been read. `None` if all have been.
    next_id: Option<StreamId>,
    last_id: StreamId,
    /// The notes that follow the entries.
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
            closing: Closing::of(stored),
        }
    }

    pub fn next_note(&mut self, stored: Option<&Contents>) -> Option<Vec<u8>> {
        if let Some(stored) = stored.filter(|_| self.ready.is_empty()) {
            self.read_entries(stored);
        }
        self.ready.pop_front().or_else(|| self.closing.pop_front())
    }

    /// Must be called before the entries up to an ID are dropped.
    pub fn keep_through(&mut self, stored: &Contents, id: StreamId) {
        while self.next_id.is_some_and(|next_id| next_id <= id) {
            sometimes!("feed: a snapshot keeps dropped entries");
            self.read_entries(stored);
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
}

/// Collects the records that follow the entries.
#[derive(Default)]
struct Closing {
    notes: VecDeque<Vec<u8>>,
    open: Note,
}

impl Closing {
    fn of(stored: &Contents) -> VecDeque<Vec<u8>> {
        let mut closing = Closing::default();
        closing.begin(kind::FIGURES).id(stored.last_id()).number(stored.stream.log().figures().entries_added);
        for moved in &stored.moved {
            let slots = slots_text(&moved.slots);
            closing.begin(kind::MOVED).text(slots.as_bytes()).id(*moved.ids.start()).id(*moved.ids.end());
        }
        stored.stream.groups().iter().for_each(|(name, group)| closing.add_group(name, group));
        closing.notes.push_back(closing.open.into_bytes());
        closing.notes
    }

    fn begin(&mut self, letter: u8) -> &mut Note {
        if self.open.is_full() {
            self.notes.push_back(take(&mut self.open).into_bytes());
        }
        self.open.begin(letter)
    }

    fn add_group(&mut self, name: &[u8], group: &Group) {
        self.begin(kind::GROUP).text(name).id(group.last_id).optional(group.entries_read);
        group.consumers().for_each(|consumer| self.add_consumer(name, group, consumer));
        for id in group.nacked() {
            let deliveries = group.pending(id).map_or(0, |pending| pending.deliveries);
            self.begin(kind::NACKED).text(name).id(id).number(deliveries as u64);
        }
    }

    fn add_consumer(&mut self, group_name: &[u8], group: &Group, consumer: &Consumer) {
        let note = self.begin(kind::CONSUMER).text(group_name).text(consumer.name());
        note.number(consumer.seen_ms as u64).optional(consumer.active_ms);
        let all = consumer.pending_from(StreamId::MIN).filter_map(|id| Some((id, group.pending(id)?)));
        for some in Vec::from_iter(all).chunks(PENDING_PER_RECORD) {
            let note =
                self.begin(kind::PENDING).text(group_name).text(consumer.name()).number(some.len() as u64);
            for (id, pending) in some {
                note.id(*id).number(pending.delivered_ms as u64).number(pending.deliveries as u64);
            }
        }
    }
}
