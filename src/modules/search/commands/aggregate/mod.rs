//! FT.AGGREGATE.

mod answer;
mod request;
mod row_writer;
mod steps;

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

pub use self::answer::{Answer, Shape};
use self::request::Request;
pub use self::request::cursor_options;
pub use self::steps::Steps;
use super::common::{READ, failure, open, words};
use crate::catalog::Catalog;
use crate::cursors::{CursorOptions, Reservation};
use crate::index::Handle;

pub const AGGREGATE: Command = Command {
    name: "ft.aggregate",
    arity: -3,
    since: "1.1.0",
    summary: "Groups, transforms and sorts the documents that match a query.",
    complexity: "O(N log(M)) where N is the number of matches and M the number of groups or sorted rows",
    syntax: "index query [VERBATIM] [ADDSCORES] [SCORER scorer] [LOAD count field [field ...]] \
             [GROUPBY count property [property ...]] [REDUCE function count argument [argument ...]] \
             [SORTBY count property [property ...]] [MAX rows] [APPLY expression AS name] [FILTER expression] \
             [LIMIT offset count] [WITHCOUNT] [WITHCURSOR] [COUNT rows] [MAXIDLE milliseconds] \
             [TIMEOUT milliseconds] [PARAMS count name value [name value ...]] [DIALECT dialect]",
    handler: aggregate,
    ..READ
};

fn aggregate(call: &mut Call<'_>) -> Result<(), Failure> {
    let answer = begin(call, 2)?;
    call.read_state(answer);
    Ok(())
}

/// The index is the first argument. The query stands at `query_at`, and its options follow.
pub fn begin(call: &mut Call<'_>, query_at: usize) -> Result<Answer, Failure> {
    let (text, options, budget_bytes) = (call.arg(query_at), words(call, query_at + 1)?, call.budget_bytes());
    let (index, data, _) = open(call, call.arg(1))?;
    let request = Request::parse(text, &options, index.definition(), data.config()).map_err(failure)?;
    let (cursor, aggregation) = (request.cursor, request.begin(index, budget_bytes).map_err(failure)?);
    let reservation =
        cursor.map(|options| reserve_cursor(call, aggregation.handle(), options)).transpose()?;
    Answer::new(
        aggregation,
        reservation.map_or(Shape::Plain, |reservation| Shape::Cursor { reservation, budget_bytes }),
        call,
    )
}

pub fn reserve_cursor(
    call: &mut Call<'_>,
    index: &Handle,
    options: CursorOptions,
) -> Result<Reservation, Failure> {
    let random = call.random();
    let (catalog, data, _) = call.state::<Catalog>();
    catalog.cursors.expire(data.monotonic());
    catalog
        .cursors
        .reserve(index, options, data.config().search().index_cursor_limit(), random)
        .map_err(failure)
}
