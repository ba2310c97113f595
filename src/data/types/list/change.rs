//! Changes in the middle of a large list: inserting, replacing, and removing by text.

use super::end::{End, push_to};
use super::node::Node;
use super::quicklist::Quicklist;
use crate::types::listpack::{Item, Listpack};

impl Quicklist {
    /// Inserts an element before or after the one at a place of a node.
    pub(super) fn insert_beside(&mut self, at: usize, place: usize, after: bool, text: &[u8]) {
        let (beside, behind) = if after { (at.wrapping_add(1), at + 1) } else { (at.wrapping_sub(1), at) };
        if self.accepts(at, text.len()) {
            self.edit(at, |pack| {
                let place = if after { pack.view().next(place) } else { place };
                pack.insert(place, Item::of(text));
            });
        } else if !self.is_outermost(at, place, after) {
            return self.insert_between(at, place, after, text);
        } else if self.accepts(beside, text.len()) {
            let near = if after { End::Front } else { End::Back };
            self.edit(beside, |pack| push_to(pack, near, Item::of(text)));
        } else {
            self.insert_node(behind, Node::for_text(text, self.limits));
        }
        self.settle(at.saturating_sub(1)..at + 2);
    }

    /// Inserts an element before the one at a position, which must exist.
    pub(super) fn insert_at(&mut self, index: usize, text: &[u8]) {
        let (at, offset) = self.locate(index);
        let place = self.edit(at, |pack| place(pack, offset)).unwrap_or_default();
        self.insert_beside(at, place, false, text);
    }

    /// Whether the element at a place is the first or the last of its node. This uncompresses the node.
    fn is_outermost(&mut self, at: usize, place: usize, last: bool) -> bool {
        let check = self.edit(at, |pack| {
            let view = pack.view();
            if last { view.next(place) == view.end() } else { place == view.start() }
        });
        check.unwrap_or(true)
    }

    /// Splits a full node before or after an element, and adds the new element between the parts.
    fn insert_between(&mut self, at: usize, place: usize, after: bool, text: &[u8]) {
        self.divide(at, place, after);
        if self.limits.is_large(text.len()) {
            self.insert_node(at + 1, Node::plain(text));
            return self.settle(at..at + 3);
        }
        // The new element goes into the part without the old element. Then the other part may be merged with
        // its neighbours.
        let (to, end, old) = if after { (at + 1, End::Front, at) } else { (at, End::Back, at + 1) };
        self.edit(to, |pack| push_to(pack, end, Item::of(text)));
        self.join_around(old);
    }

    /// Splits a node into two before a place, or after the element there if `after` is true.
    fn divide(&mut self, at: usize, place: usize, after: bool) {
        let rest = self.edit(at, |pack| {
            let place = if after { pack.view().next(place) } else { place };
            let (mut rest, before) = (pack.clone(), pack.view().len() - pack.view().iter_from(place).count());
            rest.remove_many(rest.view().start(), before);
            pack.remove_many(place, usize::MAX);
            rest.shrink();
            pack.shrink();
            rest
        });
        if let Some(rest) = rest {
            self.insert_node(at + 1, Node::packed(rest));
        }
    }

    /// Merges the neighbours of a node that was split, and the node with them, as far as the limits allow.
    fn join_around(&mut self, mut center: usize) {
        if center >= 2 && self.join(center - 2) {
            center -= 1;
        }
        self.join(center + 1);
        if center >= 1 && self.join(center - 1) {
            center -= 1;
        }
        self.join(center);
        self.settle(center.saturating_sub(2)..center + 3);
    }

    /// Merges a node with the next one, if the limits allow it. Returns true if it did.
    fn join(&mut self, at: usize) -> bool {
        let (Some(one), Some(other)) = (self.nodes.get(at), self.nodes.get(at + 1)) else { return false };
        let (bytes, count) = (one.bytes() + other.bytes(), one.count() + other.count());
        if one.is_plain() || other.is_plain() || !self.limits.admit_both(bytes, count) {
            return false;
        }
        if let Some(tail) = self.take_node(at + 1).into_pack() {
            self.edit(at, |pack| pack.append(tail.view()));
        }
        true
    }

