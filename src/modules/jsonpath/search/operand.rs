//! Values while an expression is evaluated.

use std::rc::Rc;

use crate::error::SelectError;
use crate::limits::Budget;
use crate::node::{Node, View};
use crate::syntax::Literal;

const PAGE_ENTRIES: usize = if cfg!(test) { 2 } else { 4096 };

/// One JSON value: from the path, from the document, or computed. It is cheap to clone.
#[derive(Clone)]
pub(super) enum Item<'d, N> {
    Node(N),
    Literal(&'d Literal<'d>),
    Scalar(View<'d>),
    Text(Rc<Vec<u8>>),
    Array(Rc<List<'d, N>>),
}

/// One result of a path: a part of the document, or a computed value.
#[derive(Clone)]
pub struct Found<'d, N>(pub(super) Item<'d, N>);

impl<'d, N: Node<'d>> Found<'d, N> {
    /// A part of a document.
    pub fn of(node: N) -> Self {
        Self(Item::Node(node))
    }

    /// `None` if it is computed.
    pub fn node(&self) -> Option<N> {
        if let Item::Node(node) = self.0 { Some(node) } else { None }
    }

    /// The kind, and the value of a scalar.
    pub fn view(&self) -> View<'_> {
        self.0.view()
    }

    /// The number of elements or members.
    pub fn child_count(&self) -> usize {
        self.0.child_count()
    }

    /// A child of a computed container. Elements have empty names.
    pub fn child(&self, position: usize) -> Option<(&'d [u8], Self)> {
        self.0.child(position).map(|(name, child)| (name, Self(child)))
    }
}

/// The result of an expression.
#[derive(Clone)]
pub(super) enum Operand<'d, N> {
    Nothing,
    One(Item<'d, N>),
    /// Two or more matches of a query.
    Matches(Rc<List<'d, N>>),
    /// What `keys()` and `append()` give, of any length.
    List(Rc<List<'d, N>>),
}

/// Items in pages, so that growing copies little. Freeing does not look at the entries.
pub(super) struct List<'d, N> {
    full: Vec<Vec<Entry<'d, N>>>,
    last: Vec<Entry<'d, N>>,
    /// Those that are not from the document. Each comes from a term of the path, so they are few.
    others: Vec<Item<'d, N>>,
}

#[derive(Clone, Copy)]
enum Entry<'d, N> {
    Node(N),
    Name(&'d [u8]),
    Other(usize),
}

impl<N> Default for List<'_, N> {
    fn default() -> Self {
        Self { full: Vec::new(), last: Vec::new(), others: Vec::new() }
    }
}

impl<'d, N: Node<'d>> List<'d, N> {
    pub fn len(&self) -> usize {
        self.full.len() * PAGE_ENTRIES + self.last.len()
    }

    pub fn get(&self, at: usize) -> Option<Item<'d, N>> {
        let page = (at < self.len()).then(|| self.full.get(at / PAGE_ENTRIES).unwrap_or(&self.last))?;
        Some(match page[at % PAGE_ENTRIES] {
            Entry::Node(node) => Item::Node(node),
            Entry::Name(name) => Item::Scalar(View::Text(name)),
            Entry::Other(place) => self.others[place].clone(),
        })
    }

    pub fn push(&mut self, item: Item<'d, N>, budget: &mut Budget) -> Result<(), SelectError> {
        if self.last.len() == PAGE_ENTRIES {
            self.full.push(std::mem::take(&mut self.last));
        }
        self.last.push(match item {
            Item::Node(node) => Entry::Node(node),
            Item::Scalar(View::Text(name)) => Entry::Name(name),
            other => {
                self.others.push(other);
                Entry::Other(self.others.len() - 1)
            }
        });
        budget.allocate_operand(size_of::<Entry<'d, N>>())
    }
}

/// The children of an item. Elements have empty names.
pub(super) enum Children<'d, N: Node<'d>> {
    Stored(N::Children),
    Computed(Item<'d, N>, usize),
}

impl<'d, N: Node<'d>> Iterator for Children<'d, N> {
    type Item = (&'d [u8], Item<'d, N>);

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::Stored(children) => children.next().map(|(name, child)| (name, Item::Node(child))),
            Self::Computed(container, at) => container.child(std::mem::replace(at, *at + 1)),
        }
    }
}

