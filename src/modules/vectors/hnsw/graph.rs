//! Which nodes there are, in which levels, and with which links.

use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};
use siphasher::sip::SipHasher13;

use super::level::Level;
use super::near::Node;
use crate::kernels::prefetch;
use crate::rows::Rows;

/// The highest level that a node can have.
pub const LEVEL_MAX: usize = 16;
/// The most nodes of a graph.
pub const NODES_MAX: usize = 1 << 31;

/// Nodes and their links. The vectors are kept by the caller, in the same order. Clones share their pages.
#[derive(Clone, Debug)]
pub struct Graph {
    m: usize,
    /// In level 0 a node's row is its position. The order of the rows in other levels decides nothing.
    levels: Vec<Level>,
    /// For each level from 1, the node of each row.
    nodes: Vec<Rows<Node>>,
    entry: Node,
}

impl Graph {
    /// An empty graph. A new node gets about `m` links in each level, and up to twice as many in level 0 later.
    pub fn new(m: usize) -> Graph {
        Graph { m, levels: vec![Level::new(2 * m)], nodes: Vec::new(), entry: 0 }
    }

    /// The `m` of [`Graph::new`].
    pub fn m(&self) -> usize {
        self.m
    }

    /// The number of nodes.
    pub fn len(&self) -> usize {
        self.levels[0].len()
    }

    /// Whether there is no node.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The highest level that has a node.
    pub fn top_level(&self) -> usize {
        self.levels.len() - 1
    }

    /// Where searches begin.
    pub fn entry(&self) -> Option<Node> {
        (!self.is_empty()).then_some(self.entry)
    }

    /// The level for a new node, from a fixed hash of its name. Each level has a sixteenth of the nodes below it, or more
    /// with a small `m`.
    pub fn level_for(&self, name: &[u8]) -> usize {
        let zeros = SipHasher13::new().hash(name).trailing_zeros();
        ((zeros / self.m.ilog2().clamp(1, 4)) as usize).min(LEVEL_MAX)
    }

    /// The highest level of a node.
    pub fn level_of(&self, node: Node) -> usize {
        let (mut level, mut row) = (0, node);
        while let Some(above) = self.levels[level].above(row) {
            (level, row) = (level + 1, above);
        }
        level
    }

    /// How many links a node should have at most.
    pub fn capacity(&self, level: usize) -> usize {
        if level == 0 { 2 * self.m } else { self.m }
    }

    /// The neighbours of a node in one of its levels.
    #[inline]
    pub fn links(&self, node: Node, level: usize) -> &[Node] {
        self.levels[level].links(self.row(node, level))
    }

    #[inline]
    fn row(&self, node: Node, level: usize) -> u32 {
        self.levels[..level]
            .iter()
            .fold(node, |row, level| level.above(row).expect("the node has this level"))
    }

    #[inline]
    pub(super) fn prefetch_links(&self, node: Node) {
        prefetch(self.levels[0].words(node));
    }

    /// How many more links a node can take.
    pub(super) fn room(&self, node: Node, level: usize) -> usize {
        self.capacity(level).saturating_sub(self.links(node, level).len())
    }

    pub(super) fn are_linked(&self, a: Node, b: Node, level: usize) -> bool {
        self.links(a, level).contains(&b)
    }

    pub(super) fn link(&mut self, a: Node, b: Node, level: usize) {
        debug_assert!(a != b && !self.are_linked(a, b, level));
        self.add_links(a, level, &[b]);
        self.add_links(b, level, &[a]);
    }

    pub(super) fn unlink(&mut self, a: Node, b: Node, level: usize) {
        for (from, to) in [(a, b), (b, a)] {
            let row = self.row(from, level);
            self.levels[level].remove_link(row, to);
        }
    }

    /// Adds one direction of links.
    pub(super) fn add_links(&mut self, node: Node, level: usize, links: &[Node]) {
        let row = self.row(node, level);
        self.levels[level].add_links(row, links);
    }

    /// Changes one direction of a link. False if the node has no link to `old`.
    pub(super) fn replace_link(&mut self, node: Node, level: usize, old: Node, new: Node) -> bool {
        let row = self.row(node, level);
        self.levels[level].replace_link(row, old, new)
    }

