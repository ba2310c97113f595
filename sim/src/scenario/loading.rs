//! A replica runs transactions while it loads a snapshot. They were queued before that. Each has to show all
//! of the new data, none of them, or an error.

use std::io;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::History;
use seawall_runtime::Runtime;

use super::harness::{self, Judged};
use super::{Judgement, Scenario};
use crate::bugs::Bug;
use crate::client::Client;
use crate::deployment::{Deployment, address};
use crate::invariant::ATOMIC;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

/// The scenario `replication-loading`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "replication-loading",
    about: "Transactions that were queued before a replica loads a snapshot over a slow link, and run \
        meanwhile. They see all of the new data, none of it, or get an error.",
    run: |settings| harness::run("replication-loading", settings, simulate, judge),
};

/// With `on-empty-db`, an empty replica loads the snapshot while it arrives.
const CONFIG: &str = "save \"\"\nrdbcompression no\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 0\n\
    repl-diskless-load on-empty-db\nrepl-timeout 60\n";
const KEYS: usize = 30;
const VALUE_BYTES: usize = 1000;
/// At this rate the snapshot takes some seconds.
const BYTES_PER_SECOND: u64 = 6000;
const TRANSACTIONS: u64 = 12;
/// The longest time between two transactions.
const PAUSE_MICROS_MAX: u64 = 900_000;
const PATIENCE: Duration = Duration::from_secs(2);

/// Passes if the load made the replica refuse at least one transaction.
fn judge(refused: u32) -> Judged {
    let judgement = match refused {
        0 => Judgement::Inconclusive("no transaction met the load".into()),
        _ => Judgement::Passed,
    };
    let summary = format!("{refused} of {TRANSACTIONS} transactions refused");
    Judged { judgement, summary, history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, u32) {
    let nodes = [(CONFIG.to_owned(), None), (CONFIG.to_owned(), None)];
    let deployment = Deployment::start(&sim, bug, &nodes);
    let mut random = sim.random("loading", 0);
    // Both nodes serve clients by then.
    SimRuntime::sleep(Duration::from_millis(500)).await;
    match load_and_read(&deployment, &mut random).await {
        Ok(Ok(refused)) => (Ok(()), refused),
        Ok(Err(seen)) => (Err(seen), 0),
        Err(e) => (Err(format!("a node does not answer: {e}")), 0),
    }
}

/// Returns the number of refused transactions, or a description of what must not have been seen.
async fn load_and_read(deployment: &Deployment, random: &mut Random) -> io::Result<Result<u32, String>> {
    let keys: Vec<String> = (0..KEYS).map(|number| format!("key:{number}")).collect();
    let value = "v".repeat(VALUE_BYTES);
    let pairs = keys.iter().flat_map(|key| [key.as_str(), &value]);
    let mut primary = Client::connect(address(0), PATIENCE).await?;
    primary.call(&["MSET"].into_iter().chain(pairs).collect::<Vec<_>>()).await?;

    let count: Vec<&str> = ["EXISTS"].into_iter().chain(keys.iter().map(String::as_str)).collect();
    let mut readers = Vec::new();
    for _ in 0..TRANSACTIONS {
        let mut reader = Client::connect(address(1), PATIENCE).await?;
        reader.call(&["MULTI"]).await?;
        reader.call(&count).await?;
        readers.push(reader);
    }
    let (from, to) = (deployment.id(0), deployment.id(1));
    deployment.sim().change_link(from, to, |link| link.rate = Some(BYTES_PER_SECOND));
    let host = address(0).ip().to_string();
    Client::connect(address(1), PATIENCE).await?.call(&["REPLICAOF", &host, "6379"]).await?;

    let (mut refused, begins) =
        (0, deployment.sim().next_event(|met| met.name == "replica: old data are dropped"));
    _ = SimRuntime::timeout(10 * PATIENCE, begins).await;
    for mut reader in readers {
        SimRuntime::sleep(Duration::from_micros(random.below(PAUSE_MICROS_MAX))).await;
        match reader.call(&["EXEC"]).await? {
            Value::Error(_) => refused += 1,
            Value::Array(counts) if matches!(counts[..], [Value::Integer(0 | 30)]) => {}
            part => {
                let text = format!("a reader has seen half a transaction: {part:?} of {KEYS} keys");
                let step = "answers EXEC with a part of the snapshot that it loads";
                return Ok(Err(ATOMIC.broken(text).servers([1]).step(step).into()));
            }
        }
    }
    Ok(Ok(refused))
}
