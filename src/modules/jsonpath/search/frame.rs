//! Where a query stands in a document. The containers on the way are in a list and not on the call stack, since each of
//! many nested filters may go down the whole document.

use std::iter::Enumerate;

use super::slice::{Positions, position};
use crate::limits::Budget;
use crate::node::{Node, View};
use crate::syntax::{Dialect, Expression, Segment, Selector};

/// The way from a value to what a selector gives.
#[derive(Clone, Copy)]
pub(crate) enum Edge<'n> {
    Index(usize),
    Name(&'n [u8]),
    /// A filter has tested the value itself.
    Itself,
}

/// The child that a name or an index selects.
#[inline]
pub(crate) fn follow<'p, 'd, N: Node<'d>>(
    node: N,
    selector: &'p Selector<'_>,
    dialect: Dialect,
    budget: &mut Budget,
) -> Option<(Edge<'p>, N)> {
    let count = node.child_count();
    budget.look_up(count);
    match selector {
        Selector::Name(name) => {
            budget.read(name.len());
            Some((Edge::Name(name), node.member(name)?))
        }
        Selector::Index(index) => element(node, position(*index, count, dialect)?),
        _ => None,
    }
}

fn element<'p, 'd, N: Node<'d>>(node: N, position: usize) -> Option<(Edge<'p>, N)> {
    Some((Edge::Index(position), node.element(position)?))
}

/// A search for the matches of a query that has segments.
pub(crate) struct Walk<'d, N: Node<'d>> {
    /// After a match, their edges lead to it.
    pub frames: Vec<Frame<'d, N>>,
    /// What `$` means in its filters.
    pub(super) root: N,
    /// The value that a filter was testing when the search stopped, and the bytes of operands before that test.
    pub(super) tested: Option<(N, usize)>,
}

impl<'d, N: Node<'d>> Walk<'d, N> {
    pub fn new(segments: &'d [Segment<'d>], start: N, root: N, dialect: Dialect) -> Self {
        let frames = Frame::new(start, segments, dialect).into_iter().collect();
        Self { frames, root: if dialect.is_of_redis() { start } else { root }, tested: None }
    }
}

/// A value to which a segment is being applied.
pub(crate) struct Frame<'d, N: Node<'d>> {
    pub node: N,
    /// To the child that it gave last.
    pub edge: Edge<'d>,
    is_array: bool,
    tests_itself: bool,
    /// The segment is the first of these.
    segments: &'d [Segment<'d>],
    /// How many of its selectors were begun. One more than it has stands for the descent.
    begun: usize,
    cursor: Cursor<'d, N::Children>,
    /// Of the present selector, if that is a filter.
    pub condition: Option<&'d Expression<'d>>,
}

/// The children that one selector has yet to give.
enum Cursor<'d, I> {
    Done,
    Itself,
    One(&'d Selector<'d>),
    All(Enumerate<I>),
    Dense(Enumerate<I>, Positions),
    Sparse(Positions),
    /// Each child gets the same segment again.
    Descent(Enumerate<I>),
}

impl<'d, N: Node<'d>> Frame<'d, N> {
    /// `None` if nothing can be selected.
    #[inline]
    pub(super) fn new(node: N, segments: &'d [Segment<'d>], dialect: Dialect) -> Option<Self> {
        let (is_array, tests_itself) = match node.view() {
            View::Array => (true, false),
            View::Object => (false, dialect == Dialect::Valkey),
            _ if dialect.is_before_redis_8_8() || dialect == Dialect::Valkey => (false, true),
            _ => return None,
        };
        let (edge, cursor) = (Edge::Itself, Cursor::Done);
        Some(Self { node, edge, is_array, tests_itself, segments, begun: 0, cursor, condition: None })
    }

    /// False if there is no other selector.
    pub(super) fn begin_next_selector(&mut self) -> bool {
        let segment = &self.segments[0];
        let selector = segment.selector(self.begun);
        self.condition =
            if let Some(Selector::Filter(condition)) = selector { Some(condition) } else { None };
        self.cursor = match selector {
            Some(selector) => self.cursor_of(selector),
            None if segment.descends && self.begun == segment.others.len() + 1 => {
                Cursor::Descent(self.node.children().enumerate())
            }
            None => return false,
        };
        self.begun += 1;
        true
    }

    fn cursor_of(&self, selector: &'d Selector<'d>) -> Cursor<'d, N::Children> {
        let children = || self.node.children().enumerate();
        match selector {
            Selector::Name(_) | Selector::Index(_) => Cursor::One(selector),
            Selector::Filter(_) if self.tests_itself => Cursor::Itself,
            Selector::Wildcard | Selector::Filter(_) => Cursor::All(children()),
            Selector::Slice(_) if !self.is_array => Cursor::Done,
            Selector::Slice(slice) => match Positions::of(*slice, self.node.child_count()) {
                positions if positions.are_dense() => Cursor::Dense(
                    self.node.elements_from(positions.start()).enumerate(),
                    positions.relative(),
                ),
                positions => Cursor::Sparse(positions),
            },
        }
    }

    /// The next child of the selector, before any filter.
    #[inline]
    pub(super) fn next_child(&mut self, dialect: Dialect, budget: &mut Budget) -> Option<N> {
        let (edge, child) = match &mut self.cursor {
            Cursor::All(children) | Cursor::Descent(children) => {
                let (index, (name, child)) = children.next()?;
                (if self.is_array { Edge::Index(index) } else { Edge::Name(name) }, child)
            }
            Cursor::Dense(children, positions) => {
                let at = positions.next()?;
                budget.look_up(if at == 0 { positions.origin } else { 0 });
                (Edge::Index(positions.origin + at), children.find(|it| it.0 == at)?.1.1)
            }
            Cursor::Sparse(positions) => {
                element(self.node, positions.next().inspect(|at| budget.look_up(*at))?)?
            }
            _ => self.take_single(dialect, budget)?,
        };
        self.edge = edge;
        Some(child)
    }

    fn take_single(&mut self, dialect: Dialect, budget: &mut Budget) -> Option<(Edge<'d>, N)> {
        match std::mem::replace(&mut self.cursor, Cursor::Done) {
            Cursor::One(selector) => follow(self.node, selector, dialect, budget),
            Cursor::Itself => Some((Edge::Itself, self.node)),
            _ => None,
        }
    }

    /// The segments for the child that it gave last.
    pub(super) fn segments_of_child(&self) -> &'d [Segment<'d>] {
        if matches!(self.cursor, Cursor::Descent(_)) { self.segments } else { &self.segments[1..] }
    }
}
