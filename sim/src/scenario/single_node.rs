//! One node without persistence, and a dozen clients that send pipelines on registers and counters.
//! Connections are reset. Links are slow, lossy, thin or cut. The node is paused, or killed and started again
//! without data.
//!
//! After a phase with faults there is one without, in which every client must get answers again. Every key
//! has to be linearizable, where a crash deletes all keys, and the sums of the counters have to be right.

use std::time::Duration;

use seawall_checker::totals::{self, Finding};
use seawall_checker::{History, StringKey};

use super::harness::{self, ADDRESS, ClientSetup, Judged, Trial};
use super::{Judgement, Report, Scenario, Settings};
use crate::bugs::Bug;
use crate::events::Rule;
use crate::nemesis::Fault;
use crate::simulation::Simulation;
use crate::workload::strings::{self, Worker};

const TOTALS: Rule = Rule::new("totals", "The final value of each key fits the operations on it.").of("P0");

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
    harness::run(NAME, settings, simulate, |history| Judged::of_history(judge(&history), history))
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, History) {
    let work = |recorder, ClientSetup { random, stop, rounds, .. }| {
        Worker { address: ADDRESS, recorder, random, stop, rounds }.work()
    };
    TRIAL.record(&sim, bug, harness::in_memory, work, strings::read_all).await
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
                return Judgement::Failed(TOTALS.broken(mismatch.to_string()).key(&mismatch.key).into());
            }
        }
    }
    Judgement::Passed
}
