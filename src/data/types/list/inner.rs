//! The inner nodes of a large list, which are compressed, or given to the file of cold values as blocks, or both.
//!
//! A block that comes to an end of the list stays one until it changes.

use std::ops::Range;

use super::node::Node;
use super::quicklist::Quicklist;
use crate::types::block::{BLOCKS_AHEAD, Block, BlockRules, BlockUse};

/// One change moves a node by at most this many places away from an end.
const MOVED_MAX: usize = 3;

impl Quicklist {
    /// The nodes without the `depth` outermost at each end.
    fn inner(&self, depth: usize) -> Range<usize> {
        let len = self.nodes.len();
        depth.min(len)..len.saturating_sub(depth).max(depth.min(len))
    }

    pub(super) fn settle_compression(&mut self, changed: Range<usize>) {
        let inner = self.inner(self.limits.depth());
        (0..inner.start).chain(inner.end..self.nodes.len()).for_each(|at| self.rewrite(at, Node::uncompress));
        unsettled(inner, changed).for_each(|at| self.rewrite(at, Node::compress));
    }

    pub(super) fn settle_blocks(&mut self, changed: Range<usize>) {
        let Some(file) = self.blocks.as_ref().map(|it| it.file) else { return };
        let inner = self.inner(self.limits.depth().max(1));
        unsettled(inner, changed).for_each(|at| self.rewrite(at, |node| node.give_to(file)));
    }

    /// Elements were removed at this node. If that is an end of the list, the next blocks there will be needed soon.
    #[inline]
    pub(super) fn read_ahead(&self, at: usize) {
        let len = self.nodes.len();
        let next = match at {
            _ if self.blocks.is_none() => return,
            0 => 0..BLOCKS_AHEAD.min(len),
            _ if at == len => len.saturating_sub(BLOCKS_AHEAD)..len,
            _ => return,
        };
        self.nodes.range(next).filter_map(Node::block).for_each(Block::read_ahead);
    }

    #[inline]
    pub(in crate::types) fn block_bytes(&self) -> usize {
        self.blocks.as_ref().map_or(0, |it| it.bytes)
    }

    pub(in crate::types) fn breaks_block_rules(&self, rules: &BlockRules) -> bool {
        BlockUse::has_to_change(self.blocks.as_deref(), self.memory_bytes() >= rules.list_bytes_min)
    }

    pub(super) fn follow_block_rules(&mut self, rules: &BlockRules) {
        if self.breaks_block_rules(rules) && self.blocks.take().is_none() {
            self.blocks = Some(Box::new(BlockUse { file: rules.file, bytes: 0 }));
            self.settle_blocks(0..self.nodes.len());
        }
    }
}

/// The inner nodes that have changed, or may just have become inner ones.
fn unsettled(inner: Range<usize>, changed: Range<usize>) -> impl Iterator<Item = usize> {
    let near_front = inner.start..inner.end.min(inner.start + MOVED_MAX);
    let near_back = inner.end.saturating_sub(MOVED_MAX).max(near_front.end)..inner.end;
    near_front.chain(changed).chain(near_back).filter(move |at| inner.contains(at))
}
