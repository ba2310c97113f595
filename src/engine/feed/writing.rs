//! Makes the feed's records at a primary.
//!
//! A primary writes nothing when it starts or is promoted, since its offset would then differ from that of the nodes which
//! it may have to follow. It brings the feed up to date before its first write, or the first command for the feed.

use std::mem::take;

use rand_chacha::ChaCha8Rng;
use rand_core::Rng;
use seawall_base::sometimes;
use seawall_config::{FeedPolicy, FeedRules, FeedSettings};
use seawall_data::types::stream::StreamId;
use seawall_ha::replication::ReplicationId;
use tracing::{info, warn};

use super::entry::{DB, EVENT, FIELD, GAP, KEY, Tag};
use super::queue::Subject;
use super::record::{Note, TEXT_BYTES_MAX, kind};
use super::state::Feed;
use crate::durability::effects::{Audience, Effects};

/// The feed of a primary, with the parts of the engine that writing to it needs. [`Writer::finish`] must be called last.
pub(super) struct Writer<'a> {
    pub feed: &'a mut Feed,
    pub settings: &'a FeedSettings,
    pub effects: &'a mut Effects,
    pub random: &'a mut ChaCha8Rng,
    /// The Raft group of this primary, if a failover within it keeps all writes that readers have heard of.
    pub group: Option<ReplicationId>,
    /// The ID of the last entry, which may still be in the open note.
    pub last_id: StreamId,
}

