//! Shows a large list in slices, as it was at one moment, while it is being changed.
//!
//! The list of that moment and the list of now have runs of nodes in common. [`Walk`] describes both lists as
//! a sequence of *pieces*. A piece consists of three parts, in this order: nodes that only the earlier list
//! has (saved), a number of nodes that only the present list has (new), and a number of nodes that both have
//! (old).
//!
//! Before an old node is changed or removed, it is saved, and its run is split there. So a change costs a
//! copy of one node. The piece is searched from the nearer end. The walk begins at the front. Nodes that it
//! has shown count as new.
//!
//! Invariants: the last piece has no old nodes, and all other pieces have some.

use std::collections::VecDeque;

use super::node::Node;
use crate::types::size_class;

#[derive(Default)]
struct Piece {
    saved: VecDeque<Node>,
    new: usize,
    old: usize,
}

impl Piece {
    fn live(&self) -> usize {
        self.new + self.old
    }
}

/// A walk through a large list as it was at one moment.
pub(super) struct Walk {
    pieces: VecDeque<Piece>,
    /// The number of new and old nodes in all pieces, which is the present length of the list.
    live: usize,
    /// Bytes that the saved nodes have allocated.
    saved_bytes: usize,
}

/// The next node to show.
pub(super) enum Next {
    /// A saved copy of the node.
    Saved(Node),
    /// The index of a node in the present list. It has not changed.
    Old(usize),
}

impl Walk {
    /// Begins a walk through a list with this many nodes.
    pub(super) fn new(nodes: usize) -> Walk {
        let mut pieces = VecDeque::from([Piece::default()]);
        if nodes > 0 {
            pieces.push_front(Piece { old: nodes, ..Piece::default() });
        }
        Walk { pieces, live: nodes, saved_bytes: 0 }
    }

    /// The next node to show. `None` when all have been shown.
    pub(super) fn next(&mut self) -> Option<Next> {
        let first = self.pieces.front_mut()?;
        if let Some(node) = first.saved.pop_front() {
            self.saved_bytes -= node.memory_bytes();
            return Some(Next::Saved(node));
        }
        if first.old == 0 {
            return None;
        }
        let at = first.new;
        (first.new, first.old) = (first.new + 1, first.old - 1);
        self.join(0);
        Some(Next::Old(at))
    }

    /// Must be called before the node at `at` changes.
    pub(super) fn before_change(&mut self, at: usize, node: &Node) {
        if let Some((piece, before)) = self.old_at(at) {
            self.save(piece, before, 1, node.clone());
        }
    }

    /// Must be called after the node at `at` was removed.
    pub(super) fn after_remove(&mut self, at: usize, node: Node) {
        match self.old_at(at) {
            Some((piece, before)) => self.save(piece, before, 0, node),
            None => {
                let (piece, _) = self.find(at);
                self.pieces[piece].new -= 1;
            }
        }
        self.live -= 1;
    }

    /// Must be called after the node at `at` was removed, if the caller needs the node itself.
    pub(super) fn after_take(&mut self, at: usize, node: &Node) {
        self.after_remove(at, node.clone());
    }

    /// Must be called after a node was inserted at `at`.
    pub(super) fn after_insert(&mut self, at: usize) {
        let (piece, offset) = self.find(at);
        self.live += 1;
        let found = &mut self.pieces[piece];
        if offset <= found.new {
            found.new += 1;
            return;
        }
        // A place after an old run belongs to the next piece.
        let before = offset - found.new;
        let behind = Piece { new: 1, old: found.old - before, ..Piece::default() };
        found.old = before;
        self.pieces.insert(piece + 1, behind);
    }

    /// If the node is old, returns its piece and the number of old nodes before it in the piece.
    fn old_at(&self, at: usize) -> Option<(usize, usize)> {
        let (piece, offset) = self.find(at);
        let before = offset.checked_sub(self.pieces[piece].new)?;
        (before < self.pieces[piece].old).then_some((piece, before))
    }

    /// The piece of a node, and the number of the piece's nodes before it. The place after all nodes belongs
    /// to the last piece.
    fn find(&self, at: usize) -> (usize, usize) {
        if at < self.live / 2 {
            let mut before = 0;
            for (piece, found) in self.pieces.iter().enumerate() {
                if at < before + found.live() {
                    return (piece, at - before);
                }
                before += found.live();
            }
        }
        let mut before = self.live;
        for (piece, found) in self.pieces.iter().enumerate().rev() {
            before -= found.live();
            if at >= before {
                return (piece, at - before);
            }
        }
        (0, at)
    }

    /// Saves an old node and splits its run there. `new` is the number of nodes that replace it in the
    /// present list.
    fn save(&mut self, piece: usize, before: usize, new: usize, node: Node) {
        self.saved_bytes += node.memory_bytes();
        let found = &mut self.pieces[piece];
        let behind = found.old - before - 1;
        if before == 0 {
            found.saved.push_back(node);
            (found.new, found.old) = (found.new + new, behind);
            return self.join(piece);
        }
        found.old = before;
        if behind == 0 {
            // There is a next piece, because this one has old nodes.
            let next = &mut self.pieces[piece + 1];
            next.saved.push_front(node);
            next.new += new;
        } else {
            let saved = VecDeque::from([node]);
            self.pieces.insert(piece + 1, Piece { saved, new, old: behind });
        }
    }

    /// Merges a piece with the next one, if it has no old nodes left.
    fn join(&mut self, piece: usize) {
        if self.pieces[piece].old > 0 || piece + 1 == self.pieces.len() {
            return;
        }
        if let Some(mut first) = self.pieces.remove(piece) {
            let next = &mut self.pieces[piece];
            next.new += first.new;
            if !first.saved.is_empty() {
                first.saved.append(&mut next.saved);
                next.saved = first.saved;
            }
        }
    }

    pub(super) fn memory_bytes(&self) -> usize {
        // Counts whole allocations, including unused capacity.
        size_class(self.pieces.capacity() * size_of::<Piece>())
            + self
                .pieces
                .iter()
                .map(|piece| size_class(piece.saved.capacity() * size_of::<Node>()))
                .sum::<usize>()
            + self.saved_bytes
    }
}
