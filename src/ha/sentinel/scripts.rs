//! Scripts that are run for events: a queue, a limit on how many run, and retries.

use std::collections::VecDeque;
use std::time::Duration;

use seawall_base::process::Ended;
use seawall_base::time::Monotonic;

use super::periods::Periods;

/// How many scripts run at the same time.
const RUNNING_MAX: usize = 16;
/// How many scripts are kept. Beyond that the oldest one that waits is dropped.
const QUEUE_MAX: usize = 256;
/// How often a script is tried.
const ATTEMPTS_MAX: u32 = 10;

/// The end of a script that could not be started. It is not tried again.
pub const CANNOT_RUN: Ended = Ended::Status(2);

/// A script to run, with its arguments.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Script {
    /// A number that identifies this call.
    pub number: u64,
    /// The path of the script, and its arguments.
    pub words: Vec<String>,
}

/// A script that waits or runs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Job {
    /// What to run.
    pub script: Script,
    /// How often it has been started.
    pub attempts: u32,
    /// Its process, while it runs.
    pub process: Option<u32>,
    /// When it was started, while it runs.
    pub started: Option<Monotonic>,
    /// When it may start again, after a failure.
    pub not_before: Option<Monotonic>,
    is_killed: bool,
}

/// What the caller has to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Action {
    /// Start this script.
    Run(Script),
    /// Kill the script with this number.
    Kill(u64),
}

/// Scripts that wait or run.
#[derive(Debug, Default)]
pub struct Scripts {
    jobs: VecDeque<Job>,
    last: u64,
}

impl Scripts {
    /// Adds a script to the queue.
    pub(super) fn add(&mut self, words: Vec<String>) {
        self.last += 1;
        let script = Script { number: self.last, words };
        let job =
            Job { script, attempts: 0, process: None, started: None, not_before: None, is_killed: false };
        self.jobs.push_back(job);
        if self.jobs.len() > QUEUE_MAX
            && let Some(oldest) = self.jobs.iter().position(|job| job.started.is_none())
        {
            self.jobs.remove(oldest);
        }
    }

    /// All scripts that wait or run, in the order in which they were added.
    pub fn jobs(&self) -> impl Iterator<Item = &Job> {
        self.jobs.iter()
    }

    /// The path of the script with this number.
    pub(super) fn path(&self, number: u64) -> String {
        self.job(number).and_then(|job| job.script.words.first().cloned()).unwrap_or_default()
    }

    /// The process ID of the script with this number; 0 unless it runs.
    pub(super) fn process(&self, number: u64) -> u32 {
        self.job(number).and_then(|job| job.process).unwrap_or(0)
    }

    fn job(&self, number: u64) -> Option<&Job> {
        self.jobs.iter().find(|job| job.script.number == number)
    }

    /// The number of scripts that run.
    pub fn running(&self) -> usize {
        self.jobs.iter().filter(|job| job.started.is_some()).count()
    }

    /// Starts scripts that wait, and ends those that take too long.
    pub(super) fn tick(&mut self, periods: &Periods, now: Monotonic) -> Vec<Action> {
        let mut actions = Vec::new();
        let mut running = self.running();
        for job in &mut self.jobs {
            match job.started {
                Some(started) if !job.is_killed && now - started > periods.script_max_runtime => {
                    job.is_killed = true;
                    actions.push(Action::Kill(job.script.number));
                }
                None if running < RUNNING_MAX && job.not_before.is_none_or(|at| at <= now) => {
                    job.started = Some(now);
                    job.attempts += 1;
                    job.is_killed = false;
                    running += 1;
                    actions.push(Action::Run(job.script.clone()));
                }
                _ => {}
            }
        }
        actions
    }

    /// A script has been started as this process.
    pub(super) fn started(&mut self, number: u64, process: u32) {
        if let Some(job) = self.jobs.iter_mut().find(|job| job.script.number == number) {
            job.process = Some(process);
        }
    }

    /// A script has ended. It runs again later if it asks for that with status 1, or was ended by a signal.
    /// Returns whether it failed for good.
    pub(super) fn ended(&mut self, number: u64, how: Ended, retry_delay: Duration, now: Monotonic) -> bool {
        let Some(place) = self.jobs.iter().position(|job| job.script.number == number) else { return false };
        let wants_retry = matches!(how, Ended::Status(1) | Ended::Signal(_));
        let job = &mut self.jobs[place];
        if wants_retry && job.attempts < ATTEMPTS_MAX {
            job.process = None;
            job.started = None;
            job.not_before = Some(now + retry_delay * 2u32.pow(job.attempts - 1));
            return false;
        }
        self.jobs.remove(place);
        how != Ended::Status(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_script_that_asks_for_it_runs_again_later_and_one_that_hangs_is_killed() {
        let at = |seconds: u64| Monotonic(seconds * 1_000_000_000);
        let periods = Periods::default();
        let delay = Duration::from_secs(30);
        let mut scripts = Scripts::default();
        scripts.add(vec!["/bin/notify".into()]);
        let run = |scripts: &mut Scripts, now| scripts.tick(&periods, at(now)).len();
        assert_eq!([run(&mut scripts, 0), run(&mut scripts, 1)], [1, 0]);
        assert!(!scripts.ended(1, Ended::Status(1), delay, at(1)));
        assert_eq!([run(&mut scripts, 30), run(&mut scripts, 31)], [0, 1]);
        assert_eq!(scripts.tick(&periods, at(92)), [Action::Kill(1)]);
        assert_eq!(scripts.tick(&periods, at(93)), []);
        assert!(!scripts.ended(1, Ended::Signal(9), delay, at(92)));
        assert_eq!([run(&mut scripts, 151), run(&mut scripts, 152)], [0, 1]);
        assert!(scripts.ended(1, Ended::Status(2), delay, at(152)));
        assert_eq!(scripts.jobs().count(), 0);
    }
}
