//! One node without persistence. A few clients use lists, sets, hashes, sorted sets and accounts, with
//! blocking commands, transactions and scripts. The faults are those of `single-node`.
//!
//! The encodings change at three elements, so that both forms of every type occur. Each group of keys has to
//! behave like a single copy, on which every call, transaction and script took effect at one moment, and
//! which a crash empties.

use std::time::Duration;

use seawall_checker::{History, Store};
use seawall_config::Config;

use super::harness::{self, ADDRESS, ClientSetup, Judged, Trial};
use super::{Judgement, Report, Scenario, Settings};
use crate::bugs::Bug;
use crate::nemesis::Fault;
use crate::simulation::Simulation;
use crate::workload::data::{self, Worker};

const NAME: &str = "data-types";
/// The scenario `data-types`.
pub(super) const SCENARIO: Scenario = Scenario {
    name: NAME,
    about: "Six clients with lists, sets, hashes, sorted sets, blocking commands, transactions and \
        scripts, and the faults of single-node. Each group of keys is linearizable.",
    run,
};

const TRIAL: Trial = Trial { clients: 6, faults: &Fault::ALL, faults_last: Duration::from_secs(15) };
/// A run in which fewer calls were answered proves nothing.
const ANSWERED_MIN: usize = 300;

fn run(settings: Settings) -> Report {
    harness::run(NAME, settings, simulate, |history| Judged::of_history(judge(&history), history))
}

/// A configuration with small thresholds, so that large encodings occur.
fn config() -> Config {
    let mut config = harness::in_memory();
    config.list_max_listpack_size = 3;
    config.set_max_listpack_entries = 3;
    config.hash_max_listpack_entries = 3;
    config.zset_max_listpack_entries = 3;
    config
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, History) {
    let work = |recorder, ClientSetup { random, stop, rounds, .. }| {
        Worker { address: ADDRESS, recorder, random, stop, rounds }.work()
    };
    TRIAL.record(&sim, bug, config, work, data::read_all).await
}

fn judge(history: &History) -> Judgement {
    harness::judge_order(history, &Store, "group", ANSWERED_MIN)
}
