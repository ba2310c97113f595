//! Puts the rows of all shards into one order.

use std::mem::take;

use seawall_search_index::Scorer;
use seawall_search_query::document::compare_keys;
use seawall_search_query::error::Error;
use seawall_search_query::query::Reach;
use seawall_search_query::sorting::Sorting;
use seawall_search_query::work::Work;

use super::records::{Record, Summary};
use crate::matching::explanations::normalized;
use crate::matching::ordering::{Direction, Rank};
use crate::matching::plan::Plan;
use crate::matching::selection::{Order, Row, Step};
use crate::wire::{MALFORMED, Reader};

const RECORD_UNITS: usize = 6;
const DECODED_ROW_UNITS: usize = 20;

/// A chunk, and the offset of a record in it.
type Place = (usize, usize);

#[derive(Debug)]
pub struct Merging {
    pub summary: Summary,
    chunks: Vec<Vec<u8>>,
    chunks_bytes: usize,
    places: Vec<Place>,
    /// The orders that are still to be applied, the next one last.
    passes: Vec<Pass>,
    stage: Stage,
    highest_score: f64,
}

/// Sorts the records, and keeps the first of them, each key once.
#[derive(Clone, Copy, Debug)]
enum Pass {
    /// The copies of a key that is being moved may differ, so only this order surely puts them side by side.
    ByKey,
    Nearest(usize),
    Wanted,
}

#[derive(Debug)]
enum Stage {
    Listing(Place),
    Sorting(Sorting<Place>, Pass),
    Keeping(std::vec::IntoIter<Place>),
    Giving(usize),
}

fn record(chunks: &[Vec<u8>], (chunk, offset): Place) -> Record<'_> {
    Record::read(&mut Reader(&chunks[chunk][offset..])).expect("it was read when it was listed")
}

impl Pass {
    fn compare(self, plan: &Plan, records: [Record<'_>; 2], work: &mut Work) -> std::cmp::Ordering {
        work.spend(RECORD_UNITS);
        let rising = Direction { is_by_score: false, is_ascending: true };
        let [(direction, one), (_, other)] = records.each_ref().map(|it| match self {
            Pass::ByKey => (rising, Rank { score: 0.0, value: None }),
            Pass::Nearest(_) => (rising, Rank { score: 0.0, value: it.distance }),
            Pass::Wanted => (plan.direction(), Rank { score: it.score, value: it.sort_key }),
        });
        direction.compare(one, other, work).then_with(|| compare_keys(records[0].key, records[1].key))
    }
}

impl Merging {
    pub fn new(plan: &Plan, summary: Summary, chunks: Vec<Vec<u8>>) -> Merging {
        let wanted = (plan.selection.order != Order::Any).then_some(Pass::Wanted);
        let nearest = plan
            .query
            .knn
            .as_ref()
            .and_then(|it| if let Reach::Nearest(k) = it.reach { Some(Pass::Nearest(k)) } else { None });
        let passes =
            [wanted, nearest, summary.is_moving_slots.then_some(Pass::ByKey)].into_iter().flatten().collect();
        let chunks_bytes = chunks.iter().map(Vec::capacity).sum();
        Merging {
            summary,
            chunks,
            chunks_bytes,
            places: Vec::new(),
            passes,
            stage: Stage::Listing((0, 0)),
            highest_score: 0.0,
        }
    }

    pub fn next(&mut self, plan: &Plan, row: &mut Row, work: &mut Work) -> Result<Step, Error> {
        loop {
            work.spend(RECORD_UNITS);
            match self.stage {
                Stage::Listing(place) => self.list(plan, place).ok_or(MALFORMED)?,
                Stage::Sorting(..) => self.sort(plan, work),
                Stage::Keeping(..) => self.keep_one(plan),
                Stage::Giving(at) => return self.give(plan, at, row, work),
            }
            if work.is_spent() {
                return Ok(Step::Pending);
            }
        }
    }

    fn list(&mut self, plan: &Plan, (chunk, offset): Place) -> Option<()> {
        let Some(bytes) = self.chunks.get(chunk) else {
            self.begin_pass(plan);
            return Some(());
        };
        let mut input = Reader(&bytes[offset..]);
        self.highest_score = self.highest_score.max(Record::read(&mut input)?.score);
        self.places.push((chunk, offset));
        self.stage = Stage::Listing(if input.0.is_empty() {
            (chunk + 1, 0)
        } else {
            (chunk, bytes.len() - input.0.len())
        });
        Some(())
    }

    fn begin_pass(&mut self, plan: &Plan) {
        let sorting =
            self.passes.pop().map(|pass| Stage::Sorting(Sorting::new(take(&mut self.places)), pass));
        self.stage = sorting.unwrap_or(Stage::Giving(plan.selection.skip));
    }

    fn sort(&mut self, plan: &Plan, work: &mut Work) {
        let Stage::Sorting(ref mut sorting, pass) = self.stage else { return };
        let compare = |one: &Place, other: &Place, work: &mut Work| {
            pass.compare(plan, [one, other].map(|it| record(&self.chunks, *it)), work)
        };
        let Some(mut sorted) = sorting.step_counting(compare, work) else { return };
        if let Pass::Nearest(k) = pass {
            sorted.truncate(k);
            self.summary.total = sorted.len();
        }
        (self.stage, self.highest_score) = (Stage::Keeping(sorted.into_iter()), 0.0);
    }

    fn keep_one(&mut self, plan: &Plan) {
        let Stage::Keeping(rest) = &mut self.stage else { return };
        let Some(place) = rest.next() else { return self.begin_pass(plan) };
        let next = record(&self.chunks, place);
        if self.places.last().is_some_and(|last| record(&self.chunks, *last).key == next.key) {
            self.summary.total = self.summary.total.saturating_sub(1);
        } else {
            self.highest_score = self.highest_score.max(next.score);
            self.places.push(place);
        }
    }

    fn give(&mut self, plan: &Plan, at: usize, row: &mut Row, work: &mut Work) -> Result<Step, Error> {
        let Some(place) = self.places.get(at).filter(|_| at < plan.selection.end()) else {
            return Ok(Step::End);
        };
        let record = record(&self.chunks, *place);
        work.spend(DECODED_ROW_UNITS + record.size_bytes() / 32);
        *row = record.to_row(plan.selection.fields.len()).ok_or(MALFORMED)?;
        if plan.selection.options.scorer == Scorer::Bm25StdNorm && self.highest_score > 0.0 {
            row.explanation = row.explanation.take().map(|it| normalized(it, row.score, self.highest_score));
            row.score /= self.highest_score;
        }
        self.stage = Stage::Giving(at + 1);
        Ok(Step::Row)
    }

    pub fn held_bytes(&self) -> usize {
        let sorted = if let Stage::Sorting(it, _) = &self.stage { it.held_bytes() } else { 0 };
        let profile_bytes: usize = self.summary.profiles.iter().map(|it| it.0.len()).sum();
        self.chunks_bytes + profile_bytes + sorted + self.places.capacity() * size_of::<Place>()
    }
}
