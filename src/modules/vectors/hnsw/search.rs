//! Searches that can stop after any node, and go on later with the same graph.

use super::graph::Graph;
use super::near::{Near, Nearest, Node};
use super::walk::{Target, Walk};

fn to_level_zero(target: Target<'_>, ef: usize) -> Option<Walk> {
    Some(Walk::down_to(target, target.graph.entry()?, target.graph.top_level(), 0, ef))
}

/// A search for the nearest nodes.
#[derive(Debug)]
pub struct Search(Walk);

impl Search {
    /// Begins a search that keeps `ef` nodes. `None` if the graph is empty.
    pub fn new(target: Target<'_>, ef: usize) -> Option<Search> {
        to_level_zero(target, ef).map(Search)
    }

    /// Expands one node at most. False if the search has ended.
    #[inline]
    pub fn advance(&mut self, target: Target<'_>) -> bool {
        self.0.advance(target)
    }

    /// How many distances it has computed.
    pub fn distances(&self) -> usize {
        self.0.distances
    }

    /// How many links it has looked at.
    pub fn links(&self) -> usize {
        self.0.links
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self, graph: &Graph) -> usize {
        self.0.memory_bytes(graph)
    }

    /// Takes the nodes that it has found, in no order.
    pub fn take(&mut self) -> Vec<Near> {
        self.0.nearest.take()
    }
}

/// A search for the nearest nodes that pass a test. It walks through the others too.
///
/// A node is tested when it is expanded, not when it is measured, which saves nine tests in ten. The search ends when it
/// has expanded the `ef` nearest nodes, and all that are nearer than the last match that it needs.
#[derive(Debug)]
pub struct FilteredSearch {
    walk: Walk,
    matches: Nearest,
    expansions_left: usize,
}

impl FilteredSearch {
    /// Begins a search for `count` matches. From its `effort`th node on it only tests those that it has measured already.
    pub fn new(target: Target<'_>, ef: usize, count: usize, effort: usize) -> Option<FilteredSearch> {
        // The farthest matches are the ones that a walk misses, so it looks for some more.
        let matches = Nearest::new(count.saturating_add(count.div_ceil(2)));
        Some(FilteredSearch {
            walk: to_level_zero(target, ef)?,
            matches,
            expansions_left: effort.saturating_sub(1),
        })
    }

    /// Tests one node at most. A test that returns `None` gets the same node again. False if the search has ended.
    #[inline]
    pub(crate) fn step(&mut self, target: Target<'_>, passes: &mut dyn FnMut(Node) -> Option<bool>) -> bool {
        if self.walk.is_descending() {
            self.walk.advance(target)
        } else if self.walk.is_expanding() {
            self.walk.measure_batch(target, self.matches.bound());
            true
        } else {
            self.test_next(target, passes)
        }
    }

    #[inline]
    fn test_next(&mut self, target: Target<'_>, passes: &mut dyn FnMut(Node) -> Option<bool>) -> bool {
        let bound = self.matches.bound().max(self.walk.nearest.bound());
        let Some(next) = self.walk.next_within(bound) else { return false };
        let Some(is_match) = (if next < self.matches.bound() { passes(next.node()) } else { Some(false) })
        else {
            self.walk.put_back(next);
            return true;
        };
        if is_match {
            self.matches.offer(next);
        }
        if self.expansions_left > 0 {
            self.expansions_left -= 1;
            self.walk.expand(target, next.node(), self.matches.bound());
        }
        true
    }

    /// How many distances it has computed.
    pub fn distances(&self) -> usize {
        self.walk.distances
    }

    /// How many links it has looked at.
    pub fn links(&self) -> usize {
        self.walk.links
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self, graph: &Graph) -> usize {
        self.walk.memory_bytes(graph) + self.matches.memory_bytes()
    }

    /// Takes the matches that it has found, in no order. There may be more than were asked for.
    pub fn take(&mut self) -> Vec<Near> {
        self.matches.take()
    }
}
