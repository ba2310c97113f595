//! Numbers for which all of a match must be looked at.

use std::iter::Peekable;
use std::ops::Range;

use seawall_jsonpath::{Budget, Node as _, Results};

use super::output::Progress;
use crate::commands::arguments::clamp_index;
use crate::stored::{Children, Node};

/// A search for the first index of a value in an array.
pub struct IndexSearch<'d> {
    wanted: Node<'d>,
    elements: Peekable<Children<'d>>,
    indexes: Range<usize>,
}

impl<'d> IndexSearch<'d> {
    pub fn new(array: Node<'d>, wanted: Node<'d>, start: i64, end: i64) -> IndexSearch<'d> {
        let len = array.child_count();
        let indexes = clamp_index(start, len)..if end == 0 {
            len
        } else {
            clamp_index(end, len + usize::from(end > 0))
        };
        IndexSearch { wanted, elements: array.elements_from(indexes.start).peekable(), indexes }
    }

    /// -1 if there is none.
    pub fn run(&mut self, results: &mut Results<'d, Node<'d>>, budget: &mut Budget) -> Progress<i64> {
        budget.look_up(self.indexes.start);
        while let Some((_, element)) = self.elements.peek().filter(|_| !self.indexes.is_empty()) {
            if results.are_same(self.wanted, *element, budget)? {
                return Ok(self.indexes.start as i64);
            }
            self.elements.next();
            self.indexes.start += 1;
            budget.step()?;
        }
        Ok(-1)
    }
}

/// Counts what lies within a value.
pub struct Extent<'d> {
    /// The innermost container comes last.
    open: Vec<Children<'d>>,
    /// A scalar counts itself.
    pub fields: usize,
    /// The steps of the longest path.
    pub depth: usize,
}

impl<'d> Extent<'d> {
    pub fn of(node: Node<'d>) -> Extent<'d> {
        Extent { open: vec![node.children()], fields: usize::from(node.head().is_none()), depth: 0 }
    }

    pub fn run(&mut self, budget: &mut Budget) -> Progress<&Self> {
        while let Some(children) = self.open.last_mut() {
            if let Some((_, child)) = children.next() {
                (self.fields, self.depth) = (self.fields + 1, self.depth.max(self.open.len()));
                self.open.extend(child.head().map(|_| child.children()));
            } else {
                self.open.pop();
            }
            budget.step()?;
        }
        Ok(self)
    }
}
