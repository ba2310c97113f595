//! One node without persistence, and a dozen clients that send pipelines on registers and counters.
//! Connections are reset. Links are slow, lossy, thin or cut. The node is paused, or killed and started again
//! without data.
//!
//! After a phase with faults there is one without, in which every client must get answers again. Every key
//! has to be linearizable, where a crash deletes all keys, and the sums of the counters have to be right.

use std::time::Duration;

use seawall_checker::timeline::Statistics;
use seawall_checker::totals::{self, Finding};
use seawall_checker::{History, StringKey};

use super::harness::{self, ADDRESS, ClientSetup, Judged, NODE_IP, Trial};
use super::{Judgement, Report, Scenario, Settings};
use crate::bugs::Bug;
use crate::nemesis::Fault;
use crate::simulation::Simulation;
use crate::workload::Recorder;
use crate::workload::strings::{self, Worker};

const NAME: &str = "single-node";
/// The scenario `single-node`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: NAME,
    about: "One node without persistence, and twelve clients with pipelines on registers and counters. \
        Network faults, pauses and crashes. Each key is linearizable; a crash wipes all keys.",
    run,
};

const TRIAL: Trial = Trial { clients: 12, faults: &Fault::ALL, faults_last: Duration::from_secs(20) };
/// A run in which fewer calls were answered proves nothing.
const ANSWERED_MIN: usize = 500;

fn run(settings: Settings) -> Report {
    harness::run(NAME, settings, simulate, |history: History| Judged {
        judgement: judge(&history),
        summary: Statistics::of(&history).to_string(),
        history,
        loss: None,
    })
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, History) {
    let recorder = Recorder::new(&sim);
    let node = sim.add_node("node", NODE_IP, move || harness::serve(bug, harness::in_memory()));
    let for_clients = recorder.clone();
    let work = move |ClientSetup { random, stop, rounds, .. }: ClientSetup| {
        Worker { address: ADDRESS, recorder: for_clients.clone(), random, stop, rounds }.work()
    };
    let recovered = TRIAL.run(&sim, node, &recorder, work).await;
    let read = strings::read_all(ADDRESS, &recorder).await;
    let outcome = recovered.and(read.map_err(|e| format!("the node did not answer in the end: {e}")));
    (outcome, recorder.history())
}

fn judge(history: &History) -> Judgement {
    match harness::judge_order(history, &StringKey, "key", ANSWERED_MIN) {
        Judgement::Passed => judge_totals(history),
        other => other,
    }
}

/// A second, independent check: the final value of each key has to fit the operations on it.
fn judge_totals(history: &History) -> Judgement {
    for check in [totals::counter, totals::last_write] {
        let found = totals::check_keys(history, check).unwrap_or_default();
        for (_, finding) in found {
            if let Finding::Failed(mismatch) = finding {
                return Judgement::Failed(mismatch.to_string());
            }
        }
    }
    Judgement::Passed
}
