//! A part of a reply that a shard may have made: a profile, or the explanation of a score.
//!
//! It is a sequence of items in the order of the reply, so it travels and is written without recursion.

use seawall_base::protocol::reply::Reply;
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use crate::wire::{MALFORMED, Reader, Writer};

const TEXT: u64 = 0;
const INTEGER: u64 = 1;
const ARRAY: u64 = 2;
const MAP: u64 = 3;
const ITEM_UNITS: usize = 4;

/// One value of a reply. That of another shard is checked when it is written.
#[derive(Clone, Debug)]
pub struct Report(pub Vec<u8>);

/// The entries of a map.
pub type Entries = Vec<(&'static str, Report)>;

impl Report {
    /// A simple string. A line break in it is written as a space.
    pub fn text(text: &str) -> Report {
        let mut out = Writer(vec![TEXT as u8]);
        out.bytes(text.as_bytes());
        Report(out.0)
    }

    pub fn integer(number: usize) -> Report {
        Report::head(INTEGER, number)
    }

    pub fn array(items: impl IntoIterator<Item = Report, IntoIter: ExactSizeIterator>) -> Report {
        let items = items.into_iter();
        let head = Report::head(ARRAY, items.len());
        items.fold(head, Report::followed_by)
    }

    pub fn map(entries: Entries) -> Report {
        let head = Report::head(MAP, entries.len());
        entries
            .into_iter()
            .flat_map(|(name, value)| [Report::text(name), value])
            .fold(head, Report::followed_by)
    }

    /// A map with one more entry at its start. `None` if it is no map.
    pub fn with_first_entry(&self, name: &str, value: Report) -> Option<Report> {
        let input = &mut Reader(&self.0);
        input.number().filter(|kind| *kind == MAP)?;
        let head = Report::head(MAP, input.count::<usize>()?.checked_add(1)?);
        Some(Report([&head.0, &Report::text(name).0, &value.0, input.0].concat()))
    }

    fn head(kind: u64, number: usize) -> Report {
        let mut out = Writer(vec![kind as u8]);
        out.count(number);
        Report(out.0)
    }

    fn followed_by(mut self, next: Report) -> Report {
        self.0.extend(next.0);
        self
    }
}

/// Writes a report in slices.
#[derive(Debug)]
pub struct ReportWriter {
    report: Report,
    written_bytes: usize,
    /// The items that the arrays and maps so far have announced, and that have not come yet.
    missing_items: usize,
}

impl ReportWriter {
    pub fn new(report: Report) -> ReportWriter {
        ReportWriter { report, written_bytes: 0, missing_items: 1 }
    }

    /// True if the value is complete.
    pub fn write(&mut self, reply: &mut Reply<'_>, work: &mut Work) -> Result<bool, Error> {
        let input = &mut Reader(&self.report.0[self.written_bytes..]);
        while self.missing_items > 0 && work.begin_step(ITEM_UNITS).is_some() {
            self.missing_items += write_item(input, reply).ok_or(MALFORMED)?;
            self.missing_items -= 1;
        }
        self.written_bytes = self.report.0.len() - input.0.len();
        Ok(self.missing_items == 0)
    }

    pub fn held_bytes(&self) -> usize {
        self.report.0.capacity()
    }
}

/// Returns how many items it announces.
fn write_item(input: &mut Reader<'_>, reply: &mut Reply<'_>) -> Option<usize> {
    let length = |input: &mut Reader<'_>| input.count().filter(|it: &usize| *it <= input.0.len());
    match input.number()? {
        TEXT => reply.simple_bytes(input.bytes()?),
        INTEGER => reply.integer(input.count().unwrap_or(i64::MAX)),
        ARRAY => return length(input).inspect(|it| reply.array(*it)),
        MAP => return length(input).inspect(|it| reply.map(*it)).map(|it| 2 * it),
        _ => return None,
    }
    Some(0)
}
