//! Adding a node, and making room for its links.

use super::graph::Graph;
use super::near::{Near, Node};
use super::space::Space;
use super::walk::{Target, Walk};

/// By what share a chosen node must be nearer to a candidate than the new node is, to stand for it. Searches then need
/// about a tenth fewer distances for the same recall than with 0. With twice as much, clustered data loses recall.
const SPREAD_SLACK: f32 = 0.09;

impl Graph {
    /// Adds the last vector of `space` as a node in the levels up to `top`. Its links are chosen among the `ef` nearest
    /// nodes. Returns how many distances the walk has computed.
    pub fn insert(&mut self, space: &dyn Space, top: usize, ef: usize) -> usize {
        let (entry, old_top) = (self.entry(), self.top_level());
        let node = self.push(top);
        let Some(entry) = entry else { return 0 };
        let (vector, first) = (space.vector(node), top.min(old_top));
        let mut walk = Walk::down_to(Target { graph: self, space, vector }, entry, old_top, first, ef);
        for level in (0..=first).rev() {
            let mut candidates = walk.finish_level(Target { graph: self, space, vector });
            candidates.sort_unstable();
            self.connect(space, node, level, &candidates);
            if level > 0 {
                walk.enter(level - 1, ef, &candidates);
            }
        }
        walk.distances
    }

    /// Links a new node to candidates that lie in different directions. If these are few, it adds the nearest others
    /// that have room.
    fn connect(&mut self, space: &dyn Space, node: Node, level: usize, candidates: &[Near]) {
        for chosen in spread(space, candidates, self.m()).into_iter().take_while(|_| space.may_go_on(0)) {
            if self.room(node, level) > 0 && !self.are_linked(node, chosen.node(), level) {
                self.attach(space, node, chosen, level);
            }
        }
        for other in candidates.iter().take(self.capacity(level)).map(|near| near.node()) {
            let is_wanted = self.links(node, level).len() < self.capacity(level) / 2;
            if is_wanted && self.room(other, level) > 0 && !self.are_linked(node, other, level) {
                self.link(node, other, level);
            }
        }
    }

    /// Links a new node to a chosen one, if that has room or a worse link to give up.
    fn attach(&mut self, space: &dyn Space, node: Node, chosen: Near, level: usize) {
        let other = chosen.node();
        if self.room(other, level) > 0 {
            return self.link(node, other, level);
        }
        let links = self.measured_links(space, other, level);
        if let Some(dropped) = self.redundant_link(space, &links, level, chosen.distance()) {
            self.unlink(other, dropped, level);
            self.link(node, other, level);
        } else if let Some(end) = self.link_to_split(space, node, chosen, &links, level) {
            self.unlink(other, end, level);
            self.link(node, other, level);
            if !self.are_linked(node, end, level) {
                self.link(node, end, level);
            }
        }
    }

    /// The neighbours of a node with their distances from it, the nearest first.
    pub(super) fn measured_links(&self, space: &dyn Space, node: Node, level: usize) -> Vec<Near> {
        let mut links = Vec::new();
        space.measure(space.vector(node), self.links(node, level), &mut links);
        links.sort_unstable();
        links
    }

    /// The farthest of a node's measured links that is the longest side of a triangle, and longer than `least`.
    pub(super) fn redundant_link(
        &self,
        space: &dyn Space,
        links: &[Near],
        level: usize,
        least: f32,
    ) -> Option<Node> {
        let is_redundant = |&(at, far): &(usize, &Near)| {
            let beyond = self.links(far.node(), level);
            let mut common = links[..at].iter().filter(|near| beyond.contains(&near.node()));
            space.may_go_on(at * beyond.len())
                && common.any(|near| space.between(near.node(), far.node()) <= far.distance())
        };
        let mut longer = links.iter().enumerate().rev().take_while(|(_, far)| far.distance() > least);
        longer.find(is_redundant).map(|(_, far)| far.node())
    }

    /// The far end of the link of `chosen` that gains most if it leads through the new node instead. A link that would
    /// become longer is split only for a node that has few links.
    fn link_to_split(
        &self,
        space: &dyn Space,
        node: Node,
        chosen: Near,
        links: &[Near],
        level: usize,
    ) -> Option<Node> {
        let gain = |end: &Near| {
            let longer_half = space.between(node, end.node()).max(chosen.distance());
            Near::new(longer_half - end.distance(), end.node())
        };
        let is_needed = self.links(node, level).len() < self.m().div_ceil(2);
        let ends = links.iter().filter(|end| is_needed || end.distance() > chosen.distance());
        let best = ends.map(gain).min().filter(|_| self.room(node, level) >= 2)?;
        (is_needed || best.distance() < 0.0).then_some(best.node())
    }
}

/// Up to `most` of the sorted candidates. One is left out if it is clearly nearer to one before it than to the new
/// node.
fn spread(space: &dyn Space, candidates: &[Near], most: usize) -> Vec<Near> {
    let mut chosen: Vec<(Near, &[u8])> = Vec::with_capacity(most.min(candidates.len()));
    for &candidate in candidates {
        let vector = space.vector(candidate.node());
        let covered = candidate.distance() - candidate.distance().abs() * SPREAD_SLACK;
        if chosen.iter().all(|(_, other)| space.distance(vector, other) > covered) {
            chosen.push((candidate, vector));
        }
        if chosen.len() == most || !space.may_go_on(0) {
            break;
        }
    }
    chosen.into_iter().map(|(near, _)| near).collect()
}
