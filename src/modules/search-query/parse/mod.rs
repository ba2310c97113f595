//! The query language, in dialects 1 to 4. Dialects 3 and 4 have the grammar of dialect 2.
//!
//! One pass of recursive descent resolves fields and parameters, and expands words. It runs without slices, so
//! [`limits`] bounds it.

mod attributes;
mod filters;
mod grammar;
mod joining;
mod lexer;
pub mod limits;
mod parser;
mod patterns;
mod splitting;
mod text;
mod vectors;
mod word;

pub use self::filters::relation_name;
pub use self::parser::Options;
use self::parser::Parser;
use crate::error::Error;
use crate::query::Query;
use crate::schema::Definition;

/// Parses a query for this index.
pub fn parse(text: &[u8], definition: &Definition, options: &Options) -> Result<Query, Error> {
    if let Some(reason) = &definition.unserved.filter {
        return Err(format!("The index cannot be searched: {reason}").into());
    }
    let parsed = Parser::new(text, definition, options)?.query();
    let query = parsed.map_err(|error| with_dialect_hint(error, text, definition, options))?;
    limits::check_depth(&query.root)?;
    vectors::check_distance_names(&query, definition)?;
    Ok(query)
}

/// Valkey has no dialect 1, so its clients name no dialect for a vector clause.
fn with_dialect_hint(error: Error, text: &[u8], definition: &Definition, options: &Options) -> Error {
    let has_vectors = || {
        let options = Options { dialect: 2, ..options.clone() };
        let query = Parser::new(text, definition, &options).and_then(Parser::query);
        query.is_ok_and(|it| it.knn.is_some() || !it.ranges.is_empty())
    };
    if options.dialect == 1 && has_vectors() {
        Error(error.0 + ". A vector clause needs DIALECT 2")
    } else {
        error
    }
}
