//! A path as the parser leaves it. Chains of operators are lists, so only nesting makes the tree deep.

use std::borrow::Cow;

use crate::node::View;

/// Whose rules hold where servers disagree. Only for clients do the lengths of paths and patterns have a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dialect {
    /// The RFC's. For clients.
    Standard,
    /// Those of Redis 8.8 and later.
    ///
    /// - A negative index beyond the start selects the first element.
    /// - Two missing values are not equal, and `<=` and `>=` are false for containers.
    /// - A quoted string loses its leading spaces.
    /// - `.` in a pattern matches a carriage return.
    /// - `$` in a filter within a filter's query means the start of that query.
    /// - Within containers 1 and 1.0 differ, unless `==` compares two parts of the document.
    /// - Outside filters `~` is a letter of names, as before Redis 8.10.
    Redis,
    /// Those of Redis 8.2.2 to 8.6. Beside the rules of [`Dialect::Redis`]:
    ///
    /// - A filter on a scalar tests the scalar itself.
    /// - Within a filter, several matches count as none.
    /// - Each literal is a true condition, and none matches a pattern.
    Redis8_6,
    /// Those of RedisJSON before September 2025: as [`Dialect::Redis8_6`], but a write misses the members of an object
    /// that a filter selects.
    Redis8_0,
    /// For commands of Redis that earlier versions of Seawall have passed on: as [`Dialect::Redis`], but objects have no size.
    Seawall,
    /// Valkey's. A filter on a scalar or an object tests that value itself. `!=` holds only between scalars of one kind.
    Valkey,
}

impl Dialect {
    pub(crate) fn is_of_redis(self) -> bool {
        !matches!(self, Self::Standard | Self::Valkey)
    }

    pub(crate) fn is_before_redis_8_8(self) -> bool {
        matches!(self, Self::Redis8_6 | Self::Redis8_0)
    }
}

/// `$` or `@`, and the segments after it.
#[derive(Debug)]
pub(crate) struct Query<'t> {
    pub is_relative: bool,
    pub segments: Vec<Segment<'t>>,
    /// All segments are single names or indexes, so there is at most one match.
    pub is_plain: bool,
}

impl<'t> Query<'t> {
    pub fn new(is_relative: bool, segments: Vec<Segment<'t>>) -> Self {
        Self { is_relative, is_plain: segments.iter().all(Segment::is_plain), segments }
    }
}

/// `.a`, `..a`, `[a, b]` or `..[a, b]`. The first selector stands apart, since most segments have no other.
#[derive(Debug)]
pub(crate) struct Segment<'t> {
    pub descends: bool,
    pub first: Selector<'t>,
    pub others: Vec<Selector<'t>>,
}

impl<'t> Segment<'t> {
    pub fn single(first: Selector<'t>) -> Self {
        Self { descends: false, first, others: Vec::new() }
    }

    pub fn selector(&self, number: usize) -> Option<&Selector<'t>> {
        number.checked_sub(1).map_or(Some(&self.first), |other| self.others.get(other))
    }

    fn is_plain(&self) -> bool {
        !self.descends
            && self.others.is_empty()
            && matches!(self.first, Selector::Name(_) | Selector::Index(_))
    }

    /// Has selectors of different kinds.
    pub fn is_mixed(&self) -> bool {
        self.others.iter().any(|other| std::mem::discriminant(other) != std::mem::discriminant(&self.first))
    }
}

