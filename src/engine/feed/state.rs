//! All that the engine keeps for the feed.

use seawall_base::{injected, sometimes};
use seawall_config::{FeedPolicy, FeedRules, FeedSettings};
use seawall_data::types::stream::{Stream, StreamId};

use super::contents::{Contents, Moved};
use super::entry::Tag;
use super::queue::Queue;
use super::record::{Note, Reader, kind};
use super::saving::Unsaved;
use super::view::{Rules, View};

const WARNING_INTERVAL_MS: u64 = 60_000;

/// The change feed of a server.
#[derive(Debug, Default)]
pub struct Feed {
    /// Whether the parameter or the data have ever asked for a feed. Until then it costs a write only this test.
    pub(crate) is_used: bool,
    pub(super) stored: Option<Box<Contents>>,
    /// Present while data are loaded beside the present ones. It then holds the feed that they have.
    incoming: Option<Option<Box<Contents>>>,
    /// What the snapshot under way still lacks.
    pub(super) unsaved: Option<Box<Unsaved>>,
    pub(super) queue: Queue,
    /// The note that a primary is writing. It is kept for its memory.
    pub(super) note: Note,
    /// That of this primary. `None` until it first writes to the feed after a load or a change of its role.
    pub(super) tag: Option<Tag>,
    /// Whether this node has changed its role since it loaded its data.
    pub(super) has_changed_role: bool,
    /// The latest time of a batch, for those that have none.
    pub(super) now_ms: i64,
    /// The entries that the last export has sent. They are hidden once this shard has lost their slots.
    pub(super) sent: Option<Moved>,
    /// The databases in which readers have waited. The feed has the same name in each.
    pub(super) waiting_databases: Vec<usize>,
    /// The number of entries that had been added when all blocked readers were last served.
    pub(super) added_at_wake: u64,
    /// How often entries were dropped that a consumer group had not acknowledged.
    pub(super) gaps: u64,
    /// When the log last said that the feed is at its limit.
    warned_ms: Option<i64>,
}

/// What INFO shows of a feed.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Figures {
    /// The entries that the feed has.
    pub entries: usize,
    /// The memory of the entries and the consumer groups that counts for the limit.
    pub bytes: usize,
    /// The most entries that one consumer group has not read, or not acknowledged.
    pub unacknowledged: usize,
    /// How often entries were dropped that a consumer group had not acknowledged.
    pub gaps: u64,
    /// Whether writes are refused.
    pub is_full: bool,
}

impl Feed {
    pub(crate) fn new(settings: &FeedSettings) -> Feed {
        Feed { is_used: settings.rules.has_keys(), ..Feed::default() }
    }

    /// The stream, and how a reader with all rights sees it. It is for the simulator.
    pub fn inspect(&self) -> Option<(&Stream, View<'_>)> {
        let Contents { stream, dropped_id, moved, .. } = self.stored.as_deref()?;
        Some((
            stream,
            View(Some(Rules { account: None, dropped_id: *dropped_id, moved, first_hidden: None })),
        ))
    }

    /// The notes that make this feed, as a snapshot has them. It is for the simulator.
    pub fn notes(&self) -> impl Iterator<Item = Vec<u8>> {
        let stored = self.stored.as_deref();
        let mut unsaved = stored.map(Unsaved::of);
        std::iter::from_fn(move || unsaved.as_mut()?.next_note(stored))
    }

    /// The rules that the data have, as text.
    pub(crate) fn stored_rules(&self) -> Option<String> {
        self.stored.as_ref().map(|stored| stored.rules.text().escape_ascii().to_string())
    }

    /// Whether the log may say again that the feed is at its limit. It then must.
    pub(super) fn is_warning_due(&mut self) -> bool {
        let is_due = self.warned_ms.is_none_or(|at_ms| self.now_ms.abs_diff(at_ms) >= WARNING_INTERVAL_MS);
        if is_due {
            self.warned_ms = Some(self.now_ms);
        }
        is_due
    }

    /// Whether the data have no feed.
    pub(crate) fn is_absent(&self) -> bool {
        self.stored.is_none()
    }

    /// The rules by which a primary records changes. `None` if it records none.
    pub(super) fn rules<'a>(&'a self, settings: &'a FeedSettings) -> Option<&'a FeedRules> {
        match &self.stored {
            Some(stored) if settings.rules.is_unset() => Some(&stored.rules),
            _ => Some(&settings.rules).filter(|rules| rules.has_keys()),
        }
    }

    /// Whether the data have a feed, or get one as soon as this node writes.
    pub(crate) fn is_on(&self, settings: &FeedSettings) -> bool {
        self.is_used && (self.stored.is_some() || settings.rules.has_keys())
    }

    /// Whether writes have to be refused, since the feed is beyond its limit and no entry may go.
    pub(super) fn is_full(&self, settings: &FeedSettings) -> bool {
        let Some(stored) = self.stored.as_ref().filter(|_| self.rules(settings).is_some()) else {
            return false;
        };
        settings.policy == FeedPolicy::RefuseWrites
            && stored.counted_bytes() as u64 > settings.max_bytes
            && stored.excess(settings.max_bytes, stored.acknowledged_id().unwrap_or_default()).is_none()
    }

