//! Segments that have left the index while a query or a cursor reads them. They count as memory of the index, once
//! each, and its background work frees them.

use std::rc::Rc;

use seawall_search_query::work::Work;

use crate::segment::Segment;

#[derive(Default, Debug)]
pub struct Retired {
    segments: Vec<Rc<Segment>>,
    bytes: usize,
}

fn is_unused(segment: &Rc<Segment>) -> bool {
    Rc::strong_count(segment) == 1
}

impl Retired {
    /// Also frees a segment if it can, so that garbage does not grow while background work waits.
    pub fn add(&mut self, segment: Rc<Segment>, work: &mut Work) {
        self.bytes += segment.memory_bytes();
        self.segments.push(segment);
        self.free_unused(work);
    }

    pub fn has_unused(&self) -> bool {
        self.segments.iter().any(is_unused)
    }

    /// Frees one segment that no snapshot has. Returns whether there was one.
    pub fn free_unused(&mut self, work: &mut Work) -> bool {
        work.spend(self.segments.len() / 4);
        self.segments.iter().rposition(is_unused).map(|at| self.remove(at, work)).is_some()
    }

    /// Frees one segment, or leaves it to its snapshots. Returns whether there was one.
    pub fn remove_any(&mut self, work: &mut Work) -> bool {
        self.segments.len().checked_sub(1).map(|at| self.remove(at, work)).is_some()
    }

    fn remove(&mut self, at: usize, work: &mut Work) {
        let segment = self.segments.swap_remove(at);
        self.bytes -= segment.memory_bytes();
        work.spend(10 * (1 + segment.columns.len()) + segment.memory_bytes() / 1024);
    }

    pub fn memory_bytes(&self) -> usize {
        self.bytes
    }

    pub fn recount_bytes(&self) -> usize {
        self.segments.iter().map(|it| it.recount_bytes()).sum()
    }
}
