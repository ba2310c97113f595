//! What one reader sees of a stream. Of an ordinary stream that is all. Of the feed it is less, and two kinds of marker:
//!
//! - `gap` stands for entries that the reader has missed. Dropped entries read as that.
//! - `skipped` stands for entries that are hidden from the reader. It gives the reader a position behind them, and bounds
//!   the work of one read.

use std::cell::Cell;
use std::ops::RangeInclusive;

use seawall_base::{injected, sometimes, tuned};
use seawall_data::types::stream::{Entry, Log, StreamId};

use super::contents::{Moved, has_moved};
use super::entry::{EVENT, GAP, NODE_LIMITS, is_tagged, with_key};
use crate::access::Account;

/// A reader gets the marker `skipped` in place of the last of this many hidden entries in a row.
const HIDDEN_MAX: usize = 256;
const SKIPPED: &str = "skipped";
const FIRST_ID: StreamId = StreamId { ms: 0, seq: 1 };

pub(super) fn hidden_max() -> usize {
    tuned!(HIDDEN_MAX, 2..=8)
}

/// What a reader of the feed is spared, or told.
#[derive(Clone, Copy)]
pub(super) struct Rules<'a> {
    /// The reader's user. `None` if it may read all keys.
    pub account: Option<&'a Account>,
    pub dropped_id: StreamId,
    pub moved: &'a [Moved],
    /// Gets the ID of the first entry that a read passes because the user may not see it.
    pub first_hidden: Option<&'a Cell<Option<StreamId>>>,
}

/// Reads the entries of a stream for one client. Its methods are those of [`Log`].
#[derive(Clone, Copy, Default)]
pub struct View<'a>(pub(super) Option<Rules<'a>>);

