//! Runs a user's program against a served deployment.
//!
//! | file | what it does |
//! |---|---|
//! | `supervisor` | the parent of the program, which leaves none of its processes behind |
//! | `child` | starts the supervisor, and keeps the end of what the program prints |
//! | `cases` | the standard faults, aimed at what the program did without any |
//! | `shrink` | makes a schedule smaller |
//!
//! What must hold: a run returns in bounded time and memory, whatever the program does to the simulation.

#![allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "this side is not simulated")]

mod cases;
mod child;
mod shrink;
mod supervisor;

use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use seawall_scenario::Scenario;

use super::messages::{Inward, Notice};
use super::step::Action;
use super::{Ended, Options, Step, serve_with};
use crate::verdict::Exit;
pub use cases::{Baseline, Case, Plan};
use child::Child;
pub use shrink::shrink;
pub use supervisor::{SUPERVISE, supervise};

const PERIOD: Duration = Duration::from_millis(5);
/// The real time for healing and reading, after the program has ended.
const ENDING_MAX: Duration = Duration::from_secs(120);
/// For each run that is under way.
const MEMORY_GIB_MAX: u64 = 3;

/// A program, and the bounds of its run.
#[derive(Clone, Debug)]
pub struct Program {
    /// Its name and arguments.
    pub words: Vec<String>,
    /// The value of SEAWALL_CASE.
    pub case: String,
    /// It is stopped after this time.
    pub time_max: Duration,
    /// Whether it is meant to run until it is stopped.
    pub is_endless: bool,
    /// Whether what it prints is passed on to stderr.
    pub shows_output: bool,
    /// The number of runs that share this process's memory.
    pub jobs: u64,
}

/// What is left of a run of a program.
#[derive(Debug)]
pub struct Ran {
    /// What the deployment has seen.
    pub ended: Ended,
    /// The last lines that the program has printed. They may have passwords.
    pub output: String,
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
        let (scenario, options, ends) = (scenario.clone(), options.clone(), (to_inside.clone(), inward));
        let served =
            std::thread::spawn(move || serve_with(&scenario, &options, ends, &|it| _ = notify.send(it)));
        let watched = self.watch(&notices, on_progress);
        _ = to_inside.send(Inward::End);
        let (exit, mut ran) = watched?;
        match self.await_end(&notices) {
            Ok(()) => ran.ended = served.join().map_err(|_| "the simulation has panicked")??,
            Err(why) => (ran.ended.broken, ran.is_abandoned) = (Some(why), true),
        }
        ran.ended.observed.iter_mut().for_each(|observed| observed.exit = exit.clone());
        Ok(ran)
    }

    /// Starts the program when the deployment is ready, and returns when none of its processes is left.
    fn watch(
        &self,
        notices: &Receiver<Notice>,
        on_progress: &dyn Fn(Duration),
    ) -> Result<(Exit, Ran), String> {
        let mut ran = Ran {
            ended: Ended::default(),
            output: String::new(),
            took: Duration::ZERO,
            leftovers: 0,
            is_abandoned: false,
        };
        let ready =
            notices.iter().find_map(|notice| if let Notice::Ready(it) = notice { Some(it) } else { None });
        let Some(variables) = ready else { return Ok((Exit::Orderly, ran)) };
        let (mut child, began) = (Child::start(self, &variables)?, Instant::now());
        while !child.has_ended()
            && ran.took < self.time_max
            && is_served(notices)
            && self.check_memory().is_ok()
        {
            ran.took = began.elapsed();
            on_progress(ran.took);
        }
        let report;
        (report, ran.output) = child.finish()?;
        let stop = if self.is_endless { Exit::Stopped } else { Exit::TimedOut(self.time_max) };
        let timeout = (ran.took >= self.time_max).then_some(stop);
        Ok((report.exit.or(timeout).unwrap_or(Exit::Orderly), Ran { leftovers: report.leftovers, ..ran }))
    }

    fn await_end(&self, notices: &Receiver<Notice>) -> Result<(), String> {
        let began = Instant::now();
        while !matches!(notices.recv_timeout(PERIOD), Err(RecvTimeoutError::Disconnected)) {
            self.check_memory()?;
            if began.elapsed() > ENDING_MAX {
                return Err(format!(
                    "not caught up with the program's requests within {} s",
                    ENDING_MAX.as_secs()
                ));
            }
        }
        Ok(())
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

/// Waits for a moment.
fn is_served(notices: &Receiver<Notice>) -> bool {
    !matches!(notices.recv_timeout(PERIOD), Ok(Notice::Over) | Err(RecvTimeoutError::Disconnected))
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
