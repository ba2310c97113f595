//! A fault injector for a single node and its clients. The run's seed decides which faults it injects, and
//! when.
//!
//! Faults do not overlap, and there is a pause between them. Some affect the links of one client, others the
//! node. [`Nemesis::heal`] undoes everything that lasts.

use std::cell::Cell;
use std::rc::Rc;

use seawall_runtime::Runtime;
use seawall_scenario::Harm;

use crate::environment::NodeId;
use crate::faults::strike::{Kind, Severity, Striker, Target};
use crate::random::Random;
use crate::runtime::SimRuntime;
use crate::simulation::Simulation;
use crate::workload::Recorder;

/// A client sends little, so its link can be much thinner than a replica's.
const SEVERITY: Severity = Severity { thin_bytes_per_second: (200, 5200), short_io: 0.5, ..Severity::USUAL };

/// A kind of fault.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// The connections between the node and one client are reset.
    Reset,
    /// A client's links have a high latency.
    Slow,
    /// A client's links lose segments.
    Loss,
    /// A client's links carry only a few bytes per second.
    Thin,
    /// Nothing passes from a client to the node, or back, or in both directions.
    Cut,
    /// Reads and writes transfer fewer bytes than they could.
    ShortIo,
    /// The node's process is paused for some time. The connections of some clients are reset in the meantime.
    Pause,
    /// The node's process is killed and started again without data.
    Crash,
}

impl Fault {
    /// All faults.
    pub const ALL: [Fault; 8] = [
        Fault::Reset,
        Fault::Slow,
        Fault::Loss,
        Fault::Thin,
        Fault::Cut,
        Fault::ShortIo,
        Fault::Pause,
        Fault::Crash,
    ];

    /// The faults that the node's process survives.
    pub const HARMLESS: [Fault; 7] =
        [Fault::Reset, Fault::Slow, Fault::Loss, Fault::Thin, Fault::Cut, Fault::ShortIo, Fault::Pause];

    fn kind(self) -> Kind {
        match self {
            Fault::Reset => Kind::Reset,
            Fault::Slow => Kind::Links(Some(Harm::Slow)),
            Fault::Loss => Kind::Links(Some(Harm::Lossy)),
            Fault::Thin => Kind::Links(Some(Harm::Thin)),
            Fault::Cut => Kind::Links(None),
            Fault::ShortIo => Kind::ShortIo,
            Fault::Pause => Kind::Pause,
            Fault::Crash => Kind::End(Harm::Kill),
        }
    }
}

/// The fault injector for one node without persistence and its clients.
#[derive(Debug)]
pub struct Nemesis {
    /// The simulated world.
    pub simulation: Simulation,
    /// The node that it disturbs.
    pub node: NodeId,
    /// The machines of the clients.
    pub clients: Vec<NodeId>,
    /// The faults that it may inject.
    pub faults: &'static [Fault],
    /// The recorder that notes when the node crashes, and so loses its data.
    pub recorder: Recorder,
    /// Its own random numbers.
    pub random: Random,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
}

impl Nemesis {
    /// Injects faults until `stop` is set. No fault is left then.
    pub async fn run(mut self) {
        let striker = Striker::new(&self.simulation, self.random.clone(), SEVERITY);
        while !self.stop.get() {
            SimRuntime::sleep(striker.millis(100, 1500)).await;
            let fault = striker.pick(self.faults);
            self.simulation.count(&format!("fault {fault:?}").to_lowercase());
            self.inflict(&striker, fault).await;
            self.heal();
        }
    }

    async fn inflict(&self, striker: &Striker, fault: Fault) {
        let target = Target { peers: vec![striker.pick(&self.clients)], ..Target::of(self.node) };
        let wipe = (fault == Fault::Crash).then(|| self.recorder.crash());
        let lasting = if wipe.is_some() { striker.millis(1, 1000) } else { striker.millis(50, 2500) };
        striker.strike(fault.kind(), &target, lasting, &|_| ()).await;
        if let Some(wipe) = wipe {
            self.recorder.restart_empty(wipe);
            self.simulation.restart(self.node);
        } else if fault == Fault::Pause {
            self.reset_some(striker);
        }
    }

    /// Requests have piled up while the node was paused. Some clients are gone before its next task runs, so it reads
    /// requests whose replies it cannot send any more.
    fn reset_some(&self, striker: &Striker) {
        for client in self.clients.iter().filter(|_| striker.below(4) == 0) {
            self.simulation.reset_connections(self.node, *client);
        }
    }

    /// Undoes all faults that last.
    pub fn heal(&mut self) {
        self.simulation.set_short_io(0.0);
        self.simulation.heal();
    }
}
