//! A segment that is being merged.

use std::rc::Rc;

use crate::segment::Segment;

#[derive(Debug)]
pub struct Source {
    pub part: usize,
    pub segment: Rc<Segment>,
    /// The new number of each row that is copied. They ascend, also from one source to the next.
    pub new_rows: Vec<Option<u16>>,
}
