//! FLUSHALL on a node with save points that ends right after the reply. The flushed keys must not come back.

use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::History;
use seawall_config::Config;
use seawall_runtime::Runtime;

use super::harness::{self, Judged, NODE_IP, connect};
use super::{Judgement, Scenario};
use crate::NodeId;
use crate::bugs::Bug;
use crate::events::{Rule, Step};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;

const FLUSHED: Rule = Rule::new("flush-durable", "Keys do not come back after FLUSHALL was answered.")
    .of("P3")
    .after(Step::Start);

/// The scenario `durability-flush`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: "durability-flush",
    about: "One node with save points that stops right after FLUSHALL. The flushed keys do not come back.",
    run: |settings| harness::run("durability-flush", settings, simulate, judge),
};

const ROUNDS: u32 = 6;
const KEYS_MAX: u64 = 40;
/// Lines of redis.conf. A run uses one of them.
const VARIANTS: [&str; 3] =
    ["appendonly no", "appendonly yes\nappendfsync always", "appendonly no\nrdb-save-incremental-fsync no"];
/// The forms of FLUSHALL. The last reply of each says whether it succeeded.
const FORMS: [&[&[&str]]; 5] = [
    &[&["FLUSHALL"]],
    &[&["FLUSHALL", "SYNC"]],
    &[&["FLUSHALL", "ASYNC"]],
    &[&["MULTI"], &["FLUSHALL"], &["SET", "behind", "1"], &["EXEC"]],
    &[&["EVAL", "return redis.call('flushall')", "0"]],
];

/// Passes if at least one flush was answered.
fn judge(flushes: u32) -> Judged {
    let judgement = match flushes {
        0 => Judgement::Inconclusive("no flush was answered".into()),
        _ => Judgement::Passed,
    };
    Judged { judgement, summary: format!("{flushes} flushes answered"), history: History::new(), loss: None }
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, u32) {
    let mut random = sim.random("flush", 0);
    let variant = VARIANTS[random.below(VARIANTS.len() as u64) as usize];
    let mut config = Config::default();
    let text = format!("save 3600 1\n{variant}\n");
    config.load("a node that is flushed", text.as_bytes(), &mut |_| Ok(Vec::new())).expect("it is valid");
    let node = sim.add_node("node", NODE_IP, move || harness::serve_while_it_can(bug, config.clone()));
    // A node refuses an AOF with a hole, and this scenario has no operator to repair it.
    sim.change_disk(node, |disk| disk.power_loss.tails_in_order = true);
    let mut flushes = 0;
    for round in 0..ROUNDS {
        match flush(&sim, node, &mut random, round).await {
            Ok(was_answered) => flushes += u32::from(was_answered),
            Err(why) => return (Err(why), flushes),
        }
    }
    (Ok(()), flushes)
}

/// Writes keys, flushes, ends the node, and looks for the keys after a restart. Returns whether the flush was
/// answered.
async fn flush(sim: &Simulation, node: NodeId, random: &mut Random, round: u32) -> Result<bool, String> {
    let trouble = |e: std::io::Error| format!("the node does not serve in round {round}: {e}");
    let mut client = connect().await.map_err(trouble)?;
    let keys = 1 + random.below(KEYS_MAX);
    for key in 0..keys {
        client.call(&["SET", &format!("{round}:{key}"), "value"]).await.map_err(trouble)?;
    }
    // After this the RDB file holds the keys, or will soon.
    for command in ["SAVE", "BGSAVE"] {
        if random.below(2) == 0 {
            client.call(&[command]).await.map_err(trouble)?;
        }
    }
    let form = FORMS[random.below(FORMS.len() as u64) as usize];
    let words = |command: &&[&str]| command.iter().map(|word| word.as_bytes().to_vec()).collect();
    client.send(&form.iter().map(words).collect::<Vec<_>>()).await.map_err(trouble)?;
    // The last round always waits, since a run in which no flush is answered proves nothing.
    let waits = random.below(4) > 0 || round == ROUNDS - 1;
    if waits {
        for _ in form {
            if let Value::Error(text) = client.receive().await.map_err(trouble)? {
                return Err(format!("{form:?} is refused: {}", String::from_utf8_lossy(&text)));
            }
        }
    } else {
        SimRuntime::sleep(Duration::from_micros(random.below(5000))).await;
    }
    if random.below(2) == 0 {
        sim.crash(node)
    } else {
        sim.power_loss(node)
    }
    sim.restart(node);
    let mut client = connect().await.map_err(trouble)?;
    let names = client.call(&["KEYS", "*:*"]).await.map_err(trouble)?;
    let left = names.as_values().map_or(0, <[Value]>::len);
    if waits && left > 0 {
        let text = format!("{left} flushed keys are back after {form:?}");
        return Err(FLUSHED.broken(text).key(format!("{round}:0")).into());
    }
    Ok(waits)
}
