//! What a set holds, and how that changes.

use std::ops::RangeInclusive;

use seawall_data::types::module::pages::{PageContent, RC_BYTES};
use seawall_data::types::size_class;
use seawall_data::types::{Movable, Moves};

use super::metered::{Allowance, Metered};
use crate::elements::Elements;
use crate::hnsw::{Graph, Node, Space};
use crate::projection::Projection;
use crate::vectors::{Encoding, Vectors};

pub const M_DEFAULT: usize = 16;
pub const M_RANGE: RangeInclusive<usize> = 4..=4096;
/// A write cannot run in slices, so a larger EF counts as this, or as M.
const ADDING_EF_MAX: usize = 2000;
/// What finding and ranking a vector costs, in bytes that could be compared meanwhile.
const DISTANCE_OVERHEAD_BYTES: usize = 256;
const OWN_BYTES: usize = size_class(RC_BYTES + size_of::<Contents>());

#[derive(Clone, Debug)]
pub struct Contents {
    pub elements: Elements,
    pub vectors: Vectors,
    pub graph: Graph,
    pub projection: Option<Projection>,
    /// Counts the insertions, like the node IDs of Redis. It is at least the number of elements.
    pub last_id: u64,
}

impl Contents {
    pub fn new(encoding: Encoding, m: usize, projection: Option<Projection>) -> Contents {
        let (vectors, graph) = (Vectors::new(encoding), Graph::new(m));
        Contents { elements: Elements::new(), vectors, graph, projection, last_id: 0 }
    }

    pub fn len(&self) -> usize {
        self.elements.len()
    }

    pub fn encoding(&self) -> Encoding {
        self.vectors.encoding()
    }

    /// The work of one distance. All work is counted in bytes that are compared.
    pub fn distance_bytes(&self) -> usize {
        self.encoding().components_bytes() + DISTANCE_OVERHEAD_BYTES
    }

    fn adding_ef(&self, ef: usize) -> usize {
        ef.min(ADDING_EF_MAX).max(self.graph.m())
    }

    /// About the most work of a removal followed by an insertion.
    pub fn change_bytes_max(&self, ef: usize) -> u64 {
        self.graph.change_work_max(self.adding_ef(ef), self.distance_bytes() as u64).saturating_mul(2)
    }

    /// Adds an element whose name is new. Returns the work in bytes.
    pub fn insert(
        &mut self,
        name: &[u8],
        encoded: &[u8],
        attribute: &[u8],
        ef: usize,
        allowance: &Allowance,
    ) -> usize {
        let is_new = self.elements.push(name, attribute);
        debug_assert!(is_new);
        self.vectors.push(encoded);
        self.last_id = self.last_id.saturating_add(1);
        let (level, ef) = (self.graph.level_for(name), self.adding_ef(ef));
        let space = Metered { vectors: &self.vectors, distance_bytes: self.distance_bytes(), allowance };
        self.graph.insert(&space, level, ef) * self.distance_bytes()
    }

    /// Gives an element another vector. Returns the work in bytes.
    pub fn replace(&mut self, node: Node, encoded: &[u8], ef: usize, allowance: &Allowance) -> usize {
        if self.vectors.vector(node) == encoded {
            return 0;
        }
        let (name, attribute) = (self.elements.name(node).to_vec(), self.elements.attribute(node).to_vec());
        self.remove(node, allowance) + self.insert(&name, encoded, &attribute, ef, allowance)
    }

    /// Returns the work in bytes.
    pub fn remove(&mut self, node: Node, allowance: &Allowance) -> usize {
        let pairs = self.graph.links(node, 0).len().pow(2) / 2;
        let space = Metered { vectors: &self.vectors, distance_bytes: self.distance_bytes(), allowance };
        self.graph.remove(&space, node);
        self.vectors.swap_remove(node);
        self.elements.swap_remove(node);
        pairs * self.distance_bytes()
    }
}

impl PageContent for Contents {
    fn page_bytes(&self) -> usize {
        let own = OWN_BYTES + self.projection.as_ref().map_or(0, Projection::memory_bytes);
        own + self.elements.memory_bytes() + self.vectors.memory_bytes() + self.graph.memory_bytes()
    }

    fn unshared_page_bytes(&self) -> usize {
        let own = OWN_BYTES + self.projection.as_ref().map_or(0, Projection::unshared_bytes);
        own + self.elements.unshared_bytes() + self.vectors.unshared_bytes() + self.graph.unshared_bytes()
    }

    fn free_parts(&mut self, allocations: &mut usize) -> bool {
        // Freeing a page takes about as long as freeing eight names.
        let pages = &mut allocations.div_ceil(8);
        self.vectors.free_step(pages) && self.graph.free_step(pages) && self.elements.free_step(allocations)
    }
}

impl Movable for Contents {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.elements, &mut self.vectors, &mut self.graph])
    }
}
