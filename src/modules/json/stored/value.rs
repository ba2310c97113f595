//! Values in either form, owned and borrowed.

use std::rc::Rc;

use seawall_jsonpath::View;

use seawall_data::types::{Movable, Moves};

use super::layout::{rc_bytes, run_bytes, vec_bytes};
use super::packed;
use super::tree::Tree;

/// A value that is too large to be packed. Clones share it.
#[derive(Clone, Debug)]
pub enum Link {
    Text(Rc<Vec<u8>>),
    Tree(Rc<Tree>),
}

/// Any JSON value.
#[derive(Clone, Debug)]
pub enum Value {
    Packed(Vec<u8>),
    Linked(Link),
}

/// A borrowed [`Value`], which may be a part of another.
#[derive(Clone, Copy, Debug)]
pub enum Node<'d> {
    Packed(&'d [u8]),
    Linked(&'d Link),
}

impl Link {
    /// A link to a copy of a string, if that is too long to be packed.
    #[inline]
    pub fn of_long(view: View<'_>) -> Option<Link> {
        let View::Text(text) = view else { return None };
        (text.len() > run_bytes()).then(|| Link::Text(Rc::new(text.to_vec())))
    }

    pub fn memory_bytes(&self) -> usize {
        match self {
            Link::Text(text) => rc_bytes::<Vec<u8>>() + vec_bytes(text),
            Link::Tree(tree) => tree.memory_bytes(),
        }
    }

    pub fn unshared_bytes(&self) -> usize {
        match self {
            Link::Text(text) if Rc::strong_count(text) == 1 => self.memory_bytes(),
            Link::Tree(tree) if Rc::strong_count(tree) == 1 => tree.unshared_bytes(),
            _ => 0,
        }
    }

    /// Frees allocations while `pages` lasts. True when the rest can be dropped at once.
    pub fn dismantle(&mut self, pages: &mut usize) -> bool {
        let Link::Tree(tree) = self else { return true };
        Rc::get_mut(tree).is_none_or(|tree| tree.dismantle(pages))
    }
}

impl Value {
    /// A scalar, or an empty container.
    pub fn of(view: View<'_>) -> Value {
        if let Some(link) = Link::of_long(view) {
            return Value::Linked(link);
        }
        let mut bytes = Vec::new();
        packed::put(&mut bytes, view);
        Value::Packed(bytes)
    }

    #[inline]
    pub fn node(&self) -> Node<'_> {
        match self {
            Value::Packed(bytes) => Node::Packed(bytes),
            Value::Linked(link) => Node::Linked(link),
        }
    }
}

impl Node<'_> {
    /// Copies a packed value, and shares a large one.
    pub fn to_value(self) -> Value {
        match self {
            Node::Packed(bytes) => Value::Packed(bytes.to_vec()),
            Node::Linked(link) => Value::Linked(link.clone()),
        }
    }

    /// The bytes that it adds to a document.
    #[inline]
    pub fn memory_bytes(self) -> usize {
        match self {
            Node::Packed(bytes) => bytes.len(),
            Node::Linked(link) => link.memory_bytes(),
        }
    }

    /// The bytes that it takes in a run of entries.
    #[inline]
    pub(super) fn run_bytes(self) -> usize {
        if let Node::Packed(bytes) = self { bytes.len() } else { 1 }
    }
}

impl Movable for Link {
    fn defrag(&mut self, moves: &mut Moves<'_>) -> bool {
        match self {
            Link::Text(text) => text.defrag(moves),
            Link::Tree(tree) => tree.defrag(moves),
        }
    }
}