    #[inline]
    pub(crate) fn memory_bytes(&self) -> usize {
        let both = [&self.stored, self.incoming.as_ref().unwrap_or(&None)];
        if self.is_used { both.into_iter().flatten().map(|it| it.stream.memory_bytes()).sum() } else { 0 }
    }

    /// The memory of the open batch's events.
    pub(crate) fn queued_bytes(&self) -> usize {
        self.queue.memory_bytes()
    }

    pub(crate) fn figures(&self, settings: &FeedSettings) -> Option<Figures> {
        let stored = self.stored.as_ref()?;
        let (log, groups) = (stored.stream.log(), stored.stream.groups().iter());
        let unread = |id, read| log.lag(id, read).map_or(log.len(), |lag| lag as usize);
        let unacknowledged =
            groups.map(|(_, it)| unread(it.last_id, it.entries_read) + it.pending_len()).max();
        Some(Figures {
            entries: log.len(),
            bytes: stored.counted_bytes(),
            unacknowledged: unacknowledged.unwrap_or(0),
            gaps: self.gaps,
            is_full: self.is_full(settings),
        })
    }

    /// Its part of the sum by which the members of a group find out that they differ. It is 0 without a feed.
    pub(crate) fn checksum(&self) -> u64 {
        let of_id = |id: StreamId| id.ms.rotate_left(32) ^ id.seq;
        self.stored.as_ref().map_or(0, |it| of_id(it.last_id()).wrapping_add(it.stream.log().len() as u64))
    }

    /// Applies the records of a note. `None` if one is malformed, or does not fit the feed.
    pub(super) fn apply(&mut self, note: &[u8]) -> Option<()> {
        self.is_used = true;
        apply(&mut self.stored, self.unsaved.as_deref_mut(), note)
    }

    /// Applies a note of an RDB file.
    pub(crate) fn load(&mut self, note: &[u8]) -> Result<(), String> {
        self.is_used = true;
        let applied = match &mut self.incoming {
            Some(incoming) => apply(incoming, None, note),
            None => self.apply(note),
        };
        applied.ok_or_else(|| "A record of the change feed is damaged, or is that of a later version".into())
    }

    pub(crate) fn begin_save(&mut self) {
        let stored = self.stored.as_ref().filter(|_| !injected!("snapshot-lacks-feed"));
        self.unsaved = stored.map(|stored| Box::new(Unsaved::of(stored)));
    }

    /// The next note for the snapshot under way.
    pub(crate) fn next_saved_note(&mut self) -> Option<Vec<u8>> {
        let note = self.unsaved.as_mut()?.next_note(self.stored.as_deref());
        self.unsaved.take_if(|_| note.is_none());
        note
    }

    /// Must be called before a command changes a consumer group.
    pub(super) fn before_group_changes(&mut self, name: &[u8]) {
        if let (Some(stored), Some(unsaved)) = (&self.stored, &mut self.unsaved) {
            unsaved.keep_group(stored, name, StreamId::MAX);
        }
    }

    pub(crate) fn end_save(&mut self) {
        self.unsaved = None;
    }

    /// Lets the next load be one beside the present feed.
    pub(crate) fn begin_beside(&mut self) {
        self.incoming = Some(None);
    }

    /// Makes the feed of an engine that is about to be dropped that of the load.
    pub(crate) fn load_from(&mut self, other: &mut Feed) {
        self.is_used |= other.is_used;
        self.incoming = Some(other.stored.take());
    }

    /// Drops the present feed, but not one that is being loaded beside it.
    pub(crate) fn clear(&mut self) {
        delete(&mut self.stored, self.unsaved.as_deref_mut());
        (self.tag, self.sent, self.has_changed_role) = (None, None, false);
    }

    pub(crate) fn forget_events(&mut self) {
        self.queue.clear();
    }

    pub(crate) fn adopt(&mut self) {
        self.stored = self.incoming.take().flatten();
    }

    pub(crate) fn give_up_load(&mut self) {
        self.incoming = None;
    }

    pub(crate) fn on_role_change(&mut self) {
        (self.tag, self.sent, self.has_changed_role) = (None, None, true);
    }
}

/// Applies the records of a note to a feed. `unsaved` is what a snapshot still needs of that feed.
fn apply(stored: &mut Option<Box<Contents>>, mut unsaved: Option<&mut Unsaved>, note: &[u8]) -> Option<()> {
    let mut reader = Reader::new(note)?;
    while let Some(letter) = reader.kind() {
        match letter {
            kind::RULES => {
                let rules = FeedRules::parse(reader.text()?).filter(FeedRules::has_keys)?;
                stored.get_or_insert_default().rules = rules;
            }
            kind::DELETE => delete(stored, unsaved.as_deref_mut()),
            kind::DROP => {
                let (stored, id) = (stored.as_mut()?, reader.id()?);
                unsaved.iter_mut().for_each(|unsaved| unsaved.keep_through(stored, id));
                stored.drop_through(id);
                sometimes!("feed: entries are dropped");
            }
            _ => stored.as_mut()?.apply(letter, &mut reader)?,
        }
    }
    Some(())
}

fn delete(stored: &mut Option<Box<Contents>>, unsaved: Option<&mut Unsaved>) {
    if let (Some(stored), Some(unsaved)) = (stored.take(), unsaved) {
        unsaved.keep_through(&stored, StreamId::MAX);
    }
}
