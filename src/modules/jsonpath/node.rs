//! What a path needs to know of a document, whatever its stored form.

use std::borrow::Cow;

/// The kind of a node, with its value if it is a scalar.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum View<'d> {
    /// `null`.
    Null,
    /// `true` or `false`.
    Bool(bool),
    /// An integer that fits 64 bits with a sign.
    Int(i64),
    /// An integer above `i64::MAX`.
    Uint(u64),
    /// Any other number. It is finite.
    Float(f64),
    /// A string: UTF-8 without quotes or escapes. It is bytes so that nobody has to validate it again.
    Text(&'d [u8]),
    /// An array.
    Array,
    /// An object.
    Object,
}

/// A reference to one value in a document that lives for `'d`.
pub trait Node<'d>: Copy {
    /// The children of a container with their names.
    type Children: Iterator<Item = (&'d [u8], Self)>;

    /// The kind, and the value of a scalar.
    fn view(self) -> View<'d>;

    /// The number of elements or members; 0 for a scalar. Must be fast in a large container.
    fn child_count(self) -> usize;

    /// The member of an object. `None` for all other kinds. Must be fast in a large object.
    fn member(self, name: &[u8]) -> Option<Self>;

    /// The element of an array. `None` for all other kinds. Must be fast in a large array.
    fn element(self, index: usize) -> Option<Self>;

    /// The members of an object with their names, or the elements of an array with empty names, in the document's
    /// order. Nothing for a scalar.
    fn children(self) -> Self::Children;

    /// The elements of an array from an index that it has. Must be fast in a large array.
    fn elements_from(self, index: usize) -> Self::Children {
        let mut elements = self.children();
        elements.by_ref().take(index).for_each(drop);
        elements
    }
}

/// The way from a container to one of its children.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step<'p> {
    /// An element, counted from the start.
    Index(usize),
    /// A member. The name is borrowed from the path or copied, so the document may change meanwhile.
    Name(Cow<'p, [u8]>),
}

impl Step<'_> {
    /// A copy that borrows nothing.
    pub fn owned(&self) -> Step<'static> {
        match self {
            Step::Index(index) => Step::Index(*index),
            Step::Name(name) => Step::Name(name.to_vec().into()),
        }
    }
}

/// A match and where it is.
#[derive(Clone, Debug, PartialEq)]
pub struct Located<'p, N> {
    /// The match.
    pub node: N,
    /// The steps from the root. Sorted, a container comes just before all that is inside it.
    pub steps: Vec<Step<'p>>,
}
