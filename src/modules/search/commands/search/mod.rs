//! FT.SEARCH.

mod answer;
mod layout;
mod marking;
mod request;

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use super::common::{READ, failure, open, words};
pub use answer::Answer;
pub use request::Request;

pub const SEARCH: Command = Command {
    name: "ft.search",
    arity: -3,
    summary: "Returns the documents of an index that match a query.",
    complexity: "O(N) where N is the number of documents that have a term of the query",
    syntax: "index query [NOCONTENT] [VERBATIM] [NOSTOPWORDS] [WITHSCORES] [EXPLAINSCORE] [WITHPAYLOADS] [WITHSORTKEYS] \
             [FILTER field min max] [GEOFILTER field longitude latitude radius unit] [INKEYS count name [name ...]] \
             [INFIELDS count field [field ...]] [RETURN count field [field ...]] [SUMMARIZE] [HIGHLIGHT] [SLOP slop] \
             [INORDER] [LANGUAGE language] [SCORER scorer] [SORTBY field [ASC|DESC]] [LIMIT offset count] \
             [TIMEOUT milliseconds] [PARAMS count name value [name value ...]] [DIALECT dialect]",
    handler: search,
    ..READ
};

fn search(call: &mut Call<'_>) -> Result<(), Failure> {
    let answer = begin(call, 2)?;
    call.read_state(answer);
    Ok(())
}

/// The index is the first argument. The query stands at `query_at`, and its options follow.
pub fn begin(call: &mut Call<'_>, query_at: usize) -> Result<Answer, Failure> {
    let (text, options, budget_bytes) = (call.arg(query_at), words(call, query_at + 1)?, call.budget_bytes());
    let (index, data, _) = open(call, call.arg(1))?;
    let request = Request::parse(text, &options, index.definition(), data.config()).map_err(failure)?;
    let mut answer = Answer::new(request, index, budget_bytes).map_err(failure)?;
    answer.rows.include_shards(call).map(|()| answer)
}