    /// Adds a node without links.
    pub(super) fn push(&mut self, top: usize) -> Node {
        let node = self.levels[0].push();
        let mut row = node;
        for level in 1..=top {
            if level > self.top_level() {
                self.levels.push(Level::new(self.m));
                self.nodes.push(Rows::new(1));
                self.entry = node;
            }
            let above = self.levels[level].push();
            self.nodes[level - 1].push(&[node]);
            self.levels[level - 1].set_above(row, above);
            row = above;
        }
        node
    }

    /// Removes a node that has no links. The last node takes its place.
    pub(super) fn swap_remove(&mut self, node: Node) {
        (1..=self.level_of(node)).rev().for_each(|level| self.remove_upper_row(node, level));
        let last = self.len() as Node - 1;
        if node != last {
            self.redirect(last, node);
        }
        self.levels[0].swap_remove(node);
        while self.nodes.pop_if(|nodes| nodes.is_empty()).is_some() {
            self.levels.pop();
        }
        self.update_entry(node, last);
    }

    fn remove_upper_row(&mut self, node: Node, level: usize) {
        let row = self.row(node, level);
        let moved = self.nodes[level - 1].get(self.levels[level].len() as u32 - 1)[0];
        let below = self.row(moved, level - 1);
        self.levels[level - 1].set_above(below, row);
        self.levels[level].swap_remove(row);
        self.nodes[level - 1].swap_remove(row);
    }

    /// Changes all that refers to a node which is about to move.
    fn redirect(&mut self, old: Node, new: Node) {
        for level in 0..=self.level_of(old) {
            for neighbour in self.links(old, level).to_vec() {
                self.replace_link(neighbour, level, old, new);
            }
            if level > 0 {
                let row = self.row(old, level);
                self.nodes[level - 1].get_mut(row)[0] = new;
            }
        }
    }

    /// `last` has moved to the place of `removed`.
    fn update_entry(&mut self, removed: Node, last: Node) {
        let Some(top) = self.nodes.last() else { return self.entry = 0 };
        if self.entry == removed {
            self.entry = (0..top.len() as u32).map(|row| top.get(row)[0]).min().unwrap_or(0);
        } else if removed != last && self.level_of(removed) == self.top_level() {
            self.entry = self.entry.min(removed);
        }
    }

    /// About the most work of an insertion or a removal, if looking at a link costs 1. Usually it is far less.
    pub fn change_work_max(&self, ef: usize, distance_work: u64) -> u64 {
        self.levels.iter().map(|it| it.change_work_max(ef, distance_work)).fold(0, u64::saturating_add)
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self) -> usize {
        let links: usize = self.levels.iter().map(|it| it.pages.memory_bytes()).sum();
        self.tables_bytes() + links + self.nodes.iter().map(|it| it.pages.memory_bytes()).sum::<usize>()
    }

    /// The part of these bytes that no clone shares.
    pub fn unshared_bytes(&self) -> usize {
        let links: usize = self.levels.iter().map(|it| it.pages.unshared_bytes()).sum();
        self.tables_bytes() + links + self.nodes.iter().map(|it| it.pages.unshared_bytes()).sum::<usize>()
    }

    fn tables_bytes(&self) -> usize {
        size_class(size_of_val(&*self.levels)) + size_class(size_of_val(&*self.nodes))
    }

    /// Frees pages of a graph that is no longer needed, while `pages` lasts. True if none is left.
    pub fn free_step(&mut self, pages: &mut usize) -> bool {
        self.levels.iter_mut().all(|it| it.pages.free_step(pages))
            && self.nodes.iter_mut().all(|it| it.pages.free_step(pages))
    }
}

impl Movable for Graph {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.vec(&mut self.levels);
        moves.vec(&mut self.nodes);
        let levels = self.levels.iter_mut().map(|it| it as &mut dyn Movable);
        let mut parts = Vec::from_iter(levels.chain(self.nodes.iter_mut().map(|it| it as &mut dyn Movable)));
        moves.each(&mut parts, |part, moves| part.defrag(moves))
    }
}
