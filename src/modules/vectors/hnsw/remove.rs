//! Removing a node, and linking its neighbours to each other.

use super::graph::Graph;
use super::near::{Near, Node};
use super::space::Space;

/// Each neighbour is compared with this many of those after it. With the default M, these are all.
const COMPARED_MAX: usize = 48;

/// Two neighbours of the removed node, by their places in its links.
type Pair = (usize, usize);

impl Graph {
    /// Removes a node. The last node takes its place, and afterwards the caller does the same to the vectors.
    pub fn remove(&mut self, space: &dyn Space, node: Node) {
        for level in 0..=self.level_of(node) {
            let neighbours = self.links(node, level).to_vec();
            neighbours.iter().for_each(|other| self.unlink(node, *other, level));
            self.repair(space, &neighbours, level);
        }
        self.swap_remove(node);
    }

    /// Links the nearest pairs first: those that join separate groups, and then those that give both a link back.
    fn repair(&mut self, space: &dyn Space, nodes: &[Node], level: usize) {
        let mut groups = Groups::new(nodes.len());
        let pairs = self.unlinked_pairs(space, nodes, level, &mut groups);
        let mut has_gained = vec![false; nodes.len()];
        for only_joins in [true, false] {
            for &(a, b) in &pairs {
                let is_wanted =
                    if only_joins { !groups.are_joined(a, b) } else { !has_gained[a] && !has_gained[b] };
                if is_wanted && self.room(nodes[a], level) > 0 && self.room(nodes[b], level) > 0 {
                    self.link(nodes[a], nodes[b], level);
                    groups.join(a, b);
                    (has_gained[a], has_gained[b]) = (true, true);
                }
            }
        }
        self.join_full(space, nodes, level, &pairs, &mut groups);
    }

    /// Joins the groups whose nodes have no room left.
    fn join_full(
        &mut self,
        space: &dyn Space,
        nodes: &[Node],
        level: usize,
        pairs: &[Pair],
        groups: &mut Groups,
    ) {
        for &(a, b) in pairs {
            if !groups.are_joined(a, b)
                && space.may_go_on(0)
                && self.make_room(space, nodes[a], level)
                && self.make_room(space, nodes[b], level)
            {
                self.link(nodes[a], nodes[b], level);
                groups.join(a, b);
            }
        }
    }

    /// Drops a redundant link of a full node. Without one, the node may exceed its capacity by M, as in Redis.
    fn make_room(&mut self, space: &dyn Space, node: Node, level: usize) -> bool {
        if self.room(node, level) == 0 {
            let links = self.measured_links(space, node, level);
            if let Some(dropped) = self.redundant_link(space, &links, level, f32::NEG_INFINITY) {
                self.unlink(node, dropped, level);
            }
        }
        self.links(node, level).len() < self.capacity(level) + self.m()
    }

    /// The pairs without a link, the nearest first. The others are joined in `groups`.
    fn unlinked_pairs(
        &self,
        space: &dyn Space,
        nodes: &[Node],
        level: usize,
        groups: &mut Groups,
    ) -> Vec<Pair> {
        let mut pairs = Vec::new();
        for (a, &node) in nodes.iter().enumerate() {
            let (vector, links) = (space.vector(node), self.links(node, level));
            if !space.may_go_on(COMPARED_MAX * links.len()) {
                break;
            }
            for (after, other) in nodes[a + 1..].iter().take(COMPARED_MAX).enumerate() {
                if links.contains(other) {
                    groups.join(a, a + 1 + after);
                } else {
                    let distance = space.distance(vector, space.vector(*other));
                    pairs.push(Near::new(distance, (a * COMPARED_MAX + after) as u32));
                }
            }
        }
        pairs.sort_unstable();
        let numbers = pairs.iter().map(|pair| pair.node() as usize);
        numbers.map(|it| (it / COMPARED_MAX, it / COMPARED_MAX + 1 + it % COMPARED_MAX)).collect()
    }
}

/// Which neighbours are known to reach each other: a union-find structure.
struct Groups {
    parents: Vec<usize>,
}

impl Groups {
    fn new(len: usize) -> Groups {
        Groups { parents: (0..len).collect() }
    }

    fn root(&mut self, mut at: usize) -> usize {
        while self.parents[at] != at {
            self.parents[at] = self.parents[self.parents[at]];
            at = self.parents[at];
        }
        at
    }

    fn are_joined(&mut self, a: usize, b: usize) -> bool {
        self.root(a) == self.root(b)
    }

    fn join(&mut self, a: usize, b: usize) {
        let (a, b) = (self.root(a), self.root(b));
        self.parents[b] = a;
    }
}
