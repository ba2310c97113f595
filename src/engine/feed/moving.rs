//! Entries that move with their slots.
//!
//! The source sends the entries of the slots that a consumer group has not acknowledged, and the target adds them to its
//! own feed at once. So when a reader gets a key's first change at the target, it has had all earlier ones from one feed
//! or the other. That holds whatever becomes of the migration, since each feed has a key's changes in their order.
//!
//! The source hides those entries when it has lost the slots. If it fails before that, readers only get them twice.

use seawall_base::protocol::request::Request;
use seawall_base::sometimes;
use seawall_base::time::Now;
use seawall_config::FeedRules;
use seawall_data::types::stream::{IdText, StreamId};
use seawall_ha::cluster::SlotSet;
use seawall_ha::shard::slots_text;

use super::contents::Moved;
use super::entry::ORIGIN;
use super::hooks::write;
use super::record::{Reader, kind};
use super::writing::Writer;
use crate::Engine;
use crate::activity::Activity;
use crate::changes::batch::in_own_batch;

/// The command by which the target gets a note. It is in no command table, so a version without the feed fails the import.
pub(crate) const IMPORT: &[u8] = b"FEED.IMPORT";

const OTHER_RULES: &str = "The target has another 'change-feed' than the source. Make them equal first";
const OLDER_MEMBER: &str = "The source has a change feed, and a member of the target is too old for that";
const DAMAGED: &str = "The source has sent a record of the change feed that this version cannot read";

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
