//! Fault injectors for a deployment. They break links between nodes, processes, clocks and disks.
//!
//! Each [`FaultInjector`] injects one fault after the other, and several run at a time. An injector undoes its own
//! fault when the fault ends, so injectors do not disturb each other. A *spared* node is never the target of a
//! fault. The loss meter's ledger records when each fault began and ended, and which data a restarted process
//! came back with.

pub(crate) mod apply;
mod failover;
mod sentinels;
mod stop;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::loss::Kept;
use seawall_scenario::{BadLink, Harm};

use crate::client::Client;
use crate::deployment::{Number, address};
use crate::environment::{NodeId, Status};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::workload::replicated::Shared;
use apply::{LinkFault, SlowDisk};
pub use sentinels::SentinelInjector;

/// The lowest rate of a thin link, in bytes per second.
const THIN_BYTES_PER_SECOND_MIN: u64 = 2500;

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// Nothing passes between two nodes, in one direction or both.
    Cut,
    /// Some nodes, with some of the clients, are cut off from all others.
    Partition,
    /// A link is cut and restored again and again.
    Flapping,
    /// The connections between two nodes are reset.
    Reset,
    /// A link has a high latency.
    Slow,
    /// A link loses segments.
    Loss,
    /// A link carries only a few bytes per second.
    Thin,
    /// Reads and writes on all sockets transfer fewer bytes than they could.
    ShortIo,
    /// A process is paused.
    Pause,
    /// A process is killed and started again.
    Crash,
    /// A machine loses its power and boots again.
    PowerLoss,
    /// A wall clock jumps.
    Jump,
    /// A node's clocks run fast or slow.
    Drift,
    /// A disk is slow.
    SlowDisk,
    /// The primary gets FAILOVER, in one of its forms.
    Failover,
    /// A node is stopped by SIGTERM or SHUTDOWN. Then it is started again, or a replica is promoted.
    Stop,
    /// A node gets BGSAVE or BGREWRITEAOF.
    Save,
}

impl Fault {
    /// Faults of the network only.
    pub const NETWORK: &[Fault] = &[
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::ShortIo,
    ];
    /// Faults that end no process and do not change which node is the primary.
    pub const HARMLESS: &[Fault] = &[
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::ShortIo,
        Fault::Pause,
        Fault::Jump,
        Fault::Drift,
        Fault::SlowDisk,
        Fault::Save,
    ];
    /// All faults except FAILOVER and orderly stops.
    pub const ALL_BUT_FAILOVER: &[Fault] = &[
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::ShortIo,
        Fault::Pause,
        Fault::Crash,
        Fault::Crash,
        Fault::PowerLoss,
        Fault::Jump,
        Fault::Drift,
        Fault::SlowDisk,
        Fault::Save,
    ];
    /// FAILOVER, and faults that can occur while it is under way.
    pub const WITH_FAILOVER: &[Fault] = &[
        Fault::Failover,
        Fault::Failover,
        Fault::Failover,
        Fault::Failover,
        Fault::Failover,
        Fault::Cut,
        Fault::Partition,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Thin,
        Fault::Pause,
        Fault::Crash,
        Fault::SlowDisk,
    ];

    /// Orderly stops, and faults that can occur while they are under way.
    pub const WITH_STOP: &[Fault] = &[
        Fault::Stop,
        Fault::Stop,
        Fault::Stop,
        Fault::Cut,
        Fault::Flapping,
        Fault::Reset,
        Fault::Slow,
        Fault::Thin,
        Fault::Pause,
        Fault::Crash,
        Fault::SlowDisk,
        Fault::Failover,
        Fault::Save,
    ];

    fn name(self) -> &'static str {
        match self {
            Fault::Cut => "cut",
            Fault::Partition => "partition",
            Fault::Flapping => "flapping link",
            Fault::Reset => "reset",
            Fault::Slow => "slow link",
            Fault::Loss => "lossy link",
            Fault::Thin => "thin link",
            Fault::ShortIo => "short I/O",
            Fault::Pause => "pause",
            Fault::Crash => "crash",
            Fault::PowerLoss => "power loss",
            Fault::Jump => "clock jump",
            Fault::Drift => "clock drift",
            Fault::SlowDisk => "slow disk",
            Fault::Failover => "FAILOVER",
            Fault::Stop => "orderly stop",
            Fault::Save => "save",
        }
    }
}

/// Which data a process comes back with after a crash or a power loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Persistence {
    /// No data are guaranteed.
    None,
    /// All data that it had reported as synced.
    Synced,
    /// All data that it had acknowledged, if it was the primary; otherwise what it had reported as synced.
    Always,
}

impl Persistence {
    /// What a process has after its restart.
    pub(crate) fn kept(self, was_primary: bool) -> Kept {
        match self {
            Persistence::None => Kept::Nothing,
            Persistence::Always if was_primary => Kept::All,
            Persistence::Synced | Persistence::Always => Kept::Synced,
        }
    }
}

