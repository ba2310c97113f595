//! Counts the work of a change to the graph, so that one which takes too long can be given up.

use std::cell::Cell;

use crate::hnsw::{Near, Node, Space};
use crate::vectors::Vectors;

/// Comparing this many bytes of vectors is a unit of [`Work`](seawall_base::work::Work).
pub const BYTES_PER_UNIT: usize = 84;

/// The work that a change may still do, in bytes that are compared.
pub struct Allowance(Cell<u64>);

impl Allowance {
    pub fn of(work_bytes: u64) -> Allowance {
        Allowance(Cell::new(work_bytes))
    }

    pub fn unlimited() -> Allowance {
        Allowance::of(u64::MAX)
    }

    /// If it is, the change has left out links, and the set must be dropped.
    pub fn is_spent(&self) -> bool {
        self.0.get() == 0
    }

    fn spend(&self, work_bytes: usize) {
        self.0.set(self.0.get().saturating_sub(work_bytes as u64));
    }
}

/// Vectors whose distances are charged to an allowance.
pub(super) struct Metered<'a> {
    pub vectors: &'a Vectors,
    pub distance_bytes: usize,
    pub allowance: &'a Allowance,
}

impl Space for Metered<'_> {
    fn vector(&self, node: Node) -> &[u8] {
        self.vectors.vector(node)
    }

    fn distance(&self, a: &[u8], b: &[u8]) -> f32 {
        self.allowance.spend(self.distance_bytes);
        self.vectors.distance(a, b)
    }

    fn measure(&self, from: &[u8], nodes: &[Node], out: &mut Vec<Near>) {
        self.allowance.spend(nodes.len() * self.distance_bytes);
        self.vectors.measure(from, nodes, out);
    }

    fn may_go_on(&self, links: usize) -> bool {
        self.allowance.spend(links);
        !self.allowance.is_spent()
    }
}
