//! The names and attributes of a set's nodes, and the nodes in the order of their names.
//!
//! The order is a list of sorted pages. So there is nothing to rehash or to flood, and VRANGE reads it as it is.

use std::rc::Rc;

use seawall_base::tuned;
use seawall_data::types::module::pages::{Page, Pages};
use seawall_data::types::{Movable, Moves};

use crate::hnsw::Node;
use crate::kernels::prefetch;
use crate::rows::Rows;

const PAGE_NODES_MAX: usize = 512;
/// Whether a clone shares a shorter text is not looked up, since that would touch every element.
const LONG_TEXT_BYTES: usize = 1024;

#[derive(Clone, Debug, Default)]
struct Element {
    /// The name, followed by the attribute. `None` in an unused row.
    text: Option<Rc<[u8]>>,
    name_len: usize,
}

impl Element {
    fn new(name: &[u8], attribute: &[u8]) -> Element {
        // A `Vec` would have to be copied once more.
        let mut text: Rc<[u8]> = std::iter::repeat_n(0, name.len() + attribute.len()).collect();
        let (front, back) = Rc::make_mut(&mut text).split_at_mut(name.len());
        front.copy_from_slice(name);
        back.copy_from_slice(attribute);
        Element { text: Some(text), name_len: name.len() }
    }

    #[inline]
    fn parts(&self) -> (&[u8], &[u8]) {
        self.text.as_deref().unwrap_or_default().split_at(self.name_len)
    }

    fn memory_bytes(&self) -> usize {
        self.text.as_ref().map_or(0, Page::memory_bytes)
    }

    fn attributes(&self) -> usize {
        usize::from(!self.parts().1.is_empty())
    }
}

/// A place in the order of names. It is valid until the next change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Place {
    page: usize,
    at: usize,
}

#[derive(Clone, Debug)]
pub struct Elements {
    rows: Rows<Element>,
    /// No page is empty.
    order: Pages<Rc<[Node]>>,
    attributes: usize,
    names_bytes: usize,
    texts_bytes: usize,
}

impl Elements {
    pub fn new() -> Elements {
        Elements {
            rows: Rows::new(1),
            order: Pages::default(),
            attributes: 0,
            names_bytes: 0,
            texts_bytes: 0,
        }
    }

    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// How many elements have an attribute.
    pub fn attributes(&self) -> usize {
        self.attributes
    }

    /// The length of all names together.
    pub fn names_bytes(&self) -> usize {
        self.names_bytes
    }

    #[inline]
    pub fn name(&self, node: Node) -> &[u8] {
        self.rows.get(node)[0].parts().0
    }

    /// Empty if there is none.
    #[inline]
    pub fn attribute(&self, node: Node) -> &[u8] {
        self.rows.get(node)[0].parts().1
    }

    #[inline]
    pub fn prefetch_attribute(&self, node: Node) {
        prefetch(self.attribute(node));
    }

    pub fn find(&self, name: &[u8]) -> Option<Node> {
        self.next(&mut self.place_of(name)).filter(|node| self.name(*node) == name)
    }

    /// The place of the first name that is not `is_before`, which must hold for all names up to some point.
    pub fn seek(&self, is_before: impl Fn(&[u8]) -> bool) -> Place {
        let is_before = |node: &Node| is_before(self.name(*node));
        let page = self.order.partition_point(|page| page.last().is_some_and(is_before));
        Place { page, at: self.order.get(page).map_or(0, |page| page.partition_point(is_before)) }
    }

    fn place_of(&self, name: &[u8]) -> Place {
        self.seek(|other| other < name)
    }

    /// The node at a place, which then moves on.
    pub fn next(&self, place: &mut Place) -> Option<Node> {
        let Place { page, at } = *place;
        let nodes = self.order.get(page)?;
        *place =
            if at + 1 < nodes.len() { Place { page, at: at + 1 } } else { Place { page: page + 1, at: 0 } };
        Some(nodes[at])
    }

