//! The expressions of APPLY and FILTER.

mod allowance;
mod evaluate;
mod functions;
mod operator;
mod parse;
mod strings;
mod time;
mod tokens;
mod tree;

use seawall_search_query::error::Error;
use seawall_search_query::work::Work;

use self::evaluate::Evaluation;
pub(crate) use self::tree::MATCHED_TERMS;
use self::tree::Node;
use crate::value::Value;

/// The longest text of an expression.
pub const EXPRESSION_MAX_BYTES: usize = 128 * 1024;

/// A parsed expression.
#[derive(Clone, Debug)]
pub struct Expression {
    root: Node,
    properties: Vec<Vec<u8>>,
    text_bytes: usize,
}

impl Expression {
    /// Also checks the names of functions, and the number of their arguments.
    pub fn parse(text: &[u8]) -> Result<Expression, Error> {
        if text.len() > EXPRESSION_MAX_BYTES {
            return Err(format!("Expression is longer than {EXPRESSION_MAX_BYTES} bytes").into());
        }
        let (root, properties) = parse::parse(text)?;
        Ok(Expression { root, properties, text_bytes: text.len() })
    }

    /// The names that it reads, each once and without `@`.
    pub fn properties(&self) -> &[Vec<u8>] {
        &self.properties
    }

    /// The property that it only passes on.
    pub(crate) fn bare_property(&self) -> Option<&[u8]> {
        if let Node::Property(at) = self.root { Some(&self.properties[at]) } else { None }
    }

    /// Tests a document for FILTER of FT.CREATE. There is a value for each property, null where the field is missing.
    /// A comparison with a missing field is false, and so is an expression that fails.
    pub fn is_true(&self, values: &[Value]) -> bool {
        let lookup = |at: usize| values.get(at).filter(|value| !value.is_null());
        let mut evaluation = Evaluation::new(&self.properties, &lookup).allowing_missing();
        evaluation.value(&self.root).is_ok_and(|value| value.is_true())
    }

    /// An estimate of the bytes that it has allocated.
    pub fn memory_bytes(&self) -> usize {
        self.text_bytes * size_of::<Node>() / 2
    }

    /// `positions` says where each property is in the row.
    pub(crate) fn evaluate(
        &self,
        row: &[Option<Value>],
        positions: &[usize],
        work: &mut Work,
    ) -> Result<Value, Error> {
        let lookup = |at: usize| row[positions[at]].as_ref();
        let mut evaluation = Evaluation::new(&self.properties, &lookup);
        let value = evaluation.value(&self.root);
        work.spend(self.text_bytes / 2 + evaluation.spent_units());
        value
    }
}
