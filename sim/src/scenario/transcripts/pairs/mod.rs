//! Starts every pair of activities at one server, in both orders, while a client writes.
//!
//! A seed chooses the server's role and the first action, and plays each second action in a world of its own.
//! Either may be refused. But both must end, and no data may be lost, at a replica or in the files.

mod actions;
mod data;
mod servers;

use std::sync::Arc;
use std::time::Duration;

use seawall_checker::History;
use seawall_runtime::Runtime;
use seawall_transcript::Script;

use super::layout::Layout;
use super::{deployed, until_failure};
use crate::bugs::Bug;
use crate::deployment::Number;
use crate::events::Rule;
use crate::runtime::SimRuntime;
use crate::scenario::harness::{self, Judged};
use crate::scenario::{Judgement, Report, Scenario, Settings};
use crate::simulation::Simulation;
use crate::variation::with_modules;
use actions::Action;
use servers::Servers;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: SCENARIO_NAME,
    about: "Two activities overlap at one server: saves, scripts, resyncs, failovers, restarts and so on. Both end, and \
        no data are lost. Any 120 successive seeds play all pairs in both orders, in six roles.",
    run: |settings| run_row(SCENARIO_NAME, &SUBJECTS, Action::BUILT_IN, settings),
};

pub(in crate::scenario) const IN_REGIONS: Scenario = Scenario {
    name: IN_REGIONS_NAME,
    about: "Like pairs, in one of two regions that both take writes, and with a merge among the activities. Any 80 \
        successive seeds play all pairs in both orders, in four roles.",
    run: |settings| run_row(IN_REGIONS_NAME, &SUBJECTS_IN_REGIONS, Action::BUILT_IN, settings),
};

pub(in crate::scenario) const WITH_MODULES: Scenario = Scenario {
    name: WITH_MODULES_NAME,
    about: "Like pairs, with loadable modules, and with their slow writes among the activities. Any 126 successive seeds \
        play all pairs in both orders, in six roles.",
    run: |settings| with_modules(|| run_row(WITH_MODULES_NAME, &SUBJECTS, Action::ALL, settings)),
};

const SCENARIO_NAME: &str = "pairs";
const IN_REGIONS_NAME: &str = "regions-pairs";
const WITH_MODULES_NAME: &str = "loadable-pairs";

const OVERLAP: Rule = Rule::new("overlap", "Two activities that overlap both end, and lose no data.");

/// The server at which both actions begin. At first `n0` is the primary.
#[derive(Clone, Copy, Debug)]
struct Subject {
    topology: &'static str,
    node: Number,
}

const SUBJECTS: [Subject; 6] = [
    Subject { topology: "replicated 2", node: 0 },
    Subject { topology: "replicated 2", node: 1 },
    Subject { topology: "cluster 3 4", node: 0 },
    Subject { topology: "cluster 3 4", node: 3 },
    Subject { topology: "group 3", node: 0 },
    Subject { topology: "group 3", node: 1 },
];
const _: () =
    assert!(SUBJECTS.len() * Action::BUILT_IN.len() == 120, "the description and ci/test have this number");
const SUBJECTS_IN_REGIONS: [Subject; 4] = [
    Subject { topology: "regions 2 replicated 2", node: 0 },
    Subject { topology: "regions 2 replicated 2", node: 1 },
    Subject { topology: "regions 2 group 3", node: 0 },
    Subject { topology: "regions 2 group 3", node: 1 },
];

/// With these delays, a save or a load of the data takes about 300 ms.
const CONFIG: &str = "config appendonly yes\nconfig save 3600 1\nconfig rdb-key-save-delay 10000\n\
    config key-load-delay 10000\nconfig repl-backlog-size 16kb\nconfig maxmemory-policy volatile-random\n\
    config cluster-allow-replica-migration no\nconfig client-output-buffer-limit replica 32kb 0 0\n";
/// The second action begins at most this long after the first.
const OFFSET_MS_MAX: u64 = 250;

fn run_row(scenario: &'static str, subjects: &[Subject], actions: &[Action], settings: Settings) -> Report {
    let subject = subjects[(settings.seed % subjects.len() as u64) as usize];
    let first = actions[(settings.seed / subjects.len() as u64 % actions.len() as u64) as usize];
    until_failure(
        "pairs",
        actions.iter().map(|second| run_pair(scenario, settings, subject, [first, *second])),
    )
}

fn run_pair(
    scenario: &'static str,
    settings: Settings,
    subject: Subject,
    pair: [Action; 2],
) -> (Report, String) {
    let simulate = async move |sim, bug| (play(sim, bug, subject, pair).await, ());
    let judge = |()| Judged::of_history(Judgement::Passed, History::new());
    let name = format!("{:?} and then {:?}, at n{} of {}", pair[0], pair[1], subject.node, subject.topology);
    (harness::run(scenario, settings, simulate, judge), name)
}

async fn play(sim: Simulation, bug: Option<Bug>, subject: Subject, pair: [Action; 2]) -> Result<(), String> {
    let mut random = sim.random("pairs", pair[1] as u64);
    let layout = layout_of(subject, pair, random.pick(&["disabled", "swapdb"]))?;
    let servers = Servers::new(deployed::start(&sim, bug, &layout).await?, subject.node);
    let outcome = overlap(&servers, pair, Duration::from_millis(random.below(OFFSET_MS_MAX))).await;
    deployed::judge(&servers.commands, outcome.map_err(|why| OVERLAP.broken(why).into()))
}

fn layout_of(subject: Subject, pair: [Action; 2], load: &str) -> Result<Arc<Layout>, String> {
    let text = format!("topology {}\n{CONFIG}config repl-diskless-load {load}\n", subject.topology);
    let mut layout = Layout::of(&Script::parse(&text).map_err(|e| e.to_string())?)?.ok_or("no topology")?;
    // A slot that is taken by force has two owners for a moment.
    layout.has_invariants = !(pair.contains(&Action::LostSlot) && subject.topology.starts_with("cluster"));
    Ok(Arc::new(layout))
}

async fn overlap(servers: &Servers, [first, second]: [Action; 2], offset: Duration) -> Result<(), String> {
    servers.commands.run.add_feature_clients(&["b"], || true);
    data::fill(servers).await?;
    let later = async {
        SimRuntime::sleep(offset).await;
        second.perform(servers).await
    };
    let both = async { tokio::try_join!(biased; first.perform(servers), later).map(drop) };
    let counted = data::count_during(servers, both).await?;
    servers.commands.run.shared.stop.set(true);
    data::check(servers, &counted).await?;
    servers.crash_subject().await?;
    data::check(servers, &counted).await.map_err(|why| format!("after a crash: {why}"))
}
