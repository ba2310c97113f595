//! The replies of TS.MGET, TS.QUERYINDEX and TS.QUERYLABELS.

use std::collections::BTreeSet;
use std::task::{Poll, ready};

use seawall_base::protocol::reply::Reply;
use seawall_base::work::Work;

use super::listing::{LabelList, Shown, begin_row, begin_rows};
use super::matches::{Answer, Matches};
use super::values;
use crate::read::{search_units, text_units};
use crate::sample::Sample;
use crate::store::Labels;

/// What a text takes in a set, beside its bytes.
const TEXT_BYTES: usize = 48;

/// The key, the labels and the newest sample of each series.
#[derive(Debug)]
pub struct Newest {
    shown: Shown,
    shows_samples: bool,
    has_begun: bool,
    current: Option<(LabelList, Option<Sample>)>,
}

impl Newest {
    pub fn new(shown: Shown, shows_samples: bool) -> Newest {
        Newest { shown, shows_samples, has_begun: false, current: None }
    }
}

impl Answer for Newest {
    fn write(&mut self, matches: &mut Matches, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if !std::mem::replace(&mut self.has_begun, true) {
            begin_rows(reply, matches.len());
        }
        loop {
            if let Some((labels, sample)) = &mut self.current {
                ready!(labels.write(&self.shown, work, reply));
                values::write_sample(reply, sample.filter(|_| self.shows_samples));
                self.current = None;
            }
            let Some(found) = ready!(matches.take_first(work)) else { return Poll::Ready(()) };
            begin_row(reply, &found.key, 2);
            self.current = Some((LabelList::begin(found.labels, &self.shown, reply), found.input.newest()));
            matches.discard(found.input);
        }
    }

    fn held_bytes(&self) -> usize {
        self.shown.held_bytes()
    }
}

/// The set of keys.
#[derive(Debug, Default)]
pub struct Keys {
    has_begun: bool,
}

impl Answer for Keys {
    fn write(&mut self, matches: &mut Matches, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if !std::mem::replace(&mut self.has_begun, true) {
            reply.set(matches.len());
        }
        while let Some(found) = ready!(matches.take_first(work)) {
            reply.bulk(&found.key);
            matches.discard(found.input);
        }
        Poll::Ready(())
    }
}

/// The set of the names of labels, or of the values of one.
#[derive(Debug, Default)]
pub struct LabelTexts {
    values_of: Option<Box<[u8]>>,
    /// The labels that are being collected, and the offset of the next.
    current: Option<(Labels, usize)>,
    texts: BTreeSet<Box<[u8]>>,
    bytes: usize,
    has_begun: bool,
}

impl LabelTexts {
    pub fn new(values_of: Option<&[u8]>) -> LabelTexts {
        LabelTexts { values_of: values_of.map(Box::from), ..LabelTexts::default() }
    }

    fn collect(&mut self, matches: &mut Matches, work: &mut Work) -> Poll<()> {
        loop {
            ready!(work.check());
            if self.collect_label(work).is_none() {
                let Some(found) = ready!(matches.take_first(work)) else { return Poll::Ready(()) };
                self.current = Some((found.labels, 0));
                matches.discard(found.input);
            }
        }
    }

    /// `None` if the current series has no more.
    fn collect_label(&mut self, work: &mut Work) -> Option<()> {
        let (labels, offset) = self.current.as_mut()?;
        let (name, value) = labels.read(offset)?;
        let text = self.values_of.as_deref().map_or(Some(name), |wanted| (wanted == name).then_some(value));
        work.spend_step(search_units(name.len() + value.len(), self.texts.len()));
        if let Some(text) = text.filter(|text| !self.texts.contains(*text)) {
            self.bytes += TEXT_BYTES + text.len();
            self.texts.insert(text.into());
        }
        Some(())
    }

    fn drain(&mut self, work: &mut Work, mut each: impl FnMut(&[u8])) -> Poll<()> {
        while let Some(text) = self.texts.pop_first() {
            each(&text);
            self.bytes -= TEXT_BYTES + text.len();
            work.spend_step(text_units(text.len()));
            ready!(work.check());
        }
        Poll::Ready(())
    }
}

impl Answer for LabelTexts {
    fn write(&mut self, matches: &mut Matches, work: &mut Work, reply: &mut Reply<'_>) -> Poll<()> {
        if !self.has_begun {
            ready!(self.collect(matches, work));
            reply.set(self.texts.len());
            self.has_begun = true;
        }
        self.drain(work, |text| reply.bulk(text))
    }

    fn held_bytes(&self) -> usize {
        self.bytes
    }

    fn dismantle(&mut self, work: &mut Work) -> Poll<()> {
        self.drain(work, |_| ())
    }
}
