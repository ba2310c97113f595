//! The servers, clocks and clients that a seed gives.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::Reading;
use tokio::sync::Notify;

use crate::bugs::Bug;
use crate::faults::Persistence;
use crate::random::Random;
use crate::regions::RegionChecker;
use crate::run::Run;
use crate::scenario::wild::lines_of_node;
use crate::session::{Session, Way};
use crate::simulation::Simulation;
use crate::topology::Topology;
use crate::topology::regions::{Layout, Regions, Shape};
use crate::workload::conflicts::{ConflictClient, Keys, Requests, subscribe};
use crate::workload::wild::Options;
use crate::{sentinels, server};

/// `down-after-milliseconds` and `group-timeout`.
const TIMEOUT_MS: u64 = 1000;
const CLIENT_TIMEOUT: Duration = Duration::from_secs(1);
/// The clocks of regions differ by up to twice one of these.
const SKEWS_MS: [i64; 5] = [0, 0, 30, 2000, 3_600_000];
const COMMON: &str =
    "aof-use-rdb-preamble yes\nrepl-diskless-sync-delay 0\nrepl-timeout 5\nrepl-ping-replica-period 1\n";
const FILES: [&str; 4] =
    ["save ''\nappendonly yes\nappendfsync always", "save ''\nappendonly yes", "save 1 1", "save ''"];
/// Of the types that regions refuse, the wild client tries only Bloom filters.
const LEFT_OUT: [&str; 9] =
    ["cuckoo", "count-min", "top-k", "t-digest", "series", "vectors", "array", "pathhash", "suggestions"];

/// One of the scenarios.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    Single,
    Sentinel,
    Group,
    Wild,
    Operator,
}

/// A run of regions with its checker. Cheap to clone.
#[derive(Clone)]
pub(super) struct RegionRun {
    pub run: Run<Regions>,
    pub checker: RegionChecker,
    pub keys: Keys,
    pub bug: Option<Bug>,
    /// Ends the pauses of all clients.
    pub hurry: Rc<Notify>,
}

impl RegionRun {
    pub fn start(sim: &Simulation, bug: Option<Bug>, mode: Mode) -> RegionRun {
        let mut random = sim.random("regions", 0);
        let layout = layout(mode, &mut random);
        let config = |node| lines(mode, &mut sim.random("region server", node as u64));
        let regions =
            Regions::start((sim, bug), &layout, config, &sentinel_file(), Duration::from_millis(TIMEOUT_MS));
        let run = Run::new(Rc::new(regions), Persistence::None);
        run.read_by(|_| Reading::default());
        set_clocks(&run);
        RegionRun { checker: watch(&run), run, keys: Keys::draw(&mut random), bug, hurry: Rc::default() }
    }

    /// Each region has a client that follows its primary. If it has several servers, another stays with the first one.
    /// A subscriber listens at one of its servers.
    pub fn add_clients(&self, mode: Mode) {
        let slowdown = if matches!(mode, Mode::Wild | Mode::Operator) { 2 } else { 1 };
        let pause_max = Duration::from_millis(self.run.pick(&[100, 200, 400])) * slowdown;
        for (number, region) in self.run.topology.all.iter().enumerate() {
            let (first, answers) = (region.nodes.start, self.run.expect_answers());
            self.add_client(2 * number, self.run.topology.way(number), pause_max, answers);
            if region.nodes.len() > 1 {
                self.add_client(2 * number + 1, Way::Fixed(first), 2 * pause_max, Rc::default());
            }
            self.add_subscriber(first + self.run.below(region.nodes.len() as u64) as usize);
            if mode == Mode::Wild {
                self.add_wild_client(first, pause_max);
            }
        }
    }

    fn add_subscriber(&self, node: usize) {
        let (shared, checker) = (self.run.shared.clone(), self.checker.clone());
        let work = move || subscribe(shared.clone(), checker.clone(), node);
        self.run.add_client(&format!("subscriber {node}"), Some(node), work);
    }

    fn add_wild_client(&self, node: usize, pause_max: Duration) {
        let options = Options { left_out: LEFT_OUT.into(), ..Options::pausing(pause_max) };
        self.run.add_wild_client(Options { stays_with: Some(node), value_bytes_max: 300, ..options });
    }

