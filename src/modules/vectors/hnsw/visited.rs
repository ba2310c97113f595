//! The nodes that a walk has seen.

use std::cell::Cell;

use super::near::Node;

/// A longer list is freed after its walk, and the bits with it.
const KEPT_NODES_MAX: usize = 64 * 1024;

thread_local! {
    /// The buffers of the last walk, with no bit set.
    static SPARE: Cell<(Vec<u64>, Vec<Node>)> = const { Cell::new((Vec::new(), Vec::new())) };
}

/// A bit for each node, and a list of those that are set. So a walk costs nothing for nodes that it does not see.
#[derive(Debug)]
pub(super) struct Visited {
    bits: Vec<u64>,
    nodes: Vec<Node>,
}

impl Visited {
    pub fn new(nodes_len: usize) -> Visited {
        let (mut bits, nodes) = SPARE.take();
        bits.resize(bits.len().max(nodes_len.div_ceil(64)), 0);
        Visited { bits, nodes }
    }

    /// Marks these nodes, and returns those that are new. It has no branch that depends on the marks.
    #[inline]
    pub fn visit(&mut self, nodes: &[Node]) -> &[Node] {
        let start = self.nodes.len();
        self.nodes.extend_from_slice(nodes);
        let (new, mut count) = (&mut self.nodes[start..], 0);
        for &node in nodes {
            let (word, bit) = (&mut self.bits[node as usize / 64], 1 << (node % 64));
            new[count] = node;
            count += usize::from(*word & bit == 0);
            *word |= bit;
        }
        self.nodes.truncate(start + count);
        &self.nodes[start..]
    }

    /// The nodes that were marked last.
    #[inline]
    pub fn newest(&self, count: usize) -> &[Node] {
        &self.nodes[self.nodes.len() - count..]
    }

    /// The bits of a graph of this size, and the list. The room that earlier walks have left is not counted.
    pub fn memory_bytes(&self, nodes_len: usize) -> usize {
        nodes_len / 8 + size_of_val(&*self.nodes)
    }

    pub fn clear(&mut self) {
        self.nodes.drain(..).for_each(|node| self.bits[node as usize / 64] = 0);
    }
}

impl Drop for Visited {
    fn drop(&mut self) {
        if self.nodes.capacity() <= KEPT_NODES_MAX {
            self.clear();
            let buffers = (std::mem::take(&mut self.bits), std::mem::take(&mut self.nodes));
            // This fails only while the thread ends.
            let _ = SPARE.try_with(|spare| spare.set(buffers));
        }
    }
}
