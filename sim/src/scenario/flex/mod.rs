//! A primary and a replica with several times as much data as `maxmemory`.
//!
//! | file | what it has |
//! |---|---|
//! | `owner`, `requests` | clients that have two databases each, and know what a server without cold values replies |
//! | `visitor` | clients that read the keys of all owners |
//! | `incidents` | faults of the SSD, and what operators do meanwhile |
//! | `limits` | the rules about memory, eviction, blocking reads and idle servers |

mod incidents;
mod limits;
mod owner;
mod requests;
mod visitor;

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use seawall_scenario::Rule;

use super::wild::{WildRun, judge};
use super::{Scenario, harness};
use crate::bugs::Bug;
use crate::cluster::pass;
use crate::deployment::{Deployment, Number};
use crate::faults::Persistence;
use crate::flex::{ENABLED, on_ssd};
use crate::random::Random;
use crate::run::Run;
use crate::simulation::Simulation;
use crate::topology::{OperatorTask, Replicated};
use crate::workload::wild::Control;

pub(super) const PRESSURE: Scenario = Scenario {
    name: "flex-pressure",
    about: "More data than maxmemory, with cold values on a slow or small SSD, during saves, resyncs, restarts and \
        FAILOVER. Replies are those of a server without cold values, and memory stays within its limit.",
    run: |settings| harness::run("flex-pressure", settings, |sim, bug| simulate(sim, bug, false), judge),
};

pub(super) const DISK: Scenario = Scenario {
    name: "flex-disk",
    about: "flex-pressure with an SSD that is full, hangs, fails, loses writes and flips bits. No wrong byte reaches a \
        client, a file or a replica, and the servers recover.",
    run: |settings| harness::run("flex-disk", settings, |sim, bug| simulate(sim, bug, true), judge),
};

const CONFIG: &str = "appendfsync always\nrepl-diskless-sync-delay 0\nrepl-backlog-size 16kb\nrdbcompression no\n\
    slowlog-max-len 0\nlist-max-listpack-size 4\nstream-node-max-entries 4\n";
const PHASES: usize = 3;
const VISITORS: u64 = 2;
/// The operator only hands the role over: no primary is silent for this long.
const DOWN_AFTER: Duration = Duration::from_secs(3600);

/// What the clients and the incidents of a run share.
struct Setup {
    run: Run<Replicated>,
    has_disk_faults: bool,
    /// Whether the SSDs can always take all data.
    has_room: bool,
    owners: u64,
    /// The number of strings in each database.
    strings: u64,
    /// How many of them one command needs at once. Only a server with the same memory can replay all that another accepts.
    together: u64,
    control: Rc<Control>,
    clients_in_round: Cell<usize>,
}

async fn simulate(sim: Simulation, bug: Option<Bug>, has_disk_faults: bool) -> (Result<(), String>, u64) {
    crate::probe::shrink_flex_sizes();
    let setup = Rc::new(Setup::new(&sim, bug, has_disk_faults));
    limits::watch(&setup);
    setup.add_clients();
    (0..2).for_each(|node| incidents::restart_after_exits(&setup.run, node));
    (setup.run.play(async |_| setup.phases().await).await, setup.control.rounds.get())
}

fn lines(limit: u64, needs_aof: bool, random: &mut Random) -> String {
    let files =
        ["save 3600 1", "save ''\nappendonly yes", "save ''\nappendonly yes\naof-use-rdb-preamble no"];
    let files = random.pick(&files[usize::from(needs_aof)..]);
    let sync = random.pick(&[
        "repl-diskless-sync no",
        "repl-diskless-load swapdb",
        "repl-diskless-load flushdb",
        "",
    ]);
    let threshold = random.pick(&[0.0, 0.5, 0.8, 0.95]);
    let policy = random.pick(&["noeviction", "noeviction", "allkeys-lru", "allkeys-random"]);
    let flex =
        format!("{ENABLED}maxmemory {limit}kb\nflex-hot-threshold {threshold}\nmaxmemory-policy {policy}");
    let flex = if limit > 0 { &flex } else { "enable-flex no" };
    format!("{CONFIG}{files}\n{sync}\n{flex}\nhash-max-listpack-value {}\n", random.pick(&[64, 1000]))
}

impl Setup {
    fn new(sim: &Simulation, bug: Option<Bug>, has_disk_faults: bool) -> Setup {
        let mut random = sim.random("flex", 0);
        // In KB. A server with 0 has no cold values.
        let limits = random.pick(&[[256, 256], [256, 256], [320, 320], [256, 320], [320, 0]]);
        let nodes = [0, 1]
            .map(|node: Number| (lines(limits[node], has_disk_faults, &mut random), (node > 0).then_some(0)));
        let topology = Replicated::new(&Deployment::start(sim, bug, &nodes))
            .with_operator(|shared| OperatorTask::new(shared, Rule::Last, DOWN_AFTER));
        let run = Run::new(Rc::new(topology), Persistence::None);
        let free_bytes = random.percent(40).then(|| (300 + random.below(700)) << 10);
        run.deployment.ids().into_iter().for_each(|id| on_ssd(id, |ssd| ssd.free_bytes = free_bytes));
        let (has_room, control) = (free_bytes.is_none() && !has_disk_faults, Rc::default());
        let (owners, strings) = random.pick(&requests::SHAPES);
        let together = if limits[0] == limits[1] { strings } else { 8 };
        Setup {
            run,
            has_disk_faults,
            has_room,
            owners,
            strings,
            together,
            control,
            clients_in_round: Cell::new(0),
        }
    }

    fn add_clients(self: &Rc<Self>) {
        self.control.is_held.set(true);
        for (number, setup) in (0..self.owners).zip(std::iter::repeat(self.clone())) {
            self.run.add_client(&format!("owner {number}"), None, move || owner::work(setup.clone(), number));
        }
        for (number, setup) in (0..VISITORS).zip(std::iter::repeat(self.clone())) {
            self.run
                .add_client(&format!("visitor {number}"), None, move || visitor::work(setup.clone(), number));
        }
    }

    async fn phases(&self) -> Result<(), String> {
        let (run, steps) = (&self.run, WildRun::with_control(&self.run, self.control.clone()));
        for _ in 0..PHASES {
            self.control.is_held.set(false);
            incidents::play(self).await?;
            self.control.is_held.set(true);
            steps.rest().await?;
            limits::await_idle(run).await?;
            steps.rest().await?;
            if run.below(2) == 0 {
                steps.restart(run.any_node()).await?;
            }
        }
        Ok(())
    }

    /// Plays the rounds of a client, unless the clients are held.
    async fn repeat(&self, pause_ms_max: u64, mut round: impl AsyncFnMut()) {
        while !self.run.shared.stop.get() {
            if !self.control.is_held.get() && crate::probe::has_round() {
                self.count_in_round(1);
                round().await;
                self.count_in_round(-1);
            }
            pass(if self.control.is_held.get() { 50 } else { 1 + self.run.below(pause_ms_max) }).await;
        }
    }

    fn count_in_round(&self, change: isize) {
        self.clients_in_round.update(|count| count.saturating_add_signed(change));
        self.control.is_in_round.set(self.clients_in_round.get() > 0);
    }
}
