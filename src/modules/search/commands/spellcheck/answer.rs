//! Writes the reply of FT.SPELLCHECK in slices.

use std::cmp::Reverse;

use seawall_base::protocol::reply::{Mark, Reply, Version};
use seawall_engine::Failure;
use seawall_engine::state::{Data, Rounds, StateRead};
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::correction::{Correction, Ranking};
use super::request::Request;
use crate::catalog::Catalog;
use crate::commands::common::failure;
use crate::vocabulary::Gathering;

const WORD_UNITS: usize = 50;

#[derive(Debug)]
pub struct Answer {
    request: Request,
    gathering: Gathering,
    /// While there is one, it fills the ranking. Then the ranking is written.
    correction: Option<Correction>,
    ranking: Ranking,
    begun_words: usize,
    written_words: usize,
    head: Option<Mark>,
}

impl Answer {
    pub fn new(request: Request, gathering: Gathering) -> Answer {
        Answer {
            request,
            gathering,
            correction: None,
            ranking: Ranking::new(),
            begun_words: 0,
            written_words: 0,
            head: None,
        }
    }

    /// False if nothing was left to do.
    fn advance(&mut self, catalog: &Catalog, reply: &mut Reply<'_>, work: &mut Work) -> Result<bool, Error> {
        let counts = &mut self.gathering.counts;
        if let Some(it) = &mut self.correction {
            if it.read_dictionaries(&self.request, catalog, counts, work)?
                && !it.rank_one(counts, &mut self.ranking, work)
            {
                self.end_correction(reply);
            }
        } else if let Some((documents, Reverse(word))) = self.ranking.pop() {
            work.spend(WORD_UNITS + word.len() / 16);
            write_suggestion(&word, documents as f64 / counts.documents.max(1) as f64, reply);
        } else {
            let Some(next) = Correction::new(&self.request, self.begun_words, counts) else {
                return Ok(false);
            };
            work.spend(WORD_UNITS + next.word.len());
            (self.correction, self.begun_words) = (Some(next), self.begun_words + 1);
        }
        Ok(true)
    }

    fn end_correction(&mut self, reply: &mut Reply<'_>) {
        let Some(correction) = self.correction.take().filter(|it| !it.is_needless) else { return };
        if reply.version() == Version::Resp2 {
            reply.raw(b"*3\r\n+TERM\r\n");
        }
        reply.bulk(&correction.word);
        reply.array(self.ranking.len());
        self.written_words += 1;
    }

    /// True if the reply is complete.
    fn write(&mut self, catalog: &Catalog, reply: &mut Reply<'_>, work: &mut Work) -> Result<bool, Error> {
        let head = self.head.take().unwrap_or_else(|| write_head(reply));
        while self.advance(catalog, reply, work)? {
            if work.is_spent() {
                self.head = Some(head);
                return Ok(false);
            }
        }
        reply.close(head, self.written_words);
        Ok(true)
    }
}

fn write_head(reply: &mut Reply<'_>) -> Mark {
    if reply.version() == Version::Resp2 {
        return reply.deferred_array();
    }
    reply.raw(b"%1\r\n+results\r\n");
    reply.deferred_map()
}

fn write_suggestion(word: &[u8], score: f64, reply: &mut Reply<'_>) {
    reply.map(1);
    if reply.version() == Version::Resp2 {
        reply.double(score);
        reply.bulk(word);
    } else {
        reply.bulk(word);
        reply.double(score);
    }
}

impl StateRead for Answer {
    type State = Catalog;

    fn step(
        &mut self,
        catalog: &mut Catalog,
        data: Data<'_>,
        reply: &mut Reply<'_>,
    ) -> Result<bool, Failure> {
        let work = &mut Work::slice();
        Ok(self.gathering.step(catalog, data, work).map_err(failure)?
            && self.write(catalog, reply, work).map_err(failure)?)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        self.gathering.rounds.as_mut()
    }

    fn held_bytes(&self) -> usize {
        self.gathering.held_bytes()
    }

    fn dismantle(&mut self) -> bool {
        let work = &mut Work::slice();
        while !work.is_spent() && self.ranking.pop().is_some() {
            work.spend(WORD_UNITS);
        }
        self.ranking.is_empty() && self.gathering.counts.free_step(work)
    }
}
