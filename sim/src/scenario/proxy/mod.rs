//! Clients of proxies, in the scenarios of a group and of a strong cluster with all their faults.
//!
//! These clients never send a request again, and they open another connection only when they choose to, or after an
//! exception of promise P22. Any other closed connection or error fails the run.
//!
//! | file | what it has |
//! |---|---|
//! | `fleet` | the sidecars, and the proxies of the members |
//! | `load` | what all clients share |
//! | `connection` | a connection, and the exceptions that may end it |
//! | `worker`, `steps` | the client whose history must be strictly serializable, and what it sends |
//! | `subscriber`, `scanner` | the clients that must get each message, and each key |
//! | `faults` | faults of links and of sidecars |
//! | `rest` | the checks while no request is under way |

mod connection;
mod faults;
pub(super) mod fleet;
mod load;
mod rest;
mod scanner;
mod steps;
mod subscriber;
mod worker;

use std::rc::Rc;
use std::time::Duration;

use seawall_checker::{History, Operation, Store, Verdict, linearizability};

use super::harness::{self, Judged};
use super::metered::Seen;
use super::{Judgement, Scenario, group, strong_cluster, witness};
use crate::bugs::Bug;
use crate::run::Run;
use crate::simulation::Simulation;
use crate::topology::Topology;
use fleet::Plan;
use load::{Kind, Load};

pub(super) const GROUP: Scenario = Scenario {
    name: "proxy",
    about: "Clients of sidecars and of members' proxy ports, under all faults of a group. They never reconnect or retry. \
        Each request takes effect once and in order, sessions carry over, and subscribers get each message once.",
    run: |settings| harness::run("proxy", settings, simulate_group, |seen| judge(seen, is_serializable)),
};

pub(super) const CLUSTER: Scenario = Scenario {
    name: "proxy-cluster",
    about: "The same clients at a strong cluster whose slots move, with requests over several slots. Each request takes \
        effect once, and in order within its slot.",
    run: |settings| {
        harness::run("proxy-cluster", settings, simulate_cluster, |seen| judge(seen, is_ordered_by_slot))
    },
};

/// A run in which the proxies have answered fewer calls proves nothing.
const ANSWERED_MIN: usize = 20;
/// The faults of the proxies begin this much earlier than the others, which often leave no primary for long.
const HEAD_STARTS: [Duration; 2] = [Duration::from_millis(1), Duration::from_secs(6)];
/// The budget of the search for one order of all calls.
const SEARCH_STEPS_MAX: u64 = 100_000;

type Outcome = (Result<(), String>, (Seen, History));

async fn simulate_group(sim: Simulation, bug: Option<Bug>) -> Outcome {
    let plan = Plan::draw(&mut sim.random("proxies", 0)).with_other_group(&mut sim.random("proxies", 2));
    let mode = &group::MODES[sim.random("proxies", 1).below(group::MODES.len() as u64) as usize];
    let run = group::start(&sim, bug, mode, &plan.member_lines());
    group::add_direct_clients(&run);
    let load = Load::start(&run, bug, plan, Kind::Group);
    let outcome = async {
        group::form(&run, mode).await?;
        play(&run, &load, group::FAULTS_LAST, group::fail(&run, mode)).await
    };
    conclude(outcome.await, &load)
}

async fn simulate_cluster(sim: Simulation, bug: Option<Bug>) -> Outcome {
    let plan = Plan::draw(&mut sim.random("proxies", 0));
    let mode = sim.random("proxies", 1).pick(&strong_cluster::WITHOUT_LOSS);
    let run = strong_cluster::start(&sim, bug, mode, &plan.member_lines());
    run.shared.pace.slow_down(4);
    let load = Load::start(&run, bug, plan, Kind::Cluster);
    let outcome = play(&run, &load, strong_cluster::FAULTS_LAST, strong_cluster::disturb(&run, mode)).await;
    conclude(outcome, &load)
}

/// The faults of the proxies last for this time, beside those of the deployment.
async fn play<T: Topology + 'static>(
    run: &Run<T>,
    load: &Rc<Load>,
    lasting: Duration,
    of_deployment: impl Future<Output = Result<(), String>>,
) -> Result<(), String> {
    let phases = async |_: &Run<T>| {
        let head_start = run.pick(&HEAD_STARTS);
        load.add_clients();
        faults::start(load, head_start + lasting);
        run.pass(head_start).await?;
        of_deployment.await?;
        rest::check_with_idle_clients(load).await
    };
    run.play(phases).await?;
    rest::await_release(load).await
}

/// The history of a run that has failed is not judged, since the search could take minutes.
fn conclude(outcome: Result<(), String>, load: &Load) -> Outcome {
    let history = if outcome.is_ok() { load.recorder.history() } else { History::new() };
    (outcome, (Seen::of(&load.run.shared, 0), history))
}

fn judge((seen, history): (Seen, History), judge_history: fn(&History) -> Judgement) -> Judged {
    let judged = group::judge((seen, History::new()));
    match judged.judgement {
        Judgement::Passed => Judged::of_history(judge_history(&history), history),
        _ => Judged { history, ..judged },
    }
}

fn is_ordered_by_slot(history: &History) -> Judgement {
    harness::judge_order(history, &Store, "hash tag", ANSWERED_MIN)
}

/// Looks for one order of all calls. If many outcomes are unknown, that search ends early, and each slot is judged alone.
fn is_serializable(history: &History) -> Judgement {
    let mut whole = History::new();
    history.operations().iter().for_each(|it| whole.push(Operation { key: b"all".into(), ..it.clone() }));
    match linearizability::check(&whole, &Store, SEARCH_STEPS_MAX) {
        Ok(Verdict::Violation(violation)) => Judgement::Failed(witness::of_violation(&violation).into()),
        _ => is_ordered_by_slot(history),
    }
}
