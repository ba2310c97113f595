//! Queries by labels while a slot moves and no client writes. A query may fail. Otherwise it has each series of the
//! other slots, none twice, and none that does not exist.

use std::cell::Cell;
use std::collections::BTreeMap;

use seawall_base::protocol::client::Value;
use seawall_data::keyspace::hash_slot;

use super::run::ClusterRun;
use crate::cluster::pass;
use crate::events::Rule;
use crate::workload::wild::recount;

const WHOLE: Rule = Rule::new("whole-query", "A query by labels has each series that stays in place, once.");
const LABEL: &str = "site=a";
const PAUSE_MAX_MS: u64 = 30;

/// Asks random nodes until the move of a slot is complete.
pub(super) async fn query_during(
    run: &ClusterRun,
    slot: u16,
    moving: impl Future<Output = Result<(), String>>,
) -> Result<(), String> {
    let of_node = |node| run.deployment.inspect(node, |engine| recount::labelled(engine, LABEL));
    let series = run.nodes.primaries().into_iter().filter_map(of_node).flatten().collect();
    let is_over = Cell::new(false);
    let asking = async {
        while !is_over.get() {
            query(run, &series, slot).await?;
            pass(run.below(PAUSE_MAX_MS)).await;
        }
        Ok(())
    };
    let (moved, asked) = tokio::join!(async { (moving.await, is_over.set(true)).0 }, asking);
    moved.and(asked)
}

/// With each of the series: whether it may expire.
async fn query(run: &ClusterRun, series: &BTreeMap<Vec<u8>, bool>, slot: u16) -> Result<(), String> {
    let node = run.any_node();
    let Ok(reply) = run.nodes.call(node, &format!("TS.QUERYINDEX {LABEL}")).await else { return Ok(()) };
    let keys: Vec<&[u8]> = reply.as_values().into_iter().flatten().filter_map(Value::as_bytes).collect();
    let times = |key: &[u8]| keys.iter().filter(|it| **it == key).count();
    let mut staying = series.iter().filter(|(key, may_expire)| !**may_expire && hash_slot(key) != slot);
    let wrong = staying.find(|(key, _)| times(key) == 0).map(|(key, _)| &key[..]);
    let wrong = wrong.or(keys.iter().copied().find(|key| times(key) > 1 || !series.contains_key(*key)));
    run.sim.count("query by labels during a move");
    let Some(key) = wrong else { return Ok(()) };
    let text =
        format!("node {node} answers a query by labels with {} {} times", key.escape_ascii(), times(key));
    Err(WHOLE.broken(text).servers([node]).key(key).into())
}
