//! Finds the *late* entries of a group: those that arrived from another region when the group had passed their IDs.
//!
//! The entries of one share arrive in the order of their IDs. So a position has one ID for each share, up to which its
//! entries were there to be read, and the late ones lie between that ID and the group's last one.
//!
//! After XSETID has lowered the last ID, a writer can add entries below that ID. Their times tell that the group has not
//! seen them.

use std::collections::BTreeSet;

use seawall_base::injected;
use seawall_data::keyspace::{Database, Key};
use seawall_data::types::stream::{Log, StreamId};

use super::stream_of;
use crate::format::codec::Dot;
use crate::format::kind::PartKind;
use crate::format::stream::{Known, Position, Span, StreamElement};
use crate::store::Store;
use crate::store::stored::Stored;

impl Stored<'_> {
    /// The ID up to which some position of a group has delivered or skipped the entries of a span.
    pub(super) fn passed(self, positions: &[Position], span: Span, log: &Log) -> StreamId {
        let passed = positions.iter().map(|position| {
            let known = position.known.iter().find(|it| it.share == span.name);
            let shown = known.map_or(StreamId::MIN, |known| self.shown(*known, span, log));
            shown.max(position.skipped_id).min(position.last_id)
        });
        passed.max().unwrap_or_default()
    }

    /// The ID up to which the span has no entry that was added after the group has seen it.
    fn shown(self, known: Known, span: Span, log: &Log) -> StreamId {
        let Some(time) = known.time.filter(|time| *time < span.replaced_at) else { return known.id };
        let mut shown = known.id.min(span.last_id);
        log.visit_back_while(span.first_id..=shown, usize::MAX, |entry| {
            match self.time_in(span, entry.id) {
                Some(added_at) if added_at <= time => return false,
                Some(_) => shown = entry.id.prev().unwrap_or_default(),
                None => {}
            }
            true
        });
        shown
    }

    /// The time at which an entry was added, if it belongs to the span.
    fn time_in(self, span: Span, id: StreamId) -> Option<u64> {
        let dots = self.cells(&StreamElement::Entry(id).name()).map(|cell| cell.dot);
        let Dot { writer, time } = dots.max().unwrap_or(self.base);
        (writer == span.writer && time <= span.until).then_some(time)
    }
}

impl Store {
    /// The ID up to which no entry can arrive late any more: that of the last settled entry. `None` if all are settled.
    pub fn last_settled_entry(
        &self,
        (database, db, key): (&Database, usize, &Key<'_>),
        is_settled: impl Fn(Dot) -> bool,
    ) -> Option<StreamId> {
        let log = stream_of(database.get(key)?.value())?.log();
        let head = self.tables.head(database, db, key);
        let part = head.part(PartKind::Stream).filter(|it| !it.highest.iter().copied().all(&is_settled))?;
        let (stored, mut last, mut has_others) =
            (self.tables.stored(db, key.bytes, part), StreamId::MIN, false);
        log.visit_back_while(StreamId::MIN..=StreamId::MAX, usize::MAX, |entry| {
            let dot = stored.cells(&StreamElement::Entry(entry.id).name()).map(|cell| cell.dot).min();
            let is_found = is_settled(dot.unwrap_or(part.base));
            if is_found {
                last = entry.id
            } else {
                has_others = true
            }
            !is_found
        });
        has_others.then_some(last)
    }

    /// The first entry that is late for any group of a stream.
    #[doc(hidden)]
    pub fn first_late_entry(&self, (database, db, key): (&Database, usize, &Key<'_>)) -> Option<StreamId> {
        let groups = stream_of(database.get(key)?.value())?.groups().iter();
        groups.filter_map(|(name, _)| self.late_entries((database, db, key), name, 1)?.pop()).min()
    }

    /// The first `count` late entries of a group. `None` if it can have none. Otherwise the read has to be recorded, also
    /// if they have all been deleted, or each read would search for them again.
    #[doc(hidden)]
    pub fn late_entries(
        &self,
        (database, db, key): (&Database, usize, &Key<'_>),
        group: &[u8],
        count: usize,
    ) -> Option<Vec<StreamId>> {
        let log = stream_of(database.get(key)?.value())?.log();
        let head = self.tables.head(database, db, key);
        let stored = self.tables.stored(db, key.bytes, head.part(PartKind::Stream)?);
        let positions = stored.positions(group);
        let last_id = positions.last().filter(|_| !injected!("region-skips-late-entries"))?.last_id;
        let mut late: Option<Vec<StreamId>> = None;
        for span in stored.spans() {
            let Some(start) = stored.passed(&positions, span, log).next() else { continue };
            let (start, end) = (start.max(span.first_id), span.last_id.min(last_id));
            if start <= end {
                late.get_or_insert_default().extend(entries_of(span, (start, end), count, log, stored));
            }
        }
        // An entry is in two spans if its batch has also begun another share.
        late.map(|ids| BTreeSet::from_iter(ids).into_iter().take(count).collect())
    }
}

/// The first `count` entries in a range that belong to a span.
fn entries_of(
    span: Span,
    (start, end): (StreamId, StreamId),
    count: usize,
    log: &Log,
    stored: Stored<'_>,
) -> Vec<StreamId> {
    let mut ids = Vec::new();
    log.visit_while(start..=end, usize::MAX, |entry| {
        ids.extend(stored.time_in(span, entry.id).map(|_| entry.id));
        ids.len() < count
    });
    ids
}
