//! FT.CURSOR.

use seawall_base::text::number::parse_i64;
use seawall_engine::command::Command;
use seawall_engine::{Call, Failure};
use seawall_search_query::error::{Error, shown};

use super::aggregate::{Answer, Shape};
use super::common::{READ, failure, open, words};
use super::databases::choose;
use crate::arguments::{Arguments, keyword};
use crate::catalog::Catalog;
use crate::cursors::NOT_FOUND;

pub const CURSOR: Command = Command {
    name: "ft.cursor",
    arity: -4,
    since: "1.1.0",
    summary: "Reads the next rows of a cursor, deletes a cursor, or deletes those that have expired.",
    complexity: "O(N) where N is the number of rows read",
    syntax: "<READ | DEL | GC> index cursor [COUNT rows]",
    handler: cursor,
    ..READ
};

fn cursor(call: &mut Call<'_>) -> Result<(), Failure> {
    let id = parse_i64(call.arg(3)).ok_or(Failure::fixed("Bad cursor ID"))? as u64;
    match &keyword(call.arg(1))[..] {
        b"READ" => read(call, id),
        b"DEL" => delete(call, id),
        b"GC" => collect(call),
        _ => Err(Failure::fixed("Unknown subcommand")),
    }
}

/// A COUNT also holds for later reads.
fn read(call: &mut Call<'_>, id: u64) -> Result<(), Failure> {
    let (count, budget_bytes) =
        (count(Arguments::new(&words(call, 4)?)).map_err(failure)?, call.budget_bytes());
    check_access(call, id, NOT_FOUND)?;
    let (mut aggregation, mut reservation) = call.state::<Catalog>().0.cursors.resume(id).map_err(failure)?;
    reservation.options.count = count.unwrap_or(reservation.options.count);
    aggregation.rows_mut().restart_timeout();
    call.read_state(Answer::new(aggregation, Shape::Cursor { reservation, budget_bytes }, call)?);
    Ok(())
}

fn count(mut rest: Arguments<'_>) -> Result<Option<usize>, Error> {
    let count = rest
        .accept("COUNT")
        .then(|| rest.unsigned("COUNT"))
        .transpose()
        .map_err(|_| "Bad value for COUNT")?;
    rest.next().map_or(Ok(count.filter(|it| *it > 0)), |word| {
        Err(format!("Unknown argument `{}`", shown(word)).into())
    })
}

fn delete(call: &mut Call<'_>, id: u64) -> Result<(), Failure> {
    check_access(call, id, "Cursor does not exist")?;
    call.state::<Catalog>().0.cursors.close(id);
    call.reply.ok();
    Ok(())
}

fn collect(call: &mut Call<'_>) -> Result<(), Failure> {
    open(call, call.arg(2))?;
    let (Catalog { cursors, .. }, data, reply) = call.state::<Catalog>();
    let before = cursors.len();
    cursors.expire(data.monotonic());
    reply.integer((before - cursors.len()) as i64);
    Ok(())
}

/// The cursor's own index decides, whatever the request names. An alias may have moved on to another one.
fn check_access(call: &mut Call<'_>, id: u64, if_missing: &'static str) -> Result<(), Failure> {
    let now = call.now.mono;
    choose(call, |catalog| catalog.cursors.index_of(id, now).is_some());
    let (catalog, data, _) = call.state::<Catalog>();
    let index = catalog.cursors.index_of(id, data.monotonic()).cloned();
    let index = index.filter(|it| catalog.find_again(it).is_ok()).ok_or(Failure::fixed(if_missing))?;
    open(call, index.name()).map(drop)
}
