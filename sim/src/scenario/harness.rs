//! Shared code of the scenarios with one node: its process, the clients, the phase with faults, the recovery
//! after it, and the report.

use std::cell::Cell;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_checker::timeline::Statistics;
use seawall_checker::{History, Model, Verdict, linearizability, loss};
use seawall_config::Config;
use seawall_runtime::Runtime;

use super::{Judgement, Report, Settings, witness};
use crate::NodeId;
use crate::bugs::Bug;
use crate::client::Client;
use crate::events::{self, Rule};
use crate::features::passwords;
use crate::nemesis::{Fault, Nemesis};
use crate::options::Options;
use crate::random::Random;
use crate::replies;
use crate::runtime::SimRuntime;
use crate::server::Process;
use crate::simulation::{Outcome, Simulation};
use crate::workload::Recorder;

const SERVED: Rule =
    Rule::new("served", "When faults have ended, every client is served again within ten seconds.").of("P0");

/// The node's IP address.
pub(super) const NODE_IP: [u8; 4] = [10, 0, 0, 1];
/// The address on which the node listens.
pub(super) const ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, 1)), 6379);
/// Every client must have got answers within this time after the last fault.
const RECOVERY_MAX: Duration = Duration::from_secs(10);
/// The timeout of a client.
const PATIENCE: Duration = Duration::from_millis(1500);
/// After a restart, a node has to serve clients within this time.
const RETURN_MAX: Duration = Duration::from_secs(10);
/// Clients have stopped after this time.
const STOPPING_LASTS: Duration = Duration::from_secs(3);

/// The verdict on a run, with the facts for its report.
pub(super) struct Judged {
    pub judgement: Judgement,
    /// What happened, in one line.
    pub summary: String,
    pub history: History,
    /// The lost writes, if the scenario measures them.
    pub loss: Option<loss::Report>,
}

impl Judged {
    /// The verdict on a run whose only record is its history.
    pub fn of_history(judgement: Judgement, history: History) -> Judged {
        Judged { judgement, summary: Statistics::of(&history).to_string(), history, loss: None }
    }
}

/// Runs a scenario. Its `simulate` returns what was seen, and `Err` if the clients were not served again after
/// the faults.
pub(super) fn run<T, F>(
    scenario: &'static str,
    settings: Settings,
    simulate: impl FnOnce(Simulation, Option<Bug>) -> F + Send + 'static,
    judge: fn(T) -> Judged,
) -> Report
where
    T: Default + Send + 'static,
    F: Future<Output = (Result<(), String>, T)> + 'static,
{
    run_in(Options::default(), scenario, settings, simulate, judge)
}

/// Takes the first violation out of a run's thread. A panic that follows it is mostly its consequence.
struct KeptViolation(Arc<OnceLock<String>>);

impl Drop for KeptViolation {
    fn drop(&mut self) {
        replies::broken().into_iter().for_each(|text| _ = self.0.set(text));
    }
}

