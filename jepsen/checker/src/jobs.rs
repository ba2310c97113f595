//! Judges a queue of jobs: which were lost, and which were done more than once.
//!
//! A job is *accepted* when its producer relies on the queue having it. It is *lost* if no worker has done it and
//! it is not in the queue at the end. That breaks a promise unless a fault can have lost a write. A job may be done
//! once for each time that it was put into the queue: by its producer, or again because a worker seemed to have failed.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

/// The most jobs that a text names.
const NAMED_MAX: usize = 5;

/// Something that a client did with a job. Jobs are known by their numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A request that puts the job into the queue was executed, or may have been.
    Queued(u64),
    /// A request that puts overdue jobs back has an unknown outcome. It may have queued any job.
    QueuedUnknown,
    /// The job's producer relies on the queue having it.
    Accepted(u64),
    /// A worker has done the job, at this time.
    Done(u64, Duration),
}

/// What became of the jobs of a run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// Number of accepted jobs.
    pub accepted: usize,
    /// Number of jobs that were done at least once, accepted or not.
    pub done: usize,
    /// Number of jobs that were not done, and are still in the queue.
    pub waiting: usize,
    /// The accepted jobs that were not done and are gone.
    pub lost: Vec<u64>,
    /// The jobs that were done more than once.
    pub repeated: Vec<u64>,
    /// What no fault explains.
    pub broken: Vec<String>,
}

#[derive(Default)]
struct Job {
    queued: usize,
    is_accepted: bool,
    is_left: bool,
    done: Vec<Duration>,
}

/// Judges the events of a run. `left` are the jobs that the healed deployment has, taken by a worker or not.
/// `lossy_from` is the beginning of the first fault that can lose a write.
pub fn check(events: &[Event], left: &BTreeSet<u64>, lossy_from: Option<Duration>) -> Report {
    let unknown = events.iter().filter(|event| **event == Event::QueuedUnknown).count();
    let mut report = Report::default();
    for (number, job) in jobs_of(events, left) {
        report.count(number, &job);
        report.broken.extend(job.unexplained(unknown, lossy_from).map(|what| format!("job {number} {what}")));
    }
    report
}

fn jobs_of(events: &[Event], left: &BTreeSet<u64>) -> BTreeMap<u64, Job> {
    let mut jobs: BTreeMap<u64, Job> = BTreeMap::new();
    for event in events {
        match *event {
            Event::Queued(job) => jobs.entry(job).or_default().queued += 1,
            Event::Accepted(job) => jobs.entry(job).or_default().is_accepted = true,
            Event::Done(job, at) => jobs.entry(job).or_default().done.push(at),
            Event::QueuedUnknown => {}
        }
    }
    left.iter().for_each(|job| jobs.entry(*job).or_default().is_left = true);
    jobs
}

impl Job {
    fn is_lost(&self) -> bool {
        self.is_accepted && self.done.is_empty() && !self.is_left
    }

    fn unexplained(&self, unknown: usize, lossy_from: Option<Duration>) -> Option<String> {
        let done = self.done.iter().filter(|at| lossy_from.is_none_or(|lossy| **at < lossy)).count();
        if self.queued == 0 {
            Some("came out of the queue, and was never put in".into())
        } else if self.is_lost() && lossy_from.is_none() {
            Some("is lost, without any fault that can lose a write".into())
        } else if done > self.queued + unknown {
            Some(format!(
                "was done {done} times, more often than it was queued, before any fault that can lose a write"
            ))
        } else {
            None
        }
    }
}

impl Report {
    fn count(&mut self, number: u64, job: &Job) {
        self.accepted += usize::from(job.is_accepted);
        self.done += usize::from(!job.done.is_empty());
        self.waiting += usize::from(job.done.is_empty() && job.is_left);
        self.lost.extend(job.is_lost().then_some(number));
        self.repeated.extend((job.done.len() > 1).then_some(number));
    }
}

/// The number of the jobs, what happened to them, and the first of them: `7 lost (3, 4, 5, 8, 9, ...)`.
fn named(jobs: &[u64], what: &str) -> String {
    if jobs.is_empty() {
        return format!("none {what}");
    }
    let first = jobs.iter().take(NAMED_MAX).map(u64::to_string);
    let names: Vec<String> = first.chain((jobs.len() > NAMED_MAX).then(|| "...".into())).collect();
    format!("{} {what} ({})", jobs.len(), names.join(", "))
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (lost, repeated) = (named(&self.lost, "lost"), named(&self.repeated, "done twice"));
        write!(
            f,
            "{} accepted, {} done, {} still queued; {lost}; {repeated}",
            self.accepted, self.done, self.waiting
        )
    }
}
