//! The syntax tree of an expression.

use super::functions::Function;
use super::operator::Operator;
use crate::value::Value;

/// The property through which `matched_terms` gets the terms.
pub const MATCHED_TERMS: &[u8] = b"matched_terms()";

#[derive(Clone, Debug)]
pub enum Node {
    Literal(Value),
    /// A position among the expression's properties.
    Property(usize),
    /// Like `Property`, but null if it is missing.
    Optional(usize),
    Not(Box<Node>),
    /// Operators that are applied from left to right. A long sum or disjunction adds no depth.
    Chain(Box<Node>, Vec<(Operator, Node)>),
    Call(&'static Function, Vec<Node>),
}
