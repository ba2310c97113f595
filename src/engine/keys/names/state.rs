//! How far the sweep of shared names has come.

use std::rc::Rc;

use seawall_base::time::Monotonic;

/// The state of the sweep.
#[derive(Debug, Default)]
pub(crate) struct NameSweep {
    /// While a sweep is under way: the database that its walk has reached, and the cursor in it.
    pub(super) place: Option<(usize, u64)>,
    pub(super) began_at: Monotonic,
    pub(super) next_at: Monotonic,
    /// The server's count of changes when the last one began. Without a change no further name can have died.
    pub(super) changes: u64,
    /// A second engine that loads an AOF holds a clone of this, as long as it lives.
    pub twins: Rc<()>,
}

impl NameSweep {
    #[inline]
    pub fn is_marking(&self) -> bool {
        self.place.is_some()
    }

    /// Databases have changed their numbers.
    pub fn walk_again(&mut self) {
        self.place = self.place.map(|_| (0, 0));
    }
}
