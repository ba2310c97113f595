//! The steps that all scenarios of Cluster share.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::History;

use crate::bugs::Bug;
use crate::cluster::{Layout, Ledger, Nodes, Writer, pass};
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::invariant::cluster::Rules;
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::scenario::Judgement;
use crate::scenario::harness::Judged;
use crate::simulation::Simulation;

const WRITERS: u64 = 3;
const CHECK_PERIOD_MS: u64 = 10;
/// The longest pause of a client between two writes: usually, and in moments that matter.
const PAUSE_MAX_MS: u64 = 150;
const HURRIED_PAUSE_MAX_MS: u64 = 10;
const ACKNOWLEDGED_MIN: usize = 10;

/// The numbers of acknowledged writes, and of those among them that were lost with an excuse.
#[derive(Default)]
pub(super) struct Tally {
    acknowledged: usize,
    lost: usize,
}

pub(super) fn judge(Tally { acknowledged, lost }: Tally) -> Judged {
    let judgement = match acknowledged {
        ACKNOWLEDGED_MIN.. => Judgement::Passed,
        _ => Judgement::Inconclusive("too few writes were acknowledged".into()),
    };
    Judged {
        judgement,
        summary: format!("{acknowledged} writes acknowledged, {lost} lost"),
        history: History::new(),
        loss: None,
    }
}

/// A cluster with its clients. Cheap to clone.
#[derive(Clone)]
pub(super) struct Run {
    pub sim: Simulation,
    pub nodes: Nodes,
    pub ledger: Rc<RefCell<Ledger>>,
    pub rules: Rc<RefCell<Rules>>,
    random: Rc<RefCell<Random>>,
    pause_max_ms: Rc<Cell<Option<u64>>>,
    broken: Rc<Cell<Option<String>>>,
}

impl Run {
    /// The seed chooses one of the sizes, which are numbers of shards and of nodes.
    pub fn new(sim: &Simulation, bug: Option<Bug>, sizes: &[(usize, usize)], config: &'static str) -> Run {
        let mut random = sim.random("cluster", 0);
        let ((shards, nodes), timeout) =
            (random.pick(sizes), Duration::from_millis(1500 + random.below(1000)));
        Run {
            sim: sim.clone(),
            nodes: Nodes::start(sim, bug, Layout { shards, nodes, timeout, config }),
            ledger: Rc::default(),
            rules: Rc::default(),
            random: Rc::new(RefCell::new(random)),
            pause_max_ms: Rc::new(Cell::new(Some(PAUSE_MAX_MS))),
            broken: Rc::default(),
        }
    }

    pub async fn play(
        self,
        events: impl AsyncFnOnce(&Run) -> Result<(), String>,
    ) -> (Result<(), String>, Tally) {
        SimRuntime::spawn(self.clone().watch());
        let outcome = self.phases(events).await.map_err(|why| self.explain(&why));
        let tally =
            Tally { acknowledged: self.ledger.borrow().acknowledged(), lost: outcome.clone().unwrap_or(0) };
        (self.broken.take().map_or(outcome.map(drop), Err), tally)
    }

    async fn phases(&self, events: impl AsyncFnOnce(&Run) -> Result<(), String>) -> Result<usize, String> {
        self.nodes.form().await?;
        for number in 0..WRITERS {
            let writer =
                Writer::new(self.nodes.clone(), self.ledger.clone(), self.sim.random("writer", number));
            SimRuntime::spawn(writer.run(self.pause_max_ms.clone()));
        }
        pass(500 + self.below(500)).await;
        events(self).await?;
        self.restore().await?;
        self.judge_data().await
    }

    async fn judge_data(&self) -> Result<usize, String> {
        pass(PAUSE_MAX_MS).await;
        self.pause_max_ms.set(None);
        while self.ledger.borrow().has_pending() {
            pass(PAUSE_MAX_MS).await;
        }
        self.nodes.wait_for_calm().await?;
        self.nodes.wait_for_copies().await?;
        self.nodes.check_strays()?;
        let ledger = self.ledger.borrow().clone();
        ledger.check(&self.nodes).await
    }

    async fn watch(self) {
        loop {
            pass(CHECK_PERIOD_MS).await;
            if let Err(why) = self.rules.borrow_mut().check(&self.nodes) {
                return self.broken.set(Some(self.explain(&why)));
            }
        }
    }

    fn explain(&self, why: &str) -> String {
        format!("at {:?}: {why}\n{}", self.now(), self.nodes.describe())
    }

    /// Ends all faults of links and processes, and waits until the cluster is in order.
    pub async fn restore(&self) -> Result<(), String> {
        self.sim.heal();
        self.nodes.all().for_each(|node| self.revive(node));
        self.nodes.wait_for_order().await
    }

    pub fn revive(&self, node: Number) {
        self.sim.resume_if_paused(self.machine(node));
        if !self.nodes.deployment.is_up(node) {
            self.sim.restart(self.machine(node));
        }
    }

    /// Lets the clients write much more often, or as usual again.
    pub fn hurry(&self, is_hurried: bool) {
        self.pause_max_ms.set(Some(if is_hurried { HURRIED_PAUSE_MAX_MS } else { PAUSE_MAX_MS }));
    }

    /// Allows the loss of what a node has acknowledged a moment ago, or does within this time.
    pub fn excuse(&self, node: Number, lasting: Duration) {
        let under_way = Duration::from_millis(50);
        self.ledger.borrow_mut().excuse(node, self.now() - under_way..self.now() + lasting + under_way);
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

    pub fn machine(&self, node: Number) -> NodeId {
        self.nodes.deployment.id(node)
    }

    pub fn now(&self) -> Duration {
        self.sim.true_time()
    }

    pub fn timeout(&self) -> Duration {
        self.nodes.layout.timeout
    }

    pub fn below(&self, limit: u64) -> u64 {
        self.random.borrow_mut().below(limit)
    }

    pub fn pick<T: Copy>(&self, from: &[T]) -> T {
        self.random.borrow_mut().pick(from)
    }

    pub fn any_node(&self) -> Number {
        self.below(self.nodes.layout.nodes as u64) as Number
    }
}
