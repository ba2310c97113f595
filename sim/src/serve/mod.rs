//! `seawall-sim serve`: a simulated deployment on local ports, for programs in any language. Virtual time follows the
//! real clock. docs/your-code.md is the manual.
//!
//! ```text
//! program ── 127.0.0.1 ── sockets ══ channels ══ pump ── relay ── simulated network ── server
//!                      the caller's thread   │   the simulation's thread
//! ```
//!
//! | file | what it does |
//! |---|---|
//! | `sockets.rs` | the real ports, the real clock, signals |
//! | `messages.rs`, `pump.rs` | what the two threads tell each other; the pace of virtual time |
//! | `relay.rs` | one connection within the simulated world |
//! | `frames.rs`, `conversation.rs`, `addresses.rs` | find the replies that have addresses, and rewrite them |
//! | `control.rs`, `faults.rs` | the control port, and the faults |
//! | `record.rs` | the run as a scenario file |
//!
//! What must hold: real sockets are bound to the loopback address only, and a user's values pass unchanged.

mod addresses;
mod control;
mod conversation;
mod faults;
mod frames;
mod messages;
mod pump;
mod record;
mod relay;
mod served;
mod sockets;

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use seawall_scenario::{Scenario, Seats, Strike, Task};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};

use crate::deployment::Number;
use crate::options;
use crate::run::Run;
use crate::scenario::written::{self, deploy};
use crate::simulation::{Outcome, Simulation};
use crate::topology::Topology;
use control::Control;
use faults::Faults;
use messages::{Inward, Outward};
use pump::Pump;
use record::Record;
use served::{Endpoint, Served};
use sockets::Sockets;

/// The longest run.
const LASTING_MAX: Duration = Duration::from_secs(7 * 24 * 3600);
/// `--nemesis` strikes for this time at most.
const NEMESIS_MAX: Duration = Duration::from_secs(3600);
const FORMING_MAX: Duration = Duration::from_secs(60);

/// What `serve` needs beside a scenario.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Options {
    /// The seed of the simulated world, and of the times of `--nemesis`.
    pub seed: u64,
    /// The control port. Servers and sentinels get the ports after it. `None` takes free ones.
    pub port: Option<u16>,
    /// The server whose partitions the program shares. `None` stands for the last one.
    pub seat: Option<Number>,
    /// The time after which the run ends by itself.
    pub lasting: Option<Duration>,
    /// Whether to record the run as a scenario file.
    pub records: bool,
}

/// What is left of a run.
#[derive(Debug)]
#[non_exhaustive]
pub struct Ended {
    /// The scenario file, and a line that says what is in it.
    pub record: Option<(String, String)>,
    /// The first invariant of the simulator that did not hold.
    pub broken: Option<String>,
}

/// The simulation's side of a run.
struct Inside {
    scenario: Arc<Scenario>,
    options: Options,
    started_unix: Duration,
    inward: Receiver<Inward>,
    outward: UnboundedSender<Outward>,
}

/// Serves a deployment until SIGINT, SIGTERM, SHUTDOWN at the control port, or the end of its time. `print` gets the
/// lines for the user, first those with the ports.
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "this side is not simulated")]
pub fn serve(scenario: &Scenario, options: &Options, print: &dyn Fn(&str)) -> Result<Ended, String> {
    check(scenario, options)?;
    let ((to_inside, inward), (outward, from_inside)) = (channel(), unbounded_channel());
    let started_unix = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
    let inside = Inside {
        scenario: Arc::new(scenario.clone()),
        options: options.clone(),
        started_unix,
        inward,
        outward,
    };
    let simulation = std::thread::spawn(move || inside.simulate());
    Sockets { base: options.port, inward: to_inside, outward: from_inside, print }.run()?;
    simulation.join().map_err(|_| "the simulation has panicked")?
}

