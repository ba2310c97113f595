//! What the commands of streams call to reach a stream, which is the value of a key or the feed.

use seawall_base::protocol::reply::Reply;
use seawall_data::keyspace::Key;
use seawall_data::types::stream::{Entry, Keep, Log, Stream, StreamId};

use super::contents::Contents;
use super::entry::NAME;
use super::hooks::write;
use super::record::TEXT_BYTES_MAX;
use super::state::Feed;
use super::view::{Rules, View};
use crate::activity::Activity;
use crate::roles::regions::state::is_primary;
use crate::{Call, Engine, Failure, Routes};

const ONLY_SERVER_WRITES: Failure = Failure::fixed(
    "ERR Only the server writes the change feed. Use XACK, or XTRIM to drop its oldest entries",
);
const NOT_BEGUN: Failure =
    Failure::fixed("ERR The change feed begins when all members of this group are upgraded");
const LONG_NAME: Failure =
    Failure::fixed("ERR An argument of a command for the change feed can have at most 262144 bytes");

/// A stream, and how this client reads it.
type Found<'c> = Option<(&'c Stream, View<'c>)>;

#[doc(hidden)]
impl<'a> Call<'a> {
    /// Whether a command of streams means the feed by this key. Without a feed, its name is that of an ordinary key.
    #[inline(always)]
    pub fn is_feed(&self, key: &[u8]) -> bool {
        self.engine.feed.is_used && key == NAME && self.has_feed()
    }

    fn has_feed(&self) -> bool {
        !self.engine.feed.is_absent() || is_primary(self.engine) && self.engine.config.feed.rules.has_keys()
    }

    /// [`Call::is_feed`] that prepares the feed for the command. That may delete it, if `change-feed` is `off`. Replicas
    /// must hear of that before a write of the ordinary key.
    #[inline(always)]
    pub fn opens_feed(&mut self, key: &Key<'_>) -> Result<bool, Failure> {
        Ok(self.is_feed(key.bytes) && self.open_feed().map(|()| self.has_feed())?)
    }

    /// Fails for the feed. It is for the commands that add or delete single entries.
    #[inline(always)]
    pub fn check_not_feed(&mut self, key: &Key<'_>) -> Result<(), Failure> {
        if self.opens_feed(key)? { Err(ONLY_SERVER_WRITES) } else { Ok(()) }
    }

    /// [`Call::read_as`] for a stream that may be the feed.
    #[inline]
    pub fn read_stream(&mut self, key: &Key<'_>) -> Result<(Found<'_>, &mut Reply<'a>), Failure> {
        if !self.opens_feed(key)? {
            let (stream, reply) = self.read_as::<Stream>(key)?;
            return Ok((stream.map(|stream| (stream, View::default())), reply));
        }
        let Engine { feed, accounts, sessions, .. } = &*self.engine;
        let account = Some(&accounts[sessions[self.client].shown_user()]).filter(|it| !it.is_unrestricted);
        let found = feed.stored.as_deref().map(|Contents { stream, dropped_id, moved, .. }| {
            (stream, View(Some(Rules { account, dropped_id: *dropped_id, moved, first_hidden: None })))
        });
        Ok((found, &mut self.reply))
    }

    /// Prepares the feed for a command. A primary first writes what is due, as it would remove an expired key.
    #[cold]
    fn open_feed(&mut self) -> Result<(), Failure> {
        if self.is_applying() {
            return Ok(());
        } else if self.request.iter().any(|word| word.len() > TEXT_BYTES_MAX) {
            return Err(LONG_NAME);
        } else if self.is_write() && self.engine.replication.is_replica() {
            // A writable replica would no longer be able to apply the primary's commands for the same group.
            return Err(crate::request::gates::READ_ONLY);
        }
        let db = self.db_index();
        if !self.engine.feed.waiting_databases.contains(&db) {
            self.engine.feed.waiting_databases.push(db);
        }
        let may_write = self.is_write() || self.engine.may_run(Activity::LazyExpiry, self.now.mono);
        if may_write && is_primary(self.engine) {
            let slots = self.engine.feed.sent.as_ref().and(self.engine.routes()).map(Routes::slots).cloned();
            write(self.engine, self.now, |writer| writer.hide_sent(slots.as_ref())).ok_or(NOT_BEGUN)?;
        }
        Ok(())
    }

    /// XTRIM for the feed, after [`Call::opens_feed`]. Returns the number of dropped entries.
    pub fn trim_feed(&mut self, keep: Keep) -> usize {
        self.propagate_nothing();
        let len = |feed: &Feed| feed.stored.as_ref().map_or(0, |stored| stored.stream.log().len());
        let before = len(&self.engine.feed);
        if let Some(id) = self.engine.feed.stored.as_ref().and_then(|it| last_dropped(it.stream.log(), keep))
        {
            write(self.engine, self.now, |writer| writer.drop_through(id));
        }
        let count = before - len(&self.engine.feed);
        self.engine.changes += count as u64;
        count
    }

    /// Must be called when CONFIG SET has changed `change-feed`. With `writes_now`, a primary stores the new
    /// rules at once. Otherwise it does with its next write, since the command may still fail.
    pub fn update_feed(&mut self, writes_now: bool) {
        self.engine.feed.is_used |= self.engine.config.feed.rules.has_keys();
        self.engine.fail_export("'change-feed' has changed at the source");
        let may_write = writes_now && self.engine.may_run(Activity::LazyExpiry, self.now.mono);
        if may_write && self.engine.feed.is_used && is_primary(self.engine) {
            write(self.engine, self.now, |_| ());
        }
    }
}

/// The ID of the last entry that a trimming drops. `None` if it drops none.
fn last_dropped(log: &Log, keep: Keep) -> Option<StreamId> {
    let mut last = None;
    let mut note = |entry: &Entry<'_>| {
        last = Some(entry.id);
        true
    };
    match keep {
        Keep::From(first) => log.visit_back_while(StreamId::MIN..=first.prev()?, 1, &mut note),
        Keep::Newest(kept) => {
            let (start, count) = skip_whole_nodes(log, (log.len() as u64).saturating_sub(kept) as usize)?;
            log.visit_while(start..=StreamId::MAX, count, &mut note)
        }
    };
    last
}

/// The first ID of the node that has the last of the oldest `count` entries, and how many of them that node has.
fn skip_whole_nodes(log: &Log, mut count: usize) -> Option<(StreamId, usize)> {
    let node = log.nodes().find(|node| {
        let is_last = count <= node.live();
        count -= if is_last { 0 } else { node.live() };
        is_last
    })?;
    Some((node.base, count))
}
