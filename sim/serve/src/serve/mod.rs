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
//! | `sockets`, `owners`, `kernel` | the real ports, the real clock, signals; which process has connected, or has failed to |
//! | `messages`, `inside`, `pump`, `pace` | what the two threads tell each other; the simulation's thread; its speed |
//! | `connections`, `relay`, `shared_stream`, `login`, `sides`, `sidecars` | the program's connections within the simulated world |
//! | `frames`, `conversation`, `addresses`, `environment` | match replies with requests; the addresses that the program is told |
//! | `step`, `position`, `schedule`, `faults`, `control` | faults as text, when they begin, what they do; the control port |
//! | `record` | the run as a scenario file |
//! | `observer`, `availability`, `timeline` | what a verdict and its page need |
//! | `stopping` | when a program that never ends is stopped |
//! | `program/` | `seawall-sim test`: runs a program, and chooses its faults |
//!
//! What must hold: real sockets are bound to the loopback address unless the user names another, and a user's values pass unchanged.

mod addresses;
mod availability;
mod connections;
mod control;
mod conversation;
mod environment;
mod faults;
mod frames;
mod inside;
mod kernel;
mod login;
mod messages;
mod observer;
mod owners;
mod pace;
mod position;
#[doc(hidden)]
pub mod program;
mod pump;
mod record;
mod relay;
mod schedule;
mod served;
mod shared_stream;
mod sidecars;
mod sides;
mod sockets;
mod step;
mod stopping;
mod timeline;

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

use seawall_scenario::{Scenario, Seats, Strike, Task};
use tokio::sync::mpsc::unbounded_channel;

use crate::deployment::Number;
use crate::events;
use crate::scenario_files::deploy;
use crate::verdict::{Begun, Habits, Needs, Observed, Secrets, Verdict};
use inside::Inside;
#[doc(hidden)]
pub use login::Login;
use messages::{Inward, Notice};
#[doc(hidden)]
pub use sides::Side;
use sockets::Sockets;
#[doc(hidden)]
pub use step::Step;
#[doc(hidden)]
pub use stopping::Endless;
use timeline::Timeline;

/// The name of the topology that is a group behind a sidecar.
#[doc(hidden)]
pub const ONE_ADDRESS: &str = "one-address";

/// `--nemesis` strikes for this time at most.
const NEMESIS_MAX: Duration = Duration::from_secs(3600);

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
    /// Faults beside those of the scenario.
    #[doc(hidden)]
    pub steps: Vec<Step>,
    /// The sides that processes get in turn, in place of `seat`.
    #[doc(hidden)]
    pub sides: Vec<Side>,
    /// The address to listen on. `None` stands for the loopback address.
    #[doc(hidden)]
    pub bind: Option<Ipv4Addr>,
    /// The host that replies name, if it is not that address.
    #[doc(hidden)]
    pub announced_host: Option<String>,
    #[doc(hidden)]
    pub login: Option<Login>,
    #[doc(hidden)]
    pub primary_name: Option<String>,
    #[doc(hidden)]
    pub is_like_redis: bool,
    /// Whether the traffic is kept for a verdict. The invariants of the servers are not checked then.
    #[doc(hidden)]
    pub judges: bool,
    /// Whether the written keys are read for a history.
    #[doc(hidden)]
    pub reads_in_the_end: bool,
    #[doc(hidden)]
    pub has_timeline: bool,
    /// Whether the end of stdin ends the run.
    #[doc(hidden)]
    pub ends_at_eof: bool,
    /// Whether REDIS_URL leads to a sidecar.
    #[doc(hidden)]
    pub has_proxy: bool,
    /// Whether the healed deployment is served again, for the user's check.
    #[doc(hidden)]
    pub has_check: bool,
    /// What the program has done in a run without faults.
    #[doc(hidden)]
    pub habits: Arc<Habits>,
    /// No fault begins at a position before the program has come this far.
    #[doc(hidden)]
    pub awaited: Begun,
    /// `None` for a program that ends by itself.
    #[doc(hidden)]
    pub endless: Option<Endless>,
}

impl Options {
    fn host(&self) -> String {
        let ip = self.bind.filter(|ip| !ip.is_unspecified()).unwrap_or(Ipv4Addr::LOCALHOST);
        self.announced_host.clone().unwrap_or(ip.to_string())
    }

    /// The password of the login, in each form that the program gets.
    #[doc(hidden)]
    pub fn secrets(&self) -> Secrets {
        let mut secrets = Secrets::default();
        let forms = self.login.iter().flat_map(|it| [it.password.clone(), environment::in_url(&it.password)]);
        forms.for_each(|password| secrets.add(password.as_bytes()));
        secrets
    }
}

/// A step, with what repeats it by position, or why it has not begun.
type Tried = (Step, Result<Step, String>);

/// What is left of a run.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Ended {
    /// The scenario file, and a line that says what is in it.
    pub record: Option<(String, String)>,
    /// The first invariant of the simulator that did not hold.
    pub broken: Option<String>,
    /// `None` unless the run was judged to its end.
    #[doc(hidden)]
    pub observed: Option<Observed>,
    /// The steps of the options, and then the faults of the scenario.
    planned: Vec<Tried>,
    /// The steps that the program has given at the control port.
    ordered: Vec<Tried>,
    timeline: Timeline,
}