#[derive(Debug)]
pub(crate) enum Selector<'t> {
    Name(Cow<'t, [u8]>),
    Index(i64),
    Slice(Slice),
    Wildcard,
    Filter(Box<Expression<'t>>),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Slice {
    pub start: Option<i64>,
    pub end: Option<i64>,
    pub step: i64,
}

#[derive(Debug)]
pub(crate) enum Expression<'t> {
    Query(Query<'t>),
    Literal(Literal<'t>),
    Call(Call<'t>),
    /// Each call gets the result so far as its first argument.
    Methods(Box<Self>, Vec<Call<'t>>),
    /// `+a` or `-a`.
    Signed(Arithmetic, Box<Self>),
    /// From left to right.
    Calculation(Box<Self>, Vec<(Arithmetic, Self)>),
    Comparison(Box<Comparison<'t>>),
    Not(Box<Self>),
    All(Vec<Self>),
    Any(Vec<Self>),
}

impl Expression<'_> {
    /// Is true or false, and cannot be an operand.
    pub fn is_logical(&self) -> bool {
        matches!(self, Self::Comparison(_) | Self::Not(_) | Self::All(_) | Self::Any(_))
    }

    /// Of an operand: its value does not depend on `@`.
    pub fn is_constant(&self) -> bool {
        let is_constant_call = |call: &Call<'_>| call.arguments.iter().all(Expression::is_constant);
        match self {
            Self::Query(query) => !query.is_relative,
            Self::Literal(_) => true,
            Self::Call(call) => is_constant_call(call),
            Self::Methods(receiver, calls) => receiver.is_constant() && calls.iter().all(is_constant_call),
            Self::Signed(_, inner) => inner.is_constant(),
            Self::Calculation(first, rest) => first.is_constant() && rest.iter().all(|it| it.1.is_constant()),
            Self::Comparison(_) | Self::Not(_) | Self::All(_) | Self::Any(_) => false,
        }
    }

    /// The RFC allows it on a side of a comparison.
    pub fn is_standard_operand(&self) -> bool {
        match self {
            Self::Query(query) => query.is_plain,
            Self::Literal(literal) => !matches!(literal, Literal::Array(_) | Literal::Object(_)),
            Self::Call(call) => matches!(call.function, Function::Length | Function::Count | Function::Value),
            _ => false,
        }
    }
}

#[derive(Debug)]
pub(crate) enum Literal<'t> {
    Scalar(View<'static>),
    Text(Cow<'t, [u8]>),
    Array(Vec<Self>),
    Object(Vec<(Cow<'t, [u8]>, Self)>),
}

#[derive(Debug)]
pub(crate) struct Comparison<'t> {
    pub left: Expression<'t>,
    pub relation: Relation,
    pub right: Expression<'t>,
    /// The RFC decides what is equal. Otherwise Redis does, so that `@.a / 0 == @.missing` is false.
    pub is_standard: bool,
    /// For the left and the right side: one result serves a whole search.
    pub is_cached: [bool; 2],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Relation {
    Equal,
    NotEqual,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Matches,
    In,
    NotIn,
    SubsetOf,
    AnyOf,
    NoneOf,
    Size,
    Empty,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Arithmetic {
    Add,
    Subtract,
    Multiply,
    Divide,
    Remainder,
}

#[derive(Debug)]
pub(crate) struct Call<'t> {
    pub function: Function,
    pub arguments: Vec<Expression<'t>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Function {
    Length,
    Count,
    Value,
    Match,
    Search,
    Abs,
    Ceiling,
    Floor,
    Concat,
    Sum,
    Min,
    Max,
    Avg,
    Stddev,
    First,
    Last,
    Index,
    Keys,
    Append,
    /// Has no result.
    Unknown,
}

impl Function {
    pub fn named(name: &[u8]) -> Self {
        match name {
            b"length" => Self::Length,
            b"count" => Self::Count,
            b"value" => Self::Value,
            b"match" => Self::Match,
            b"search" => Self::Search,
            b"abs" => Self::Abs,
            b"ceiling" => Self::Ceiling,
            b"floor" => Self::Floor,
            b"concat" => Self::Concat,
            b"sum" => Self::Sum,
            b"min" => Self::Min,
            b"max" => Self::Max,
            b"avg" => Self::Avg,
            b"stddev" => Self::Stddev,
            b"first" => Self::First,
            b"last" => Self::Last,
            b"index" => Self::Index,
            b"keys" => Self::Keys,
            b"append" => Self::Append,
            _ => Self::Unknown,
        }
    }
}
