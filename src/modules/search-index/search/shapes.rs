//! Finds the rows with a shape that has a relation to the query's.

use seawall_search_query::work::Work;

use super::context::Rows;
use super::plan::ShapeTest;
use crate::collections::bitmap::Bitmap;
use crate::segment::column::Column;

#[derive(Debug)]
pub struct ShapeScan {
    within: Rows,
    /// The position of the next shape in the column.
    next: usize,
}

impl ShapeScan {
    pub fn new(within: Rows) -> ShapeScan {
        ShapeScan { within, next: 0 }
    }

    /// Looks at one shape, since a comparison can take long. True if none was left.
    pub fn step(&mut self, test: &ShapeTest, column: &Column, matches: &mut Bitmap, work: &mut Work) -> bool {
        let Some(&row) = column.rows.get(self.next) else { return true };
        if self.within.contains(row) && test.shape.matches(test.relation, column.texts.get(self.next), work) {
            matches.insert(row);
        }
        self.next += 1;
        false
    }
}
