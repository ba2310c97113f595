//! Nodes with their distances, and the nearest of them.

use std::collections::BinaryHeap;

/// A node, by its position in the order in which the graph is saved.
pub type Node = u32;

/// A node and its distance from some vector. Ordered by distance, and then by saved order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Near(u64);

const SIGN: u32 = 1 << 31;

impl Near {
    /// Farther than any node.
    pub const FARTHEST: Near = Near(u64::MAX);

    /// The distance must be a number.
    #[inline]
    pub fn new(distance: f32, node: Node) -> Near {
        let bits = distance.to_bits();
        let ordered = bits ^ ((bits.cast_signed() >> 31).cast_unsigned() | SIGN);
        Near(u64::from(ordered) << 32 | u64::from(node))
    }

    /// The node.
    #[inline]
    pub fn node(self) -> Node {
        self.0 as Node
    }

    /// Its distance.
    #[inline]
    pub fn distance(self) -> f32 {
        let ordered = (self.0 >> 32) as u32;
        f32::from_bits(if ordered & SIGN == 0 { !ordered } else { ordered ^ SIGN })
    }
}

/// The nearest of the nodes that were offered.
#[derive(Debug)]
pub struct Nearest {
    kept: BinaryHeap<Near>,
    most: usize,
    bound: Near,
}

impl Nearest {
    /// Keeps `most` nodes, at least one.
    pub fn new(most: usize) -> Nearest {
        Nearest { kept: BinaryHeap::with_capacity(most.min(256)), most: most.max(1), bound: Near::FARTHEST }
    }

    /// Nodes that are farther than this are not kept.
    #[inline]
    pub fn bound(&self) -> Near {
        self.bound
    }

    /// Keeps a node if it is among the nearest.
    #[inline]
    pub fn offer(&mut self, near: Near) {
        if near < self.bound {
            self.keep(near);
        }
    }

    fn keep(&mut self, near: Near) {
        if self.kept.len() < self.most {
            self.kept.push(near);
        } else if let Some(mut farthest) = self.kept.peek_mut() {
            *farthest = near;
        }
        if self.kept.len() == self.most {
            self.bound = self.kept.peek().copied().unwrap_or(near);
        }
    }

    /// Bytes that it has allocated.
    pub fn memory_bytes(&self) -> usize {
        self.kept.capacity() * size_of::<Near>()
    }

    /// Removes all nodes, and returns them in no order.
    pub fn take(&mut self) -> Vec<Near> {
        self.bound = Near::FARTHEST;
        std::mem::take(&mut self.kept).into_vec()
    }
}
