//! Compares the query with codes one after the other, and keeps each candidate that the bounds cannot exclude.

use seawall_search_query::document::DocId;
use seawall_search_query::query::Reach;
use seawall_search_query::work::Work;
use seawall_vectors::hnsw::{Near, Nearest};

use super::candidates::{Candidates, Extent};
use super::request::Request;
use crate::bounds::Bounds;
use crate::code::{Bytes, Code, Floats, Precision};
use crate::contents::Stage;
use crate::slab::{Id, NONE};
use crate::table::Table;

/// Reaching a code from its document costs as much as this many rows in their order.
const ROWS_PER_DOCUMENT: usize = 2;

#[derive(Clone, Copy, Debug)]
enum Position {
    /// The waiting vectors come after the settled ones.
    Row(Stage, u32),
    /// A posting of a document of the filter, or [`NONE`], and where the next document is looked for.
    Posting(Id, DocId),
}

#[derive(Debug)]
pub struct Scan {
    position: Option<Position>,
    /// The least upper bounds of k different documents.
    uppers: Option<Nearest>,
    /// Vectors beyond this distance have been left out.
    pub limit: f64,
}

impl Scan {
    /// A scan of all vectors that may match.
    pub fn of_all(request: &Request, limit: f64) -> Scan {
        let rows = request.contents.waiting.len() + request.contents.settled.len();
        let are_few = request.filter.as_ref().is_some_and(|it| it.len() * ROWS_PER_DOCUMENT < rows);
        let start = if are_few { Position::Posting(NONE, 0) } else { Position::Row(Stage::Settled, 0) };
        Scan { position: Some(start), ..Scan::of_waiting(request, limit) }
    }

    /// A scan of the vectors that are not in the graph.
    pub fn of_waiting(request: &Request, limit: f64) -> Scan {
        let uppers = if let Reach::Nearest(count) = request.reach { Some(Nearest::new(count)) } else { None };
        Scan { position: Some(Position::Row(Stage::Waiting, 0)), uppers, limit }
    }

    /// The scan keeps its limit, and so does not rely on keys to have the vectors of the snapshot still.
    pub fn with_fixed_limit(self) -> Scan {
        Scan { uppers: None, ..self }
    }

    /// Compares a page of codes at most. False if the scan has ended.
    pub fn step(&mut self, request: &Request, out: &mut Candidates, work: &mut Work) -> bool {
        self.position = match self.position {
            None => return false,
            Some(Position::Row(stage, row)) if row as usize == request.contents.table(stage).len() => {
                (stage == Stage::Settled).then_some(Position::Row(Stage::Waiting, 0))
            }
            Some(Position::Row(stage, row)) => {
                let table = request.contents.table(stage);
                let end = self.compare_page(request, table, row, out);
                work.spend((end - row) as usize * table.row_units);
                Some(Position::Row(stage, end))
            }
            Some(Position::Posting(NONE, from)) => {
                let doc = request.filter.as_ref().and_then(|filter| filter.first_from(from));
                doc.map(|doc| Position::Posting(request.contents.first_posting_of(doc), doc + 1))
            }
            Some(Position::Posting(id, from)) => {
                let posting = &request.contents.postings[id];
                self.offer(request, request.estimate(posting.vector).0, id, Extent::Posting, out);
                work.spend(4 + ROWS_PER_DOCUMENT * request.contents.settled.row_units);
                Some(Position::Posting(posting.next_of_key, from))
            }
        };
        true
    }

    /// Returns the row after the page.
    fn compare_page(&mut self, request: &Request, table: &Table, row: u32, out: &mut Candidates) -> u32 {
        let (estimator, codes) = (request.estimator, table.codes.run_from(row));
        match (&request.settled_code, table.precision) {
            (None, _) => self.offer_rows(request, table, row, out, codes.map(|_| Bounds::UNKNOWN)),
            (_, Precision::Floats) => {
                let query = Floats::of(&request.waiting_code);
                self.offer_rows(
                    request,
                    table,
                    row,
                    out,
                    codes.map(|it| estimator.bounds(&query, &Floats::of(it))),
                )
            }
            (Some(query), Precision::Bytes) => self.compare_bytes(request, table, row, out, Bytes::of(query)),
        }
    }

    /// Nearly all codes are far beyond the limit, and need no bounds.
    fn compare_bytes(
        &mut self,
        request: &Request,
        table: &Table,
        mut row: u32,
        out: &mut Candidates,
        query: Bytes<'_>,
    ) -> u32 {
        let (all_beyond, mut codes) =
            (request.estimator.all_beyond(query, self.limit), table.codes.run_from(row));
        let bounds = |code| request.estimator.bounds(&query, &Bytes::of(code));
        loop {
            row = match [codes.next(), codes.next(), codes.next(), codes.next()] {
                [None, ..] => return row,
                [Some(a), Some(b), Some(c), Some(d)] if all_beyond([a, b, c, d]) => row + 4,
                some => self.offer_rows(request, table, row, out, some.into_iter().flatten().map(bounds)),
            };
        }
    }

    /// Returns the row after the last.
    fn offer_rows(
        &mut self,
        request: &Request,
        table: &Table,
        mut row: u32,
        out: &mut Candidates,
        all: impl Iterator<Item = Bounds>,
    ) -> u32 {
        for bounds in all {
            if bounds.lower <= self.limit {
                let first = request.contents.vectors[table.vector(row)].first_posting;
                self.offer(request, bounds, first, Extent::Vector, out);
            }
            row += 1;
        }
        row
    }

    fn offer(&mut self, request: &Request, bounds: Bounds, id: Id, extent: Extent, out: &mut Candidates) {
        if id == NONE || bounds.lower > self.limit {
            return;
        }
        let posting = &request.contents.postings[id];
        let doc = request.matching_doc(posting);
        if doc.is_some() || posting.next != NONE {
            out.push(bounds.lower, id, extent);
        }
        // Only the last vector of a document counts, so that no document counts twice.
        if doc.is_some() && posting.next_of_key == NONE {
            self.lower_limit(bounds.upper);
        }
    }

    fn lower_limit(&mut self, upper: f64) {
        let Some(uppers) = &mut self.uppers else { return };
        uppers.offer(Near::new((upper as f32).next_up(), 0));
        if uppers.bound() != Near::FARTHEST {
            // A bound that is left out must still exceed the k hits after it is rounded down for the queue.
            self.limit = self.limit.min(uppers.bound().distance().next_up().next_up().into());
        }
    }

    pub fn memory_bytes(&self) -> usize {
        self.uppers.as_ref().map_or(0, Nearest::memory_bytes)
    }
}
