//! The memory of the replies that a node has gathered for queries. All queries together stay within the budget of requests.

use std::cell::Cell;
use std::rc::Rc;

use crate::command::failure::Failure;

/// What a line of RESP takes beside its bytes when it is decoded.
const LINE_BYTES: usize = 40;

/// The bytes of one query. They count in the total until it is dropped.
#[derive(Debug)]
pub(super) struct GatheredBytes {
    pub own: usize,
    total: Rc<Cell<usize>>,
    total_max: usize,
}

impl GatheredBytes {
    pub fn new(total: Rc<Cell<usize>>, total_max: usize) -> GatheredBytes {
        GatheredBytes { own: 0, total, total_max }
    }

    /// Counts a part of a reply before it is decoded.
    pub fn count(&mut self, part: &[u8]) -> Result<(), Failure> {
        let bytes = part.len() + memchr::memchr_iter(b'\n', part).count() * LINE_BYTES;
        if self.total.get() + bytes > self.total_max {
            return Err(Failure::OVER_BUDGET);
        }
        self.own += bytes;
        self.total.set(self.total.get() + bytes);
        Ok(())
    }
}

impl Drop for GatheredBytes {
    fn drop(&mut self) {
        self.total.set(self.total.get() - self.own);
    }
}
