//! A search that yields nodes one by one, about in the order of their distances, for as long as its caller wants more.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_base::tuned;

use super::graph::Graph;
use super::near::{Near, Node};
use super::walk::{Target, Walk};

/// About this many far nodes join the walk in one step at most.
const FAR_NODES_MAX: usize = 2048;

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
    /// Nodes that were not among the nearest when they were measured. Most searches end without sorting them.
    far: Vec<Near>,
    /// None of them is nearer.
    far_bound: Near,
}

impl OrderedSearch {
    /// `None` if the graph is empty.
    pub fn new(target: Target<'_>, ef: usize) -> Option<OrderedSearch> {
        let walk = Walk::down_to(target, target.graph.entry()?, target.graph.top_level(), 0, ef);
        Some(OrderedSearch {
            walk,
            expanded: BinaryHeap::with_capacity(128),
            far: Vec::with_capacity(FAR_NODES_MAX),
            far_bound: Near::FARTHEST,
        })
    }

    /// Expands or yields one node at most. Nodes beyond the distance `reach` are not wanted.
    #[inline]
    pub fn step(&mut self, target: Target<'_>, reach: f32) -> Progress {
        let reach = Near::new(reach, Node::MAX);
        let ready = self.expanded.peek().map(|it| it.0).filter(|it| *it <= reach);
        let bound = self.walk.nearest.bound();
        let within = ready.unwrap_or(reach).max(bound);
        if self.walk.is_descending() {
            self.walk.advance(target);
        } else if self.walk.is_expanding() {
            self.walk.measure_batch(target, bound);
            self.keep_far(bound);
        } else if !self.far.is_empty()
            && (self.far_bound <= within || self.far.len() >= tuned!(FAR_NODES_MAX, 1..=32))
        {
            self.far.drain(..).for_each(|near| self.walk.put_back(near));
            self.far_bound = Near::FARTHEST;
        } else if let Some(next) = self.walk.next_within(within) {
            self.expanded.push(Reverse(next));
            self.walk.expand(target, next.node(), bound);
            self.keep_far(bound);
        } else {
            return ready
                .and_then(|_| self.expanded.pop())
                .map_or(Progress::Ended, |it| Progress::Found(it.0));
        }
        Progress::Searching
    }

    /// Keeps the nodes of the last batch that the walk has left out.
    #[inline]
    fn keep_far(&mut self, bound: Near) {
        for &near in self.walk.measured().iter().filter(|near| **near >= bound) {
            self.far.push(near);
            self.far_bound = self.far_bound.min(near);
        }
    }

    /// Up to `count` nodes that it will probably yield next, in no order.
    pub fn upcoming(&self, count: usize) -> Vec<Node> {
        let mut top: Vec<_> = self.expanded.iter().take(8 * count).map(|it| it.0).collect();
        if count < top.len() {
            top.select_nth_unstable(count);
        }
        top.iter().take(count).map(|it| it.node()).collect()
    }

    /// How many distances it has computed.
    pub fn distances(&self) -> usize {
        self.walk.distances
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self, graph: &Graph) -> usize {
        self.walk.memory_bytes(graph) + (self.expanded.capacity() + self.far.capacity()) * size_of::<Near>()
    }
}
