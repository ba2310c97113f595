//! Clients that close while their writes wait, for another client's script or for a late disk.
//!
//! Redis would run each of these writes once. A client that closes at once sends nothing again, so its writes must run.
//! One that gives up on a late disk sends its write again, so the first copy must not run.

use std::cell::RefCell;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::History;
use seawall_config::Config;
use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use super::harness::{self, Judged, NODE_IP, connect};
use super::{Judgement, Scenario};
use crate::NodeId;
use crate::bugs::Bug;
use crate::events::Rule;
use crate::faults::apply::{SlowDisk, break_disk, mend_disk};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

const RUNS_ONCE: Rule =
    Rule::new("runs-once", "A write that Redis would run once runs once, also if its client closes.")
        .of("P18");

/// The scenario `closing-clients`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "closing-clients",
    about: "One node whose clients close while their writes wait for a script or a late disk. Each write runs once.",
    run: |settings| harness::run("closing-clients", settings, simulate, judge),
};

const ROUNDS: u32 = 4;
const CLIENTS: u32 = 6;
/// A client gives up before a slow sync ends. Otherwise the reply could cross its close, which no server can prevent.
const SLOW_SYNC: Duration = Duration::from_secs(8);
/// After this time every wait of a round has ended: two slow syncs, and the way of the replies.
const ROUND: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Obstacle {
    Script,
    LateDisk,
}

/// The elements that clients have pushed, or the first error of a client.
type Pushed = Rc<RefCell<io::Result<Vec<String>>>>;

fn judge(writes: usize) -> Judged {
    let judgement = match writes {
        0 => Judgement::Inconclusive("no write was sent".into()),
        _ => Judgement::Passed,
    };
    Judged { judgement, summary: format!("{writes} writes ran once"), history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, usize) {
    let mut config = Config::default();
    config
        .load("a node with an AOF", b"appendonly yes\nsave ''\n", &mut |_| Ok(Vec::new()))
        .expect("it is valid");
    let node = sim.add_node("node", NODE_IP, move || harness::serve(bug, config.clone()));
    let mut writes = 0;
    for round in 0..ROUNDS {
        match play_round(&sim, node, round).await {
            Ok(count) => writes += count,
            Err(why) => return (Err(why), writes),
        }
    }
    (Ok(()), writes)
}

/// Returns the number of writes.
async fn play_round(sim: &Simulation, node: NodeId, round: u32) -> Result<usize, String> {
    let failed = |e: io::Error| format!("the node does not serve in round {round}: {e}");
    let mut random = sim.random("closing", round.into());
    let (obstacle, key) = (random.pick(&[Obstacle::Script, Obstacle::LateDisk]), format!("list:{round}"));
    sim.count(&format!("clients close during {obstacle:?}"));
    let mut own = connect().await.map_err(failed)?.with_patience(ROUND);
    if obstacle == Obstacle::Script {
        let script = format!("for i = 1, {} do end", 20_000 + random.below(200_000));
        own.send(&[words(&["EVAL", &script, "0"])]).await.map_err(failed)?;
    } else {
        let slow = SlowDisk {
            sync: SLOW_SYNC..SLOW_SYNC + Duration::from_secs(1),
            block: Duration::ZERO..Duration::ZERO,
        };
        break_disk(sim, node, Harm::SlowDisk, &slow);
        own.send(&[words(&["INCR", "unsynced"])]).await.map_err(failed)?;
    }
    let pushed: Pushed = Rc::new(RefCell::new(Ok(Vec::new())));
    for number in 0..CLIENTS {
        let (random, key, pushed) =
            (sim.random("closer", (round * CLIENTS + number).into()), key.clone(), pushed.clone());
        SimRuntime::spawn(async move {
            let result = push_and_close(random, obstacle, &key, number).await;
            match (&mut *pushed.borrow_mut(), result) {
                (Ok(all), Ok(own)) => all.extend(own),
                (all, Err(e)) => *all = Err(e),
                (Err(_), Ok(_)) => {}
            }
        });
    }
    SimRuntime::sleep(SLOW_SYNC).await;
    mend_disk(sim, node, Harm::SlowDisk);
    SimRuntime::sleep(ROUND - SLOW_SYNC).await;
    own.receive().await.map_err(failed)?;
    let list = own.call(&["LRANGE", &key, "0", "-1"]).await.map_err(failed)?;
    let pushed = pushed.replace(Ok(Vec::new())).map_err(failed)?;
    for element in &pushed {
        let is_it = |value: &&Value| value.as_bytes() == Some(element.as_bytes());
        let count = list.as_values().unwrap_or_default().iter().filter(is_it).count();
        if count != 1 {
            let text = format!("RPUSH of {element} has run {count} times beside the obstacle {obstacle:?}");
            return Err(RUNS_ONCE.broken(text).key(key).into());
        }
    }
    Ok(pushed.len())
}

/// Returns the elements that it has pushed.
async fn push_and_close(
    mut random: Random,
    obstacle: Obstacle,
    key: &str,
    number: u32,
) -> io::Result<Vec<String>> {
    let start_max_ms = if obstacle == Obstacle::Script { 500 } else { 4000 };
    SimRuntime::sleep(Duration::from_millis(random.below(start_max_ms))).await;
    let mut client = connect().await?;
    if random.percent(50) {
        let elements =
            Vec::from_iter((0..=random.below(4)).map(|index| format!("closed at once {number}.{index}")));
        // The reply to PING finds the connection closed while the writes still wait.
        let ping = random.percent(50).then(|| words(&["PING"]));
        let pushes = elements.iter().map(|element| words(&["RPUSH", key, element]));
        client.send(&Vec::from_iter(ping.into_iter().chain(pushes))).await?;
        return Ok(elements);
    }
    let (element, patience) = (format!("waited {number}"), Duration::from_millis(300 + random.below(2700)));
    let is_answered = client.with_patience(patience).call(&["RPUSH", key, &element]).await.is_ok();
    // During a script Redis would not answer either, and would run both copies.
    if !is_answered && obstacle == Obstacle::LateDisk {
        connect().await?.with_patience(ROUND).call(&["RPUSH", key, &element]).await?;
    }
    Ok(vec![element])
}

fn words(command: &[&str]) -> Vec<Vec<u8>> {
    command.iter().map(|word| word.as_bytes().to_vec()).collect()
}
