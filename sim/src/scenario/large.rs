//! Each topology with many keys and default timeouts, under bursts of load. See [`crate::ending::large`].

use std::rc::Rc;
use std::time::Duration;

use seawall_checker::History;
use seawall_config::Config;

use super::harness::{self, Judged};
use super::{Judgement, Report, Scenario, Settings};
use crate::bugs::Bug;
use crate::cluster::{Layout, Nodes};
use crate::deployment::{Deployment, address};
use crate::ending::large::{self, Size};
use crate::faults::Persistence;
use crate::options::Options;
use crate::run::Run;
use crate::sentinels::{self, Sentinels};
use crate::simulation::Simulation;
use crate::topology::regions::{self, Regions, Shape};
use crate::topology::{Cluster, Group, Replicated, Sentinel, StrongCluster, Topology};

const DOWN_AFTER: Duration = Duration::from_secs(30);
/// A real kernel buffers at least this much, which decides how fast a busy server can send a snapshot.
const WINDOW_BYTES: usize = 256 << 10;
/// The seed chooses one line of each row.
const LINES: [&[&str]; 4] = [
    &["save ''", "save ''\nappendonly yes", "save 60 1000"],
    &["", "repl-diskless-sync-delay 0", "repl-diskless-sync-delay 0"],
    &["", "repl-backlog-size 64kb\nclient-output-buffer-limit replica 512kb 0 0"],
    &["", "maxmemory 128mb", "maxmemory 128mb\nmaxmemory-policy allkeys-lru"],
];

/// Starts the servers, each with these lines.
type Start = fn(&Simulation, Option<Bug>, &str) -> Rc<dyn Topology>;

macro_rules! scenarios {
    ($($large:ident, $hour:ident: $name:literal, $what:literal, $start:expr;)*) => {$(
        pub(super) const $large: Scenario = Scenario {
            name: concat!("large-", $name),
            about: concat!($what, " with up to 30,000 keys and default timeouts, under bursts of load. Backlogs shrink, \
                and each wait and refusal has a reason."),
            run: |settings| run(concat!("large-", $name), settings, $start, None),
        };
        pub(super) const $hour: Scenario = Scenario {
            name: concat!("hour-", $name),
            about: concat!("An hour of large-", $name, ", with 100,000 keys."),
            run: |settings| run(concat!("hour-", $name), settings, $start, Some(Size::HOUR)),
        };
    )*};
}

scenarios! {
    REPLICATION, HOUR_OF_REPLICATION: "replication", "A primary, alone or with replicas,", replicated;
    SENTINEL, HOUR_OF_SENTINEL: "sentinel", "A primary with replicas and sentinels,", sentinel;
    CLUSTER, HOUR_OF_CLUSTER: "cluster", "A cluster", cluster;
    GROUP, HOUR_OF_GROUP: "group", "A group", group;
    STRONG_CLUSTER, HOUR_OF_STRONG_CLUSTER: "strong-cluster", "A strong cluster", strong_cluster;
    REGIONS, HOUR_OF_REGIONS: "regions", "Two regions", two_regions;
}

fn run(name: &'static str, settings: Settings, start: Start, size: Option<Size>) -> Report {
    let mut options = Options::default();
    options.network.window_bytes = WINDOW_BYTES;
    let simulate = move |sim: Simulation, bug| async move {
        large::begin();
        let mut random = sim.random("large", 0);
        let size = size.unwrap_or_else(|| Size::draw(&mut random));
        let topology = start(&sim, bug, &LINES.map(|row| format!("{}\n", random.pick(row))).concat());
        let summary = format!("{} keys, {} bursts", size.keys, size.bursts);
        (Run::new(topology, Persistence::None).play_large(size).await, summary)
    };
    let judge = |summary| Judged { summary, ..Judged::of_history(Judgement::Passed, History::new()) };
    harness::run_in(options, name, settings, simulate, judge)
}

fn star(lines: &str, servers: usize) -> Vec<(String, Option<usize>)> {
    (0..servers).map(|node| (lines.to_owned(), (node > 0).then_some(0))).collect()
}

fn replicated(sim: &Simulation, bug: Option<Bug>, lines: &str) -> Rc<dyn Topology> {
    let servers = sim.random("servers", 0).pick(&[1, 2, 2, 3]);
    Rc::new(Replicated::new(&Deployment::start(sim, bug, &star(lines, servers))))
}

fn sentinel(sim: &Simulation, bug: Option<Bug>, lines: &str) -> Rc<dyn Topology> {
    let deployment = Deployment::start_with_files(sim, bug, &star(lines, 3));
    let (down_after_ms, failover_timeout_ms) = (DOWN_AFTER.as_millis() as u64, 180_000);
    let options = sentinels::Options {
        quorum: 2,
        down_after_ms,
        failover_timeout_ms,
        parallel_syncs: 1,
        has_names: false,
    };
    Rc::new(Sentinel::new(&deployment, Sentinels::start(sim, bug, 3, &options), DOWN_AFTER))
}

fn cluster(sim: &Simulation, bug: Option<Bug>, lines: &str) -> Rc<dyn Topology> {
    let timeout = Duration::from_millis(Config::default().cluster.node_timeout_ms);
    Rc::new(Cluster::new(Nodes::start(sim, bug, Layout { shards: 3, nodes: 6, timeout }, lines)))
}

fn group(sim: &Simulation, bug: Option<Bug>, lines: &str) -> Rc<dyn Topology> {
    let hosts: String = (0..3).map(|node| format!(" {}", address(node).ip())).collect();
    let nodes = vec![(format!("{lines}appendonly yes\ngroup main{hosts}\n"), None); 3];
    Rc::new(Group::new(&Deployment::start(sim, bug, &nodes), Vec::new()))
}

fn strong_cluster(sim: &Simulation, bug: Option<Bug>, lines: &str) -> Rc<dyn Topology> {
    let timeout = Duration::from_millis(Config::default().group.timeout_ms);
    Rc::new(StrongCluster::start(sim, bug, (2, 3), timeout, |_| lines.to_owned()))
}

fn two_regions(sim: &Simulation, bug: Option<Bug>, lines: &str) -> Rc<dyn Topology> {
    let layout = regions::Layout(vec![Shape::Replicated(2), Shape::SERVER]);
    Rc::new(Regions::start((sim, bug), &layout, |_| lines.to_owned(), "", DOWN_AFTER))
}
