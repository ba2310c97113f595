//! The parts of replies with several series. RESP2 has arrays where RESP3 has maps.

use std::ops::Range;
use std::task::{Poll, ready};

use seawall_base::protocol::reply::{Reply, Version};
use seawall_base::work::Work;
use seawall_engine::Failure;

use super::words::{Words, is, require};
use crate::read::{labels_units, text_units};
use crate::store::Labels;

const SELECTED_MAX: usize = 50;
/// The keywords that end the names after SELECTED_LABELS.
const AFTER_SELECTED: [&str; 11] = [
    "WITHLABELS",
    "AGGREGATION",
    "ALIGN",
    "LATEST",
    "GROUPBY",
    "REDUCE",
    "FILTER",
    "FILTER_BY_VALUE",
    "FILTER_BY_TS",
    "COUNT",
    "EXCLUDEEMPTY",
];

/// The labels that a reply has.
#[derive(Clone, Debug)]
pub enum Shown {
    All,
    /// These, also if the series lacks them.
    Selected(Vec<Vec<u8>>),
}

/// Where SELECTED_LABELS and its names are.
pub fn selection(words: &Words<'_>) -> Option<Range<usize>> {
    let at = words.position("SELECTED_LABELS")?;
    let names = words.all[at + 1..].iter().take_while(|word| !AFTER_SELECTED.iter().any(|it| is(word, it)));
    Some(at..at + 1 + names.count())
}

impl Shown {
    pub fn parse(words: &Words<'_>) -> Result<Shown, Failure> {
        let Some(selection) = selection(words) else {
            return Ok(if words.has("WITHLABELS") { Shown::All } else { Shown::Selected(Vec::new()) });
        };
        let names = &words.all[selection][1..];
        require(!words.has("WITHLABELS"), "cannot accept WITHLABELS and SELECT_LABELS together")?;
        require(!names.is_empty(), "SELECT_LABELS should have at least 1 parameter")?;
        require(names.len() <= SELECTED_MAX, "reached max size for SELECT_LABELS")?;
        Ok(Shown::Selected(names.iter().map(|name| name.to_vec()).collect()))
    }

    pub fn held_bytes(&self) -> usize {
        if let Shown::Selected(names) = self { names.iter().map(Vec::len).sum() } else { 0 }
    }
}

/// A name, and its value if the series has one.
type Label<'a> = (&'a [u8], Option<&'a [u8]>);

/// The labels of a series, while they are written.
#[derive(Debug)]
pub struct LabelList {
    labels: Labels,
    /// The offset of the next label, or the index of the next selected name.
    at: usize,
}

impl LabelList {
    pub fn begin(labels: Labels, shown: &Shown, reply: &mut Reply<'_>) -> LabelList {
        begin_rows(
            reply,
            if let Shown::Selected(names) = shown { names.len() } else { labels.iter().count() },
        );
        LabelList { labels, at: 0 }
    }

    pub fn write(&mut self, shown: &Shown, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        while let Some((name, value)) = ready!(self.next(shown, work)) {
            write_label(reply, name, value);
        }
        Poll::Ready(())
    }

    /// The next label to write.
    pub fn next<'a>(&'a mut self, shown: &'a Shown, work: &mut Work) -> Poll<Option<Label<'a>>> {
        ready!(work.check());
        let label = match shown {
            Shown::All => self.labels.read(&mut self.at).map(|(name, value)| (name, Some(value))),
            Shown::Selected(names) => names.get(self.at).map(|name| self.select(name, work)),
        };
        Poll::Ready(label.inspect(|(name, value)| {
            _ = work.spend_step(text_units(name.len() + value.map_or(0, <[u8]>::len)))
        }))
    }

    fn select<'a>(&'a mut self, name: &'a [u8], work: &mut Work) -> Label<'a> {
        self.at += 1;
        work.spend_step(labels_units(&self.labels));
        let exact = self.labels.iter().find(|label| label.0 == name);
        let label = exact.or_else(|| self.labels.iter().find(|label| label.0.eq_ignore_ascii_case(name)));
        label.map_or((name, None), |(name, value)| (name, Some(value)))
    }
}

/// The value must follow.
pub fn begin_label(reply: &mut Reply<'_>, name: &[u8]) {
    if reply.version() == Version::Resp2 {
        reply.array(2);
    }
    reply.bulk(name);
}

pub fn write_label(reply: &mut Reply<'_>, name: &[u8], value: Option<&[u8]>) {
    begin_label(reply, name);
    match value {
        Some(value) => reply.bulk(value),
        None => reply.null(),
    }
}

/// Begins a map with one list. This many values must follow.
pub fn begin_list(reply: &mut Reply<'_>, name: &str, values: usize) {
    reply.map(1);
    reply.bulk(name.as_bytes());
    reply.array(values);
}

/// Begins rows with names.
pub fn begin_rows(reply: &mut Reply<'_>, rows: usize) {
    match reply.version() {
        Version::Resp2 => reply.array(rows),
        Version::Resp3 => reply.map(rows),
    }
}

/// Begins a row with a name. This many values must follow.
pub fn begin_row(reply: &mut Reply<'_>, name: &[u8], values: usize) {
    if reply.version() == Version::Resp2 {
        reply.array(1 + values);
    }
    reply.bulk(name);
    if reply.version() == Version::Resp3 {
        reply.array(values);
    }
}
