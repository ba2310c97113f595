//! Names of earlier versions. Programs that were written against them still compile.

use crate::protocol::reply::{Gaps, Reply};

impl Reply<'_> {
    /// The gaps, ordered by position.
    #[deprecated(note = "use `take_gaps`")]
    pub fn into_gaps(mut self) -> Gaps {
        self.take_gaps()
    }
}