/// One fault injector. Several of them can run on the same deployment.
#[derive(Clone, Debug)]
pub struct FaultInjector {
    /// State shared with the clients and the operator.
    pub shared: Shared,
    /// The machines of the clients and of the operator, which partitions cut off as well.
    pub others: Vec<NodeId>,
    /// The faults that it may inject.
    pub faults: &'static [Fault],
    /// Its own random numbers.
    pub random: Rc<RefCell<Random>>,
    /// Nodes that are never the target of a fault.
    pub spared: Vec<Number>,
    /// Which data nodes come back with.
    pub persistence: Persistence,
    /// Set while a FAILOVER, or an orderly stop of the primary, is under way.
    pub busy: Rc<Cell<bool>>,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
    /// The longest pause between faults.
    pub pause_max: Duration,
}

impl FaultInjector {
    /// Injects faults until `stop` is set. The last one is undone before this returns.
    pub async fn run(self) {
        while !self.stop.get() {
            let pause = self.below(self.pause_max.as_micros() as u64);
            SimRuntime::sleep(Duration::from_micros(pause)).await;
            if self.stop.get() {
                return;
            }
            let fault = self.faults[self.below(self.faults.len() as u64) as usize];
            self.sim().count(&format!("fault {}", fault.name()));
            let window =
                self.shared.ledger.borrow_mut().fault_begins(fault.name(), self.shared.deployment.now());
            self.inflict(fault).await;
            self.shared.ledger.borrow_mut().fault_ends(window, self.shared.deployment.now());
        }
    }

    /// Injects one of these faults into the primary, for long enough to be noticed.
    pub async fn strike_primary(&self, faults: &[Fault]) {
        let fault = faults[self.below(faults.len() as u64) as usize];
        let victim = self.shared.primary.get();
        let (id, lasting) = (self.shared.deployment.id(victim), self.millis(3000, 7000));
        if self.sim().status(id) != Status::Running {
            return;
        }
        self.sim().count(&format!("primary struck by {}", fault.name()));
        let window = self.shared.ledger.borrow_mut().fault_begins(fault.name(), self.shared.deployment.now());
        match fault {
            Fault::Crash | Fault::PowerLoss => {
                let harm = if fault == Fault::PowerLoss { Harm::PowerLoss } else { Harm::Kill };
                apply::end_process(self.sim(), id, harm);
                SimRuntime::sleep(lasting).await;
                self.come_back(victim, true);
            }
            Fault::Pause => self.pause_node(id, lasting).await,
            Fault::Failover => self.failover().await,
            Fault::Stop => self.stop(victim).await,
            _ => {
                // The primary is cut off together with some of its clients.
                let clients = self.others.iter().copied().filter(|_| self.below(2) == 0);
                let operator = self.others.last().copied();
                let group: Vec<NodeId> =
                    clients.filter(|machine| Some(*machine) != operator).chain([id]).collect();
                self.part(&group, lasting).await;
            }
        }
        self.shared.ledger.borrow_mut().fault_ends(window, self.shared.deployment.now());
    }

    fn sim(&self) -> &crate::Simulation {
        self.shared.deployment.sim()
    }

    fn below(&self, end: u64) -> u64 {
        self.random.borrow_mut().below(end)
    }

    fn millis(&self, least: u64, most: u64) -> Duration {
        Duration::from_micros(least * 1000 + self.below((most - least) * 1000))
    }

    /// Picks a node that may be the target of a fault.
    fn victim(&self) -> Option<Number> {
        let all = (0..self.shared.deployment.len()).filter(|node| !self.spared.contains(node));
        let all: Vec<Number> = all.collect();
        // The primary is chosen as often as all others together.
        let primary = self.shared.primary.get();
        if all.contains(&primary) && self.below(2) == 0 {
            return Some(primary);
        }
        all.get(self.below(all.len() as u64) as usize).copied()
    }

    async fn inflict(&self, fault: Fault) {
        let lasting = self.millis(100, 5000);
        match fault {
            Fault::Cut | Fault::Slow | Fault::Loss | Fault::Thin => self.worsen(fault, lasting).await,
            Fault::Partition => self.partition(lasting).await,
            Fault::Flapping => self.flap().await,
            Fault::Reset => {
                let Some((one, other)) = self.pair() else { return };
                self.sim().reset_connections(one, other);
            }
            Fault::ShortIo => {
                self.sim().set_short_io(0.3);
                SimRuntime::sleep(lasting).await;
                self.sim().set_short_io(0.0);
            }
            Fault::Pause => self.pause(lasting).await,
            Fault::Crash => self.end(Harm::Kill).await,
            Fault::PowerLoss => self.end(Harm::PowerLoss).await,
            Fault::Jump => {
                let micros = self.below(20_000_000) as i64 - 10_000_000;
                let Some(victim) = self.victim() else { return };
                self.sim().jump_wall_clock(self.shared.deployment.id(victim), micros);
            }
            Fault::Drift => {
                let Some(victim) = self.victim() else { return };
                let rate = self.below(20_000_000) as i64 - 10_000_000;
                self.sim().set_clock_drift(self.shared.deployment.id(victim), rate);
            }
            Fault::SlowDisk => self.slow_disk(lasting).await,
            Fault::Failover => self.failover().await,
            Fault::Stop => {
                let Some(victim) = self.victim() else { return };
                self.stop(victim).await
            }
            Fault::Save => self.save().await,
        }
    }

