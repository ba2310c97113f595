//! FT.EXPLAIN and FT.EXPLAINCLI.

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_search_query::explain::explain;

use super::common::{READ, failure, open, words};
use super::search::Request;

pub const EXPLAIN: Command = Command {
    name: "ft.explain",
    arity: -3,
    summary: "Returns how a query is parsed and expanded.",
    complexity: "O(N) where N is the length of the query",
    syntax: "index query [VERBATIM] [PARAMS count name value [name value ...]] [DIALECT dialect]",
    handler: |call| explanation(call).map(|text| call.reply.bulk(&text)),
    ..READ
};

pub const EXPLAINCLI: Command = Command {
    name: "ft.explaincli",
    summary: "Returns how a query is parsed and expanded, as an array of lines.",
    handler: explain_in_lines,
    ..EXPLAIN
};

/// The options are those of FT.SEARCH.
fn explanation(call: &mut Call<'_>) -> Result<Vec<u8>, Failure> {
    let (text, options) = (call.arg(2), words(call, 3)?);
    let (index, data, _) = open(call, call.arg(1))?;
    let request = Request::parse(text, &options, index.definition(), data.config()).map_err(failure)?;
    let query = request.selection.options.query(text, index.definition()).map_err(failure)?;
    Ok(explain(&query, index.definition()))
}

fn explain_in_lines(call: &mut Call<'_>) -> Result<(), Failure> {
    let text = explanation(call)?;
    // A tag may have a carriage return, which a simple string must not.
    let lines = text.split(|byte| matches!(byte, b'\n' | b'\r'));
    call.reply.array(lines.clone().count());
    lines.for_each(|line| call.reply.simple_bytes(line));
    Ok(())
}
