//! The reply of TS.MRANGE without GROUPBY: a table for each series.

use std::task::{Poll, ready};

use seawall_base::protocol::reply::{Mark, Reply, Version};
use seawall_base::work::Work;

use super::listing::{LabelList, Shown, begin_list, begin_row, begin_rows};
use super::matches::{Answer, Found, Matches};
use super::slices::Writer;
use super::table::Table;
use crate::read::Query;

/// The series that is being written.
#[derive(Debug)]
struct Entry {
    /// Its position in the reply.
    start: usize,
    /// `None` when they are written.
    labels: Option<LabelList>,
    table: Table,
}

/// How far the reply has come.
#[derive(Debug)]
pub struct Ranges {
    query: Query,
    shown: Shown,
    /// With EXCLUDEEMPTY the number of entries is known only at the end.
    deferred: Option<Mark>,
    excludes_empty: bool,
    has_begun: bool,
    current: Option<Entry>,
    written: usize,
}

impl Ranges {
    pub fn new(query: Query, shown: Shown, excludes_empty: bool) -> Ranges {
        Ranges { query, shown, deferred: None, excludes_empty, has_begun: false, current: None, written: 0 }
    }

    fn begin_entry(&self, Found { key, labels, input }: Found, reply: &mut Reply<'_>) -> Entry {
        let start = reply.position();
        begin_row(reply, &key, if reply.version() == Version::Resp3 { 3 } else { 2 });
        Entry {
            start,
            labels: Some(LabelList::begin(labels, &self.shown, reply)),
            table: Table::of_series(input, &self.query),
        }
    }

    fn finish_entry(&mut self, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        let Some(entry) = &mut self.current else { return Poll::Ready(()) };
        if let Some(labels) = &mut entry.labels {
            ready!(labels.write(&self.shown, work, reply));
            write_aggregators(&self.query, reply);
            entry.labels = None;
        }
        ready!(entry.table.write(work, reply));
        match self.deferred {
            Some(_) if entry.table.is_empty() => reply.rewind(entry.start),
            _ => self.written += 1,
        }
        self.current = None;
        Poll::Ready(())
    }
}

impl Answer for Ranges {
    fn write(&mut self, matches: &mut Matches, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        match reply.version() {
            _ if std::mem::replace(&mut self.has_begun, true) => ready!(self.finish_entry(work, reply)),
            _ if !self.excludes_empty => begin_rows(reply, matches.len()),
            Version::Resp2 => self.deferred = Some(reply.deferred_array()),
            Version::Resp3 => self.deferred = Some(reply.deferred_map()),
        }
        while let Some(found) = ready!(matches.take_first(work)) {
            self.current = Some(self.begin_entry(found, reply));
            ready!(self.finish_entry(work, reply));
        }
        self.deferred.take().into_iter().for_each(|mark| reply.close(mark, self.written));
        Poll::Ready(())
    }

    fn held_bytes(&self) -> usize {
        self.shown.held_bytes() + self.current.as_ref().map_or(0, |entry| entry.table.held_bytes())
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        self.current.as_mut().map_or(Poll::Ready(()), |entry| entry.table.dismantle(work))
    }
}

fn write_aggregators(query: &Query, reply: &mut Reply<'_>) {
    if reply.version() == Version::Resp3 {
        let aggregators = query.aggregation.as_ref().map_or(&[][..], |it| &it.aggregators);
        begin_list(reply, "aggregators", aggregators.len());
        aggregators.iter().for_each(|it| reply.bulk(it.name().as_bytes()));
    }
}
