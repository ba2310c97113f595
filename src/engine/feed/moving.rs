//! Entries that move with their slots.
//!
//! The source sends the entries of the slots that a consumer group has not acknowledged, and the target adds them to its
//! own feed at once. So when a reader gets a key's first change at the target, it has had all earlier ones from one feed
//! or the other. That holds whatever becomes of the migration, since each feed has a key's changes in their order.
//!
//! The source hides those entries when it has lost the slots. If it fails before that, readers only get them twice.

use seawall_base::protocol::request::Request;
use seawall_base::time::Now;
use seawall_base::{injected, sometimes, tuned};
use seawall_config::FeedRules;
use seawall_data::keyspace::hash_slot;
use seawall_data::types::stream::{Entry, IdText, StreamId};
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::slots_text;

use super::contents::{Contents, Moved, has_moved};
use super::entry::{EVENT, GAP, ORIGIN, with_key};
use super::hooks::write;
use super::record::{Note, Reader, kind};
use super::state::Feed;
use super::writing::Writer;
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;

/// The command by which the target gets a note. It is in no command table, so a version without the feed fails the import.
pub(crate) const IMPORT: &[u8] = b"FEED.IMPORT";
/// Before the freeze, a backlog is sent in slices of this many entries, and those that were added since the last.
const SLICE_ENTRIES: usize = 8192;

const OTHER_RULES: &str = "The target has another 'change-feed' than the source. Make them equal first";
const OLDER_MEMBER: &str = "The source has a change feed, and a member of the target is too old for that";
const DAMAGED: &str = "The source has sent a record of the change feed that this version cannot read";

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

/// Brings the feed up to date before an export, whose entries will replace those of the last one as `sent`.
pub(crate) fn before_export(engine: &mut Engine, now: Now) {
    if engine.feed.is_on(&engine.config.feed) && engine.may_run(Activity::LazyExpiry, now.mono) {
        let slots = engine.routes().map(|routes| routes.slots().clone());
        in_own_batch(engine, |engine| _ = write(engine, now, |writer| writer.hide_sent(slots.as_ref())));
    }
    engine.feed.sent = None;
}

/// Applies a command [`IMPORT`] of the source. After an error the job must end.
pub(crate) fn import(engine: &mut Engine, request: Request<'_>, now: Now) -> Result<(), &'static str> {
    let mut result = Err(OLDER_MEMBER);
    in_own_batch(engine, |engine| {
        result =
            write(engine, now, |writer| writer.import(request.get(1).unwrap_or_default())).unwrap_or(result);
    });
    result
}

impl Writer<'_> {
    /// Hides the entries that the last export has sent, if this shard, which has these slots, has lost theirs.
    pub(super) fn hide_sent(&mut self, owned: Option<&SlotSet>) {
        let is_lost = |sent: &mut Moved| owned.is_some_and(|owned| !owned.overlaps(&sent.slots));
        if let Some(Moved { slots, ids }) =
            self.feed.sent.take_if(is_lost).filter(|_| self.feed.stored.is_some())
        {
            sometimes!("feed: moved entries are hidden");
            self.note()
                .begin(kind::MOVED)
                .text(slots_text(&slots).as_bytes())
                .id(*ids.start())
                .id(*ids.end());
        }
    }

    fn import(&mut self, note: &[u8]) -> Result<(), &'static str> {
        let mut reader = Reader::new(note).ok_or(DAMAGED)?;
        while let Some(letter) = reader.kind() {
            match letter {
                kind::RULES => self.import_rules(reader.text().ok_or(DAMAGED)?)?,
                _ if self.feed.stored.is_none() => return Err(OTHER_RULES),
                _ => self.import_record(letter, &mut reader).ok_or(DAMAGED)?,
            }
        }
        Ok(())
    }

    /// A target without a feed begins one, unless its parameter says `off`.
    fn import_rules(&mut self, text: &[u8]) -> Result<(), &'static str> {
        match &self.feed.stored {
            Some(stored) if stored.rules.text() == text => {}
            None if self.settings.rules.is_unset() => {
                self.set_rules(&FeedRules::parse(text).filter(FeedRules::has_keys).ok_or(DAMAGED)?);
            }
            _ => return Err(OTHER_RULES),
        }
        Ok(())
    }

    fn import_record(&mut self, letter: u8, reader: &mut Reader<'_>) -> Option<()> {
        match letter {
            kind::GROUP => {
                let name = reader.text()?;
                if self.feed.stored.as_ref()?.stream.groups().get(name).is_none() {
                    self.note().begin(kind::GROUP).text(name).id(StreamId::MIN).optional(None);
                }
            }
            kind::ENTRY => reader.entry().map(|(id, words)| self.import_entry(id, words.as_slice()))?,
            kind::FIGURES => self.continue_after(reader.id()?)?,
            _ => return None,
        }
        Some(())
    }

    fn import_entry(&mut self, id: StreamId, words: &[&[u8]]) {
        sometimes!("feed: an entry is imported");
        let has_origin = words.iter().step_by(2).any(|name| *name == ORIGIN);
        match has_origin || words.len() == 2 {
            true => self.add(words),
            false => self.add(&[words, &[ORIGIN, id.text(&mut IdText::default())]].concat()),
        }
    }

    /// Makes the IDs of later entries greater than the source's, so that those of one key rise across shards.
    fn continue_after(&mut self, source_id: StreamId) -> Option<()> {
        self.commit();
        if source_id > self.last_id {
            let added = self.feed.stored.as_ref()?.stream.log().figures().entries_added;
            self.last_id = StreamId { ms: source_id.ms.checked_add(1)?, seq: 0 };
            self.feed.note.begin(kind::FIGURES).id(self.last_id).number(added);
        }
        Some(())
    }
}
