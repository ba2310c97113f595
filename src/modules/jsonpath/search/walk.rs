//! Finds the matches of a query, depth first.

use std::rc::Rc;

use super::frame::{Frame, Walk, follow};
use super::operand::{Item, List, Operand};
use super::state::{Outcome, Scope, Search};
use crate::node::Node;
use crate::syntax::Query;

impl<'d, N: Node<'d>> Search<'d, N> {
    pub(super) fn exists(&mut self, query: &'d Query<'d>, scope: Scope<N>) -> Outcome<bool> {
        if query.is_plain || self.dialect.is_before_redis_8_8() {
            return Ok(self.matches(query, scope)?.len() > 0);
        }
        self.walking(query, scope, |search, walk| Ok(search.next_match(walk)?.is_some()))
    }

    #[inline]
    pub(super) fn matches(&mut self, query: &'d Query<'d>, scope: Scope<N>) -> Outcome<Operand<'d, N>> {
        if query.is_plain {
            return Ok(Operand::optional(self.follow_all(query, start(query, scope)).map(Item::Node)));
        }
        Ok(match self.walking(query, scope, Self::collect)? {
            list if list.len() < 2 => Operand::optional(list.get(0)),
            _ if self.dialect.is_before_redis_8_8() => Operand::Nothing,
            list => Operand::Matches(Rc::new(list)),
        })
    }

    fn walking<T>(
        &mut self,
        query: &'d Query<'d>,
        scope: Scope<N>,
        work: fn(&mut Self, &mut Walk<'d, N>) -> Outcome<T>,
    ) -> Outcome<T> {
        let dialect = self.dialect;
        self.keeping(|| Walk::new(&query.segments, start(query, scope), scope.root, dialect), work)
    }

    fn collect(&mut self, walk: &mut Walk<'d, N>) -> Outcome<List<'d, N>> {
        self.keeping(List::default, |search, list: &mut List<'d, N>| {
            while let Some(node) = search.next_match(walk)? {
                list.push(Item::Node(node), &mut search.budget)?;
                search.budget.step()?;
            }
            Ok(std::mem::take(list))
        })
    }

    /// The match of a plain query. The depth of the document bounds the work.
    pub(super) fn follow_all(&mut self, query: &Query<'_>, start: N) -> Option<N> {
        query
            .segments
            .iter()
            .try_fold(start, |node, it| Some(follow(node, &it.first, self.dialect, &mut self.budget)?.1))
    }

    /// The caller pays a step for each match.
    pub(crate) fn next_match(&mut self, walk: &mut Walk<'d, N>) -> Outcome<Option<N>> {
        while let Some(frame) = walk.frames.last_mut() {
            let next =
                || Some((frame.next_child(self.dialect, &mut self.budget)?, self.budget.operand_bytes));
            match walk.tested.take().or_else(next) {
                Some(it)
                    if !self.accepts(frame, walk.root, it).inspect_err(|_| walk.tested = Some(it))? => {}
                Some((child, _)) => match frame.segments_of_child() {
                    [] => return Ok(Some(child)),
                    segments => Frame::new(child, segments, self.dialect)
                        .into_iter()
                        .for_each(|it| walk.frames.push(it)),
                },
                None if frame.begin_next_selector() => {}
                None => drop(walk.frames.pop()),
            }
            self.budget.step()?;
        }
        Ok(None)
    }

    #[inline]
    fn accepts(
        &mut self,
        frame: &Frame<'d, N>,
        root: N,
        (current, operand_bytes): (N, usize),
    ) -> Outcome<bool> {
        let Some(condition) = frame.condition else { return Ok(true) };
        self.holds(condition, Scope { root, current }).inspect(|_| self.budget.operand_bytes = operand_bytes)
    }
}

fn start<N>(query: &Query<'_>, scope: Scope<N>) -> N {
    if query.is_relative { scope.current } else { scope.root }
}
