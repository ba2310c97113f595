//! Evaluates the conditions of filters, and paths that compute.

use super::numbers;
use super::operand::{Item, Operand};
use super::state::{Outcome, Scope, Search};
use crate::node::{Node, View};
use crate::syntax::{Arithmetic, Call, Comparison, Expression, Literal};

impl<'d, N: Node<'d>> Search<'d, N> {
    pub(super) fn holds(&mut self, condition: &'d Expression<'d>, scope: Scope<N>) -> Outcome<bool> {
        self.budget.spend(1);
        match condition {
            Expression::Query(query) => self.exists(query, scope),
            Expression::Not(inner) => Ok(!self.holds(inner, scope)?),
            Expression::All(parts) => Ok(!self.is_any(parts, false, scope)?),
            Expression::Any(parts) => self.is_any(parts, true, scope),
            Expression::Comparison(comparison) => self.comparison(comparison, scope),
            Expression::Literal(_) if self.dialect.is_before_redis_8_8() => Ok(true),
            _ => self.value(condition, scope).map(|operand| is_true(&operand)),
        }
    }

    fn is_any(&mut self, parts: &'d [Expression<'d>], truth: bool, scope: Scope<N>) -> Outcome<bool> {
        self.any(parts.len(), |search, at| Ok(search.holds(&parts[at], scope)? == truth))
    }

    fn comparison(&mut self, it: &'d Comparison<'d>, scope: Scope<N>) -> Outcome<bool> {
        let left = |search: &mut Self| search.side(&it.left, it.is_cached[0], scope);
        let right = |search: &mut Self| search.side(&it.right, it.is_cached[1], scope);
        self.with(left, |search, left| {
            search.with(right, |search, right| search.compare(left, it.relation, right, it.is_standard))
        })
    }

    #[inline]
    fn side(
        &mut self,
        side: &'d Expression<'d>,
        is_cached: bool,
        scope: Scope<N>,
    ) -> Outcome<Operand<'d, N>> {
        if is_cached { self.constant(side, scope) } else { self.value(side, scope) }
    }

    /// Evaluating the average of `[?@.price > $..price.avg()]` for each value would take quadratic time.
    fn constant(&mut self, side: &'d Expression<'d>, scope: Scope<N>) -> Outcome<Operand<'d, N>> {
        let (address, bytes) = (std::ptr::from_ref(side).addr(), self.budget.operand_bytes);
        if let Some(known) = self.constants.get(&address) {
            return Ok(known.clone());
        }
        let (result, bytes) =
            self.keeping(|| bytes, |search, bytes| Ok((search.value(side, scope)?, *bytes)))?;
        if !matches!(result, Operand::Nothing | Operand::One(Item::Node(_) | Item::Scalar(_))) {
            self.budget.keep_operands_above(bytes);
        }
        self.constants.insert(address, result.clone());
        Ok(result)
    }

    pub(super) fn value(
        &mut self,
        expression: &'d Expression<'d>,
        scope: Scope<N>,
    ) -> Outcome<Operand<'d, N>> {
        self.budget.spend(1);
        match expression {
            Expression::Query(query) => self.matches(query, scope),
            Expression::Literal(literal) => Ok(Operand::One(Item::Literal(literal))),
            Expression::Call(call) => self.call(call, None, scope),
            Expression::Methods(receiver, calls) => {
                self.chain(receiver, calls, scope, |search, result, call| {
                    search.call(call, Some(result), scope)
                })
            }
            Expression::Signed(sign, inner) => Ok(Operand::scalar(
                self.value(inner, scope)?.view().and_then(|it| numbers::signed(*sign, it)),
            )),
            Expression::Calculation(first, rest) => {
                self.chain(first, rest, scope, |search, left, (operator, right)| {
                    Ok(calculate(left, *operator, &search.value(right, scope)?))
                })
            }
            Expression::Comparison(_) | Expression::Not(_) | Expression::All(_) | Expression::Any(_) => {
                Ok(Operand::scalar(Some(View::Bool(self.holds(expression, scope)?))))
            }
        }
    }

    /// Applies each operation to the result so far.
    fn chain<T>(
        &mut self,
        first: &'d Expression<'d>,
        operations: &'d [T],
        scope: Scope<N>,
        apply: impl Fn(&mut Self, &Operand<'d, N>, &'d T) -> Outcome<Operand<'d, N>>,
    ) -> Outcome<Operand<'d, N>> {
        let first = |search: &mut Self| search.value(first, scope);
        self.with(first, |search, result| {
            search.each(operations.len(), |search, at| {
                apply(search, result, &operations[at]).map(|it| *result = it)
            })?;
            Ok(result.clone())
        })
    }

    fn call(
        &mut self,
        call: &'d Call<'d>,
        receiver: Option<&Operand<'d, N>>,
        scope: Scope<N>,
    ) -> Outcome<Operand<'d, N>> {
        let begin = || Vec::from_iter(receiver.cloned());
        self.keeping(begin, |search, arguments| {
            while let Some(argument) = call.arguments.get(arguments.len() - usize::from(receiver.is_some())) {
                arguments.push(search.value(argument, scope)?);
                search.budget.step()?;
            }
            search.apply(call.function, arguments)
        })
    }
}

fn calculate<'d, N: Node<'d>>(
    left: &Operand<'d, N>,
    operator: Arithmetic,
    right: &Operand<'d, N>,
) -> Operand<'d, N> {
    Operand::scalar(
        left.view().zip(right.view()).and_then(|(left, right)| numbers::calculate(left, operator, right)),
    )
}

/// An operand as a condition asks whether it exists. Only a `false` that is not from the document is false.
fn is_true<'d, N: Node<'d>>(operand: &Operand<'d, N>) -> bool {
    match operand {
        Operand::One(Item::Scalar(view)) => *view != View::Bool(false),
        Operand::One(Item::Literal(Literal::Scalar(view))) => *view != View::Bool(false),
        _ => operand.len() > 0,
    }
}
