//! Relations between two operands. With several matches on a side, one that satisfies the relation is enough.

use std::cmp::Ordering;

use super::numbers;
use super::operand::{Item, Operand};
use super::state::{Outcome, PIECE_BYTES, Search};
use crate::node::{Node, View};
use crate::pattern::Usage;
use crate::syntax::{Dialect, Relation};

impl<'d, N: Node<'d>> Search<'d, N> {
    pub(super) fn compare(
        &mut self,
        left: &Operand<'d, N>,
        relation: Relation,
        right: &Operand<'d, N>,
        is_standard: bool,
    ) -> Outcome<bool> {
        match relation {
            Relation::Equal => self.are_equal(left, right, is_standard),
            Relation::NotEqual if self.dialect == Dialect::Valkey => {
                self.are_ordered(left, right, Ordering::is_ne)
            }
            Relation::NotEqual => Ok(!self.are_equal(left, right, is_standard)?),
            Relation::Less => self.are_ordered(left, right, Ordering::is_lt),
            Relation::Greater => self.are_ordered(right, left, Ordering::is_lt),
            Relation::LessOrEqual => self.is_at_most(left, right, is_standard),
            Relation::GreaterOrEqual => self.is_at_most(right, left, is_standard),
            Relation::Matches => self.any_pair(left.candidates(), right.candidates(), Self::has_pattern),
            Relation::In => self.any_item(left.candidates(), |search, item| search.contains(right, item)),
            Relation::NotIn => Ok(!self.compare(left, Relation::In, right, is_standard)?),
            Relation::SubsetOf => {
                self.any_array(left, |search, array| Ok(!search.has_any(array, false, right)?))
            }
            Relation::AnyOf => self.any_array(left, |search, array| search.has_any(array, true, right)),
            Relation::NoneOf => Ok(!self.compare(left, Relation::AnyOf, right, is_standard)?),
            Relation::Size => {
                self.has_size(left, right, |size, it| numbers::truncated(it) == Some(size as i64))
            }
            Relation::Empty => self.has_size(left, right, |size, it| it == View::Bool(size == 0)),
        }
    }

    #[inline]
    pub(super) fn any_item(
        &mut self,
        items: &Operand<'d, N>,
        mut test: impl FnMut(&mut Self, &Item<'d, N>) -> Outcome<bool>,
    ) -> Outcome<bool> {
        match items {
            Operand::One(item) => test(self, item),
            _ => self
                .any(items.len(), |search, at| items.get(at).map_or(Ok(false), |item| test(search, &item))),
        }
    }

    fn any_pair(
        &mut self,
        left: &Operand<'d, N>,
        right: &Operand<'d, N>,
        test: impl Fn(&mut Self, &Item<'d, N>, &Item<'d, N>) -> Outcome<bool>,
    ) -> Outcome<bool> {
        self.any_item(left, |search, left| search.any_item(right, |search, right| test(search, left, right)))
    }

    fn has_pattern(&mut self, text: &Item<'d, N>, pattern: &Item<'d, N>) -> Outcome<bool> {
        let is_ignored = self.dialect.is_before_redis_8_8() && !matches!(text, Item::Node(_));
        Ok(!is_ignored && self.is_match(text.text(), pattern.text(), Usage::Operator)?)
    }

    fn are_equal(
        &mut self,
        left: &Operand<'d, N>,
        right: &Operand<'d, N>,
        is_standard: bool,
    ) -> Outcome<bool> {
        if let (Operand::Nothing, Operand::Nothing) = (left, right) {
            return Ok(is_standard);
        }
        self.any_pair(left, right, |search, left, right| {
            let are_nodes = matches!((left, right), (Item::Node(_), Item::Node(_)));
            search.is_same(left, right, search.dialect.is_of_redis() && !are_nodes)
        })
    }

    /// If `is_strict`, an integer differs from a double within containers.
    fn is_same(&mut self, left: &Item<'d, N>, right: &Item<'d, N>, is_strict: bool) -> Outcome<bool> {
        match (left.view(), right.view()) {
            (View::Array | View::Object, _) if left.child_count() != right.child_count() => Ok(false),
            (View::Array, View::Array) => Ok(!self.has_other_element(left, right, is_strict)?),
            (View::Object, View::Object) => Ok(!self.has_other_member(left, right, is_strict)?),
            (left, right) => Ok(self.order(left, right)? == Some(Ordering::Equal)),
        }
    }

    pub(super) fn is_same_child(
        &mut self,
        left: &Item<'d, N>,
        right: &Item<'d, N>,
        is_strict: bool,
    ) -> Outcome<bool> {
        let is_float = |item: &Item<'d, N>| matches!(item.view(), View::Float(_));
        Ok((!is_strict || is_float(left) == is_float(right)) && self.is_same(left, right, is_strict)?)
    }

    fn has_other_element(
        &mut self,
        left: &Item<'d, N>,
        right: &Item<'d, N>,
        is_strict: bool,
    ) -> Outcome<bool> {
        let begin = || right.children().peekable();
        self.keeping(begin, |search, others| {
            search.any_child(left, |search, _, child| {
                let Some((_, other)) = others.peek() else { return Ok(true) };
                let is_same = search.is_same_child(child, other, is_strict)?;
                others.next();
                Ok(!is_same)
            })
        })
    }

    fn has_other_member(
        &mut self,
        left: &Item<'d, N>,
        right: &Item<'d, N>,
        is_strict: bool,
    ) -> Outcome<bool> {
        self.any_child(left, |search, name, child| {
            let other = |search: &mut Self| Ok(Operand::optional(right.member(name, &mut search.budget)));
            search.with(other, |search, other| match other {
                Operand::One(other) => Ok(!search.is_same_child(child, other, is_strict)?),
                _ => Ok(true),
            })
        })
    }

    /// Only scalars of one kind have an order.
    fn order(&mut self, left: View<'_>, right: View<'_>) -> Outcome<Option<Ordering>> {
        Ok(match (left, right) {
            (View::Null, View::Null) => Some(Ordering::Equal),
            (View::Bool(left), View::Bool(right)) => Some(left.cmp(&right)),
            (View::Text(left), View::Text(right)) => Some(self.order_of_texts(left, right)?),
            _ => numbers::order(left, right),
        })
    }

    fn order_of_texts(&mut self, left: &[u8], right: &[u8]) -> Outcome<Ordering> {
        let (common_bytes, mut order) = (left.len().min(right.len()), Ordering::Equal);
        if common_bytes <= PIECE_BYTES {
            self.budget.read(common_bytes);
            return Ok(left.cmp(right));
        }
        self.any_piece(&left[..common_bytes], |start, piece| {
            order = piece.cmp(&right[start..start + piece.len()]);
            order.is_ne()
        })?;
        Ok(order.then(left.len().cmp(&right.len())))
    }

    fn are_ordered(
        &mut self,
        left: &Operand<'d, N>,
        right: &Operand<'d, N>,
        accepts: fn(Ordering) -> bool,
    ) -> Outcome<bool> {
        self.any_pair(left, right, |search, left, right| {
            Ok(search.order(left.view(), right.view())?.is_some_and(accepts))
        })
    }

    /// By the RFC `<=` also holds for what is equal and has no order.
    fn is_at_most(
        &mut self,
        left: &Operand<'d, N>,
        right: &Operand<'d, N>,
        is_standard: bool,
    ) -> Outcome<bool> {
        match left.view() {
            None | Some(View::Array | View::Object) if is_standard => self.are_equal(left, right, true),
            _ => self.are_ordered(left, right, Ordering::is_le),
        }
    }

    fn contains(&mut self, set: &Operand<'d, N>, item: &Item<'d, N>) -> Outcome<bool> {
        let Some(set) = set.sequence() else { return Ok(false) };
        self.any_child(&set, |search, _, member| search.is_same(item, member, search.dialect.is_of_redis()))
    }

    /// Tries each array among the matches, or a computed list as one array.
    fn any_array(
        &mut self,
        arrays: &Operand<'d, N>,
        test: impl Fn(&mut Self, &Item<'d, N>) -> Outcome<bool>,
    ) -> Outcome<bool> {
        match arrays {
            Operand::List(items) => test(self, &Item::Array(items.clone())),
            _ => self.any_item(arrays, |search, it| Ok(it.is_array() && test(search, it)?)),
        }
    }

    /// Whether the array has an element that is in the set, or else one that is not.
    fn has_any(&mut self, array: &Item<'d, N>, is_in_set: bool, set: &Operand<'d, N>) -> Outcome<bool> {
        self.any_child(array, |search, _, element| Ok(search.contains(set, element)? == is_in_set))
    }

    /// Strings, containers and computed lists have a size.
    fn has_size(
        &mut self,
        sized: &Operand<'d, N>,
        wanted: &Operand<'d, N>,
        accepts: fn(usize, View<'_>) -> bool,
    ) -> Outcome<bool> {
        if let Operand::List(items) = sized {
            return self.any_item(wanted.candidates(), |_, wanted| Ok(accepts(items.len(), wanted.view())));
        }
        self.any_pair(sized, wanted.candidates(), |search, item, wanted| {
            let is_skipped = search.dialect == Dialect::Seawall && item.view() == View::Object;
            Ok(!is_skipped && search.length(item)?.is_some_and(|size| accepts(size, wanted.view())))
        })
    }
}
