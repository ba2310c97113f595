//! Runs a user's program against a served deployment.
//!
//! | file | what it does |
//! |---|---|
//! | `supervisor` | the parent of the program, which leaves none of its processes behind |
//! | `child` | starts the supervisor, and keeps the end of what the program prints |
//! | `baseline`, `plan` | what the program did without faults; the standard faults, aimed at that |
//! | `check` | the user's own check, and the folder that it shares with the program |
//! | `shrink` | makes a schedule smaller |
//!
//! What must hold: a run returns in bounded time and memory, whatever the program does to the simulation.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "this side is not simulated")]

mod baseline;
mod check;
mod child;
mod plan;
mod shrink;
mod supervisor;

use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use seawall_scenario::Scenario;

use super::environment::Variables;
use super::messages::{Inward, Notice};
use super::step::Action;
use super::{Ended, Options, Step, serve_with};
use crate::verdict::Exit;
pub use baseline::Baseline;
pub use check::{Check, remove_folders};
use child::Child;
pub use plan::{Plan, long_time, why_spared};
pub use shrink::shrink;
pub use supervisor::{SUPERVISE, supervise};

const PERIOD: Duration = Duration::from_millis(5);
/// The real time for healing and reading, after the program has ended.
const ENDING_MAX: Duration = Duration::from_secs(120);
/// The real time for the user's check.
const CHECK_MAX: Duration = Duration::from_secs(120);
/// For each run that is under way.
const MEMORY_GIB_MAX: u64 = 3;

/// A program, and the bounds of its run.
#[derive(Debug)]
pub struct Program {
    /// Its name and arguments.
    pub words: Vec<String>,
    /// The value of SEAWALL_CASE.
    pub case: String,
    /// It is stopped after this time.
    pub time_max: Duration,
    /// What runs against the healed deployment.
    pub check: Option<Check>,
    /// Whether what it prints is passed on to stderr.
    pub shows_output: bool,
    /// The number of runs that share this process's memory.
    pub jobs: u64,
}

/// What is left of a run of a program.
#[derive(Debug, Default)]
pub struct Ran {
    /// What the deployment has seen.
    pub ended: Ended,
    /// The last lines that the program has printed. They may have passwords.
    pub output: String,
    /// Those of the user's check.
    pub check_output: String,
    /// The real time for which it has run.
    pub took: Duration,
    /// The number of its processes that had outlived it.
    pub leftovers: usize,
    /// The simulation's thread could not be ended, so this process should exit soon.
    pub is_abandoned: bool,
}

impl Program {
    /// `on_progress` is called often with the time for which it has run. An error is a mistake of the user's.
    pub fn run(
        &self,
        scenario: &Scenario,
        options: &Options,
        on_progress: &dyn Fn(Duration),
    ) -> Result<Ran, String> {
        let ((to_inside, inward), (notify, notices)) = (channel(), channel());
        let (scenario, mut options, ends) = (scenario.clone(), options.clone(), (to_inside.clone(), inward));
        options.has_check = self.check.is_some();
        let run = Run { program: self, to_inside, notices, is_endless: options.endless.is_some() };
        let served =
            std::thread::spawn(move || serve_with(&scenario, &options, ends, &|it| _ = notify.send(it)));
        let watched = run.watch_program(on_progress);
        _ = run.to_inside.send(Inward::End);
        let ((exit, mut ran), mut check) = (watched?, None);
        match run.await_end(&mut check) {
            Ok(()) => ran.ended = served.join().map_err(|_| "the simulation has panicked")??,
            Err(why) => (ran.ended.broken, ran.is_abandoned) = (Some(why), true),
        }
        let (check, of_check) = check.transpose()?.unzip();
        if let Some(observed) = &mut ran.ended.observed {
            (observed.exit, observed.check) = (exit, check);
        }
        Ok(Ran { check_output: of_check.map(|it| it.output).unwrap_or_default(), ..ran })
    }

