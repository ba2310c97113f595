//! FT.HYBRID.

mod combine;
mod request;
mod similarity;

use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};

use self::request::Request;
use super::aggregate::{Answer, Shape, reserve_cursor};
use super::common::{READ, failure, open, words};
use crate::aggregation::{Aggregation, PART_NAMES};
use crate::arguments::Arguments;
use crate::catalog::Catalog;
use crate::cursors::CursorOptions;

pub const HYBRID: Command = Command {
    name: "ft.hybrid",
    arity: -7,
    since: "8.4.0",
    summary: "Ranks documents by a text query and a vector query together.",
    complexity: "O(N + M) where N is the work of the text query and M that of the vector query",
    syntax: "index SEARCH query [SCORER scorer] [YIELD_SCORE_AS name] VSIM field vector \
             [KNN count K k [EF_RUNTIME ef]] [RANGE count RADIUS radius [EPSILON epsilon]] [FILTER query] \
             [YIELD_SCORE_AS name] [COMBINE <RRF | LINEAR> count [option value ...]] [step ...] \
             [TIMEOUT milliseconds] [PARAMS count name value [name value ...]]",
    handler: hybrid,
    ..READ
};

fn hybrid(call: &mut Call<'_>) -> Result<(), Failure> {
    match begin(call, 2)? {
        Begun::Fused(answer) => call.read_state(*answer),
        Begun::Parts(parts, options) => open_cursors(call, *parts, options)?,
    }
    Ok(())
}

pub enum Begun {
    Fused(Box<Answer>),
    /// WITHCURSOR
    Parts(Box<[Aggregation; 2]>, CursorOptions),
}

/// The index is the first argument. The word SEARCH stands at `query_at`.
pub fn begin(call: &mut Call<'_>, query_at: usize) -> Result<Begun, Failure> {
    let (words, budget_bytes) = (words(call, query_at)?, call.budget_bytes());
    let (index, data, _) = open(call, call.arg(1))?;
    let request =
        Request::parse(Arguments::new(&words), index.definition(), data.config()).map_err(failure)?;
    if let Some(options) = request.cursor {
        let [text, vector] = [0, 1].map(|part| request.part(part, index, budget_bytes).map_err(failure));
        return Ok(Begun::Parts(Box::new([text?, vector?]), options));
    }
    let aggregation = request.fused(index, budget_bytes).map_err(failure)?;
    let answer = Answer::new(aggregation, Shape::Hybrid { began: data.monotonic() }, call)?;
    Ok(Begun::Fused(Box::new(answer)))
}

/// Answers with a cursor for each query. A query runs when its cursor is first read.
fn open_cursors(call: &mut Call<'_>, parts: [Aggregation; 2], options: CursorOptions) -> Result<(), Failure> {
    let index = parts[0].handle();
    let reservations = [reserve_cursor(call, index, options)?, reserve_cursor(call, index, options)?];
    let (catalog, data, reply) = call.state::<Catalog>();
    reply.map(3);
    for ((name, part), reservation) in PART_NAMES.into_iter().zip(parts).zip(reservations) {
        reply.simple(name);
        reply.integer(catalog.cursors.park(reservation, part, data.monotonic()) as i64);
    }
    reply.raw(b"+warnings\r\n*0\r\n");
    Ok(())
}
