//! Reading and building lists node by node, as RDB files contain them.

use super::limits::Limits;
use super::node::{Content, Node};
use super::quicklist::Quicklist;
use super::{End, List, ListRef};
use crate::types::block::BlockRules;
use crate::types::listpack::{Item, Listpack};
use crate::types::shared::Shared;

impl ListRef<'_> {
    /// The number of nodes; 1 for a small list.
    pub fn node_count(self) -> usize {
        match self {
            ListRef::Small(_) => 1,
            ListRef::Large(list) => list.nodes.len(),
        }
    }

    /// Calls `visit` for the nodes, from front to back.
    pub fn each_node(self, mut visit: impl FnMut(Content<'_>)) {
        let mut buffer = Vec::new();
        match self {
            ListRef::Small(pack) => visit(Content::Packed(pack)),
            ListRef::Large(list) => list.nodes.iter().for_each(|node| visit(node.content(&mut buffer))),
        }
    }
}

impl List {
    /// Appends a node as it is, even if it is longer than the limits allow, unless it has an ambiguous
    /// element. Texts that are integers must be
    /// stored as integers in it.
    pub fn add_pack(&mut self, pack: Listpack, limits: Limits) {
        let (bytes, count) = (pack.view().bytes().len(), pack.view().len());
        if count == 0 {
            return;
        } else if pack.view().has_ambiguous() {
            let mut digits = itoa::Buffer::new();
            let push = |item: Item<'_>| self.push(End::Back, std::iter::once(item.text(&mut digits)), limits);
            return pack.view().iter().for_each(push);
        }
        match self {
            List::Small(first) if first.view().is_empty() && limits.admit(bytes, count) => *first = pack,
            _ => self.add_node(Node::packed(pack), limits),
        }
    }

    /// Appends a node that is a single long text.
    pub fn add_plain(&mut self, text: &[u8], limits: Limits) {
        self.add_node(Node::plain(text), limits);
    }

    pub(crate) fn make_large(&mut self, limits: Limits) {
        if let List::Small(pack) = self {
            *self = List::Large(Shared::new(Quicklist::new(std::mem::take(pack), limits)));
        }
    }

    pub(crate) fn follow_block_rules(&mut self, rules: &BlockRules) {
        if let List::Large(list) = self {
            list.edit().follow_block_rules(rules);
        }
    }

    fn add_node(&mut self, node: Node, limits: Limits) {
        self.make_large(limits);
        if let List::Large(list) = self {
            list.edit().add_node(End::Back, node);
        }
    }
}
