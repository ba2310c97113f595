//! The scenario `swarm`: the seed draws the topology, the parameters, the faults and the features. The result is a
//! scenario file, which is played while the wild client works and CONFIG SET changes single nodes.

mod draw;
mod promise;
#[cfg(test)]
mod tests;

use std::cell::OnceCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use clap::Parser;
use seawall_runtime::Runtime;
use seawall_scenario::recipes;

use super::{FaultInjector, act, deploy, group};
use crate::bugs::Bug;
use crate::deployment::{address, name_of};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::scenario::metered::Seen;
use crate::scenario::{Scenario, harness, tls};
use crate::session::{Outcome, Session, Way, words};
use crate::simulation::Simulation;
use crate::topology::Topology;
use crate::workload::wild;
use draw::{Change, Drawn};

/// The scenario `swarm`.
pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "swarm",
    about: "Any topology, size and parameters, with half of all faults, types and features left out. CONFIG SET makes \
        the nodes differ. What the configuration promises holds.",
    run: |settings| {
        harness::run("swarm", settings, simulate, |(seen, keeps_all)| group::judge(seen, keeps_all))
    },
};

/// The first fault comes soon, and may leave the clients without a primary.
const ACKNOWLEDGED_MIN: usize = 3;
/// The share of the runs that have a group.
const GROUP_PERCENT: u64 = 15;
/// The share of the others that have a strong cluster.
const STRONG_CLUSTER_PERCENT: u64 = 12;
/// The share of the clusters with the bus whose slots move.
const MOVES_PERCENT: u64 = 40;
const WILD_PAUSE_MAX: Duration = Duration::from_millis(300);
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Parser)]
struct File {
    #[command(flatten)]
    scenario: seawall_scenario::Scenario,
}

fn parse(text: &str) -> seawall_scenario::Scenario {
    let words = recipes::expand(vec!["swarm".into()], |_| Some(text.into()));
    let file = File::try_parse_from(["play".into()].into_iter().chain(words));
    file.unwrap_or_else(|e| panic!("{e}\n{text}")).scenario
}

async fn simulate(sim: Simulation, bug: Option<Bug>) -> (Result<(), String>, (Seen, bool)) {
    let drawn = draw(&sim).with_rights_for_features();
    tracing::info!("{}", describe(&drawn));
    sim.count(&drawn.options[0]);
    let scenario = Arc::new(parse(&drawn.file()));
    let run = deploy::start(&sim, &scenario, bug);
    if drawn.has_tls {
        sim.count("with TLS");
        sim.trace_only_lengths();
        run.deployment.ids().into_iter().for_each(|node| tls::install_files(&sim, node));
    }
    let injector = FaultInjector { run: run.clone(), scenario, told: Rc::default() };
    let outcome = run.play(async |run| disturb(run, &drawn, &injector).await).await;
    let seen = Seen { window_max: drawn.promise.window_max, ..Seen::of(&run.shared, ACKNOWLEDGED_MIN) };
    (outcome.map_err(|why| why + &describe(&drawn)), (seen, group::keeps_all(&*run.topology)))
}

fn draw(sim: &Simulation) -> Drawn {
    let (mut random, is_group) = (sim.random("swarm", 0), sim.random("swarm", 1).percent(GROUP_PERCENT));
    match is_group {
        true => Drawn::of("group", &mut random),
        false if sim.random("swarm", 2).percent(STRONG_CLUSTER_PERCENT) => {
            Drawn::of("strong-cluster", &mut random)
        }
        false if sim.random("swarm", 3).percent(MOVES_PERCENT) => Drawn::new(&mut random).with_moves(),
        false => Drawn::new(&mut random),
    }
}

async fn disturb(run: &Run<dyn Topology>, drawn: &Drawn, injector: &FaultInjector) -> Result<(), String> {
    let (tags, left_out) = (&["a", "b", "c"][..], drawn.left_out.clone());
    run.add_wild_client(wild::Options {
        tags,
        left_out,
        may_evict: true,
        ..wild::Options::pausing(WILD_PAUSE_MAX)
    });
    for change in &drawn.changes {
        run.inject(set(run.sim.clone(), change.clone()));
    }
    // All faults have their times, so no seed is needed for them.
    act(run, injector, 0, &OnceCell::new()).await
}

/// A node that is down or cut off misses the change.
async fn set(sim: Simulation, Change { at, node, name, value }: Change) {
    SimRuntime::sleep(at).await;
    let value = value.replace("{ip}", &address(node).ip().to_string()).replace("{name}", &name_of(node));
    let command = [words(&["CONFIG", "SET", name, &value])];
    let outcome = Session::new(Way::Fixed(node), PATIENCE).request_at(node, &command).await;
    if matches!(outcome, Outcome::Answered { replies, .. } if replies[0].is_ok()) {
        sim.count("fault CONFIG SET");
    }
}

fn describe(drawn: &Drawn) -> String {
    let change =
        |Change { at, node, name, value }: &Change| format!("{name} '{value}' at node {node} after {at:?}");
    format!(
        "The scenario: {}\nThe configuration: {}\nCONFIG SET: {}\nThe wild client leaves out: {}\n",
        drawn.options.join("; "),
        drawn.lines.join("; "),
        drawn.changes.iter().map(change).collect::<Vec<_>>().join("; "),
        drawn.left_out.join(", ")
    )
}
