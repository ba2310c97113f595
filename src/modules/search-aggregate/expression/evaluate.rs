//! Computes the value of an expression for one row.

use seawall_search_query::error::{Error, shown};

use super::allowance::Allowance;
use super::functions::{Body, Function, matched_terms};
use super::operator::Operator;
use super::time;
use super::tree::Node;
use crate::value::Value;

/// What each call counts beside its texts.
const CALL_BYTES: usize = 64;

type Lookup<'a> = &'a dyn Fn(usize) -> Option<&'a Value>;

pub struct Evaluation<'a> {
    names: &'a [Vec<u8>],
    lookup: Lookup<'a>,
    allows_missing: bool,
    allowance: Allowance,
}

impl<'a> Evaluation<'a> {
    pub fn new(names: &'a [Vec<u8>], lookup: Lookup<'a>) -> Evaluation<'a> {
        Evaluation { names, lookup, allows_missing: false, allowance: Allowance::default() }
    }

    /// Makes a missing property null instead of an error, and each comparison with null false.
    pub fn allowing_missing(self) -> Evaluation<'a> {
        Evaluation { allows_missing: true, ..self }
    }

    pub fn spent_units(&self) -> usize {
        self.allowance.spent_units()
    }

    pub fn value(&mut self, node: &Node) -> Result<Value, Error> {
        match node {
            Node::Literal(value) => Ok(value.clone()),
            Node::Property(at) if !self.allows_missing => (self.lookup)(*at).cloned().ok_or_else(|| {
                format!("{}: has no value, consider using EXISTS if applicable", shown(&self.names[*at]))
                    .into()
            }),
            Node::Property(at) | Node::Optional(at) => Ok((self.lookup)(*at).cloned().unwrap_or_default()),
            Node::Not(inner) => Ok(Value::of_truth(!self.value(inner)?.is_true())),
            Node::Chain(first, rest) => {
                rest.iter().try_fold(self.value(first)?, |left, (operator, right)| {
                    self.operate(&left, *operator, right)
                })
            }
            Node::Call(function, arguments) => self.call(function, arguments),
        }
    }

    fn operate(&mut self, left: &Value, operator: Operator, right: &Node) -> Result<Value, Error> {
        let right = match operator {
            Operator::Or if left.is_true() => return Ok(Value::of_truth(true)),
            Operator::And if !left.is_true() => return Ok(Value::of_truth(false)),
            _ => self.value(right)?,
        };
        if let Operator::Equality(_) | Operator::Order(_) = operator {
            if self.allows_missing && (left.is_null() || right.is_null()) {
                return Ok(Value::of_truth(false));
            }
            self.allowance.take(left.heap_bytes().min(right.heap_bytes()))?;
        }
        operator.apply(left, &right)
    }

    fn call(&mut self, function: &Function, arguments: &[Node]) -> Result<Value, Error> {
        self.allowance.take(CALL_BYTES)?;
        match function.body {
            Body::Math(compute) => {
                Ok(Value::Number(self.value(&arguments[0])?.to_number().map_or(f64::NAN, compute)))
            }
            Body::Calendar(part) => Ok(time::part_of(&self.value(&arguments[0])?, part)),
            Body::General(compute) => compute(&self.values(arguments)?, &mut self.allowance),
            Body::MatchedTerms => matched_terms(&self.values(arguments)?, &mut self.allowance),
            Body::Exists => self.exists(&arguments[0]).map(Value::of_truth),
            Body::Case => {
                let branch = if self.value(&arguments[0])?.is_true() { 1 } else { 2 };
                self.value(&arguments[branch])
            }
        }
    }

    fn exists(&mut self, node: &Node) -> Result<bool, Error> {
        match node {
            Node::Property(at) => Ok((self.lookup)(*at).is_some()),
            other => self.value(other).map(|_| true),
        }
    }

    fn values(&mut self, nodes: &[Node]) -> Result<Vec<Value>, Error> {
        nodes.iter().map(|node| self.value(node)).collect()
    }
}
