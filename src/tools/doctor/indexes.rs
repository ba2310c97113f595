//! Asks a server for its search indexes.

use seawall_base::protocol::client::Value;

use super::survey::{Indexes, IndexingFailures};
use crate::connection::Connection;
use crate::deployment::{Denied, Session};
use crate::indexes::asking::{self, Failure};
use crate::indexes::{Name, info};
use crate::replies::{Fields, printable};

/// A server without an index gets no command of search, which it might count as an error.
pub fn ask(session: &mut Session) -> Option<Indexes> {
    let figures = Fields::of_lines(&session.ask(&["INFO", "search"])?);
    if figures.number::<u64>("search_number_of_indexes").unwrap_or(0) == 0 {
        return Some(Indexes::default());
    }
    let found = read(&mut session.connection, &session.node.info);
    if let Err(Failure::Broken(error)) = &found {
        session.broken = Some(error.to_string());
    }
    let denied = |why| Denied { command: "FT.*".into(), error: format!("the server {why}") };
    found.map_err(|why| session.node.denied.push(denied(why))).ok()
}

fn read(connection: &mut Connection, server: &Fields) -> Result<Indexes, Failure> {
    let (catalog, mut failures) = (asking::catalog(connection, server, [])?, Vec::new());
    for name in catalog.index_names().filter(|name| name.2 == 0) {
        failures.extend(asking::about(connection, "FT.INFO", &name.1)?.and_then(|it| failures_in(name, &it)));
    }
    Ok(Indexes { catalog, failures })
}

fn failures_in(index: &Name, reply: &Value) -> Option<IndexingFailures> {
    let count = printable(&info::text(reply, "hash_indexing_failures")?).parse().ok().filter(|it| *it > 0)?;
    let last = |name| Some(printable(&info::text(info::member(reply, "Index Errors")?, name)?));
    let last = last("last indexing error key").zip(last("last indexing error"));
    Some(IndexingFailures { index: index.clone(), count, last })
}
