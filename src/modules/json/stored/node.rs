//! Reading a value, whichever form it has.

use std::rc::Rc;

use seawall_jsonpath::{Node as _, Step, View};

use super::packed::{self, Shape};
use super::page::{Entries, Page};
use super::value::{Link, Node};

/// The entries of a container.
#[derive(Default)]
pub struct Children<'d> {
    entries: Entries<'d>,
    later: &'d [Rc<Page>],
}

impl<'d> Iterator for Children<'d> {
    type Item = (&'d [u8], Node<'d>);

    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        if self.entries.bytes.is_empty() {
            self.entries = self.later.split_off_first()?.entries();
        }
        self.entries.next()
    }
}

impl<'d> seawall_jsonpath::Node<'d> for Node<'d> {
    type Children = Children<'d>;

    #[inline]
    fn view(self) -> View<'d> {
        match self {
            Node::Packed(bytes) => packed::view(bytes),
            Node::Linked(Link::Text(text)) => View::Text(text),
            Node::Linked(Link::Tree(tree)) if tree.shape == Shape::Object => View::Object,
            Node::Linked(Link::Tree(_)) => View::Array,
        }
    }

    #[inline]
    fn child_count(self) -> usize {
        self.head().map_or(0, |(_, count)| count)
    }

    fn member(self, name: &[u8]) -> Option<Self> {
        match self {
            Node::Linked(Link::Tree(tree)) => Some(tree.node(tree.member(name)?)),
            _ => self.packed_entries().filter(|it| it.has_names)?.find(|it| it.0 == name).map(|it| it.1),
        }
    }

    fn element(self, index: usize) -> Option<Self> {
        match self {
            Node::Linked(Link::Tree(tree)) => Some(tree.node(tree.element(index)?)),
            _ => self.packed_entries().filter(|it| !it.has_names)?.nth(index).map(|it| it.1),
        }
    }

    fn elements_from(self, index: usize) -> Children<'d> {
        let mut elements = self.children();
        let (page, index) = match self {
            Node::Linked(Link::Tree(tree)) if index > 0 => tree.page_of(index),
            _ => (0, index),
        };
        elements.later = &elements.later[page..];
        elements.by_ref().take(index).for_each(drop);
        elements
    }

    #[inline]
    fn children(self) -> Children<'d> {
        match self {
            Node::Linked(Link::Tree(tree)) => Children { later: tree.pages(), ..Children::default() },
            _ => Children { entries: self.packed_entries().unwrap_or_default(), later: &[] },
        }
    }
}

impl<'d> Node<'d> {
    /// The shape of a container, and the number of its entries.
    #[inline]
    pub fn head(self) -> Option<(Shape, usize)> {
        match self {
            Node::Packed(bytes) => packed::container(bytes).map(|it| (it.shape, it.count)),
            Node::Linked(Link::Tree(tree)) => Some((tree.shape, tree.count())),
            Node::Linked(Link::Text(_)) => None,
        }
    }

    #[inline]
    fn packed_entries(self) -> Option<Entries<'d>> {
        let Node::Packed(bytes) = self else { return None };
        let container = packed::container(bytes)?;
        Some(Entries { bytes: container.body, links: &[], has_names: container.shape == Shape::Object })
    }

    pub fn follow(self, steps: &[Step<'_>]) -> Option<Node<'d>> {
        steps.iter().try_fold(self, |node, step| match step {
            Step::Index(index) => node.element(*index),
            Step::Name(name) => node.member(name),
        })
    }

    /// Whether both are small and alike in everything. Large values are not compared.
    pub fn is_surely(self, other: Node<'_>) -> bool {
        matches!((self, other), (Node::Packed(own), Node::Packed(other)) if own == other)
    }

    /// Whether it is or contains a narrow array. This looks at all of it.
    pub fn has_narrow_array(self) -> bool {
        let Some((shape, _)) = self.head() else { return false };
        shape.width().is_some() || self.children().any(|(_, child)| child.has_narrow_array())
    }
}