fn check(scenario: &Scenario, options: &Options) -> Result<(), String> {
    if scenario.workload != Task::Set || scenario.has_requests() || scenario.has_own_checker() {
        return Err("serve has no workload: your program is its client".into());
    }
    if scenario.has_pods() {
        return Err(
            "serve has neither the faults of operators nor --second-sentinel (use --sentinel-count)".into()
        );
    }
    written::check(scenario)?;
    if options
        .seat
        .is_some_and(|seat| seat >= scenario.node_count() || scenario.clients_sit == Seats::Outside)
    {
        return Err(format!(
            "--seat takes a server, 1 to {}, and no --clients-sit outside",
            scenario.node_count()
        ));
    }
    strikes(scenario, options).iter().try_for_each(|strike| faults::check(&strike.fault))
}

/// The faults of the command line. `--nemesis` goes on for as long as the run, and not as a workload would.
fn strikes(scenario: &Scenario, options: &Options) -> Vec<Strike> {
    let (mut scenario, lasting) = (scenario.clone(), options.lasting.unwrap_or(NEMESIS_MAX).min(NEMESIS_MAX));
    (scenario.operations, scenario.rate) = (lasting.as_millis() as u64, 1000.0);
    scenario.strikes(options.seed)
}

impl Inside {
    fn simulate(self) -> Result<Ended, String> {
        let world = options::Options { time_limit: 2 * LASTING_MAX, ..options::Options::default() };
        let outward = self.outward.clone();
        let report = Simulation::run(self.options.seed, world, move |sim| self.run(sim));
        _ = outward.send(Outward::Ended);
        match report.outcome {
            Outcome::Finished(ended) => ended,
            Outcome::Panicked(why) => Ok(Ended { record: None, broken: Some(format!("panicked: {why}")) }),
        }
    }

    async fn run(self, sim: Simulation) -> Result<Ended, String> {
        let served = Rc::new(self.start(deploy::start(&sim, &self.scenario, None)).await?);
        served.set_clocks();
        let faults = Faults::start(&served, strikes(&self.scenario, &self.options));
        let record =
            self.options.records.then(|| Rc::new(RefCell::new(Record::new(&self.scenario, self.seat()))));
        let pump = Pump::new(Control { served: served.clone(), faults: faults.clone() }, record.clone());
        _ = self.outward.send(Outward::Line("ready".into()));
        pump.run(&self.inward, self.options.lasting.unwrap_or(LASTING_MAX).min(LASTING_MAX)).await;
        let write = |record: &Record| (record.text(&self.scenario, &faults.so_far()), record.summary());
        Ok(Ended {
            record: record.map(|record| write(&record.borrow())),
            broken: served.run.shared.onlooker.broken(),
        })
    }

    /// Forms the deployment as fast as it can be simulated, and waits for its ports.
    async fn start(&self, run: Run<dyn Topology>) -> Result<Served, String> {
        let (endpoints, outward) = (Endpoint::all(&run), self.outward.clone());
        // A primary of a group gives up its role if its clock jumps far, so this cannot wait until there is one.
        if !run.topology.groups().is_empty() {
            served::set_clocks(&run, &endpoints, self.started_unix);
        }
        run.topology.form().await?;
        run.shared.wait(FORMING_MAX, "at the start", || run.topology.check_order()).await?;
        _ = outward.send(Outward::Formed(endpoints.iter().map(|endpoint| endpoint.name.clone()).collect()));
        let Ok(Inward::Bound(ports, began_unix)) = self.inward.recv() else {
            return Err("ended before it had begun".into());
        };
        let (program, began) = (run.add_client("program", self.seat(), std::future::pending), run.now());
        let (scenario, is_over) = (self.scenario.clone(), Cell::new(false));
        Ok(Served { run, scenario, endpoints, ports, program, began, began_unix, is_over, outward })
    }

    fn seat(&self) -> Option<Number> {
        let seat = self.options.seat.unwrap_or(self.scenario.node_count() - 1);
        (self.scenario.clients_sit == Seats::Nodes).then_some(seat)
    }
}