/// Runs a scenario as [`run`] does, in a world with these options.
pub(super) fn run_in<T, F>(
    options: Options,
    scenario: &'static str,
    settings: Settings,
    simulate: impl FnOnce(Simulation, Option<Bug>) -> F + Send + 'static,
    judge: fn(T) -> Judged,
) -> Report
where
    T: Default + Send + 'static,
    F: Future<Output = (Result<(), String>, T)> + 'static,
{
    let (bug, earlier) = (settings.plant, Arc::new(OnceLock::new()));
    let kept = earlier.clone();
    let report = Simulation::run(settings.seed, options, move |sim| {
        sim.stress();
        replies::begin(!scenario.starts_with("transcript"));
        crate::answers::watch();
        crate::ending::begin(scenario);
        crate::loadable::begin(scenario);
        let injected = crate::bugs::AnyBug::of_run(bug);
        crate::resources::begin(scenario, injected);
        crate::flex::begin(scenario, injected);
        crate::compression::begin(scenario, injected);
        crate::features::begin(scenario, injected);
        let log = passwords::is_watching()
            .then(|| events::read_log(|line| passwords::on_output("its log", line.as_bytes())));
        let simulated = simulate(sim, bug);
        async {
            let _guards = (KeptViolation(kept), log);
            let (outcome, seen) = simulated.await;
            (replies::broken().map_or(outcome, Err), seen)
        }
    });
    let (trouble, seen) = match report.outcome {
        Outcome::Finished((outcome, seen)) => (outcome.err(), seen),
        Outcome::Panicked(message) => {
            let earlier = earlier.get().map(|text| format!("{text}\nlater the run ")).unwrap_or_default();
            (Some(format!("{earlier}panicked: {message}")), T::default())
        }
    };
    let Judged { judgement, summary, history, loss } = judge(seen);
    let judgement = match (judgement, crate::variation::missed_ending()) {
        (Judgement::Passed, Some(why)) => Judgement::Inconclusive(why),
        (judgement, _) => judgement,
    };
    Report {
        scenario,
        settings,
        judgement: trouble.map_or(judgement, Judgement::Failed),
        trace_hash: report.trace_hash,
        trace_entries: report.trace_entries,
        virtual_time: report.virtual_time,
        summary,
        coverage: report.coverage,
        history,
        loss,
    }
}

/// Judges whether each key behaved like a single copy. `of` names what the model treats as one key. A run
/// with fewer answered calls than `answered_min` is inconclusive.
pub(super) fn judge_order<M: Model>(
    history: &History,
    model: &M,
    of: &str,
    answered_min: usize,
) -> Judgement {
    let answered = Statistics::of(history).ok;
    if answered < answered_min {
        return Judgement::Inconclusive(format!("only {answered} calls were answered: nothing was tried"));
    }
    match linearizability::check(history, model, linearizability::STEPS_MAX) {
        Ok(Verdict::Linearizable { .. }) => Judgement::Passed,
        Ok(Verdict::Violation(violation)) => Judgement::Failed(witness::of_violation(&violation).into()),
        Ok(Verdict::Inconclusive { key, steps }) => Judgement::Inconclusive(format!(
            "{of} {}: no order found and none excluded in {steps} steps",
            String::from_utf8_lossy(&key)
        )),
        Err(malformed) => Judgement::Failed(format!("the history is malformed: {malformed}")),
    }
}

/// What a client gets to do its work.
pub(super) struct ClientSetup {
    pub number: u8,
    /// Its own random numbers.
    pub random: Random,
    /// Set to make it stop.
    pub stop: Rc<Cell<bool>>,
    /// Number of requests that were answered. It has to rise after the faults.
    pub rounds: Rc<Cell<u64>>,
}

/// The clients of a scenario, and the faults that occur while they work.
pub(super) struct Trial {
    pub clients: u8,
    pub faults: &'static [Fault],
    pub faults_last: Duration,
}