#[doc(hidden)]
impl Ended {
    /// The run proves nothing unless a planned step has begun, and all of the first `needed` ones have.
    pub fn judge(&self, habits: &Habits, needs: &Needs, needed: usize) -> Verdict {
        let mut verdict = self.observed.as_ref().map(|it| it.judge(habits, needs)).unwrap_or_default();
        let needed = if self.replay().is_empty() { self.planned.len() } else { needed };
        // The program is told at once if a step without a position cannot begin.
        let mut steps = self
            .planned
            .iter()
            .take(needed)
            .chain(self.ordered.iter().filter(|it| it.0.position().is_some()));
        let missing = steps
            .find_map(|(step, it)| Some(format!("the fault '{step}' never began: {}", it.as_ref().err()?)));
        let broken = self.broken.as_ref().map(|why| format!("the simulation has {why}"));
        verdict.doubt = broken.or(verdict.doubt).or(missing);
        verdict
    }

    /// The planned steps that have begun, by their positions in the traffic.
    pub fn replay(&self) -> Vec<Step> {
        self.planned.iter().filter_map(|(_, outcome)| outcome.clone().ok()).collect()
    }

    /// The events of the servers of a judged run, and the time until which a chart should show them.
    pub fn timeline(&self) -> Option<(events::Record, Duration)> {
        Some(self.timeline.of_run(self.observed.as_ref()?))
    }
}

/// Serves a deployment until SIGINT, SIGTERM, SHUTDOWN at the control port, or the end of its time. `print` gets the
/// lines for the user, first those with the ports.
#[allow(clippy::disallowed_methods, reason = "this side is not simulated")]
pub fn serve(scenario: &Scenario, options: &Options, print: &dyn Fn(&str)) -> Result<Ended, String> {
    let (to_inside, inward) = channel();
    let end_at_eof = |to_inside: Sender<Inward>| {
        _ = std::io::copy(&mut std::io::stdin(), &mut std::io::sink());
        _ = to_inside.send(Inward::End);
    };
    serve_with(scenario, options, (to_inside.clone(), inward), &|notice| match notice {
        Notice::Line(line) => print(&line),
        Notice::Ready(_) => {
            options
                .ends_at_eof
                .then(|| to_inside.clone())
                .map(|it| std::thread::spawn(move || end_at_eof(it)));
            print("ready");
        }
        Notice::Signal => _ = to_inside.send(Inward::End),
        Notice::Enough | Notice::Healed(_) | Notice::Over => {}
    })
}

/// The caller ends the run through the channel.
#[allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "this side is not simulated")]
fn serve_with(
    scenario: &Scenario,
    options: &Options,
    (to_inside, inward): (Sender<Inward>, Receiver<Inward>),
    notify: &dyn Fn(Notice),
) -> Result<Ended, String> {
    check(scenario, options)?;
    let ((outward, from_inside), started_unix) =
        (unbounded_channel(), std::time::UNIX_EPOCH.elapsed().unwrap_or_default());
    let inside = Inside {
        scenario: Arc::new(scenario.clone()),
        options: options.clone(),
        started_unix,
        inward,
        outward,
    };
    let simulation = std::thread::spawn(move || inside.simulate());
    let served = Sockets::new(options, to_inside.clone(), notify).run(from_inside);
    served.inspect_err(|_| _ = to_inside.send(Inward::End))?;
    simulation.join().map_err(|_| "the simulation has panicked")?
}

/// Refuses what cannot be served.
#[doc(hidden)]
pub fn check(scenario: &Scenario, options: &Options) -> Result<(), String> {
    if scenario.workload != Task::Set || scenario.has_requests() || scenario.has_own_checker() {
        return Err("serve has no workload: your program is its client".into());
    }
    if scenario.has_pods() {
        return Err(
            "serve has neither the faults of operators nor --second-sentinel (use --sentinel-count)".into()
        );
    }
    if scenario.has_regions() && (options.records || options.is_like_redis) {
        return Err("--regions goes with neither --record nor --like-redis".into());
    }
    if options.has_proxy && (scenario.has_regions() || options.records) {
        return Err(format!("--topology {ONE_ADDRESS} goes with neither --regions nor --record"));
    }
    deploy::check(scenario).and_then(|()| scenario.check(0))?;
    if options
        .seat
        .is_some_and(|seat| seat >= scenario.node_count() || scenario.clients_sit == Seats::Outside)
    {
        return Err(format!(
            "--seat takes a server, 1 to {}, and no --clients-sit outside",
            scenario.node_count()
        ));
    }
    let mut steps = strikes(scenario, options).into_iter().map(Step::from).chain(options.steps.clone());
    steps.try_for_each(|step| {
        faults::check_action(&step.action, scenario).map_err(|why| format!("{step}: {why}"))
    })
}

/// The faults of the command line. `--nemesis` goes on for as long as the run, and not as a workload would.
fn strikes(scenario: &Scenario, options: &Options) -> Vec<Strike> {
    let (mut scenario, lasting) = (scenario.clone(), options.lasting.unwrap_or(NEMESIS_MAX).min(NEMESIS_MAX));
    (scenario.operations, scenario.rate) = (lasting.as_millis() as u64, 1000.0);
    scenario.strikes(options.seed)
}
