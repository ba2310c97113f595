//! The queue in which output, or its client, waits at the gate.

use std::collections::VecDeque;

/// A queue whose items each wait for a position. None overtakes one before it.
#[derive(Debug)]
pub(crate) struct GateQueue<T>(VecDeque<Waiting<T>>);

#[derive(Debug)]
struct Waiting<T> {
    position: u64,
    item: T,
}

impl<T> Default for GateQueue<T> {
    fn default() -> Self {
        GateQueue(VecDeque::new())
    }
}

impl<T> GateQueue<T> {
    /// Adds an item behind all others.
    pub fn push(&mut self, position: u64, item: T) {
        self.0.push_back(Waiting { position, item });
    }

    /// Adds an item before those with a later position. In most cases that is at the end.
    pub(super) fn insert(&mut self, position: u64, item: T) {
        let index = self.0.partition_point(|other| other.position <= position);
        self.0.insert(index, Waiting { position, item });
    }

    /// Removes the first item, if the gate is open for it.
    pub fn pop_passed(&mut self, open_to: u64) -> Option<T> {
        self.0.pop_front_if(|first| first.position <= open_to).map(|first| first.item)
    }

    /// The position for which the first item waits.
    pub fn awaited(&self) -> Option<u64> {
        self.0.front().map(|first| first.position)
    }

    pub fn last(&self) -> Option<&T> {
        self.0.back().map(|last| &last.item)
    }

    pub fn items_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.0.iter_mut().map(|waiting| &mut waiting.item)
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }
}
