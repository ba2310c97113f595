//! Large clusters. Simulated time hides CPU time, so these scenarios count what each node does.

mod bus;
mod incident;

use std::ops::RangeInclusive;

use seawall_checker::History;
use seawall_runtime::Runtime;

use crate::runtime::SimRuntime;
use crate::scenario::harness::{self, Judged};
use crate::scenario::{Judgement, Report, Scenario, Settings};
use incident::Incident;

pub(in crate::scenario) const SCENARIO: Scenario = Scenario {
    name: "cluster-size",
    about: "Of 36 to 60 bare state machines of Cluster, just under half of the primaries die, or a third of all \
        nodes, or one zone of three is cut off. No healthy primary loses its lease, all shards serve within two \
        minutes, and the work of each node is bounded.",
    run: |settings| run("cluster-size", settings, 18..=30),
};

pub(in crate::scenario) const OF_200: Scenario = Scenario {
    name: "cluster-size-200",
    about: "cluster-size with 200 nodes.",
    run: |settings| run("cluster-size-200", settings, 100..=100),
};

pub(in crate::scenario) const OF_1000: Scenario = Scenario {
    name: "cluster-size-1000",
    about: "cluster-size with 1,000 nodes.",
    run: |settings| run("cluster-size-1000", settings, 500..=500),
};

pub(in crate::scenario) const OF_2000: Scenario = Scenario {
    name: "cluster-size-2000",
    about: "cluster-size with 2,000 nodes. With the seed 0, 499 of 1,000 primaries die.",
    run: |settings| run("cluster-size-2000", settings, 1000..=1000),
};

/// Consecutive seeds take the incidents in turn, since a large run is too slow to search for one.
fn run(name: &'static str, settings: Settings, shards: RangeInclusive<u64>) -> Report {
    let incident = Incident::ALL[(settings.seed % Incident::ALL.len() as u64) as usize];
    let simulate = async move |sim: crate::Simulation, _| {
        let mut random = sim.random("incident", 0);
        let shards = shards.start() + random.below(shards.end() - shards.start() + 1);
        sim.count(&format!("incident {incident:?}").to_lowercase());
        match incident.play(shards as usize, random) {
            Ok(figures) => {
                sim.record(figures.all_bytes, figures.outage.as_millis() as u64);
                SimRuntime::sleep(figures.duration).await;
                (Ok(()), figures.to_string())
            }
            Err(why) => (Err(why), String::new()),
        }
    };
    let judge =
        |summary| Judged { judgement: Judgement::Passed, summary, history: History::default(), loss: None };
    harness::run(name, settings, simulate, judge)
}
