//! Finds the rows with a number in a range, or a place in a circle.

use std::ops::{Range, RangeBounds};

use seawall_search_query::geo::distance_m;
use seawall_search_query::work::Work;

use super::context::Rows;
use super::plan::ValueTest;
use crate::collections::bitmap::Bitmap;
use crate::segment::column::Column;
use crate::segment::postings::visit_some;
use crate::slices::take_chunk;

const NUMBER_NS: usize = 3;
const PLACE_NS: usize = 60;

#[derive(Debug)]
pub struct ValueScan {
    within: Rows,
    path: Path,
    rest: Range<usize>,
}

/// What [`ValueScan::rest`] refers to.
#[derive(Debug)]
enum Path {
    /// The column's order, between the bounds.
    Order,
    /// The wanted rows, if the column has one value for each row.
    Rows(Vec<u16>),
    Values,
}

impl ValueScan {
    pub fn new(test: &ValueTest, column: &Column, within: Rows, work: &mut Work) -> ValueScan {
        let values_per_row = if column.is_irregular { 8 } else { 1 };
        let (path, rest) = match column.between(test.bounds) {
            Some(between) if between.len() <= within.len() * values_per_row => (Path::Order, between),
            _ if !column.is_irregular => {
                work.spend(within.len() / 8);
                (Path::Rows(within.to_vec()), 0..within.len())
            }
            _ => (Path::Values, 0..column.rows.len()),
        };
        ValueScan { within, path, rest }
    }

    pub fn step(&mut self, test: &ValueTest, column: &Column, matches: &mut Bitmap, work: &mut Work) -> bool {
        let test_ns = if test.circle.is_some() { PLACE_NS } else { NUMBER_NS };
        let mut check = |at, row| {
            if passes(test, column, at) {
                matches.insert(row);
            }
        };
        match &self.path {
            Path::Order => {
                let values =
                    column.order[take_chunk(&mut self.rest, test_ns, work)].iter().map(|at| *at as usize);
                values
                    .filter(|at| self.within.contains(column.rows[*at]))
                    .for_each(|at| check(at, column.rows[at]));
            }
            Path::Rows(rows) => {
                rows[take_chunk(&mut self.rest, test_ns, work)]
                    .iter()
                    .for_each(|row| check(usize::from(*row), *row));
            }
            Path::Values => visit_some((&column.rows, &mut self.rest), &self.within, test_ns, work, check),
        }
        self.rest.is_empty()
    }
}

#[inline]
fn passes(test: &ValueTest, column: &Column, at: usize) -> bool {
    column.numbers.get(at).is_some_and(|number| {
        test.bounds.contains(number)
            && test
                .circle
                .is_none_or(|it| distance_m(it.centre, [column.longitudes[at], *number]) <= it.radius_m)
    })
}