    fn add_client(&self, number: usize, way: Way, pause_max: Duration, answers: Rc<Cell<u64>>) {
        let (all, hurry) = (self.clone(), self.hurry.clone());
        let work = move || {
            let (shared, checker) = (all.run.shared.clone(), all.checker.clone());
            let (session, requests) = (Session::new(way.clone(), CLIENT_TIMEOUT), all.requests(number));
            ConflictClient {
                shared,
                checker,
                session,
                requests,
                pause_max,
                hurry: hurry.clone(),
                answers: answers.clone(),
            }
            .work()
        };
        self.run.add_client(
            &format!("client {number}"),
            Some(self.run.topology.all[number / 2].nodes.start),
            work,
        );
    }

    pub fn requests(&self, client: usize) -> Requests {
        Requests::new(self.keys.clone(), client, self.run.sim.random("conflicts", client as u64))
    }
}

fn watch(run: &Run<Regions>) -> RegionChecker {
    let checker =
        RegionChecker::new(run.deployment.ids(), run.topology.all.iter().map(|it| it.nodes.clone()));
    let watching = checker.clone();
    server::watch(move |life, engine| watching.on_poll(life.node, engine), |_, _| ());
    checker
}

fn layout(mode: Mode, random: &mut Random) -> Layout {
    let (counts, shape): (&[usize], _) = match mode {
        Mode::Single => (&[2, 3, 3, 3, 4, 5], random.pick(&[Shape::SERVER, Shape::Replicated(2)])),
        Mode::Sentinel => (&[2, 3], Shape::Sentinel { servers: random.pick(&[2, 3]), sentinels: 3 }),
        Mode::Group => (&[2, 3], Shape::Group(3)),
        Mode::Wild => (&[2, 3], random.pick(&[Shape::SERVER, Shape::Replicated(2)])),
        Mode::Operator => (&[2, 3, 4, 4], Shape::SERVER),
    };
    let others = (1..random.pick(counts)).map(|_| random.pick(&[shape, Shape::SERVER]));
    Layout([shape].into_iter().chain(others).collect())
}

fn lines(mode: Mode, random: &mut Random) -> String {
    let files = random.pick(if mode == Mode::Group { &FILES[..1] } else { &FILES });
    let (backlog, rewrites) = (random.pick(&["2kb", "2kb", "16kb", "256kb"]), random.pick(&["64mb", "16kb"]));
    format!(
        "{}{COMMON}{files}\nrepl-backlog-size {backlog}\nauto-aof-rewrite-min-size {rewrites}\ngroup-timeout {TIMEOUT_MS}\n",
        // A region has no Roaring bitmaps.
        lines_of_node(random) + "bitmap-default-roaring no\n" + &region_settings(mode, random)
    )
}

/// The operator expects that a region waits for its peers after a start.
fn region_settings(mode: Mode, random: &mut Random) -> String {
    let timeout_seconds = if mode == Mode::Operator { 10 } else { random.pick(&[0, 1, 1, 10]) };
    let (pubsub, counters) =
        (random.pick(&["yes", "yes", "yes", "no"]), random.pick(&["bull:*:id", "counter0 bull:*"]));
    format!(
        "region-peer-timeout {timeout_seconds}\nregion-pubsub {pubsub}\nregion-id-counters '{counters}'\n"
    )
}

fn sentinel_file() -> String {
    let (down_after_ms, failover_timeout_ms) = (TIMEOUT_MS, 5 * TIMEOUT_MS);
    sentinels::Options { quorum: 2, down_after_ms, failover_timeout_ms, parallel_syncs: 1, has_names: false }
        .text()
}

fn set_clocks(run: &Run<Regions>) {
    let skew_ms = run.pick(&SKEWS_MS);
    run.sim.count(&format!("clocks of regions {skew_ms} ms apart"));
    for region in &run.topology.all {
        let micros = 1000 * skew_ms * run.pick(&[-1, 0, 1]);
        region.nodes.clone().for_each(|node| run.sim.jump_wall_clock(run.machine(node), micros));
    }
}
