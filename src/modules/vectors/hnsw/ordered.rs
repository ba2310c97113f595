//! A search that yields nodes one by one, about in the order of their distances, for as long as its caller wants more.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::graph::Graph;
use super::near::{Near, Node};
use super::walk::{Target, Walk};

/// The outcome of one step.
#[derive(Clone, Copy, Debug)]
pub enum Progress {
    /// It needs another step.
    Searching,
    /// The nearest known node that has not been yielded.
    Found(Near),
    /// No known node is left within the reach.
    Ended,
}

/// It expands the `ef` nearest nodes before it yields any, and each further node before it yields that.
#[derive(Debug)]
pub struct OrderedSearch {
    walk: Walk,
    expanded: BinaryHeap<Reverse<Near>>,
}

impl OrderedSearch {
    /// `None` if the graph is empty.
    pub fn new(target: Target<'_>, ef: usize) -> Option<OrderedSearch> {
        let walk = Walk::down_to(target, target.graph.entry()?, target.graph.top_level(), 0, ef);
        Some(OrderedSearch { walk, expanded: BinaryHeap::with_capacity(128) })
    }

    /// Expands or yields one node at most. Nodes beyond the distance `reach` are not wanted.
    #[inline]
    pub fn step(&mut self, target: Target<'_>, reach: f32) -> Progress {
        let reach = Near::new(reach, Node::MAX);
        let ready = self.expanded.peek().map(|it| it.0).filter(|it| *it <= reach);
        if self.walk.is_descending() {
            self.walk.advance(target);
        } else if self.walk.is_expanding() {
            self.walk.measure_batch(target, Near::FARTHEST);
        } else if let Some(next) =
            self.walk.next_within(ready.unwrap_or(reach).max(self.walk.nearest.bound()))
        {
            self.expanded.push(Reverse(next));
            self.walk.expand(target, next.node(), Near::FARTHEST);
        } else {
            return ready
                .and_then(|_| self.expanded.pop())
                .map_or(Progress::Ended, |it| Progress::Found(it.0));
        }
        Progress::Searching
    }

    /// How many distances it has computed.
    pub fn distances(&self) -> usize {
        self.walk.distances
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self, graph: &Graph) -> usize {
        self.walk.memory_bytes(graph) + self.expanded.capacity() * size_of::<Near>()
    }
}
