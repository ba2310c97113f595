//! One node, with producers and consumers of one stream. Connections are reset, links are slow, lossy or cut,
//! and the node is paused.
//!
//! These promises are checked:
//!
//! - Every entry whose XADD was answered is in the stream.
//! - Each entry was delivered to the group once as a new one.
//! - A delivered entry is pending until it is acknowledged, and not after that.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;
use seawall_checker::streams::{self, Log};

use super::harness::{self, ADDRESS, ClientSetup, Judged, NODE_IP, Trial};
use super::{Judgement, Report, Scenario, Settings};
use crate::bugs::Bug;
use crate::events::Rule;
use crate::nemesis::Fault;
use crate::simulation::Simulation;
use crate::workload::Recorder;
use crate::workload::groups::{self, Worker};

const GROUP: Rule = Rule::new(
    "consumer-group",
    "A group gets each acknowledged entry once as new, and it is pending until XACK.",
)
.of("P0");

const NAME: &str = "consumer-groups";
/// The scenario `consumer-groups`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: NAME,
    about: "Eight producers and consumers of one stream, with network faults and pauses. No acknowledged \
        entry is lost. The group gets each entry once as new, and it is pending until it is \
        acknowledged.",
    run,
};

const STREAM: &[u8] = b"stream";
const TRIAL: Trial = Trial { clients: 8, faults: &Fault::HARMLESS, faults_last: Duration::from_secs(15) };
/// A run in which fewer entries were delivered proves nothing.
const DELIVERED_MIN: usize = 100;

fn run(settings: Settings) -> Report {
    harness::run(NAME, settings, simulate, |log: Log| Judged {
        judgement: judge(&log),
        summary: summary(&log),
        history: History::new(),
        loss: None,
    })
}

fn summary(Log { added, delivered, claimed, acknowledged, .. }: &Log) -> String {
    format!(
        "{} entries added, {} given out, {} taken over, {} acknowledged",
        added.len(),
        delivered.len(),
        claimed.len(),
        acknowledged.len()
    )
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, Log) {
    let log = Rc::new(RefCell::new(Log::default()));
    let node = sim.add_node("node", NODE_IP, move || harness::serve(bug, harness::in_memory()));
    if let Err(e) = groups::create(ADDRESS).await {
        return (Err(format!("the group is not made: {e}")), Log::default());
    }
    let for_clients = log.clone();
    let work = move |ClientSetup { number, random, stop, rounds }: ClientSetup| {
        Worker { number, address: ADDRESS, log: for_clients.clone(), random, stop, rounds }.work()
    };
    let recovered = TRIAL.run(&sim, node, &Recorder::new(&sim), work).await;
    let read = groups::read_all(ADDRESS, &log).await;
    let outcome = recovered.and(read.map_err(|e| format!("the node did not answer in the end: {e}")));
    let log = log.borrow().clone();
    (outcome, log)
}

fn judge(log: &Log) -> Judgement {
    if log.delivered.len() < DELIVERED_MIN {
        return Judgement::Inconclusive(format!("only {} entries were given out", log.delivered.len()));
    }
    match streams::check(log) {
        Ok(()) => Judgement::Passed,
        Err(why) => {
            let lost = log.added.iter().find(|entry| !log.entries.contains(entry));
            let finding = GROUP.broken(why).key(STREAM);
            let finding = lost.iter().fold(finding, |finding, (_, text)| finding.lost(STREAM, Some(text)));
            Judgement::Failed(finding.into())
        }
    }
}