impl Writer<'_> {
    /// Makes the stored rules those of the parameter, and tells readers what they may have missed.
    pub fn update(&mut self) {
        let (wanted, stored) = (&self.settings.rules, self.feed.stored.as_deref());
        let is_outdated = !wanted.is_unset() && stored.is_none_or(|it| it.rules.text() != wanted.text());
        if !is_outdated || stored.is_some() && wanted.has_keys() {
            self.announce_new_primary();
        }
        match (is_outdated, wanted.has_keys()) {
            (true, true) => self.set_rules(wanted),
            (true, false) if self.feed.stored.is_some() => self.delete(),
            _ => {}
        }
    }

    /// Stores which group writes the feed. True if that was another one. No note may be open.
    fn record_writer(&mut self) -> bool {
        let own = self.group.map(|id| id.to_string()).unwrap_or_default();
        let is_new = self.feed.stored.as_ref().is_some_and(|stored| stored.writer != own.as_bytes());
        if is_new {
            apply_and_propagate(
                self.feed,
                self.effects,
                Note::of_optional().begin(kind::WRITER).text(own.as_bytes()),
            );
        }
        is_new
    }

    /// A failover or a crash may have undone writes whose entries a reader has already got. So may a restore and GROUP
    /// FORCE, after which a group has a new ID.
    fn announce_new_primary(&mut self) {
        if self.feed.stored.is_none() || self.feed.tag.is_some() {
            return;
        }
        self.tag();
        let is_other_writer = self.record_writer();
        if self.group.is_none() || is_other_writer {
            sometimes!("feed: a new primary adds its marker");
            self.add_marker(if self.feed.has_changed_role { "failover" } else { "restart" });
        }
    }

    /// Begins the feed, or replaces its rules. Earlier changes of the keys that they name have no entries.
    pub fn set_rules(&mut self, rules: &FeedRules) {
        info!("The change feed now has the rules '{}'.", rules.text().escape_ascii());
        self.feed.note.begin(kind::RULES).text(rules.text());
        self.add_marker("start");
        self.commit();
        self.record_writer();
    }

    fn delete(&mut self) {
        info!("The change feed is deleted, since 'change-feed' is off.");
        self.feed.note.begin(kind::DELETE);
        self.commit();
    }

    fn tag(&mut self) -> Tag {
        *self.feed.tag.get_or_insert_with(|| Tag::draw(self.random.next_u64()))
    }

    /// Turns the events of the batch into entries.
    pub fn add_queued(&mut self) {
        if self.feed.queue.is_empty() {
            return;
        }
        let mut queue = take(&mut self.feed.queue);
        queue.drain(|db, event, subject| {
            let is_of_key = matches!(subject, Subject::Key(_) | Subject::Field(..));
            if self.feed.stored.as_ref().is_some_and(|it| !is_of_key || it.rules.wants_event(event)) {
                self.add_event(db, event.as_bytes(), subject);
            }
        });
        self.feed.queue = queue;
    }

    fn add_event(&mut self, db: usize, event: &[u8], subject: Subject<'_>) {
        let (mut digits, mut other_digits) = (itoa::Buffer::new(), itoa::Buffer::new());
        let db = digits.format(db).as_bytes();
        match subject {
            Subject::Key(key) => self.add(&[EVENT, event, DB, db, KEY, key]),
            Subject::Field(key, field) => self.add(&[EVENT, event, DB, db, KEY, key, FIELD, field]),
            Subject::Database => self.add(&[EVENT, event, DB, db]),
            Subject::Databases(other) => {
                self.add(&[EVENT, event, DB, db, b"other", other_digits.format(other).as_bytes()]);
            }
        }
    }

    pub fn add_marker(&mut self, event: &str) {
        self.add(&[EVENT, event.as_bytes()]);
    }

    /// Adds an entry. One that is too long for a note becomes a gap.
    pub fn add(&mut self, words: &[&[u8]]) {
        if words.iter().any(|word| word.len() > TEXT_BYTES_MAX) {
            return self.add_marker(GAP);
        }
        self.last_id = self.tag().next_id(self.last_id, self.feed.now_ms);
        self.feed.note.entry(self.last_id, words);
        if self.feed.note.is_full() {
            self.commit();
        }
    }

    /// The note to which further records can be added.
    pub fn note(&mut self) -> &mut Note {
        &mut self.feed.note
    }

    /// Applies and propagates the open note.
    pub fn commit(&mut self) {
        if self.feed.note.is_empty() {
            return;
        }
        let mut note = self.feed.note.take();
        apply_and_propagate(self.feed, self.effects, &note);
        note.clear();
        self.feed.note = note;
    }

    /// Drops the entries up to an ID.
    pub fn drop_through(&mut self, id: StreamId) {
        let acknowledged_id = self.feed.stored.as_ref().and_then(|stored| stored.acknowledged_id());
        let is_gap = acknowledged_id.is_some_and(|acknowledged_id| acknowledged_id < id);
        self.feed.gaps += u64::from(is_gap);
        if is_gap && self.feed.is_warning_due() {
            warn!("The change feed drops entries that a consumer group has not acknowledged.");
        }
        self.feed.note.begin(kind::DROP).id(id);
        self.commit();
    }

    /// Commits what is open, and drops the oldest entries as far as the limit demands and the policy allows.
    pub fn finish(&mut self) {
        self.commit();
        let max_bytes = self.settings.max_bytes;
        let is_beyond_limit = |bytes: usize| bytes as u64 > max_bytes;
        let Some(stored) = self.feed.stored.as_ref().filter(|it| is_beyond_limit(it.counted_bytes())) else {
            return;
        };
        let most = match self.settings.policy {
            FeedPolicy::DropOldest => StreamId::MAX,
            FeedPolicy::RefuseWrites => stored.acknowledged_id().unwrap_or_default(),
        };
        if let Some(id) = stored.excess(max_bytes, most) {
            self.drop_through(id);
        }
        if self.feed.is_full(self.settings) && self.feed.is_warning_due() {
            warn!(
                "The change feed is full, so writes of its keys are refused until its entries are acknowledged."
            );
        }
    }
}

/// Applies a primary's note, and propagates it whatever `redis.set_repl` says.
pub(super) fn apply_and_propagate(feed: &mut Feed, effects: &mut Effects, note: &Note) {
    let is_applied = feed.apply(note.bytes()).is_some();
    debug_assert!(is_applied, "a primary writes only records that fit its feed");
    let audience = effects.replace_audience(Audience::ALL);
    effects.push(effects.selected().unwrap_or(0), &[b"PING", note.bytes()]);
    effects.set_audience(audience);
}
