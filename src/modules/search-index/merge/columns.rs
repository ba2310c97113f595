//! Merges the columns of one field, and orders their numbers.

use seawall_search_query::schema::FieldId;
use seawall_search_query::work::Work;

use super::source::Source;
use crate::collections::sorter::Sorter;
use crate::segment::Segment;
use crate::segment::column::{Column, ordered_bits};
use crate::slices::{copy_units, each, repeat};

#[derive(Debug)]
pub struct ColumnMerge {
    target: Column,
    source: usize,
    next_value: usize,
    sorter: Sorter<(u64, u32)>,
}

fn by_number(a: &(u64, u32), b: &(u64, u32)) -> std::cmp::Ordering {
    a.0.cmp(&b.0)
}

impl ColumnMerge {
    /// For the lowest field from `from` on that a source has.
    pub fn first_from(from: FieldId, sources: &[Source]) -> Option<ColumnMerge> {
        let first = |all: &[Column]| Some(all.get(all.partition_point(|it| it.field < from))?.field);
        let field = sources.iter().filter_map(|source| first(&source.segment.columns)).min()?;
        let target =
            Column::sized_for(field, sources.iter().filter_map(|source| source.segment.column(field)));
        Some(ColumnMerge { target, source: 0, next_value: 0, sorter: Sorter::default() })
    }

    pub fn step(&mut self, sources: &[Source], work: &mut Work) -> bool {
        while let Some(source) = sources.get(self.source) {
            if source.segment.column(self.target.field).is_some_and(|column| !self.copy(source, column, work))
            {
                return false;
            }
            (self.source, self.next_value) = (self.source + 1, 0);
        }
        repeat(work, |work| self.sorter.pop(by_number, work).map(|it| self.target.order.push(it.1)).is_none())
    }

    fn copy(&mut self, source: &Source, column: &Column, work: &mut Work) -> bool {
        let mut rest = self.next_value..column.rows.len();
        let is_done = each(&mut rest, work, |at, work| {
            if let Some(row) = source.new_rows[usize::from(column.rows[at])] {
                self.copy_value(column, at, row, work);
            }
        });
        self.next_value = rest.start;
        is_done
    }

    fn copy_value(&mut self, column: &Column, at: usize, row: u16, work: &mut Work) {
        if let Some(copies) = &column.copies {
            work.spend(2);
            return self.target.offer_copy(row, copies.get(at));
        }
        self.target.push_row(row);
        let Some(&number) = column.numbers.get(at) else {
            work.spend(1 + copy_units(column.texts.get(at).len()));
            return self.target.texts.push(column.texts.get(at));
        };
        self.sorter.push((ordered_bits(number), self.target.numbers.len() as u32), by_number, work);
        let digits = column.digits(at);
        work.spend(copy_units(digits.len()));
        self.target.push_number(number, digits);
        self.target.longitudes.extend(column.longitudes.get(at));
    }

    /// Adds the column to the segment, and returns its field.
    pub fn finish(mut self, segment: &mut Segment) -> FieldId {
        let field = self.target.field;
        if !self.target.rows.is_empty() {
            self.target.shrink();
            segment.column_bytes += self.target.memory_bytes();
            segment.columns.push(self.target);
        }
        field
    }

    pub fn memory_bytes(&self) -> usize {
        self.target.memory_bytes() + self.sorter.memory_bytes()
    }
}
