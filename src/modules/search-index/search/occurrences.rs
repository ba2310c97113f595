//! Collects the positions that some operators have in some rows, and sorts them by row and position.

use std::rc::Rc;

use seawall_search_query::work::Work;

use super::context::{Context, Rows, TermCursor};
use super::leaves::{Leaves, Visit};
use super::plan::OperatorId;
use crate::collections::bytes_of;
use crate::collections::sorter::Sorter;
use crate::segment::dictionary::TermKind;
use crate::segment::postings::{Positions, Reader};
use crate::slices::repeat;

#[derive(Clone, Copy, Debug)]
pub struct Occurrence {
    pub row: u16,
    pub position: u32,
    /// Which of the operators it belongs to, from 0.
    pub child: u32,
}

/// The order of the occurrences in a row.
#[derive(Clone, Copy, Debug)]
pub enum Sequence {
    /// At one position, the last child comes first.
    ByPosition,
    /// Those of one child ascend.
    ByChild,
}

impl Sequence {
    #[inline]
    fn pack(self, Occurrence { row, position, child }: Occurrence) -> u128 {
        let (major, minor) = match self {
            Sequence::ByPosition => (position, !child),
            Sequence::ByChild => (child, position),
        };
        u128::from(row) << 64 | u128::from(major) << 32 | u128::from(minor)
    }

    #[inline]
    fn unpack(self, packed: u128) -> Occurrence {
        let (row, major, minor) = ((packed >> 64) as u16, (packed >> 32) as u32, packed as u32);
        match self {
            Sequence::ByPosition => Occurrence { row, position: major, child: !minor },
            Sequence::ByChild => Occurrence { row, position: minor, child: major },
        }
    }
}

#[derive(Debug)]
pub struct Occurrences {
    sequence: Sequence,
    rows: Rows,
    started_children: usize,
    leaves: Leaves,
    cursor: Option<TermCursor>,
    /// Postings of the current child whose positions are not yet in the sorter.
    postings: Vec<(u16, Positions)>,
    sorter: Sorter<u128>,
}

impl Occurrences {
    pub fn new(sequence: Sequence, rows: Rows) -> Occurrences {
        let (leaves, postings, sorter) = Default::default();
        Occurrences { sequence, rows, started_children: 0, leaves, cursor: None, postings, sorter }
    }

    #[inline]
    pub fn step(
        &mut self,
        context: &Context,
        children: &[OperatorId],
        work: &mut Work,
        mut visit: impl FnMut(Occurrence),
    ) -> bool {
        repeat(work, |work| self.collect(context, children, work))
            && repeat(work, |work| {
                self.sorter.pop(u128::cmp, work).map(|it| visit(self.sequence.unpack(it))).is_none()
            })
    }

    #[inline]
    fn collect(&mut self, context: &Context, children: &[OperatorId], work: &mut Work) -> bool {
        let Some((row, positions)) = self.postings.last_mut() else {
            return self.find_postings(context, children, work);
        };
        if let Some(position) = positions.next(&context.segment.texts.postings) {
            let occurrence = Occurrence { row: *row, position, child: self.started_children as u32 - 1 };
            self.sorter.push(self.sequence.pack(occurrence), u128::cmp, work);
        } else {
            self.postings.pop();
        }
        false
    }

    fn find_postings(&mut self, context: &Context, children: &[OperatorId], work: &mut Work) -> bool {
        if let Some(cursor) = &mut self.cursor {
            let mut reader = Reader::default();
            if cursor.step(context, 10, work, |it| {
                self.postings.push((it.row, reader.positions(it.postings, it.at)))
            }) {
                self.cursor = None;
            }
            return false;
        }
        match (self.leaves.next(context, work), children.get(self.started_children)) {
            (Some(Visit::Terms(TermKind::Text, cursor)), _) => self.cursor = Some(cursor),
            (Some(_), _) => {}
            (None, Some(child)) => {
                self.leaves.start(*child, Rc::clone(&self.rows));
                self.started_children += 1;
            }
            (None, None) => return true,
        }
        false
    }

    pub fn held_bytes(&self) -> usize {
        self.sorter.memory_bytes() + bytes_of(&self.postings)
    }
}
