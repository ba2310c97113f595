//! What all parts of one search share, and how it stops and goes on.
//!
//! The search is recursive. When its steps are used up, the innermost loop fails with `TooMuchWork`, and each function on
//! the way out saves its progress. To go on, the outermost function is called again. Each function then takes its progress
//! back, and repeats the call in which it had stopped.
//!
//! So a function that makes more than one call that can stop must note in [`Search::keeping`] which of them are complete.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::iter::Peekable;

use super::frame::Walk;
use super::numbers::Totals;
use super::operand::{Children, Item, List, Operand};
use crate::error::SelectError;
use crate::limits::Budget;
use crate::node::Node;
use crate::pattern::{Matching, Patterns, Usage};
use crate::syntax::Dialect;

pub(crate) type Outcome<T> = Result<T, SelectError>;

/// A long text is read in pieces of this length.
pub(super) const PIECE_BYTES: usize = if cfg!(test) { 2 } else { 16 << 10 };

/// One application of a path to a document.
pub(crate) struct Search<'d, N: Node<'d>> {
    pub dialect: Dialect,
    pub budget: Budget,
    patterns: &'d RefCell<Patterns>,
    /// Operands that are the same for each value that a filter tests, by the address of their expression.
    pub(super) constants: BTreeMap<usize, Operand<'d, N>>,
    /// The progress of the functions that have stopped. The outermost comes last.
    saved: Vec<Saved<'d, N>>,
}

/// How far a function has come.
pub(super) trait Progress<'d, N: Node<'d>>: Sized {
    fn save(self) -> Saved<'d, N>;
    fn restore(saved: Saved<'d, N>) -> Option<Self>;
}

macro_rules! kinds_of_progress {
    ($($name:ident($kind:ty),)*) => {
        pub(super) enum Saved<'d, N: Node<'d>> {
            $($name($kind),)*
        }

        $(impl<'d, N: Node<'d>> Progress<'d, N> for $kind {
            fn save(self) -> Saved<'d, N> {
                Saved::$name(self)
            }

            fn restore(saved: Saved<'d, N>) -> Option<Self> {
                debug_assert!(matches!(saved, Saved::$name(_)), "a search goes on by the way on which it stopped");
                if let Saved::$name(progress) = saved { Some(progress) } else { None }
            }
        })*
    };
}

kinds_of_progress! {
    Count(usize),
    Operand(Option<Operand<'d, N>>),
    Arguments(Vec<Operand<'d, N>>),
    Text(Vec<u8>),
    List(List<'d, N>),
    Children(Peekable<Children<'d, N>>),
    Walk(Walk<'d, N>),
    Totals(Totals),
    Matching(Matching),
}

impl<'d, N: Node<'d>> Search<'d, N> {
    pub fn new(dialect: Dialect, patterns: &'d RefCell<Patterns>) -> Self {
        Self { dialect, budget: Budget::new(0), patterns, constants: BTreeMap::new(), saved: Vec::new() }
    }

    /// Does work at the expense of a budget.
    #[inline]
    pub fn within<T>(&mut self, budget: &mut Budget, work: impl FnOnce(&mut Self) -> T) -> T {
        self.budget = *budget;
        let result = work(self);
        *budget = self.budget;
        result
    }

    /// Does work whose progress is kept if it stops.
    #[inline]
    pub(super) fn keeping<P: Progress<'d, N>, T>(
        &mut self,
        begin: impl FnOnce() -> P,
        work: impl FnOnce(&mut Self, &mut P) -> Outcome<T>,
    ) -> Outcome<T> {
        let mut progress = if self.saved.is_empty() { begin() } else { self.restore().unwrap_or_else(begin) };
        work(self, &mut progress).inspect_err(|_| self.save(progress))
    }

    #[cold]
    fn restore<P: Progress<'d, N>>(&mut self) -> Option<P> {
        P::restore(self.saved.pop()?)
    }

    #[cold]
    fn save(&mut self, progress: impl Progress<'d, N>) {
        self.saved.push(progress.save());
    }

    /// Computes an operand once, and then works with it.
    #[inline]
    pub(super) fn with<T>(
        &mut self,
        compute: impl FnOnce(&mut Self) -> Outcome<Operand<'d, N>>,
        work: impl FnOnce(&mut Self, &mut Operand<'d, N>) -> Outcome<T>,
    ) -> Outcome<T> {
        self.keeping(Option::default, |search, known: &mut Option<Operand<'d, N>>| {
            let operand = match known {
                Some(operand) => operand,
                None => known.insert(compute(search)?),
            };
            work(search, operand)
        })
    }

    /// Tests the positions below `count` until one passes.
    #[inline]
    pub(super) fn any(
        &mut self,
        count: usize,
        mut test: impl FnMut(&mut Self, usize) -> Outcome<bool>,
    ) -> Outcome<bool> {
        self.keeping(usize::default, |search, at| {
            while *at < count && !test(search, *at)? {
                *at += 1;
                search.budget.step()?;
            }
            Ok(*at < count)
        })
    }

    pub(super) fn each(
        &mut self,
        count: usize,
        mut work: impl FnMut(&mut Self, usize) -> Outcome<()>,
    ) -> Outcome<()> {
        self.any(count, |search, at| work(search, at).map(|()| false)).map(drop)
    }

    /// Tests the children of a container, with their names, until one passes.
    pub(super) fn any_child(
        &mut self,
        container: &Item<'d, N>,
        mut test: impl FnMut(&mut Self, &'d [u8], &Item<'d, N>) -> Outcome<bool>,
    ) -> Outcome<bool> {
        let begin = || container.children().peekable();
        self.keeping(begin, |search, rest| {
            while let Some((name, child)) = rest.peek() {
                if test(search, name, child)? {
                    return Ok(true);
                }
                rest.next();
                search.budget.step()?;
            }
            Ok(false)
        })
    }

    /// Tests the pieces of a text, with their positions, until one passes.
    pub(super) fn any_piece(
        &mut self,
        text: &[u8],
        mut test: impl FnMut(usize, &[u8]) -> bool,
    ) -> Outcome<bool> {
        self.any(text.len().div_ceil(PIECE_BYTES), |search, number| {
            let start = number * PIECE_BYTES;
            let piece = &text[start..text.len().min(start + PIECE_BYTES)];
            search.budget.read(piece.len());
            Ok(test(start, piece))
        })
    }

    /// False unless both are strings.
    pub(super) fn is_match(
        &mut self,
        text: Option<&[u8]>,
        pattern: Option<&[u8]>,
        usage: Usage,
    ) -> Outcome<bool> {
        let Some((text, pattern)) = text.zip(pattern) else { return Ok(false) };
        let mut patterns = self.patterns.borrow_mut();
        let pattern = patterns.get(pattern, usage, self.dialect, &mut self.budget)?;
        self.keeping(Matching::default, |search, matching| {
            pattern.is_match(text, matching, &mut search.budget)
        })
    }
}

/// What `$` and `@` mean.
#[derive(Clone, Copy)]
pub(crate) struct Scope<N> {
    pub root: N,
    pub current: N,
}
