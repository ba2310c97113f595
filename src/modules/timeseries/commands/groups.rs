//! The reply of TS.MRANGE with GROUPBY: a table for each value of a label.

use std::collections::{BTreeMap, VecDeque};
use std::task::{Poll, ready};

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::work::Work;

use super::listing::{LabelList, Shown, begin_label, begin_list, begin_row, begin_rows, write_label};
use super::matches::{Answer, Found, Matches};
use super::slices::Writer;
use super::table::Table;
use crate::aggregate::Aggregator;
use crate::read::{Merging, Query, SERIES_UNITS, labels_units, search_units, text_units};
use crate::store::Labels;

/// The label with the keys of a group. An empty value stands for them until they are written.
const SOURCE: &[u8] = b"__source__";
/// What a group takes beside its value and its members.
const GROUP_BYTES: usize = 128;

/// GROUPBY and REDUCE.
#[derive(Debug)]
pub struct Grouping {
    pub label: Vec<u8>,
    pub reducer: Aggregator,
}

/// The series with one value of the label, in the order of their keys.
#[derive(Debug)]
struct Members {
    series: VecDeque<Found>,
    key_bytes: usize,
}

/// The group that is being written.
#[derive(Debug)]
struct Entry {
    /// Those that the table does not have yet.
    members: Members,
    /// `None` when they are written.
    labels: Option<LabelList>,
    /// Within the label [`SOURCE`], how many keys are written.
    joined: Option<usize>,
    table: Table<Merging>,
}

/// How far the reply has come.
#[derive(Debug)]
pub struct Groups {
    query: Query,
    shown: Shown,
    by: Grouping,
    groups: BTreeMap<Box<[u8]>, Members>,
    /// What the groups and their members hold.
    bytes: usize,
    has_begun: bool,
    current: Option<Entry>,
}

impl Groups {
    pub fn new(query: Query, shown: Shown, by: Grouping) -> Groups {
        Groups { query, shown, by, groups: BTreeMap::new(), bytes: 0, has_begun: false, current: None }
    }

    /// Series without the label are left out.
    fn collect(&mut self, matches: &mut Matches, work: &mut Work) -> Poll<()> {
        while let Some(found) = ready!(matches.take_first(work)) {
            work.spend_step(labels_units(&found.labels));
            let value = found.labels.values_of(&self.by.label).next().map(Box::from);
            match value {
                Some(value) => self.add(value, found, work),
                None => matches.discard(found.input),
            }
        }
        Poll::Ready(())
    }

    fn add(&mut self, value: Box<[u8]>, found: Found, work: &mut Work) {
        work.spend_step(search_units(value.len(), self.groups.len()));
        let members = self.groups.entry(value).or_insert_with_key(|value| {
            self.bytes += GROUP_BYTES + value.len();
            Members { series: VecDeque::with_capacity(1), key_bytes: 0 }
        });
        self.bytes += found.held_bytes();
        members.key_bytes += found.key.len();
        members.series.push_back(found);
    }

    /// RESP2 has the reducer and the keys among the labels.
    fn begin_entry(&self, value: &[u8], members: Members, reply: &mut Reply<'_>) -> Entry {
        let (is_resp3, Grouping { label, reducer }) = (reply.version() == Version::Resp3, &self.by);
        let labels = [(&**label, value), (b"__reducer__", reducer.name().as_bytes()), (SOURCE, b"")];
        let shown = if is_resp3 && matches!(self.shown, Shown::All) { 1 } else { 3 };
        begin_row(reply, &[label, &b"="[..], value].concat(), if is_resp3 { 4 } else { 2 });
        let labels = Some(LabelList::begin(Labels::new(labels.into_iter().take(shown)), &self.shown, reply));
        let rows = Box::new(Merging::new(Some(*reducer), self.query.is_reverse));
        Entry { members, labels, joined: None, table: Table::new(rows, self.query.rows_max, false) }
    }

    fn finish_entry(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        let Some(entry) = &mut self.current else { return Poll::Ready(()) };
        ready!(entry.write_head(&self.shown, self.by.reducer, work, reply));
        while let Some(found) = entry.members.series.pop_front() {
            self.bytes -= found.held_bytes();
            if reply.version() == Version::Resp3 {
                reply.bulk(&found.key);
                work.spend_step(text_units(found.key.len()));
            }
            entry.table.rows.push(found.input.rows(&self.query), 1, work);
            ready!(work.check());
        }
        ready!(entry.table.write(work, reply));
        self.current = None;
        Poll::Ready(())
    }
}

impl Answer for Groups {
    fn write(&mut self, matches: &mut Matches, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if !self.has_begun {
            ready!(self.collect(matches, work));
            begin_rows(reply, self.groups.len());
            self.has_begun = true;
        }
        loop {
            ready!(self.finish_entry(work, reply));
            let Some((value, members)) = self.groups.pop_first() else { return Poll::Ready(()) };
            self.bytes -= GROUP_BYTES + value.len();
            self.current = Some(self.begin_entry(&value, members, reply));
            work.spend_step(text_units(3 * (self.by.label.len() + value.len())));
        }
    }

    fn held_bytes(&self) -> usize {
        self.bytes + self.shown.held_bytes() + self.current.as_ref().map_or(0, |it| it.table.held_bytes())
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        while let Some(mut group) = self.groups.first_entry() {
            ready!(group.get_mut().dismantle(work));
            group.remove();
        }
        let Some(entry) = &mut self.current else { return Poll::Ready(()) };
        ready!(entry.members.dismantle(work));
        entry.table.dismantle(work)
    }
}

impl Entry {
    /// Writes the labels. In RESP3 the keys have to follow.
    fn write_head(
        &mut self,
        shown: &Shown,
        reducer: Aggregator,
        work: &mut Work,
        reply: &mut Reply<'_>,
    ) -> Poll<()> {
        ready!(self.write_labels(shown, work, reply));
        if self.labels.take().is_some() && reply.version() == Version::Resp3 {
            begin_list(reply, "reducers", 1);
            reply.bulk(reducer.name().as_bytes());
            begin_list(reply, "sources", self.members.series.len());
        }
        Poll::Ready(())
    }

    fn write_labels(&mut self, shown: &Shown, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        let Some(labels) = &mut self.labels else { return Poll::Ready(()) };
        loop {
            if let Some(joined) = &mut self.joined {
                ready!(self.members.write_joined(joined, work, reply));
                self.joined = None;
            }
            match ready!(labels.next(shown, work)) {
                Some((SOURCE, Some([]))) => self.joined = Some(0),
                Some((name, value)) => write_label(reply, name, value),
                None => return Poll::Ready(()),
            }
        }
    }
}

impl Members {
    /// Writes the label [`SOURCE`]: one string with commas between the keys.
    fn write_joined(&self, written: &mut usize, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if *written == 0 {
            begin_label(reply, SOURCE);
            reply.out().extend(format!("${}\r\n", self.key_bytes + self.series.len() - 1).bytes());
        }
        while let Some(found) = self.series.get(*written) {
            *written += 1;
            reply.out().extend_from_slice(&found.key);
            reply.out().extend_from_slice(if *written < self.series.len() { b"," } else { b"\r\n" });
            work.spend_step(text_units(found.key.len()));
            ready!(work.check());
        }
        Poll::Ready(())
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        while let Some(found) = self.series.back_mut() {
            ready!(work.check());
            ready!(found.input.dismantle(work));
            self.series.pop_back();
            work.spend(SERIES_UNITS);
        }
        Poll::Ready(())
    }
}
