//! Adds up the terms of this node and of the other shards, in one round.

use seawall_base::protocol::client::Value;
use seawall_engine::state::{Answers, Data, Rounds};
use seawall_engine::{Call, Failure};
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::counts::{Counts, Record};
use super::listing::Listing;
use super::question::Question;
use crate::catalog::Catalog;
use crate::index::{Handle, Index};
use crate::wire::{MALFORMED, Reader};

#[derive(Debug)]
pub struct Gathering {
    /// Complete once [`Gathering::step`] says so.
    pub counts: Counts,
    /// `None` if there are no other shards to ask.
    pub rounds: Option<Rounds>,
    handle: Handle,
    question: Question,
    stage: Stage,
}

#[derive(Debug)]
enum Stage {
    Asking,
    OwnPart(Box<Listing>),
    Waiting,
    /// Replies, and their chunks of records.
    Adding(Vec<Value>),
    Complete,
}

impl Gathering {
    pub fn new(handle: Handle, question: Question, call: &Call<'_>) -> Result<Gathering, Failure> {
        let rounds = (!call.is_shard_query()).then(|| call.rounds()).transpose()?;
        Ok(Gathering { counts: Counts::default(), rounds, handle, question, stage: Stage::Asking })
    }

    /// True if the counts are complete.
    pub fn step(&mut self, catalog: &mut Catalog, data: Data<'_>, work: &mut Work) -> Result<bool, Error> {
        let index = catalog.find_again(&self.handle)?;
        while self.advance(index, data, work)? && !work.is_spent() {}
        Ok(matches!(self.stage, Stage::Complete))
    }

    /// False if no more can be done in this slice.
    fn advance(&mut self, index: &mut Index, data: Data<'_>, work: &mut Work) -> Result<bool, Error> {
        match &mut self.stage {
            Stage::Asking => return Ok(self.counts.free_step(work) && self.ask(index, data)),
            Stage::OwnPart(listing) => {
                if listing.step(index, data, work, &mut |record, work| self.counts.add(record, work))? {
                    self.stage = Stage::Waiting;
                }
            }
            Stage::Waiting => return self.take_answers(),
            Stage::Adding(values) => match values.pop() {
                Some(Value::Array(chunks)) => values.extend(chunks),
                Some(Value::Bulk(chunk)) => self.add_chunk(Reader(&chunk), work)?,
                Some(_) => return Err(MALFORMED.into()),
                None => self.stage = Stage::Complete,
            },
            Stage::Complete => return Ok(false),
        }
        Ok(true)
    }

    /// False if the slice has to end, so that the request leaves.
    fn ask(&mut self, index: &Index, data: Data<'_>) -> bool {
        let own = (self.rounds.is_none() || data.has_own_part()).then(|| Listing::new(self.question.clone()));
        (self.counts, self.stage) =
            (Counts::default(), own.map(Box::new).map_or(Stage::Waiting, Stage::OwnPart));
        self.rounds.as_mut().map(|rounds| rounds.ask(self.question.request(index.definition()))).is_none()
    }

    /// False if they have not come yet.
    fn take_answers(&mut self) -> Result<bool, Error> {
        self.stage = match self.rounds.as_mut().map(Rounds::answers) {
            None => Stage::Complete,
            Some(Answers::Pending) => return Ok(false),
            Some(Answers::Complete(all)) => Stage::Adding(all.into_iter().map(|it| it.reply).collect()),
            Some(Answers::Restart) => Stage::Asking,
            Some(Answers::Failed(failure)) => return Err(String::from_utf8_lossy(failure.text()).into()),
        };
        Ok(true)
    }

    /// A chunk is what a shard has found in one slice.
    fn add_chunk(&mut self, mut from: Reader<'_>, work: &mut Work) -> Result<(), Error> {
        while !from.0.is_empty() {
            self.counts.add(Record::decode(&mut from).ok_or(MALFORMED)?, work);
        }
        Ok(())
    }

    pub fn held_bytes(&self) -> usize {
        self.counts.peak_bytes
            + if let Stage::OwnPart(listing) = &self.stage { listing.held_bytes() } else { 0 }
    }
}