    /// A few short commands, such as SETRANGE, can make all servers allocate gigabytes.
    fn check_memory(&self) -> Result<(), String> {
        let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
        let peak_kib = status
            .lines()
            .find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next()?.parse().ok());
        match peak_kib > Some((MEMORY_GIB_MAX * self.jobs) << 20) {
            true => Err(format!(
                "exceeded its bound of {MEMORY_GIB_MAX} GiB of memory: the program stores too much"
            )),
            false => Ok(()),
        }
    }
}

/// How a process has ended, and what is left of it.
type Watched = Result<(Exit, Ran), String>;

/// A run that is under way, seen from the thread that watches its processes.
struct Run<'a> {
    program: &'a Program,
    to_inside: Sender<Inward>,
    notices: Receiver<Notice>,
    is_endless: bool,
}

impl Run<'_> {
    /// Starts the program when the deployment is ready, and returns when none of its processes is left.
    fn watch_program(&self, on_progress: &dyn Fn(Duration)) -> Watched {
        let ready = self
            .notices
            .iter()
            .find_map(|notice| if let Notice::Ready(it) = notice { Some(it) } else { None });
        let Some(variables) = ready else { return Ok((Exit::Orderly, Ran::default())) };
        let child = Child::start(&self.program.words, self.program, &variables)?;
        self.watch(child, self.program.time_max, self.is_endless, on_progress)
    }

    fn watch(
        &self,
        mut child: Child,
        time_max: Duration,
        is_endless: bool,
        on_progress: &dyn Fn(Duration),
    ) -> Watched {
        let (began, mut took, mut stop) = (Instant::now(), Duration::ZERO, None);
        while stop.is_none() && !child.has_ended() {
            took = began.elapsed();
            on_progress(took);
            stop = match self.notices.recv_timeout(PERIOD) {
                Ok(Notice::Enough) if is_endless => Some(Exit::Stopped),
                Ok(Notice::Over) | Err(RecvTimeoutError::Disconnected) => Some(Exit::Orderly),
                _ if self.program.check_memory().is_err() => Some(Exit::Orderly),
                _ => (took >= time_max).then_some(if is_endless {
                    Exit::Stopped
                } else {
                    Exit::TimedOut(time_max)
                }),
            };
        }
        stop.iter().for_each(|_| _ = self.to_inside.send(Inward::Stopping));
        let (report, output) = child.finish()?;
        let ran = Ran { output, took, leftovers: report.leftovers, ..Ran::default() };
        Ok((report.exit.or(stop).unwrap_or(Exit::Orderly), ran))
    }

    /// Waits until the simulation has ended, and runs the user's check when the deployment is healed.
    fn await_end(&self, check: &mut Option<Watched>) -> Result<(), String> {
        let mut deadline = Instant::now() + ENDING_MAX;
        while Instant::now() < deadline {
            match self.notices.recv_timeout(PERIOD) {
                Err(RecvTimeoutError::Disconnected) => return Ok(()),
                Ok(Notice::Healed(variables)) => {
                    *check = self.program.check.as_ref().map(|it| self.watch_check(it, &variables));
                    _ = self.to_inside.send(Inward::End);
                    deadline = Instant::now() + ENDING_MAX;
                }
                _ => self.program.check_memory()?,
            }
        }
        Err(format!("not caught up with the program's requests within {} s", ENDING_MAX.as_secs()))
    }

    fn watch_check(&self, check: &Check, variables: &Variables) -> Watched {
        self.watch(Child::start(&check.words, self.program, variables)?, CHECK_MAX, false, &|_| ())
    }
}

/// The real time for which these steps may hold a program up. `requests` is the number that it sends without them.
pub fn delay_by(steps: &[Step], requests: u32) -> Duration {
    let times = |step: &Step| match (&step.action, step.position()) {
        (Action::Request(_), Some(it)) => {
            (it.counts.end() - it.counts.start()).min(requests.into()) as u32 + 1
        }
        _ => 1,
    };
    steps.iter().map(|step| step.lasting.unwrap_or_default() * times(step)).sum()
}
