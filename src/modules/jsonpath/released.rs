//! Names of earlier versions. Programs that were written against them still compile.

use crate::{Budget, Found, Node, Path, SelectError, View};

/// The steps of [`Budget::default`].
pub const DEFAULT_STEPS: u64 = 50_000_000;

impl Default for Budget {
    fn default() -> Self {
        Self::new(DEFAULT_STEPS)
    }
}

/// One result of a path that may compute.
#[derive(Clone, Debug, PartialEq)]
pub enum Value<N> {
    /// A part of the document.
    Node(N),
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
    /// A string, in UTF-8.
    Text(Vec<u8>),
    /// An array.
    Array(Vec<Value<N>>),
    /// An object, whose names are distinct.
    Object(Vec<(Vec<u8>, Value<N>)>),
}

impl Path<'_> {
    /// All results, with copies of those that are computed. [`Path::results`] copies nothing.
    pub fn evaluate<'d, N: Node<'d>>(
        &'d self,
        root: N,
        budget: &mut Budget,
    ) -> Result<Vec<Value<N>>, SelectError> {
        Ok(self.all_results(root, budget)?.iter().map(copy_of).collect())
    }
}

fn copy_of<'d, N: Node<'d>>(found: &Found<'d, N>) -> Value<N> {
    let children = (0..found.child_count()).filter_map(|position| found.child(position));
    found.node().map(Value::Node).unwrap_or_else(|| match found.view() {
        View::Null => Value::Null,
        View::Bool(it) => Value::Bool(it),
        View::Int(it) => Value::Int(it),
        View::Uint(it) => Value::Uint(it),
        View::Float(it) => Value::Float(it),
        View::Text(it) => Value::Text(it.to_vec()),
        View::Array => Value::Array(children.map(|(_, child)| copy_of(&child)).collect()),
        View::Object => {
            Value::Object(children.map(|(name, child)| (name.to_vec(), copy_of(&child))).collect())
        }
    })
}
