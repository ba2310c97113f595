//! The query language, in dialects 1 to 4. Dialects 3 and 4 have the grammar of dialect 2.
//!
//! One pass of recursive descent resolves fields and parameters, and expands words. It runs without slices, so
//! [`limits`] bounds it.

mod attributes;
mod filters;
mod grammar;
mod lexer;
pub mod limits;
mod parser;
mod text;
mod vectors;

pub use self::parser::Options;
use self::parser::Parser;
use crate::error::Error;
use crate::query::Query;
use crate::schema::Definition;

/// Parses a query for this index.
pub fn parse(text: &[u8], definition: &Definition, options: &Options) -> Result<Query, Error> {
    let query = Parser::new(text, definition, options)?.query()?;
    limits::check_depth(&query.root)?;
    vectors::check_distance_names(&query, definition)?;
    Ok(query)
}
