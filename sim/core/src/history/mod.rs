//! Writes the traffic of clients as a history in Jepsen's form, as EDN and as JSON lines.
//!
//! docs/testing/verdicts.md describes the format.

mod covered;
mod datum;
mod operation;

use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::durability::Fate;
use seawall_checker::edn::{self, Event};

use datum::{Datum, Syntax};

/// A request of a client, and its answer.
#[derive(Clone, Debug)]
pub struct Exchange {
    pub client: u64,
    pub node: String,
    pub db: usize,
    pub sent: Duration,
    /// One command, or those between MULTI and EXEC.
    pub commands: Vec<Vec<Vec<u8>>>,
    pub is_transaction: bool,
    /// For a transaction, the reply to EXEC.
    pub answer: Option<(Duration, Value)>,
}

/// Creates `dir`, and writes NAME.edn and NAME.jsonl into it, without passwords. `all` may be in any order.
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "histories are real files")]
pub fn save(dir: &Path, name: &str, all: &[Exchange]) -> Result<(), String> {
    std::fs::create_dir_all(dir).map_err(|e| format!("{}: {e}", dir.display()))?;
    for (syntax, extension) in [(Syntax::Edn, "edn"), (Syntax::Json, "jsonl")] {
        let path = dir.join(format!("{name}.{extension}"));
        let written = std::fs::File::create(&path).and_then(|file| write(all, syntax, BufWriter::new(file)));
        written.map_err(|e| format!("{}: {e}", path.display()))?;
    }
    Ok(())
}

fn write(all: &[Exchange], syntax: Syntax, mut out: impl Write) -> io::Result<()> {
    let is_covered = covered::transactions(all);
    for (index, event) in edn::events(all.iter().map(operation::span).collect()).enumerate() {
        writeln!(
            out,
            "{}",
            line(index, event, &all[event.position], is_covered[event.position]).text(syntax)
        )?;
    }
    out.flush()
}

fn line(index: usize, event: Event, exchange: &Exchange, is_covered: bool) -> Datum {
    let (function, value) =
        match operation::micro_operations(exchange, event.outcome == Some(Fate::Acknowledged))
            .filter(|_| is_covered)
        {
            Some(operations) => ("txn", operations),
            None => ("command", Datum::Nil),
        };
    Datum::Map(vec![
        ("index", Datum::literal(index)),
        ("time", Datum::literal(event.at.as_nanos())),
        ("type", Datum::Keyword(event.kind())),
        ("process", Datum::literal(event.process)),
        ("f", Datum::Keyword(function)),
        ("value", value),
        ("node", Datum::string(exchange.node.as_bytes())),
        ("db", Datum::literal(exchange.db)),
        ("request", operation::request(exchange)),
        ("reply", event.outcome.map_or(Datum::Nil, |_| operation::reply(exchange))),
    ])
}
