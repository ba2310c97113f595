//! A sequence of items in a B+ tree whose nodes are shared by clones. A write copies only the nodes above its item.
//!
//! Items are addressed by rank. An owner that keeps them sorted finds a rank with [`Tree::seek`].
//! All leaves are equally deep, and only the root may be empty.

use std::ops::Range;
use std::rc::Rc;

use seawall_base::tuned;

use super::pages::RC_BYTES;
use crate::types::{Movable, Moves, size_class};

/// The most items of a leaf, and the most children of a branch.
const WIDTH_MAX: usize = 32;

fn width_max() -> usize {
    tuned!(WIDTH_MAX, 4..=8)
}

/// What a [`Tree`] holds. Its clone must be cheap, and must report the same memory.
pub trait Item: Clone {
    /// The bytes that it has allocated. Shared bytes count fully. It is called at each edit, so it must be cheap.
    fn memory_bytes(&self) -> usize;
    /// The bytes that dropping it would free.
    fn unshared_bytes(&self) -> usize;
    /// Frees what it refers to while `allocations` lasts. True if the rest can be dropped at once.
    fn free_step(&mut self, _allocations: &mut usize) -> bool {
        true
    }
}

#[derive(Clone, Debug)]
pub struct Tree<T> {
    len: usize,
    bytes: usize,
    node: Node<T>,
}

#[derive(Clone, Debug)]
enum Node<T> {
    Leaf(Rc<Vec<T>>),
    Branch(Rc<Vec<Tree<T>>>),
}

impl<T: Item> Default for Tree<T> {
    fn default() -> Tree<T> {
        Tree::of(Node::Leaf(Rc::default()))
    }
}

impl<T: Item> Tree<T> {
    fn of(node: Node<T>) -> Tree<T> {
        let mut tree = Tree { len: 0, bytes: 0, node };
        tree.recount();
        tree
    }

    fn recount(&mut self) {
        (self.len, self.bytes) = match &self.node {
            Node::Leaf(items) => (items.len(), node_bytes(items, T::memory_bytes)),
            Node::Branch(children) => {
                (children.iter().map(Tree::len).sum(), node_bytes(children, Tree::memory_bytes))
            }
        };
    }

    fn width(&self) -> usize {
        match &self.node {
            Node::Leaf(items) => items.len(),
            Node::Branch(children) => children.len(),
        }
    }

    pub fn len(&self) -> usize {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    pub fn get(&self, rank: usize) -> Option<&T> {
        self.rest_of_leaf(rank).first()
    }

    pub fn last(&self) -> Option<&T> {
        match &self.node {
            Node::Leaf(items) => items.last(),
            Node::Branch(children) => children.last()?.last(),
        }
    }

    /// The rank of the first item for which `is_before` is false, and that item.
    pub fn seek(&self, is_before: &dyn Fn(&T) -> bool) -> (usize, Option<&T>) {
        match &self.node {
            Node::Leaf(items) => {
                let at = items.partition_point(is_before);
                (at, items.get(at))
            }
            Node::Branch(children) => {
                let at = children.partition_point(|child| child.last().is_some_and(is_before));
                let (rank, item) = children.get(at).map_or((0, None), |child| child.seek(is_before));
                (children[..at].iter().map(Tree::len).sum::<usize>() + rank, item)
            }
        }
    }

    pub fn iter_from(&self, mut rank: usize) -> impl Iterator<Item = &T> {
        let leaves = std::iter::from_fn(move || {
            let items = self.rest_of_leaf(rank);
            rank += items.len();
            (!items.is_empty()).then_some(items)
        });
        leaves.flatten()
    }

    fn rest_of_leaf(&self, rank: usize) -> &[T] {
        match &self.node {
            Node::Leaf(items) => items.get(rank..).unwrap_or_default(),
            Node::Branch(children) => {
                let (at, rank) = locate(children, rank);
                children.get(at).map_or(&[], |child| child.rest_of_leaf(rank))
            }
        }
    }

    /// Changes an item, and counts its bytes again. `None` if there is no such rank.
    pub fn edit<R>(&mut self, rank: usize, edit: impl FnOnce(&mut T) -> R) -> Option<R> {
        match &mut self.node {
            Node::Leaf(items) => edit_counting(items, rank, &mut self.bytes, |item| Some(edit(item))),
            Node::Branch(children) => {
                let (at, rank) = locate(children, rank);
                edit_counting(children, at, &mut self.bytes, |child| child.edit(rank, edit))
            }
        }
    }

    pub fn push(&mut self, item: T) {
        self.insert(self.len, item);
    }

    /// Inserts an item before the one that has this rank, or at the end.
    pub fn insert(&mut self, rank: usize, item: T) {
        if let Some(right) = self.insert_below(rank, item, rank >= self.len) {
            *self = Tree::of(Node::Branch(Rc::new(vec![self.clone(), right])));
        }
    }

    /// Returns a new right neighbour if this node has been split.
    fn insert_below(&mut self, rank: usize, item: T, is_last: bool) -> Option<Tree<T>> {
        let right = match &mut self.node {
            Node::Leaf(items) => insert_or_split(Rc::make_mut(items), rank, item, is_last).map(Node::Leaf),
            Node::Branch(children) => {
                let ((at, rank), children) = (locate(children, rank), Rc::make_mut(children));
                let new = children.get_mut(at)?.insert_below(rank, item, is_last);
                new.and_then(|new| insert_or_split(children, at + 1, new, is_last)).map(Node::Branch)
            }
        };
        self.recount();
        right.map(Tree::of)
    }

    /// Removes the items of these ranks. They may be many, so they are returned in a tree that is only fit to be freed.
    pub fn remove(&mut self, ranks: Range<usize>) -> Tree<T> {
        if ranks.start == 0 && ranks.end >= self.len {
            return std::mem::take(self);
        }
        let mut removed = Vec::new();
        self.remove_below(ranks, &mut removed);
        while let Node::Branch(children) = &self.node
            && let [only] = &children[..]
        {
            *self = only.clone();
        }
        Tree::of(Node::Branch(Rc::new(removed)))
    }

    fn remove_below(&mut self, ranks: Range<usize>, removed: &mut Vec<Tree<T>>) {
        let ranks = ranks.start..ranks.end.min(self.len);
        if ranks.is_empty() {
            return;
        }
        match &mut self.node {
            Node::Leaf(items) => {
                let items = Rc::make_mut(items);
                removed.push(Tree::of(Node::Leaf(Rc::new(items.drain(ranks).collect()))));
                release_spare_room(items);
            }
            Node::Branch(children) => remove_from_children(Rc::make_mut(children), ranks, removed),
        }
        self.recount();
    }

    /// Appends what its right neighbour has, if that fits. Some room stays, or one item could split and merge in turn.
    fn absorb(&mut self, right: &Tree<T>) -> bool {
        match (self.width() + right.width() < width_max(), &mut self.node, &right.node) {
            (true, Node::Leaf(own), Node::Leaf(more)) => Rc::make_mut(own).extend_from_slice(more),
            (true, Node::Branch(own), Node::Branch(more)) => Rc::make_mut(own).extend_from_slice(more),
            _ => return false,
        }
        self.recount();
        true
    }
}

impl<T: Item> Item for Tree<T> {
    fn memory_bytes(&self) -> usize {
        self.bytes
    }

