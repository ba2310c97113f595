//! A walk through one level after the other, always from the nearest node that has not been expanded.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use seawall_base::tuned;

use super::graph::Graph;
use super::near::{Near, Nearest, Node};
use super::space::Space;
use super::visited::Visited;

/// How many nodes a walk keeps in the levels that it only passes. With one, it often ends in the wrong cluster.
const PASSING_EF: usize = 4;
/// The neighbours of a node are measured in parts of about this many bytes.
const BATCH_BYTES: usize = 1 << 20;

/// What a walk looks at. It must be the same in each step.
#[derive(Clone, Copy)]
pub struct Target<'a> {
    /// The graph.
    pub graph: &'a Graph,
    /// Its vectors.
    pub space: &'a dyn Space,
    /// The vector whose neighbours are wanted.
    pub vector: &'a [u8],
}

#[derive(Debug)]
pub(super) struct Walk {
    level: usize,
    /// While it passes the upper levels: the level that it goes to, and how many nodes it keeps there.
    goal: Option<(usize, usize)>,
    visited: Visited,
    /// How many of the last visited nodes are not measured yet.
    unmeasured: usize,
    batch_len: usize,
    frontier: BinaryHeap<Reverse<Near>>,
    pub nearest: Nearest,
    measured: Vec<Near>,
    /// How many distances have been computed.
    pub distances: usize,
    /// How many links it has looked at.
    pub links: usize,
}

impl Walk {
    /// Begins at `entry`, whose level is `top`, to pass the levels above `level`. There it keeps `ef` nodes.
    pub fn down_to(target: Target<'_>, entry: Node, top: usize, level: usize, ef: usize) -> Walk {
        let mut walk = Walk {
            level: top,
            goal: None,
            unmeasured: 0,
            batch_len: tuned!(BATCH_BYTES, 1..=256).div_ceil(target.vector.len().max(1)),
            links: 0,
            visited: Visited::new(target.graph.len()),
            frontier: BinaryHeap::with_capacity(512),
            nearest: Nearest::new(1),
            measured: Vec::with_capacity(64),
            distances: 1,
        };
        let mut starts = Vec::new();
        target.space.measure(target.vector, &[entry], &mut starts);
        walk.descend(top, (level, ef), &starts);
        walk
    }

    fn descend(&mut self, level: usize, (goal, ef): (usize, usize), starts: &[Near]) {
        self.enter(level, if level > goal { PASSING_EF } else { ef }, starts);
        self.goal = (level > goal).then_some((goal, ef));
    }

    /// Begins a level at these nodes.
    pub fn enter(&mut self, level: usize, ef: usize, starts: &[Near]) {
        (self.level, self.nearest) = (level, Nearest::new(ef));
        (self.goal, self.unmeasured) = (None, 0);
        self.visited.clear();
        self.frontier.clear();
        for &start in starts {
            self.visited.visit(&[start.node()]);
            self.frontier.push(Reverse(start));
            self.nearest.offer(start);
        }
    }

    /// Walks to the end of the level, and returns its nearest nodes in no order.
    pub fn finish_level(&mut self, target: Target<'_>) -> Vec<Near> {
        while self.advance(target) && target.space.may_go_on(0) {}
        self.nearest.take()
    }

    /// Expands one node, or goes on with one that has many neighbours. False if all of the nearest have been expanded.
    #[inline]
    pub fn advance(&mut self, target: Target<'_>) -> bool {
        let reach = Near::new(f32::NEG_INFINITY, 0);
        if self.is_expanding() {
            self.measure_batch(target, reach);
        } else if let Some(next) = self.next_within(self.nearest.bound()) {
            self.expand(target, next.node(), reach);
        } else {
            let Some(goal) = self.goal else { return false };
            let starts = self.nearest.take();
            self.descend(self.level - 1, goal, &starts);
        }
        true
    }

    pub fn is_descending(&self) -> bool {
        self.goal.is_some()
    }

    /// Whether [`Walk::measure_batch`] must come before the next node.
    #[inline]
    pub fn is_expanding(&self) -> bool {
        self.unmeasured > 0
    }

    /// Undoes [`Walk::next_within`].
    pub fn put_back(&mut self, near: Near) {
        self.frontier.push(Reverse(near));
    }

    /// The nodes of the last batch.
    #[inline]
    pub fn measured(&self) -> &[Near] {
        &self.measured
    }

    pub fn memory_bytes(&self, graph: &Graph) -> usize {
        let lists_bytes = (self.frontier.capacity() + self.measured.capacity()) * size_of::<Near>();
        self.visited.memory_bytes(graph.len()) + self.nearest.memory_bytes() + lists_bytes
    }

    /// Takes the nearest node that has not been expanded, unless it is farther than `bound`.
    #[inline]
    pub fn next_within(&mut self, bound: Near) -> Option<Near> {
        self.frontier.peek().filter(|next| next.0 <= bound)?;
        self.frontier.pop().map(|next| next.0)
    }

    /// Visits the neighbours of a node, and measures the first batch of the new ones.
    #[inline]
    pub fn expand(&mut self, target: Target<'_>, node: Node, reach: Near) {
        let links = target.graph.links(node, self.level);
        (self.unmeasured, self.links) = (self.visited.visit(links).len(), self.links + links.len());
        if let Some(next) = self.frontier.peek() {
            target.graph.prefetch_links(next.0.node());
        }
        self.measure_batch(target, reach);
    }

    /// Measures visited nodes. Those are expanded later that are among the nearest, or nearer than `reach`.
    #[inline]
    pub fn measure_batch(&mut self, target: Target<'_>, reach: Near) {
        let new = &self.visited.newest(self.unmeasured)[..self.unmeasured.min(self.batch_len)];
        self.unmeasured -= new.len();
        self.measured.clear();
        target.space.measure(target.vector, new, &mut self.measured);
        self.distances += new.len();
        for &near in &self.measured {
            if near < self.nearest.bound().max(reach) {
                self.frontier.push(Reverse(near));
                self.nearest.offer(near);
            }
        }
    }
}
