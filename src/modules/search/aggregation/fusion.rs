//! FT.HYBRID: merges the best documents of a text query and of a vector query into one ranking.

use std::collections::BTreeMap;

use seawall_engine::state::Data;
use seawall_search_aggregate::{Progress, Row, Value};
use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use super::feed::{Feed, Given};
use crate::index::Index;

pub const PART_NAMES: [&str; 2] = ["SEARCH", "VSIM"];
const ENTRY_BYTES: usize = 160;
const ENTRY_UNITS: usize = 60;

/// What each query adds to the score of a document that it has found.
#[derive(Clone, Copy, Debug)]
pub enum Combination {
    /// RRF: 1 / (constant + rank).
    ReciprocalRank { constant: f64 },
    /// LINEAR: its score times its weight.
    Linear { weights: [f64; 2] },
}

/// A key after its length, which gives the order of `compare_keys`.
type OrderedKey = (usize, Value);

#[derive(Debug)]
pub struct Fusion {
    pub feeds: [Feed; 2],
    combination: Combination,
    /// The feed that is being read.
    part: usize,
    /// The number of rows that it has given.
    rank: usize,
    /// With their scores so far.
    found: BTreeMap<OrderedKey, (f64, Row)>,
    /// By their negated scores.
    ranked: BTreeMap<(Value, OrderedKey), Row>,
    pub total: usize,
    pub entries_bytes: usize,
}

impl Fusion {
    /// Both feeds must be made for the same plan.
    pub fn new(feeds: [Feed; 2], combination: Combination) -> Fusion {
        Fusion {
            feeds,
            combination,
            part: 0,
            rank: 0,
            found: BTreeMap::new(),
            ranked: BTreeMap::new(),
            total: 0,
            entries_bytes: 0,
        }
    }

    /// The feed that is being read, or was read last.
    pub fn current(&mut self) -> &mut Feed {
        &mut self.feeds[self.part.min(1)]
    }

    pub fn next(
        &mut self,
        index: &mut Index,
        data: Data<'_>,
        row: &mut [Option<Value>],
        work: &mut Work,
    ) -> Result<Progress, Error> {
        if !self.collect(index, data, work)? || !self.sort(work) {
            return Ok(Progress::Pending);
        }
        let Some(mut best) = self.take_best(work) else { return Ok(Progress::End) };
        row[..best.len()].swap_with_slice(&mut best);
        Ok(Progress::Row)
    }

    /// True if all is free.
    pub fn free_step(&mut self, work: &mut Work) -> bool {
        while self.sort(work) && self.take_best(work).is_some() && !work.is_spent() {}
        self.found.is_empty() && self.ranked.is_empty()
    }

    /// True once both feeds have ended.
    fn collect(&mut self, index: &mut Index, data: Data<'_>, work: &mut Work) -> Result<bool, Error> {
        while let Some(feed) = self.feeds.get_mut(self.part) {
            let mut row = vec![None; feed.width()];
            match feed.next(index, data, &mut row, work)? {
                Progress::Row => self.add(row, work),
                Progress::End => (self.part, self.rank) = (self.part + 1, 0),
                Progress::Pending => return Ok(false),
            }
            if work.is_spent() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn add(&mut self, row: Row, work: &mut Work) {
        let feed = &self.feeds[self.part];
        let hit = &feed.rows.row;
        work.spend(ENTRY_UNITS + row.len());
        let (score, row) =
            self.found.entry((hit.key.len(), Value::text(&hit.key))).or_insert_with_key(|key| {
                (self.total, self.entries_bytes) =
                    (self.total + 1, self.entries_bytes + entry_bytes(key, &row));
                (0.0, row)
            });
        self.rank += 1;
        *score += match self.combination {
            Combination::ReciprocalRank { constant } => 1.0 / (constant + self.rank as f64),
            Combination::Linear { weights } => weights[self.part] * hit.score,
        };
        feed.set(row, Given::PartScore(self.part), hit.score);
        feed.set(row, Given::Score, *score);
    }

    /// True once all documents are ranked.
    fn sort(&mut self, work: &mut Work) -> bool {
        while let Some((key, (score, row))) = self.found.pop_first() {
            self.ranked.insert((Value::Number(-score), key), row);
            work.spend(ENTRY_UNITS);
            if work.is_spent() {
                return false;
            }
        }
        true
    }

    fn take_best(&mut self, work: &mut Work) -> Option<Row> {
        let ((_, key), row) = self.ranked.pop_first()?;
        let bytes = entry_bytes(&key, &row);
        self.entries_bytes -= bytes;
        work.spend(bytes / 16);
        Some(row)
    }
}

fn entry_bytes(key: &OrderedKey, row: &[Option<Value>]) -> usize {
    ENTRY_BYTES
        + key.1.heap_bytes()
        + size_of_val(row)
        + row.iter().flatten().map(Value::heap_bytes).sum::<usize>()
}
