//! A parsed path: what kind it is, and what it selects.

use std::cell::RefCell;

use crate::error::{ParseError, SelectError};
use crate::limits::Budget;
use crate::locate;
use crate::node::{Located, Node, View};
use crate::parse::{Tree, parse};
use crate::pattern::Patterns;
use crate::search::{Found, Results, Search};
use crate::syntax::{Dialect, Expression, Query, Segment, Selector};

/// A JSONPath or a legacy path. It borrows its names from its text.
///
/// Matches come in the order of RFC 9535. They may repeat (`[0,0]`), or lie inside each other (`..a`).
#[derive(Debug)]
pub struct Path<'t> {
    text: &'t [u8],
    dialect: Dialect,
    tree: Tree<'t>,
    /// Kept, so that a path that is applied to many documents compiles them once.
    patterns: RefCell<Patterns>,
}

/// The last step of a plain path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Last<'p> {
    /// A member.
    Name(&'p [u8]),
    /// An element; a negative index counts from the end.
    Index(i64),
}

impl<'t> Path<'t> {
    /// Reads a path. A short plain one takes one allocation.
    pub fn parse(text: &'t [u8], dialect: Dialect) -> Result<Self, ParseError> {
        Ok(Self { text, dialect, tree: parse(text, dialect)?, patterns: RefCell::default() })
    }

    /// `.`, which a command takes if no path is given.
    pub fn legacy_root() -> Path<'static> {
        Path {
            text: b".",
            dialect: Dialect::Standard,
            tree: Tree::legacy_root(),
            patterns: RefCell::default(),
        }
    }

    /// The path as it came.
    pub fn text(&self) -> &'t [u8] {
        self.text
    }

    /// Is written without the `$` of the root, so a command answers for one match. No computed path is.
    pub fn is_legacy(&self) -> bool {
        self.tree.is_legacy
    }

    /// Is `$` or `.`.
    pub fn is_root(&self) -> bool {
        self.plain_segments().is_some_and(<[_]>::is_empty)
    }

    /// Has only single names and indexes, or is the root.
    pub fn is_plain(&self) -> bool {
        self.plain_segments().is_some()
    }

    /// Yields values that need not be parts of the document. Only [`Self::results`] and [`Self::evaluate`] take such a path.
    pub fn is_computed(&self) -> bool {
        self.query().is_err()
    }

    /// Is plain, and means the same in all dialects wherever its indexes are in range. So a write that
    /// has changed something by it may be replicated as it came.
    pub fn is_portable(&self) -> bool {
        self.is_plain() && self.tree.is_spelled_portably
    }

    /// `None` for the root, and for a path that is not plain.
    pub fn last_step(&self) -> Option<Last<'_>> {
        match &self.plain_segments()?.last()?.first {
            Selector::Name(name) => Some(Last::Name(name)),
            Selector::Index(index) => Some(Last::Index(*index)),
            _ => None,
        }
    }

    /// An estimate of its memory, with the patterns that it has compiled so far.
    pub fn memory_bytes(&self) -> usize {
        self.text.len() * size_of::<Segment<'_>>() + self.patterns.borrow().memory_bytes()
    }

    /// Begins a search for its matches, or for what it computes. What cannot be computed gives no result.
    #[inline]
    pub fn results<'d, N: Node<'d>>(&'d self, root: N) -> Results<'d, N> {
        Results::new(Search::new(self.dialect, &self.patterns), &self.tree.expression, root)
    }

    /// The first match, without looking for others.
    pub fn first<'d, N: Node<'d>>(&'d self, root: N, budget: &mut Budget) -> Result<Option<N>, SelectError> {
        self.query()?;
        Ok(self.results(root).next(budget)?.and_then(|it| it.node()))
    }

    /// All matches.
    pub fn select<'d, N: Node<'d>>(&'d self, root: N, budget: &mut Budget) -> Result<Vec<N>, SelectError> {
        self.query()?;
        Ok(self.all_results(root, budget)?.iter().filter_map(Found::node).collect())
    }

    pub(crate) fn all_results<'d, N: Node<'d>>(
        &'d self,
        root: N,
        budget: &mut Budget,
    ) -> Result<Vec<Found<'d, N>>, SelectError> {
        let (mut results, mut all) = (self.results(root), Vec::new());
        while let Some(found) = results.next(budget)? {
            budget.allocate(size_of_val(&found)).and(budget.step())?;
            all.push(found);
        }
        Ok(all)
    }

    /// All matches with their locations, so that a write can check them all before it changes one. The budget also pays
    /// for going to each location again.
    pub fn locate<'p: 'd, 'd, N: Node<'d>>(
        &'p self,
        root: N,
        budget: &mut Budget,
    ) -> Result<Vec<Located<'p, N>>, SelectError> {
        match self.plain_segments() {
            Some(segments) => Ok(locate::plain(segments, root, self.dialect).into_iter().collect()),
            None => self.locate_by(&self.query()?.segments, root, budget),
        }
    }

    fn locate_by<'d, N: Node<'d>>(
        &'d self,
        segments: &'d [Segment<'d>],
        root: N,
        budget: &mut Budget,
    ) -> Result<Vec<Located<'static, N>>, SelectError> {
        let found =
            Search::new(self.dialect, &self.patterns).within(budget, |it| locate::all(it, segments, root));
        // One write may have many paths.
        self.patterns.take();
        found
    }

    /// What a plain path matches without its last step: the place for a new member.
    pub fn locate_parent<'d, N: Node<'d>>(&self, root: N) -> Option<Located<'_, N>> {
        locate::plain(self.plain_segments()?.split_last()?.1, root, self.dialect)
    }

    /// Whether a path that is not plain and has no `..` ends with a name that one of the objects there lacks.
    pub fn misses_a_member<'d, N: Node<'d>>(&'d self, root: N) -> Result<bool, SelectError> {
        let segments = &self.query()?.segments;
        let [parents @ .., Segment { first: Selector::Name(name), .. }] = &segments[..] else {
            return Ok(false);
        };
        if self.is_plain() || parents.is_empty() || segments.iter().any(|it| it.descends) {
            return Ok(false);
        }
        let parents = self.locate_by(parents, root, &mut Budget::unlimited())?;
        Ok(parents.iter().any(|it| it.node.view() == View::Object && it.node.member(name).is_none()))
    }

    fn query(&self) -> Result<&Query<'t>, SelectError> {
        match &self.tree.expression {
            Expression::Query(query) if !query.is_relative => Ok(query),
            _ => Err(SelectError::Computed),
        }
    }

    fn plain_segments(&self) -> Option<&[Segment<'t>]> {
        self.query().ok().filter(|query| query.is_plain).map(|query| &query.segments[..])
    }
}
