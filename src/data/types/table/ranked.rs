//! An ordered set that also finds the rank of a key, and the key of a rank, in logarithmic time.
//!
//! It is a B+ tree in which each node knows its number of keys. All leaves are equally deep, and only the root may be
//! empty. Neighbours that fit into three quarters of a node are merged.

use seawall_base::tuned;

/// The most keys of a leaf, and the most children of a branch.
const WIDTH_MAX: usize = 32;

fn width_max() -> usize {
    tuned!(WIDTH_MAX, 4..=8)
}

#[derive(Clone, Debug)]
pub(super) enum Ranked<K> {
    Leaf(Vec<K>),
    Branch(Vec<Child<K>>),
}

#[derive(Clone, Debug)]
pub(super) struct Child<K> {
    /// The least key of the node.
    first: K,
    len: usize,
    node: Ranked<K>,
}

impl<K> Default for Ranked<K> {
    fn default() -> Ranked<K> {
        Ranked::Leaf(Vec::new())
    }
}

impl<K: Copy + Ord> Child<K> {
    fn of(node: Ranked<K>) -> Option<Child<K>> {
        Some(Child { first: node.first()?, len: node.count(), node })
    }
}

/// The index of the child to which a key belongs.
fn child_for<K: Ord>(children: &[Child<K>], key: &K) -> usize {
    children.partition_point(|child| child.first <= *key).saturating_sub(1)
}

impl<K: Copy + Ord> Ranked<K> {
    #[inline]
    pub fn first(&self) -> Option<K> {
        match self {
            Ranked::Leaf(keys) => keys.first().copied(),
            Ranked::Branch(children) => children.first().map(|child| child.first),
        }
    }

    fn count(&self) -> usize {
        match self {
            Ranked::Leaf(keys) => keys.len(),
            Ranked::Branch(children) => children.iter().map(|child| child.len).sum(),
        }
    }

    fn width(&self) -> usize {
        match self {
            Ranked::Leaf(keys) => keys.len(),
            Ranked::Branch(children) => children.len(),
        }
    }

    /// The number of keys below this one.
    pub fn rank(&self, key: K) -> usize {
        match self {
            Ranked::Leaf(keys) => keys.partition_point(|it| *it < key),
            Ranked::Branch(children) => {
                let at = child_for(children, &key);
                children[..at].iter().map(|child| child.len).sum::<usize>() + children[at].node.rank(key)
            }
        }
    }

    pub fn get(&self, mut rank: usize) -> Option<K> {
        let children = match self {
            Ranked::Leaf(keys) => return keys.get(rank).copied(),
            Ranked::Branch(children) => children,
        };
        for child in children {
            if rank < child.len {
                return child.node.get(rank);
            }
            rank -= child.len;
        }
        None
    }

    /// False if the key exists already.
    pub fn insert(&mut self, key: K) -> bool {
        if let Some(right) = self.split_if_full() {
            let left = Child::of(std::mem::take(self));
            *self = Ranked::Branch(left.into_iter().chain([right]).collect());
        }
        self.insert_below(key)
    }

    /// The node must not be full.
    fn insert_below(&mut self, key: K) -> bool {
        let children = match self {
            Ranked::Leaf(keys) => {
                return keys.binary_search(&key).map_err(|at| keys.insert(at, key)).is_err();
            }
            Ranked::Branch(children) => children,
        };
        let mut at = child_for(children, &key);
        if let Some(right) = children[at].node.split_if_full() {
            children[at].len -= right.len;
            children.insert(at + 1, right);
            at += usize::from(children[at + 1].first <= key);
        }
        let child = &mut children[at];
        let is_new = child.node.insert_below(key);
        (child.first, child.len) = (child.first.min(key), child.len + usize::from(is_new));
        is_new
    }

    fn split_if_full(&mut self) -> Option<Child<K>> {
        let half = Some(self.width()).filter(|width| *width >= width_max())? / 2;
        Child::of(match self {
            Ranked::Leaf(keys) => Ranked::Leaf(keys.split_off(half)),
            Ranked::Branch(children) => Ranked::Branch(children.split_off(half)),
        })
    }

    /// False if the key does not exist.
    pub fn remove(&mut self, key: K) -> bool {
        let existed = self.remove_below(key);
        while let Ranked::Branch(children) = self
            && children.len() <= 1
        {
            *self = children.pop().map(|only| only.node).unwrap_or_default();
        }
        existed
    }

    fn remove_below(&mut self, key: K) -> bool {
        let children = match self {
            Ranked::Leaf(keys) => return keys.binary_search(&key).map(|at| remove_at(keys, at)).is_ok(),
            Ranked::Branch(children) => children,
        };
        let at = child_for(children, &key);
        if !children[at].node.remove_below(key) {
            return false;
        }
        match children[at].node.first() {
            Some(first) => {
                (children[at].first, children[at].len) = (first, children[at].len - 1);
                merge_if_small(children, at);
            }
            None => drop(remove_at(children, at)),
        }
        if let Some(before) = at.checked_sub(1) {
            merge_if_small(children, before);
        }
        true
    }
}

/// Also releases the memory of a node that has become sparse.
fn remove_at<T>(items: &mut Vec<T>, at: usize) -> T {
    let removed = items.remove(at);
    if items.len() <= items.capacity() / 4 {
        items.shrink_to_fit();
    }
    removed
}

/// Merges a child with its right neighbour. Some room stays, or one key could split and merge them in turn.
fn merge_if_small<K: Copy + Ord>(children: &mut Vec<Child<K>>, at: usize) {
    let Some([left, right]) = children.get_mut(at..at + 2) else { return };
    let is_small = left.node.width() + right.node.width() <= width_max() * 3 / 4;
    match (is_small, &mut left.node, &mut right.node) {
        (true, Ranked::Leaf(keys), Ranked::Leaf(more)) => keys.append(more),
        (true, Ranked::Branch(nodes), Ranked::Branch(more)) => nodes.append(more),
        _ => return,
    }
    left.len += right.len;
    remove_at(children, at + 1);
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::prelude::*;

    use super::Ranked;

    proptest! {
        #[test]
        fn ranks_agree_with_an_ordered_set(runs in prop::collection::vec((any::<bool>(), 0..3000_u32, 1..800_u32, 1..4_usize), 1..12)) {
            let (mut ranked, mut model) = (Ranked::default(), BTreeSet::new());
            for (adds, start, len, step) in runs {
                for key in (start..start + len).step_by(step) {
                    let changes = if adds { (ranked.insert(key), model.insert(key)) } else { (ranked.remove(key), model.remove(&key)) };
                    prop_assert_eq!(changes.0, changes.1);
                }
                prop_assert_eq!((ranked.first(), ranked.get(model.len())), (model.first().copied(), None));
                for (rank, key) in model.iter().copied().enumerate().step_by(7) {
                    prop_assert_eq!((ranked.rank(key), ranked.rank(key + 1), ranked.get(rank)), (rank, rank + 1, Some(key)));
                }
            }
        }
    }
}
