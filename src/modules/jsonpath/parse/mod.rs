//! Reads a path. The grammar is that of RFC 9535 together with what Redis adds to it.

mod expression;
mod literal;
mod parser;
mod query;

use parser::{Parsed, Parser, is_blank};

use crate::error::ParseError;
use crate::limits::PATH_MAX_BYTES;
use crate::syntax::{Dialect, Expression, Query};

/// A whole path.
#[derive(Debug)]
pub(crate) struct Tree<'t> {
    pub expression: Expression<'t>,
    pub is_legacy: bool,
    /// Its names and blanks mean the same to all servers.
    pub is_spelled_portably: bool,
}

impl Tree<'static> {
    pub fn legacy_root() -> Self {
        let expression = Expression::Query(Query::new(false, Vec::new()));
        Self { expression, is_legacy: true, is_spelled_portably: true }
    }
}

pub(crate) fn parse(text: &[u8], dialect: Dialect) -> Parsed<Tree<'_>> {
    if dialect == Dialect::Standard && text.len() > PATH_MAX_BYTES {
        return Err(ParseError::TooLong { max_bytes: PATH_MAX_BYTES });
    }
    std::str::from_utf8(text).map_err(|_| ParseError::NotText)?;
    match text {
        b"." => Ok(Tree::legacy_root()),
        _ if is_surely_json_path(text, dialect) => json_path(text, dialect),
        _ => legacy_or_computed(text, dialect),
    }
}

/// `$` can also begin the first name of a legacy path, as in `$schema`.
fn is_surely_json_path(text: &[u8], dialect: Dialect) -> bool {
    match text {
        [b'$'] | [b'$', b'.' | b'[', ..] | [b'(', ..] => true,
        // To Redis before 8.10 the others are legacy paths, and no later one writes by them.
        _ if dialect != Dialect::Standard => false,
        [b'$', b'~'] | [b'-' | b'+', b'$'] | [b'-' | b'+', b'$', b'.' | b'[', ..] => true,
        [b'$', next, rest @ ..] => is_blank(*next) && !rest.iter().copied().all(is_blank),
        _ => false,
    }
}

fn json_path(text: &[u8], dialect: Dialect) -> Parsed<Tree<'_>> {
    let mut parser = Parser::new(text, dialect);
    let expression = parser.operand()?;
    finish(parser, expression, false)
}

/// `length($.a)` and `2 * $.a` are read as they stand, and `a.length()` as if `$.` stood before it.
fn legacy_or_computed(text: &[u8], dialect: Dialect) -> Parsed<Tree<'_>> {
    let legacy = legacy(text, dialect);
    if legacy.as_ref().is_ok_and(|tree| tree.is_legacy) || !text.contains(&b'$') {
        return legacy;
    }
    json_path(text, dialect).or(legacy)
}

fn legacy(text: &[u8], dialect: Dialect) -> Parsed<Tree<'_>> {
    let mut parser = Parser::new(text, dialect);
    let query = parser.legacy_query()?;
    let expression = parser.operand_from(Expression::Query(query))?;
    let is_legacy = matches!(expression, Expression::Query(_));
    finish(parser, expression, is_legacy)
}

fn finish<'t>(mut parser: Parser<'t>, expression: Expression<'t>, is_legacy: bool) -> Parsed<Tree<'t>> {
    parser.skip_spaces();
    match parser.peek() {
        None => Ok(Tree { expression, is_legacy, is_spelled_portably: parser.is_spelled_portably }),
        Some(_) => parser.expected("the end of the path, '.', '..', '[', an operator"),
    }
}