    /// Picks a link: a node that may be the target, and another node, or the machine of a client or of the
    /// operator.
    fn pair(&self) -> Option<(NodeId, NodeId)> {
        let deployment = &self.shared.deployment;
        let victim = self.victim()?;
        let mut partners: Vec<NodeId> =
            (0..deployment.len()).filter(|node| *node != victim).map(|node| deployment.id(node)).collect();
        if self.below(4) == 0 {
            partners.clone_from(&self.others);
        }
        let partner = partners.get(self.below(partners.len() as u64) as usize)?;
        Some((deployment.id(victim), *partner))
    }

    async fn worsen(&self, fault: Fault, lasting: Duration) {
        let Some((one, other)) = self.pair() else { return };
        let links = apply::directions(one, other, 1 + self.below(3));
        let latency = self.millis(20, 200)..self.millis(200, 900);
        // A thin link delivers the bytes that it has accepted at its low rate, even after the fault has
        // ended. At this minimum a full window is through within half of the time in which the nodes have to
        // converge.
        let rate = THIN_BYTES_PER_SECOND_MIN + self.below(8000);
        let harm = match fault {
            Fault::Slow => Some(Harm::Slow),
            Fault::Loss => Some(Harm::Lossy),
            Fault::Thin => Some(Harm::Thin),
            _ => None,
        };
        let worse = LinkFault { links, harm, bad: BadLink { latency, rate } };
        worse.begin(self.sim());
        SimRuntime::sleep(lasting).await;
        worse.end_all(self.sim());
    }

    /// Cuts off a group of nodes without spared ones, together with some of the other machines.
    async fn partition(&self, lasting: Duration) {
        let deployment = &self.shared.deployment;
        let Some(victim) = self.victim() else { return };
        let joins = |node: &Number| {
            *node == victim || !self.spared.contains(node) && deployment.len() > 2 && self.below(3) == 0
        };
        let inside: Vec<Number> = (0..deployment.len()).filter(joins).collect();
        let mut group: Vec<NodeId> = inside.iter().map(|node| deployment.id(*node)).collect();
        group.extend(self.others.iter().copied().filter(|_| self.below(2) == 0));
        self.part(&group, lasting).await;
    }

    /// Cuts off a group of machines from all others for this time.
    async fn part(&self, group: &[NodeId], lasting: Duration) {
        let machines = self.shared.deployment.ids().into_iter().chain(self.others.iter().copied());
        let rest: Vec<NodeId> = machines.filter(|machine| !group.contains(machine)).collect();
        apply::part(self.sim(), group, &rest, lasting).await;
    }

    async fn flap(&self) {
        let Some((one, other)) = self.pair() else { return };
        for _ in 0..2 + self.below(8) {
            apply::part(self.sim(), &[one], &[other], self.millis(20, 900)).await;
            SimRuntime::sleep(self.millis(20, 600)).await;
        }
    }

    async fn pause(&self, lasting: Duration) {
        if let Some(victim) = self.victim() {
            self.pause_node(self.shared.deployment.id(victim), lasting).await;
        }
    }

    async fn pause_node(&self, id: NodeId, lasting: Duration) {
        if self.sim().status(id) == Status::Running {
            apply::pause(self.sim(), &[id], lasting).await;
        }
    }

    async fn end(&self, harm: Harm) {
        let Some(victim) = self.victim() else { return };
        let (id, primary) = (self.shared.deployment.id(victim), self.shared.primary.get());
        if self.sim().status(id) != Status::Running {
            return;
        }
        apply::end_process(self.sim(), id, harm);
        SimRuntime::sleep(self.millis(1, 6000)).await;
        self.come_back(victim, victim == primary);
    }

    /// Starts a node again after its process has ended.
    pub fn come_back(&self, node: Number, was_primary: bool) {
        self.shared.restart(node, self.persistence.kept(was_primary));
    }

    async fn slow_disk(&self, lasting: Duration) {
        let Some(victim) = self.victim() else { return };
        self.slow_down_disk(victim);
        SimRuntime::sleep(lasting).await;
        self.speed_up_disk(victim);
    }

    fn slow_down_disk(&self, node: Number) {
        let latency = self.millis(5, 300);
        let slow = SlowDisk { sync: Duration::from_millis(1)..latency, block: Duration::ZERO..latency / 4 };
        apply::break_disk(self.sim(), self.shared.deployment.id(node), Harm::SlowDisk, &slow);
    }

    fn speed_up_disk(&self, node: Number) {
        apply::mend_disk(self.sim(), self.shared.deployment.id(node), Harm::SlowDisk);
    }

    async fn save(&self) {
        let Some(victim) = self.victim() else { return };
        let command = ["BGSAVE", "BGREWRITEAOF"][self.below(2) as usize];
        if let Ok(mut client) = Client::connect(address(victim), Duration::from_millis(500)).await {
            // The node may refuse the command.
            let _ = client.call(&[command]).await;
        }
    }
}
