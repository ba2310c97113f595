//! The results of a path, one by one.

use super::frame::Walk;
use super::operand::{Found, Item, Operand};
use super::state::{Scope, Search};
use crate::error::SelectError;
use crate::limits::Budget;
use crate::node::Node;
use crate::syntax::Expression;

/// A search in one document.
///
/// A method that has failed with [`SelectError::TooMuchWork`] has still made progress. It goes on from there if it is the
/// next to be called, with the same arguments. No other search may use the path meanwhile.
pub struct Results<'d, N: Node<'d>> {
    search: Search<'d, N>,
    stage: Stage<'d, N>,
}

enum Stage<'d, N: Node<'d>> {
    Walking(Walk<'d, N>),
    Computing(&'d Expression<'d>, N),
    /// With the number of values that were given.
    Computed(Operand<'d, N>, usize),
}

impl<'d, N: Node<'d>> Results<'d, N> {
    #[inline]
    pub(crate) fn new(search: Search<'d, N>, expression: &'d Expression<'d>, root: N) -> Self {
        let stage = match expression {
            Expression::Query(it) if !it.is_plain => {
                Stage::Walking(Walk::new(&it.segments, root, root, search.dialect))
            }
            _ => Stage::Computing(expression, root),
        };
        Self { search, stage }
    }

    /// The next result. The caller pays a step for it.
    pub fn next(&mut self, budget: &mut Budget) -> Result<Option<Found<'d, N>>, SelectError> {
        match &mut self.stage {
            Stage::Walking(walk) => Ok(self.search.within(budget, |it| it.next_match(walk))?.map(Found::of)),
            Stage::Computed(all, at) => Ok(all.get(std::mem::replace(at, *at + 1)).map(Found)),
            &mut Stage::Computing(expression, root) => {
                let all =
                    self.search.within(budget, |it| it.value(expression, Scope { root, current: root }))?;
                let first = all.get(0);
                self.stage = Stage::Computed(all, 1);
                Ok(first.map(Found))
            }
        }
    }

    /// Whether two values are equal. The order of members does not matter, but 2 is not 2.0.
    pub fn are_same(&mut self, one: N, other: N, budget: &mut Budget) -> Result<bool, SelectError> {
        self.search.within(budget, |it| it.is_same_child(&Item::Node(one), &Item::Node(other), true))
    }
}
