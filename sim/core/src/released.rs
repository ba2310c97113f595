//! Names of earlier versions. Programs that were written against them still compile.
#![allow(deprecated, reason = "the names belong together")]

use seawall_checker::durability::Reading;
use seawall_engine::Engine;

use crate::nemesis::Nemesis;

/// Injected bugs.
#[deprecated(note = "use `bugs`")]
pub mod plants {
    pub use crate::bugs::{Bug as Plant, table};
}

/// A node's files, seen from outside.
#[deprecated(note = "use `node_files`")]
pub mod operator {
    pub use crate::node_files::{files, guarded, kind, mend_log};
}

/// The state that all parts of the world share.
#[deprecated(note = "use `environment`")]
pub mod ground {
    pub use crate::environment::{Environment as Ground, Event, Life, Node, NodeId, SCENARIO_IP, Status};
}

/// Faults in a deployment of several nodes.
#[deprecated(note = "use `faults`")]
pub mod havoc {
    use std::cell::{Cell, RefCell};
    use std::rc::Rc;
    use std::time::Duration;

    use crate::deployment::Number;
    use crate::environment::NodeId;
    use crate::faults::FaultInjector;
    pub use crate::faults::{Fault, Persistence};
    use crate::random::Random;
    use crate::workload::replicated::Shared;

    /// Injects faults into a deployment. The fields are those of [`FaultInjector`].
    #[derive(Clone, Debug)]
    #[allow(missing_docs, reason = "`FaultInjector` describes them")]
    pub struct Breaker {
        pub office: Shared,
        pub others: Vec<NodeId>,
        pub faults: &'static [Fault],
        pub random: Rc<RefCell<Random>>,
        pub spared: Vec<Number>,
        pub persistence: Persistence,
        pub busy: Rc<Cell<bool>>,
        pub stop: Rc<Cell<bool>>,
        pub pause_max: Duration,
    }

    impl From<Breaker> for FaultInjector {
        fn from(breaker: Breaker) -> FaultInjector {
            let Breaker {
                office: shared,
                others,
                faults,
                random,
                spared,
                persistence,
                busy,
                stop,
                pause_max,
            } = breaker;
            FaultInjector { shared, others, faults, random, spared, persistence, busy, stop, pause_max }
        }
    }

    impl Breaker {
        /// Injects faults until `stop` is set. The last one is undone before this returns.
        pub async fn rage(self) {
            FaultInjector::from(self).run().await;
        }

        /// Strikes the primary with one of these faults, long enough to be noticed.
        pub async fn strike_primary(&self, faults: &[Fault]) {
            FaultInjector::from(self.clone()).strike_primary(faults).await;
        }

        /// Starts a node again, if it is down.
        pub fn come_back(&self, node: Number, was_primary: bool) {
            FaultInjector::from(self.clone()).come_back(node, was_primary);
        }
    }
}

/// Faults of the disk of one node that restarts.
#[deprecated(note = "use `crashes`")]
pub mod wrecker {
    use std::net::SocketAddr;
    use std::rc::Rc;

    use crate::crashes::CrashInjector;
    pub use crate::crashes::{Asked, DiskFault, End, Telling};
    use crate::environment::NodeId;
    use crate::random::Random;
    use crate::server::Process;
    use crate::simulation::Simulation;
    use crate::workload::durable::Journal;

    /// Ends the lives of one node. The fields are those of [`CrashInjector`].
    #[derive(Debug)]
    #[allow(missing_docs, reason = "`CrashInjector` describes them")]
    pub struct Wrecker {
        pub simulation: Simulation,
        pub node: NodeId,
        pub address: SocketAddr,
        pub random: Random,
        pub faults: &'static [DiskFault],
        pub tellings: &'static [Telling],
        pub journal: Journal,
        pub asked: Rc<Asked>,
        pub fault: DiskFault,
    }

    impl Wrecker {
        /// Lets the node live for a while, with a fault, and ends it.
        pub async fn end_life(&mut self) -> End {
            let mut injector = self.injector();
            let end = injector.end_life().await;
            self.keep(injector);
            end
        }

        /// Starts the node again. Faults may strike it while it starts, but not any more when this returns.
        pub async fn revive(&mut self) {
            let mut injector = self.injector();
            injector.revive().await;
            self.keep(injector);
        }

        fn injector(&self) -> CrashInjector {
            CrashInjector {
                simulation: self.simulation.clone(),
                node: self.node,
                // Only a signal needs the process, and `tellings` were commands.
                process: Process::default(),
                address: self.address,
                random: self.random.clone(),
                faults: self.faults,
                tellings: self.tellings,
                journal: self.journal.clone(),
                asked: self.asked.clone(),
                fault: self.fault,
            }
        }

        fn keep(&mut self, injector: CrashInjector) {
            self.random = injector.random;
            self.fault = injector.fault;
        }
    }
}

/// State shared by all clients of a run, the operator and the fault injectors.
#[deprecated(note = "use `Shared`")]
pub type Office = crate::workload::replicated::Shared;

/// Reads all data of a node.
#[deprecated(note = "use `workload::reading::read_node`")]
pub fn glance(engine: &Engine) -> Reading {
    crate::workload::reading::read_node(engine)
}

impl Nemesis {
    /// Injects faults until `stop` is set.
    #[deprecated(note = "use `run`")]
    pub async fn rage(self) {
        self.run().await;
    }
}
