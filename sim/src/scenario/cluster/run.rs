//! The steps that all scenarios of Cluster share.

use std::cell::Cell;
use std::ops::{Deref, Range};
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::loss::{Allowance, Cause};

use crate::bugs::Bug;
use crate::cluster::{Layout, Nodes, TAGS, Writer, pass};
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::faults::Persistence;
use crate::features;
use crate::run::Run;
use crate::scenario::metered::Seen;
use crate::simulation::Simulation;
use crate::topology::{Cluster, Topology};
use crate::variation::Feature;
use crate::workload::wild;

const WRITERS: usize = 3;
/// The longest pause of a client between two writes: usually, and in moments that matter.
const PAUSE_MAX_MS: u64 = 150;
const HURRIED_PAUSE_MAX_MS: u64 = 10;
const WILD_PAUSE_MAX: Duration = Duration::from_millis(800);
const ATOMIC_PERCENT: u64 = 30;
const ACKNOWLEDGED_MIN: usize = 10;
const CONFIG: &str = "save ''\nappendfsync always\nrepl-diskless-sync-delay 0\nrepl-timeout 5\n\
    repl-ping-replica-period 2\nlatency-tracking no";

/// A run of a cluster whose clients can hurry. Cheap to clone.
#[derive(Clone)]
pub(super) struct ClusterRun {
    pub nodes: Nodes,
    run: Run<Cluster>,
    pause_max_ms: Rc<Cell<u64>>,
}

impl Deref for ClusterRun {
    type Target = Run<Cluster>;

    fn deref(&self) -> &Run<Cluster> {
        &self.run
    }
}

impl ClusterRun {
    /// The seed chooses one of the sizes, which are numbers of shards and of nodes.
    pub fn new(sim: &Simulation, bug: Option<Bug>, sizes: &[(usize, usize)], config: &str) -> ClusterRun {
        let mut random = sim.random("cluster", 0);
        let ((shards, nodes), timeout) =
            (random.pick(sizes), Duration::from_millis(1500 + random.below(1000)));
        let nodes = Nodes::start(sim, bug, Layout { shards, nodes, timeout }, &format!("{CONFIG}\n{config}"));
        let run = Run::new(Rc::new(Cluster::new(nodes.clone())), Persistence::None);
        ClusterRun { nodes, run, pause_max_ms: Rc::new(Cell::new(PAUSE_MAX_MS)) }
    }

    /// Plays the run. The clients begin shortly before the events.
    pub async fn play(
        self,
        events: impl AsyncFnOnce(&ClusterRun) -> Result<(), String>,
    ) -> (Result<(), String>, Seen) {
        let faults = async |_: &Run<Cluster>| {
            (0..WRITERS).for_each(|number| self.add_writer(number));
            self.add_wild_client(wild::Options {
                tags: &TAGS,
                has_cluster_databases: self.databases() > 1,
                ..wild::Options::pausing(WILD_PAUSE_MAX)
            });
            pass(500 + self.below(500)).await;
            events(&self).await
        };
        (self.run.play(faults).await, Seen::of(&self.shared, ACKNOWLEDGED_MIN))
    }

    fn add_writer(&self, number: usize) {
        let (run, answers) = (self.clone(), self.expect_answers());
        self.add_client(&format!("writer {number}"), None, move || {
            let random = run.sim.random("writer", number as u64);
            Writer::new(&run.shared, run.topology.way(number), random, answers.clone())
                .run(run.pause_max_ms.clone())
        });
    }

    /// Ends all faults of links and processes, and waits until the cluster is in order.
    pub async fn restore(&self) -> Result<(), String> {
        self.heal();
        self.nodes.wait_for_order().await
    }

    /// Lets the clients write much more often, or as usual again.
    pub fn hurry(&self, is_hurried: bool) {
        self.pause_max_ms.set(if is_hurried { HURRIED_PAUSE_MAX_MS } else { PAUSE_MAX_MS });
    }

    /// Whether this is one of the runs in which slots move atomically. The others draw what they would without them.
    pub fn has_atomic_moves(&self) -> bool {
        self.sim.random("atomic moves", 0).fixed().percent(ATOMIC_PERCENT)
    }

    /// Triggers and the change feed exclude CLUSTER SETSLOT MIGRATING and IMPORTING.
    pub fn can_move_single_keys(&self) -> bool {
        !features::is_on(Feature::Triggers) && !features::is_on(Feature::Feed)
    }

    pub fn pause_max_ms(&self) -> u64 {
        self.pause_max_ms.get()
    }

    /// `cluster-databases`
    pub fn databases(&self) -> usize {
        self.deployment.inspect(0, |engine| engine.keyspace.databases.len()).unwrap_or(1)
    }

    /// Allows the loss of what a node has acknowledged a moment ago, or does within this time.
    pub fn excuse(&self, node: Number, lasting: Duration) {
        let under_way = Duration::from_millis(50);
        self.allow_loss(node, self.now() - under_way..self.now() + lasting + under_way);
    }

    /// Allows the loss of what a node acknowledges in this time.
    pub fn allow_loss(&self, node: Number, time: Range<Duration>) {
        let allowance = Allowance::Acknowledged { node: node as u32, time, cause: Cause::PromotedBehind };
        self.shared.ledger.borrow_mut().allow(allowance);
    }

    /// The machines of some nodes, and those of all others.
    pub fn sides(&self, group: &[Number]) -> [Vec<NodeId>; 2] {
        [true, false].map(|is_in| {
            self.nodes
                .all()
                .filter(|node| group.contains(node) == is_in)
                .map(|node| self.machine(node))
                .collect()
        })
    }

    /// Cuts nodes off from the other nodes. Clients reach both sides.
    pub fn isolate(&self, group: &[Number]) {
        let [group, others] = self.sides(group);
        self.sim.partition(&group, &others);
    }

    /// Starts a node again on an empty disk that has only this nodes.conf.
    pub fn restart_with(&self, node: Number, nodes_conf: &[u8]) {
        self.sim.crash(self.machine(node));
        self.sim.erase_disk(self.machine(node));
        self.sim
            .write_file(self.machine(node), "nodes.conf".as_ref(), nodes_conf)
            .expect("the disk is sound");
        self.revive(node);
    }

    pub fn nodes_conf(&self, node: Number) -> Vec<u8> {
        self.sim.read_file(self.machine(node), "nodes.conf".as_ref()).expect("each node has the file")
    }

    pub fn timeout(&self) -> Duration {
        self.nodes.layout.timeout
    }
}
