//! Refuses keys by their type, before the first write.

use super::error::{Error, Result};
use super::plan::{Route, key_title};
use super::scan::Scan;
use super::side::Side;
use crate::modules::{self, FALKORDB};
use crate::storage::terminal::Progress;

/// The type of FalkorDB's graphs.
pub const GRAPH: &str = "graphdata";

/// Two payloads of one unchanged graph differ, and RESTORE over an existing graph crashes FalkorDB 4.16.
pub fn graph_refusal(key: &str) -> Error {
    Error::Fatal(format!(
        "In the source, {key} is a graph of FalkorDB (type {GRAPH}), which cannot be compared with its copy. Use \
         REPLICAOF, or seawall backup and seawall restore --to. --pattern selects other keys."
    ))
}

pub fn check_no_graphs(source: &mut Side, routes: &[Route]) -> Result<()> {
    if source.links.iter().all(|it| modules::version(&it.status.0, FALKORDB).is_none()) {
        return Ok(());
    }
    find(source, routes, |name| name == GRAPH)?.map_or(Ok(()), |(key, _)| Err(graph_refusal(&key)))
}

/// The title and the type of the first selected key whose type is wanted.
pub fn find(
    source: &mut Side,
    routes: &[Route],
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Option<(String, String)>> {
    let total = source.key_count(routes.iter().map(|it| it.from));
    let progress = Progress::new("Checking the types of the source's keys", Some(total));
    for db in routes.iter().map(|it| it.from) {
        let mut scan = Scan::default();
        while let Some(keys) = source.scan(db, &mut scan)? {
            if let Some((key, name)) = keys.iter().zip(source.types(db, &keys)?).find(|it| is_wanted(&it.1)) {
                return Ok(Some((key_title(key, db), name)));
            }
            progress.advance(scan.page_keys as u64);
        }
    }
    Ok(None)
}