    fn unshared_bytes(&self) -> usize {
        match &self.node {
            Node::Leaf(items) if Rc::strong_count(items) == 1 => node_bytes(items, T::unshared_bytes),
            Node::Branch(children) if Rc::strong_count(children) == 1 => {
                node_bytes(children, Tree::unshared_bytes)
            }
            _ => 0,
        }
    }

    fn free_step(&mut self, allocations: &mut usize) -> bool {
        let is_done = match &mut self.node {
            Node::Leaf(items) => free_from_end(items, allocations),
            Node::Branch(children) => free_from_end(children, allocations),
        };
        self.recount();
        is_done
    }
}

impl<T: Item + Movable> Movable for Tree<T> {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        match &mut self.node {
            Node::Leaf(items) => defrag_node(items, moves),
            Node::Branch(children) => defrag_node(children, moves),
        }
    }
}

fn defrag_node<I: Clone + Movable>(node: &mut Rc<Vec<I>>, moves: &mut Moves<'_>) -> bool {
    moves.rc(node).is_none_or(|items| {
        moves.vec(items);
        moves.each(items, I::defrag)
    })
}

fn table_bytes<I>(items: &Vec<I>) -> usize {
    size_class(RC_BYTES + size_of::<Vec<I>>()) + size_class(items.capacity() * size_of::<I>())
}

fn node_bytes<I>(items: &Vec<I>, bytes_of: impl Fn(&I) -> usize) -> usize {
    table_bytes(items) + items.iter().map(bytes_of).sum::<usize>()
}

/// The child that has a rank, and the rank within it. A rank beyond the end belongs to the last child.
fn locate<T>(children: &[Tree<T>], mut rank: usize) -> (usize, usize) {
    let mut at = 0;
    while at + 1 < children.len() && rank >= children[at].len {
        (at, rank) = (at + 1, rank - children[at].len);
    }
    (at, rank)
}

fn edit_counting<I: Item, R>(
    node: &mut Rc<Vec<I>>,
    at: usize,
    bytes: &mut usize,
    edit: impl FnOnce(&mut I) -> Option<R>,
) -> Option<R> {
    // The copy of a shared table has another capacity.
    let before = table_bytes(node) + node.get(at)?.memory_bytes();
    let items = Rc::make_mut(node);
    let result = edit(&mut items[at]);
    *bytes = *bytes + table_bytes(items) + items[at].memory_bytes() - before;
    result
}

/// Returns the right part of a node that has become too wide. Appending to the tree leaves full nodes behind.
fn insert_or_split<I>(items: &mut Vec<I>, at: usize, item: I, is_last: bool) -> Option<Rc<Vec<I>>> {
    items.insert(at.min(items.len()), item);
    if items.len() <= width_max() {
        return None;
    }
    let right = items.split_off(if is_last { items.len() - 1 } else { items.len() / 2 });
    items.shrink_to_fit();
    Some(Rc::new(right))
}

fn remove_from_children<T: Item>(
    children: &mut Vec<Tree<T>>,
    ranks: Range<usize>,
    removed: &mut Vec<Tree<T>>,
) {
    let mut start = 0;
    for mut child in std::mem::replace(children, Vec::with_capacity(children.len())) {
        let own = ranks.start.saturating_sub(start)..ranks.end.saturating_sub(start);
        start += child.len;
        if own.start == 0 && own.end >= child.len {
            removed.push(child);
            continue;
        }
        child.remove_below(own, removed);
        if !children.last_mut().is_some_and(|left| left.absorb(&child)) {
            children.push(child);
        }
    }
    release_spare_room(children);
}

/// Shrinks a table that is less than half full. A table that has just doubled is left alone.
fn release_spare_room<I>(items: &mut Vec<I>) {
    if items.capacity() > 2 * items.len() {
        items.shrink_to_fit();
    }
}

fn free_from_end<I: Item>(node: &mut Rc<Vec<I>>, allocations: &mut usize) -> bool {
    let Some(items) = Rc::get_mut(node) else { return true };
    while *allocations > 0 && items.last_mut().is_some_and(|last| last.free_step(allocations)) {
        items.pop();
        *allocations = allocations.saturating_sub(1);
    }
    items.is_empty()
}