impl Trial {
    /// Starts a node, runs the clients, and reads the final data. Returns the history of all that, and `Err` if
    /// the node does not serve after the faults.
    pub async fn record<F: Future<Output = ()> + 'static>(
        self,
        sim: &Simulation,
        bug: Option<Bug>,
        config: fn() -> Config,
        work: fn(Recorder, ClientSetup) -> F,
        read_all: impl AsyncFnOnce(SocketAddr, &Recorder) -> io::Result<()>,
    ) -> (Result<(), String>, History) {
        let recorder = Recorder::new(sim);
        let node = sim.add_node("node", NODE_IP, move || serve(bug, config()));
        let for_clients = recorder.clone();
        let recovered = self.run(sim, node, &recorder, move |setup| work(for_clients.clone(), setup)).await;
        let read = read_all(ADDRESS, &recorder).await;
        let outcome = recovered.and(read.map_err(|e| format!("the node did not answer in the end: {e}")));
        (outcome, recorder.history())
    }

    /// Runs the clients, first with faults and then without, until all of them are served again. Then stops
    /// them. Returns `Err` if they are not served.
    pub async fn run<F: Future<Output = ()> + 'static>(
        self,
        sim: &Simulation,
        node: NodeId,
        recorder: &Recorder,
        work: impl Fn(ClientSetup) -> F + Clone + 'static,
    ) -> Result<(), String> {
        let stop = Rc::new(Cell::new(false));
        let mut rounds = Vec::new();
        let clients = (0..self.clients).map(|number| {
            let done = Rc::new(Cell::new(0));
            rounds.push(done.clone());
            let (sim_for_client, stop, work) = (sim.clone(), stop.clone(), work.clone());
            sim.add_node(&format!("client {number}"), [10, 0, 1, number + 1], move || {
                let random = sim_for_client.random("client", number.into());
                work(ClientSetup { number, random, stop: stop.clone(), rounds: done.clone() })
            })
        });
        let clients = clients.collect();
        break_for(self.faults_last, self.faults, sim, node, clients, recorder).await;
        crate::variation::note_healed();
        let recovered = recover(&rounds).await;
        stop.set(true);
        SimRuntime::sleep(STOPPING_LASTS).await;
        recovered
    }
}

/// The configuration of a node without persistence.
pub(super) fn in_memory() -> Config {
    let mut config = Config::default();
    config.save.0.clear();
    config
}

/// Runs the node's process. It panics if the node does not start or fails.
pub(super) async fn serve(bug: Option<Bug>, config: Config) {
    if let Err(error) = Process::default().serve(bug, config, "").await {
        panic!("the node {error}");
    }
}

/// Runs the node's process. It may end before it serves clients, if its disk fails or if a fault ends it
/// while it starts.
pub(super) async fn serve_while_it_can(bug: Option<Bug>, config: Config) {
    Process::default().run(bug, config, |_| ()).await;
}

/// Connects to the node as soon as it serves clients.
pub(super) async fn connect() -> io::Result<Client> {
    let deadline = SimRuntime::now() + RETURN_MAX;
    loop {
        let attempt = async {
            let mut client = Client::connect(ADDRESS, PATIENCE).await?;
            match client.call(&["DBSIZE"]).await? {
                Value::Integer(_) => Ok(client),
                other => Err(io::Error::other(format!("{other:?}"))),
            }
        };
        match attempt.await {
            Ok(client) => return Ok(client),
            Err(e) if SimRuntime::now() > deadline => return Err(e),
            Err(_) => SimRuntime::sleep(Duration::from_millis(20)).await,
        }
    }
}

/// Injects these faults for this time. All of them are undone at the end.
async fn break_for(
    lasting: Duration,
    faults: &'static [Fault],
    sim: &Simulation,
    node: NodeId,
    clients: Vec<NodeId>,
    recorder: &Recorder,
) {
    let stop = Rc::new(Cell::new(false));
    let nemesis = Nemesis {
        simulation: sim.clone(),
        node,
        clients,
        faults,
        recorder: recorder.clone(),
        random: sim.random("nemesis", 0),
        stop: stop.clone(),
    };
    let stopper = async move {
        SimRuntime::sleep(lasting).await;
        stop.set(true);
    };
    SimRuntime::spawn(stopper);
    nemesis.run().await;
}

/// Waits until every client has got at least two more answers.
async fn recover(rounds: &[Rc<Cell<u64>>]) -> Result<(), String> {
    let before: Vec<u64> = rounds.iter().map(|done| done.get()).collect();
    let deadline = SimRuntime::now() + RECOVERY_MAX;
    loop {
        let stuck: Vec<usize> = (0..rounds.len()).filter(|i| rounds[*i].get() < before[*i] + 2).collect();
        if stuck.is_empty() {
            return Ok(());
        }
        if SimRuntime::now() > deadline {
            let text = format!("{RECOVERY_MAX:?} after the last fault, clients {stuck:?} are not served");
            return Err(SERVED.broken(text).into());
        }
        SimRuntime::sleep(Duration::from_millis(50)).await;
    }
}