impl<'d, N: Node<'d>> Item<'d, N> {
    pub fn view(&self) -> View<'_> {
        match self {
            Self::Node(node) => node.view(),
            Self::Scalar(view) => *view,
            Self::Literal(Literal::Scalar(view)) => *view,
            Self::Text(text) => View::Text(text),
            Self::Literal(Literal::Text(text)) => View::Text(text),
            Self::Array(_) | Self::Literal(Literal::Array(_)) => View::Array,
            Self::Literal(Literal::Object(_)) => View::Object,
        }
    }

    pub fn text(&self) -> Option<&[u8]> {
        if let View::Text(text) = self.view() { Some(text) } else { None }
    }

    pub fn is_array(&self) -> bool {
        self.view() == View::Array
    }

    pub fn child_count(&self) -> usize {
        match self {
            Self::Node(node) => node.child_count(),
            Self::Array(items) => items.len(),
            Self::Literal(Literal::Array(items)) => items.len(),
            Self::Literal(Literal::Object(members)) => members.len(),
            _ => 0,
        }
    }

    pub fn element(&self, position: usize) -> Option<Self> {
        match self {
            Self::Node(node) => node.element(position).map(Self::Node),
            Self::Array(items) => items.get(position),
            Self::Literal(Literal::Array(items)) => items.get(position).map(Self::Literal),
            _ => None,
        }
    }

    fn child(&self, position: usize) -> Option<(&'d [u8], Self)> {
        match self {
            Self::Literal(Literal::Object(members)) => {
                members.get(position).map(|it| (&it.0[..], Self::Literal(&it.1)))
            }
            _ => Some((b"", self.element(position)?)),
        }
    }

    pub fn member(&self, name: &[u8], budget: &mut Budget) -> Option<Self> {
        budget.read(name.len());
        budget.look_up(self.child_count());
        match self {
            Self::Node(node) => node.member(name).map(Self::Node),
            Self::Literal(Literal::Object(members)) => {
                budget.spend(members.len());
                members.iter().find(|member| *member.0 == *name).map(|member| Self::Literal(&member.1))
            }
            _ => None,
        }
    }

    pub fn children(&self) -> Children<'d, N> {
        match self {
            Self::Node(node) => Children::Stored(node.children()),
            _ => Children::Computed(self.clone(), 0),
        }
    }
}

impl<'d, N: Node<'d>> Operand<'d, N> {
    pub fn scalar(view: Option<View<'d>>) -> Self {
        Self::optional(view.map(Item::Scalar))
    }

    pub fn optional(item: Option<Item<'d, N>>) -> Self {
        item.map_or(Self::Nothing, Self::One)
    }

    pub fn count(count: Option<usize>) -> Self {
        Self::scalar(count.map(|count| View::Int(count as i64)))
    }

    pub fn view(&self) -> Option<View<'_>> {
        if let Self::One(item) = self { Some(item.view()) } else { None }
    }

    pub fn text(&self) -> Option<&[u8]> {
        if let Self::One(item) = self { item.text() } else { None }
    }

    /// The number of values.
    pub fn len(&self) -> usize {
        match self {
            Self::Nothing => 0,
            Self::One(_) => 1,
            Self::Matches(items) | Self::List(items) => items.len(),
        }
    }

    pub fn get(&self, at: usize) -> Option<Item<'d, N>> {
        match self {
            Self::One(item) if at == 0 => Some(item.clone()),
            Self::Matches(items) | Self::List(items) => items.get(at),
            _ => None,
        }
    }

    /// The values that a relation is tried with in turn, if it takes a list as one array or not at all.
    pub fn candidates(&self) -> &Self {
        if matches!(self, Self::List(_)) { &Self::Nothing } else { self }
    }

    /// The one value, or several as an array.
    pub fn whole(&self) -> Option<Item<'d, N>> {
        match self {
            Self::Matches(items) | Self::List(items) => Some(Item::Array(items.clone())),
            _ => self.get(0),
        }
    }

    /// One array, or else several values as if they were an array.
    pub fn sequence(&self) -> Option<Item<'d, N>> {
        self.whole().filter(Item::is_array)
    }
}
