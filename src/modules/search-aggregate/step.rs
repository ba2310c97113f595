//! The steps as a request has them. Properties are still names, without `@`.

use crate::expression::Expression;
use crate::grouping::Reducer;

/// A step of FT.AGGREGATE.
#[derive(Clone, Debug)]
pub enum Step {
    /// LOAD: fields or paths, each with the name that it gets.
    Load(Vec<(Vec<u8>, Vec<u8>)>),
    /// `LOAD *`
    LoadAll,
    /// APPLY, with the name of its result.
    Apply(Expression, Vec<u8>),
    /// FILTER
    Filter(Expression),
    /// GROUPBY
    Group(Vec<Vec<u8>>, Vec<Reducer>),
    /// SORTBY and LIMIT
    Arrange(Arrangement),
}

/// An order, and the part of it that is wanted.
#[derive(Clone, Default, Debug)]
pub struct Arrangement {
    /// Properties, and whether each is ascending. Without any the order stays.
    pub by: Vec<(Vec<u8>, bool)>,
    /// The offset of LIMIT.
    pub skip: usize,
    /// The count of LIMIT, or MAX. The default is 10.
    pub most: Option<usize>,
}

/// The name of a property that may be written with `@`.
pub fn without_at(word: &[u8]) -> &[u8] {
    word.strip_prefix(b"@").unwrap_or(word)
}
