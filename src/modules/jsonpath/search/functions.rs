//! The five functions of the RFC, and those of Redis. Arguments of the wrong kind or number give no result.

use std::rc::Rc;

use super::numbers::{self, Totals};
use super::operand::{Item, List, Operand};
use super::slice::position;
use super::state::{Outcome, Search};
use crate::node::{Node, View};
use crate::pattern::Usage;
use crate::syntax::{Dialect, Function};

impl<'d, N: Node<'d>> Search<'d, N> {
    pub(super) fn apply(
        &mut self,
        function: Function,
        arguments: &[Operand<'d, N>],
    ) -> Outcome<Operand<'d, N>> {
        match (function, arguments) {
            (Function::Match, _) => self.test_pattern(arguments, Usage::Match),
            (Function::Search, _) => self.test_pattern(arguments, Usage::Search),
            (Function::Concat, [_, ..]) => self.concat(arguments),
            (Function::Append, [sequence, last]) => self.append(sequence, last),
            (Function::Index, [sequence, index]) => Ok(index
                .view()
                .and_then(numbers::truncated)
                .map_or(Operand::Nothing, |it| self.element(sequence, it))),
            (_, [argument]) => self.apply_to_one(function, argument),
            _ => Ok(Operand::Nothing),
        }
    }

    fn apply_to_one(&mut self, function: Function, argument: &Operand<'d, N>) -> Outcome<Operand<'d, N>> {
        Ok(match (function, argument) {
            (Function::Length, Operand::One(item)) => Operand::count(self.length(item)?),
            (Function::Length, Operand::List(_)) | (Function::Count, _) => {
                Operand::count(Some(argument.len()))
            }
            (Function::Value, Operand::One(node @ Item::Node(_))) => Operand::One(node.clone()),
            (Function::Value, Operand::List(items)) if items.len() == 1 => self.element(argument, 0),
            (Function::Abs, Operand::One(it)) => Operand::scalar(numbers::absolute(it.view())),
            (Function::Ceiling, Operand::One(it)) => Operand::scalar(numbers::rounded(it.view(), libm::ceil)),
            (Function::Floor, Operand::One(it)) => Operand::scalar(numbers::rounded(it.view(), libm::floor)),
            (Function::Sum | Function::Min | Function::Max | Function::Avg | Function::Stddev, _) => {
                Operand::scalar(self.aggregate(function, argument)?)
            }
            (Function::First, _) => self.element(argument, 0),
            (Function::Last, _) => self.element(argument, -1),
            (Function::Keys, Operand::Matches(_)) => self.keys(argument)?,
            (Function::Keys, Operand::One(it)) if it.view() == View::Object => self.keys(argument)?,
            _ => Operand::Nothing,
        })
    }

    fn test_pattern(&mut self, arguments: &[Operand<'d, N>], usage: Usage) -> Outcome<Operand<'d, N>> {
        let text = |place: usize| arguments.get(place).and_then(Operand::text);
        Ok(Operand::scalar(Some(View::Bool(self.is_match(text(0), text(1), usage)?))))
    }

    /// The characters of a string, or the children of a container.
    pub(super) fn length(&mut self, item: &Item<'d, N>) -> Outcome<Option<usize>> {
        let Some(text) = item.text() else {
            return Ok(matches!(item.view(), View::Array | View::Object).then(|| item.child_count()));
        };
        self.keeping(usize::default, |search, count| {
            search.any_piece(text, |_, piece| {
                *count += piece.iter().filter(|byte| !(0x80..0xc0).contains(*byte)).count();
                false
            })?;
            Ok(Some(*count))
        })
    }

    fn concat(&mut self, parts: &[Operand<'d, N>]) -> Outcome<Operand<'d, N>> {
        let Some(bytes) = parts.iter().map(|it| it.text().map(<[u8]>::len)).sum::<Option<usize>>() else {
            return Ok(Operand::Nothing);
        };
        self.keeping(Vec::<u8>::new, |search, joined| {
            if joined.capacity() < bytes {
                search.budget.allocate_operand(bytes).map(|()| joined.reserve_exact(bytes))?;
            }
            search
                .each(parts.len(), |search, at| search.copy(parts[at].text().unwrap_or_default(), joined))?;
            Ok(Operand::One(Item::Text(Rc::new(std::mem::take(joined)))))
        })
    }

    fn copy(&mut self, text: &[u8], out: &mut Vec<u8>) -> Outcome<()> {
        let add = |_, piece: &[u8]| {
            out.extend_from_slice(piece);
            false
        };
        self.any_piece(text, add).map(drop)
    }

    fn list(
        &mut self,
        fill: impl FnOnce(&mut Self, &mut List<'d, N>) -> Outcome<()>,
    ) -> Outcome<Operand<'d, N>> {
        self.keeping(List::default, |search, list| {
            fill(search, list).map(|()| Operand::List(Rc::new(std::mem::take(list))))
        })
    }

    /// The elements of an array or several matches, and one more value. Several values are added as one array.
    fn append(&mut self, sequence: &Operand<'d, N>, last: &Operand<'d, N>) -> Outcome<Operand<'d, N>> {
        let Some(last) = last.whole() else { return Ok(Operand::Nothing) };
        self.list(|search, list| {
            let mut add = |search: &mut Self, it: &Item<'d, N>| {
                list.push(it.clone(), &mut search.budget).map(|()| false)
            };
            match sequence.sequence() {
                Some(array) => search.any_child(&array, |search, _, it| add(search, it))?,
                None => search.any_item(sequence, &mut add)?,
            };
            list.push(last, &mut search.budget)
        })
    }

    /// Has no result unless all of the sequence are numbers.
    fn aggregate(&mut self, function: Function, sequence: &Operand<'d, N>) -> Outcome<Option<View<'static>>> {
        let Some(array) = sequence.sequence() else { return Ok(None) };
        self.keeping(Totals::default, |search, totals| {
            let has_other =
                search.any(if function == Function::Stddev { 2 } else { 1 }, |search, pass| {
                    let add = if pass == 0 { Totals::add } else { Totals::add_deviation };
                    search.any_child(&array, |_, _, it| {
                        Ok(numbers::float(it.view()).map(|it| add(totals, it)).is_none())
                    })
                })?;
            Ok(totals.result(function).filter(|_| !has_other))
        })
    }

    /// The names in all objects among the items.
    fn keys(&mut self, items: &Operand<'d, N>) -> Outcome<Operand<'d, N>> {
        self.list(|search, names| {
            let mut add = |search: &mut Self, name, _: &Item<'d, N>| {
                names.push(Item::Scalar(View::Text(name)), &mut search.budget).map(|()| false)
            };
            search
                .any_item(
                    items,
                    |search, it| Ok(it.view() == View::Object && search.any_child(it, &mut add)?),
                )
                .map(drop)
        })
    }

    /// Of an array, or of several values. A negative index counts from the end.
    fn element(&mut self, sequence: &Operand<'d, N>, index: i64) -> Operand<'d, N> {
        Operand::optional(sequence.sequence().and_then(|array| {
            self.budget.look_up(array.child_count());
            array.element(position(index, array.child_count(), Dialect::Standard)?)
        }))
    }
}