    /// Replaces the element at a position, which must exist.
    pub(super) fn replace(&mut self, index: usize, text: &[u8]) {
        let (at, offset) = self.locate(index);
        let (plain, large) = (self.nodes[at].is_plain(), self.limits.is_large(text.len()));
        if plain && large {
            self.take_node(at);
            self.insert_node(at, Node::plain(text));
            self.settle(at..at + 1);
        } else if plain {
            self.insert_beside(at, 0, true, text);
            self.take_node(at);
            self.settle(at..at + 1);
        } else if large {
            self.replace_by_large(at, offset, text);
        } else {
            self.edit(at, |pack| pack.replace(place(pack, offset), Item::of(text)));
            self.divide_overlong(at);
            self.settle(at..at + 2);
        }
    }

    fn replace_by_large(&mut self, at: usize, offset: usize, text: &[u8]) {
        // This also uncompresses the listpack. It stays uncompressed, so the place remains valid.
        let old = self.edit(at, |pack| place(pack, offset)).unwrap_or_default();
        self.insert_beside(at, old, true, text);
        if self.nodes[at].count() == 1 {
            self.take_node(at);
        } else {
            self.edit(at, |pack| pack.remove(old));
        }
        self.settle(at..at + 2);
    }

    /// Splits a node that has become too long because its elements were replaced by longer ones.
    fn divide_overlong(&mut self, at: usize) {
        let bytes = self.nodes[at].bytes();
        if bytes > self.limits.divide_from_bytes() {
            let middle = self.edit(at, |pack| place_behind(pack, bytes / 2)).unwrap_or_default();
            self.divide(at, middle, false);
        }
    }

    /// Removes up to `count_max` elements with this text, beginning at one end. Returns their number.
    pub(super) fn remove_equal(&mut self, text: &[u8], count_max: usize, from: End) -> usize {
        let (mut removed, nodes) = (0, self.nodes.len());
        let mut buffer = Vec::new();
        for step in 0..nodes {
            let at = if from == End::Front { step } else { nodes - 1 - step };
            if removed == count_max {
                break;
            }
            if self.nodes[at].content(&mut buffer).find(text).is_some() {
                removed += self.remove_equal_in(at, text, count_max - removed, from);
            }
        }
        if removed > 0 {
            self.drop_empty();
        }
        removed
    }

    /// Removes elements with this text from one node, which must have at least one. The node may be empty
    /// afterwards.
    fn remove_equal_in(&mut self, at: usize, text: &[u8], count_max: usize, from: End) -> usize {
        let removed = self.edit(at, |pack| remove_equal(pack, text, count_max, from));
        match removed {
            Some(count) => {
                self.settle(at..at + 1);
                count
            }
            None => {
                self.empty(at);
                1
            }
        }
    }

    /// Replaces a node by an empty one.
    fn empty(&mut self, at: usize) {
        self.take_node(at);
        self.insert_node(at, Node::packed(Default::default()));
    }
}

/// Removes up to `count_max` elements with this text from a listpack, beginning at one end. Returns their
/// number.
pub(super) fn remove_equal(pack: &mut Listpack, text: &[u8], count_max: usize, from: End) -> usize {
    let wanted = Item::of(text);
    let all = pack.view().iter().filter(|item| *item == wanted).count();
    let count = all.min(count_max);
    if count == 0 {
        return 0;
    }
    let (kept_first, mut nth) = (if from == End::Front { 0 } else { all - count }, 0);
    pack.retain(|item| {
        let equal = item == wanted;
        nth += usize::from(equal);
        !equal || nth <= kept_first || nth > kept_first + count
    });
    pack.shrink();
    count
}

/// The place of the element at a position within a listpack, which must exist.
fn place(pack: &Listpack, offset: usize) -> usize {
    pack.view().seek(offset as i64).unwrap_or(pack.view().start())
}

/// The place of the first element that begins at or after this many bytes. There must be one.
fn place_behind(pack: &Listpack, bytes: usize) -> usize {
    let mut place = pack.view().start();
    while place < bytes {
        place = pack.view().next(place);
    }
    place
}