    /// How many names lie from `start` to before `end`, but at most `most`.
    pub fn count(&self, start: Place, end: Place, most: usize) -> usize {
        if end <= start {
            return 0;
        }
        let pages = &self.order[start.page..end.page.min(start.page.saturating_add(most).saturating_add(1))];
        (pages.iter().map(|page| page.len()).sum::<usize>() + end.at - start.at).min(most)
    }

    /// Adds an element at the end. False if the name is taken.
    pub fn push(&mut self, name: &[u8], attribute: &[u8]) -> bool {
        let place = self.place_of(name);
        if self.next(&mut { place }).is_some_and(|node| self.name(node) == name) {
            return false;
        }
        let node = self.len() as Node;
        self.rows.push(&[Element::default()]);
        self.replace(node, Element::new(name, attribute));
        self.enter(place, node);
        true
    }

    pub fn set_attribute(&mut self, node: Node, attribute: &[u8]) {
        self.replace(node, Element::new(self.name(node), attribute));
    }

    /// Removes an element. The last one takes its place.
    pub fn swap_remove(&mut self, node: Node) {
        self.leave(self.place_of(self.name(node)));
        let last = self.len() as Node - 1;
        if node != last {
            let Place { page, at } = self.place_of(self.name(last));
            self.order.items_mut(page)[at] = node;
        }
        self.replace(node, Element::default());
        self.rows.swap_remove(node);
    }

    fn replace(&mut self, node: Node, new: Element) {
        let old = &mut self.rows.get_mut(node)[0];
        self.texts_bytes = self.texts_bytes + new.memory_bytes() - old.memory_bytes();
        self.attributes = self.attributes + new.attributes() - old.attributes();
        self.names_bytes = self.names_bytes + new.name_len - old.name_len;
        *old = new;
    }

    fn enter(&mut self, place: Place, node: Node) {
        let Some(last) = self.order.len().checked_sub(1) else { return self.rewrite(0..0, &[node]) };
        let page = place.page.min(last);
        let nodes = &self.order[page];
        let (before, after) = nodes.split_at(if place.page > last { nodes.len() } else { place.at });
        self.rewrite(page..page + 1, &[before, &[node], after].concat());
    }

    /// A page that has become short is joined with the next one.
    fn leave(&mut self, Place { page, at }: Place) {
        let nodes = &self.order[page];
        let next = self.order.get(page + 1).filter(|_| nodes.len() < PAGE_NODES_MAX / 4);
        let rest = [&nodes[..at], &nodes[at + 1..], next.map_or(&[], |next| next)].concat();
        self.rewrite(page..page + 1 + usize::from(next.is_some()), &rest);
    }

    /// Replaces pages of the order by as few as these nodes need.
    fn rewrite(&mut self, pages: std::ops::Range<usize>, nodes: &[Node]) {
        let count = nodes.len().div_ceil(tuned!(PAGE_NODES_MAX, 2..=8)).max(1);
        let new = nodes.chunks(nodes.len().div_ceil(count).max(1));
        self.order.splice(pages, new.map(Rc::from));
    }

    pub fn memory_bytes(&self) -> usize {
        self.rows.pages.memory_bytes() + self.order.memory_bytes() + self.texts_bytes
    }

    /// Short texts count as shared.
    pub fn unshared_bytes(&self) -> usize {
        let pages = self.rows.pages.iter().filter(|page| Rc::strong_count(page) == 1);
        let texts = pages.flat_map(|page| page.iter()).filter_map(|element| element.text.as_ref());
        let texts = texts.filter(|text| text.len() >= LONG_TEXT_BYTES).map(Page::unshared_bytes);
        self.rows.pages.unshared_bytes() + self.order.unshared_bytes() + texts.sum::<usize>()
    }

    /// Frees elements that are no longer needed, while `allocations` lasts. True if none is left.
    pub fn free_step(&mut self, allocations: &mut usize) -> bool {
        while *allocations > 0
            && let Some(page) = self.rows.pages.pop()
        {
            self.texts_bytes -= page.iter().map(Element::memory_bytes).sum::<usize>();
            *allocations = allocations.saturating_sub(page.len());
        }
        self.order.free_step(allocations)
    }
}

impl Movable for Elements {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        moves.parts([&mut self.rows, &mut self.order])
    }
}
