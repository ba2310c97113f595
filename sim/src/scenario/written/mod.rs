//! Runs written scenarios (`seawall_scenario`) in the simulator. They are the ones that the `jepsen` program
//! runs with real servers. Nodes, clients, operator and the times of faults are the same, but in virtual
//! time. The same meter measures lost writes.

mod clients;
mod faults;
mod operator;

use std::fmt;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall::runtime::Runtime;
use seawall_checker::loss::{self, Ledger};
use seawall_scenario::{Arrangement, Scenario, Task};

use super::{Judgement, convergence};
use crate::NodeId;
use crate::deployment::{Deployment, Number};
use crate::invariant::Onlooker;
use crate::options::Options;
use crate::runtime::SimRuntime;
use crate::simulation::{Outcome, Simulation};
use crate::workload::replicated::{Shared, read_all};

/// All nodes have to be replicating within this time, both after the start and after the last fault.
const CONVERGENCE_MAX: Duration = Duration::from_secs(180);
/// A run with fewer acknowledged writes proves nothing.
const ACKNOWLEDGED_MIN: usize = 50;

/// The result of running a written scenario once.
#[derive(Debug)]
pub struct Played {
    /// The seed, which decides everything that is random in the run.
    pub seed: u64,
    /// Whether the promises held.
    pub judgement: Judgement,
    /// Which writes were lost.
    pub loss: loss::Report,
    /// The faults that were injected, with their times.
    pub faults: Vec<String>,
    /// Equal for runs that did the same things at the same virtual times.
    pub trace_hash: u64,
    /// Virtual time that the run took.
    pub virtual_time: Duration,
}

/// Refuses scenarios that the simulator cannot run.
pub fn check(scenario: &Scenario) -> Result<(), String> {
    scenario.strikes(0).iter().try_for_each(|strike| faults::check(&strike.fault))?;
    if matches!(scenario.topology, Arrangement::Sentinel | Arrangement::Cluster) {
        return Err("Seawall has neither Sentinel nor Cluster yet: --topology single or replicated".into());
    }
    if scenario.workload != Task::Set {
        return Err("only --workload set can be simulated".into());
    }
    scenario.check(0)
}

/// Runs a scenario once. It has to be [checked](check) before.
pub fn play(scenario: &Arc<Scenario>, seed: u64) -> Played {
    let scenario = scenario.clone();
    let report = Simulation::run(seed, Options::default(), move |sim| async move {
        let run = Run::new(sim, scenario);
        let outcome = run.act(seed).await;
        let ledger = run.shared.ledger.borrow().clone();
        (outcome, ledger, run.faults.take())
    });
    let (outcome, ledger, faults) = match report.outcome {
        Outcome::Finished(seen) => seen,
        Outcome::Panicked(why) => (Err(format!("panicked: {why}")), Ledger::default(), Vec::new()),
    };
    let loss = loss::measure(&ledger, &loss::Settings::default());
    let acknowledged = loss.total().acknowledged;
    let judgement = match (outcome, loss.broken.first()) {
        (Err(why), _) => Judgement::Failed(why),
        (_, Some(broken)) => Judgement::Failed(format!("{broken}\n{} broken in all", loss.broken.len())),
        _ if acknowledged < ACKNOWLEDGED_MIN => {
            Judgement::Inconclusive(format!("only {acknowledged} writes were acknowledged"))
        }
        _ => Judgement::Passed,
    };
    let (trace_hash, virtual_time) = (report.trace_hash, report.virtual_time);
    Played { seed, judgement, loss, faults, trace_hash, virtual_time }
}

/// The state of a run.
struct Run {
    sim: Simulation,
    scenario: Arc<Scenario>,
    shared: Shared,
    operator: operator::OperatorTask,
    faults: Rc<std::cell::RefCell<Vec<String>>>,
}

impl Run {
    fn new(sim: Simulation, scenario: Arc<Scenario>) -> Run {
        let config = format!("repl-diskless-sync-delay 0\n{}\n", scenario.server_lines().join("\n"));
        let follows = |node: Number| (node > 0).then_some(0);
        let nodes: Vec<_> = (0..scenario.node_count()).map(|node| (config.clone(), follows(node))).collect();
        let deployment = Deployment::start(&sim, None, &nodes);
        let onlooker = Onlooker::new(&deployment);
        let shared = Shared::new(&deployment, &onlooker);
        let operator = operator::OperatorTask::new(
            &shared,
            scenario.rule(),
            Duration::from_millis(scenario.down_after_ms),
        );
        SimRuntime::spawn(onlooker.watch());
        Run { sim, scenario, shared, operator, faults: Rc::default() }
    }

    async fn act(&self, seed: u64) -> Result<(), String> {
        let all: Vec<Number> = (0..self.shared.deployment.len()).collect();
        let in_order = || convergence::in_order(&self.shared, &all);
        convergence::wait(&self.shared, CONVERGENCE_MAX, "at the start", in_order).await?;
        // The machines besides those of the nodes. Each shares the partitions of one node, if any.
        let mut others: Vec<(NodeId, Option<Number>)> = self.operator.start(&self.sim).into_iter().collect();
        let clients = clients::Clients::start(&self.sim, &self.scenario, &self.shared);
        others.extend(clients.machines.iter().copied());
        let injector = faults::FaultInjector::new(
            &self.sim,
            &self.scenario,
            &self.shared,
            &self.operator,
            others,
            &self.faults,
        );
        let strikes = injector.run(&self.scenario.strikes(seed));
        clients.done().await;
        strikes.await;
        self.sim.heal();
        injector.start_all();
        convergence::wait(&self.shared, CONVERGENCE_MAX, "after all faults were undone", in_order).await?;
        self.shared.stop.set(true);
        convergence::all_equal(&self.shared).await?;
        let began = self.shared.deployment.now();
        let reading = read_all(&self.shared, self.shared.primary.get()).await;
        let reading = reading.map_err(|e| format!("the primary cannot be read in the end: {e}"))?;
        self.shared.ledger.borrow_mut().read(began, reading);
        Ok(())
    }
}

impl fmt::Display for Played {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.virtual_time.as_secs_f64();
        writeln!(f, "seed {}, {seconds:.0} simulated seconds, trace {:016x}", self.seed, self.trace_hash)?;
        writeln!(f, "{}", self.loss.to_string().trim_end())?;
        self.faults.iter().enumerate().try_for_each(|(place, fault)| {
            writeln!(f, "{:<14}{fault}", if place == 0 { "faults" } else { "" })
        })?;
        match &self.judgement {
            Judgement::Passed => write!(f, "the promise   kept"),
            Judgement::Failed(why) => write!(f, "the promise   BROKEN\n{}", why.trim_end()),
            Judgement::Inconclusive(why) => write!(f, "the promise   INCONCLUSIVE: {why}"),
        }
    }
}