impl View<'_> {
    /// Whether the stream is the feed.
    #[inline]
    pub fn is_of_feed(&self) -> bool {
        self.0.is_some()
    }

    /// Shows the first `count` entries of a range, until `each` returns false. Returns how many it has shown.
    #[inline]
    pub fn visit_while(
        &self,
        log: &Log,
        ids: RangeInclusive<StreamId>,
        count: usize,
        mut each: impl FnMut(&Entry<'_>) -> bool,
    ) -> usize {
        self.pass_while(log, ids, count, |_, entry| entry.is_none_or(&mut each))
    }

    /// [`View::visit_while`] that also passes the IDs of hidden entries, for a consumer group that moves past them.
    #[inline]
    pub fn pass_while(
        &self,
        log: &Log,
        ids: RangeInclusive<StreamId>,
        count: usize,
        mut each: impl FnMut(StreamId, Option<&Entry<'_>>) -> bool,
    ) -> usize {
        match &self.0 {
            None => log.visit_while(ids, count, |entry| each(entry.id, Some(entry))),
            Some(rules) => Walk::new(rules, count, &mut each).forward(log, ids),
        }
    }

    /// [`View::visit_while`] from the end of the range.
    #[inline]
    pub fn visit_back_while(
        &self,
        log: &Log,
        ids: RangeInclusive<StreamId>,
        count: usize,
        mut each: impl FnMut(&Entry<'_>) -> bool,
    ) -> usize {
        match &self.0 {
            None => log.visit_back_while(ids, count, each),
            Some(rules) => Walk::new(rules, count, &mut |_, it| it.is_none_or(&mut each)).backward(log, ids),
        }
    }

    /// Shows the entry with this ID. `None` if there is none. It is for pending entries, which their reader keeps also
    /// when their slot has moved.
    #[inline]
    pub fn with_entry<R>(&self, log: &Log, id: StreamId, look: impl FnOnce(&Entry<'_>) -> R) -> Option<R> {
        match &self.0 {
            Some(rules) if rules.is_dropped(id) => with_marker(GAP, id, look),
            Some(rules) if log.with_entry(id, |entry| rules.is_forbidden(entry))? => {
                with_marker(SKIPPED, id, look)
            }
            _ => log.with_entry(id, look),
        }
    }

    /// Whether [`View::with_entry`] shows an entry.
    pub fn contains(&self, log: &Log, id: StreamId) -> bool {
        self.0.is_some_and(|rules| rules.is_dropped(id)) || log.contains(id)
    }
}

impl Rules<'_> {
    fn is_dropped(&self, id: StreamId) -> bool {
        !id.is_zero() && id <= self.dropped_id
    }

    fn is_forbidden(&self, entry: &Entry<'_>) -> bool {
        self.account
            .is_some_and(|account| with_key(entry, |db, key| account.reads_key_in(db, key)) == Some(false))
    }

    /// The ID of the marker `gap` for a reader that begins at `start`, if it has missed entries.
    fn gap_before(&self, log: &Log, start: StreamId) -> Option<StreamId> {
        if self.is_dropped(start.max(FIRST_ID)) {
            return (!injected!("feed-hides-gap")).then_some(self.dropped_id);
        }
        // A reader that continues behind an entry which this feed has never had comes from another primary.
        let last_seen = start.prev().filter(|id| is_tagged(*id) && *id > self.dropped_id)?;
        if log.contains(last_seen) || log.contains(start) {
            return None;
        }
        let mut before = self.dropped_id.max(FIRST_ID);
        log.visit_back_while(StreamId::MIN..=last_seen, 1, |entry| {
            before = entry.id;
            false
        });
        Some(before)
    }
}

fn with_marker<R>(event: &str, id: StreamId, look: impl FnOnce(&Entry<'_>) -> R) -> Option<R> {
    let mut log = Log::default();
    log.append(id, [EVENT, event.as_bytes()].into_iter(), NODE_LIMITS);
    log.with_entry(id, look)
}

type Each<'e> = dyn FnMut(StreamId, Option<&Entry<'_>>) -> bool + 'e;

/// One read of a range of the feed.
struct Walk<'w> {
    rules: &'w Rules<'w>,
    each: &'w mut Each<'w>,
    count: usize,
    shown: usize,
    hidden_in_a_row: usize,
    /// False once the reader has all that it wants.
    goes_on: bool,
}

impl<'w> Walk<'w> {
    fn new(rules: &'w Rules<'w>, count: usize, each: &'w mut Each<'w>) -> Walk<'w> {
        Walk { rules, each, count, shown: 0, hidden_in_a_row: 0, goes_on: count > 0 }
    }

    fn forward(mut self, log: &Log, ids: RangeInclusive<StreamId>) -> usize {
        self.show_gap(self.rules.gap_before(log, *ids.start()), &ids);
        if self.goes_on {
            log.visit_while(ids, usize::MAX, |entry| self.pass(entry));
        }
        self.shown
    }

    fn backward(mut self, log: &Log, ids: RangeInclusive<StreamId>) -> usize {
        if self.goes_on {
            log.visit_back_while(ids.clone(), usize::MAX, |entry| self.pass(entry));
        }
        let has_gap = self.rules.is_dropped(FIRST_ID.max(*ids.start()));
        self.show_gap(has_gap.then_some(self.rules.dropped_id), &ids);
        self.shown
    }

    fn show_gap(&mut self, id: Option<StreamId>, ids: &RangeInclusive<StreamId>) {
        let id =
            id.map(|id| id.min(*ids.end())).filter(|id| self.goes_on && !ids.is_empty() && !id.is_zero());
        if let Some(id) = id {
            sometimes!("feed: a reader gets a gap");
            with_marker(GAP, id, |marker| self.show(marker));
        }
    }

    /// Shows or skips an entry. False if the read ends with it.
    fn pass(&mut self, entry: &Entry<'_>) -> bool {
        let is_forbidden = self.rules.is_forbidden(entry);
        if let Some(first) = self.rules.first_hidden.filter(|it| is_forbidden && it.get().is_none()) {
            first.set(Some(entry.id));
        }
        if !is_forbidden && !has_moved(self.rules.moved, entry) {
            self.show(entry);
        } else if self.hidden_in_a_row + 1 >= hidden_max() {
            with_marker(SKIPPED, entry.id, |marker| self.show(marker));
        } else {
            self.hidden_in_a_row += 1;
            self.goes_on = (self.each)(entry.id, None);
        }
        self.goes_on
    }

    fn show(&mut self, entry: &Entry<'_>) {
        (self.shown, self.hidden_in_a_row) = (self.shown + 1, 0);
        self.goes_on = (self.each)(entry.id, Some(entry)) && self.shown < self.count;
    }
}
