//! The free segments. A few keep their space on the disk, and the others become holes in the file.

use std::collections::VecDeque;
use std::rc::Rc;

use seawall_base::disk::Operation;

use super::orders::{Order, Orders};
use super::sizes::Sizes;

/// One is for the next spills. One is for compaction, which could not free anything on a full disk without it.
const READY_MIN: usize = 2;
const READY_MAX: usize = 3;

#[derive(Default)]
pub(super) struct Space {
    /// Free segments that have their space.
    pub ready: VecDeque<usize>,
    holes: Vec<usize>,
    allocating: Option<(usize, Rc<Order>)>,
    releasing: Option<(usize, Rc<Order>)>,
    /// The number of segments in the file, with holes.
    end: usize,
    /// The most segments that may have space.
    pub limit: usize,
    /// A command needs segments, and cannot wait for compaction.
    pub may_exceed_limit: bool,
    /// The file stays empty until the first spill.
    pub is_wanted: bool,
}

impl Space {
    /// The number of segments that have space.
    pub fn allocated(&self) -> usize {
        self.end - self.holes.len() - usize::from(self.allocating.is_some())
    }

    pub fn is_short(&self) -> bool {
        self.ready.len() < READY_MIN
    }

    pub fn may_grow(&self) -> bool {
        self.allocated() - usize::from(self.releasing.is_some()) < self.limit || self.may_exceed_limit
    }

    pub fn is_above_limit(&self) -> bool {
        self.allocated() - usize::from(self.releasing.is_some()) > self.limit
    }

    /// Takes the outcomes of its operations, and orders the next.
    pub fn advance(&mut self, orders: &mut Orders, sizes: Sizes) {
        self.ready.extend(self.allocating.take_if(|it| it.1.has_ended()).map(|it| it.0));
        self.holes.extend(self.releasing.take_if(|it| it.1.has_ended()).map(|it| it.0));
        if !self.is_short() {
            self.holes.extend(self.allocating.take_if(|it| orders.cancel(&it.1)).map(|it| it.0));
        }
        let ready_max = if self.is_above_limit() { READY_MIN } else { READY_MAX };
        if self.is_wanted && self.is_short() && self.allocating.is_none() && self.may_grow() {
            self.allocate(orders, sizes);
        } else if self.ready.len() > ready_max && self.releasing.is_none() {
            let release = |it| Operation::Release { offset: sizes.start_of(it), length: sizes.segment_bytes };
            self.releasing = self.ready.pop_back().map(|it| (it, orders.give(release(it), None)));
        }
    }

    fn allocate(&mut self, orders: &mut Orders, sizes: Sizes) {
        let segment = self.holes.pop().unwrap_or(self.end);
        self.end = self.end.max(segment + 1);
        let operation = Operation::Allocate { offset: sizes.start_of(segment), length: sizes.segment_bytes };
        self.allocating = Some((segment, orders.give(operation, None)));
    }
}
