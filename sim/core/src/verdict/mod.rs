//! Judges what faults have done to a user's program. It needs no assertion in the program, and no model of any command.
//!
//! Each request that changes data gets a serial, which travels with the data to replicas and into files. A write is the child
//! of the one whose serial the data had before it, so the writes of a run form a tree. A failover or restart that loses
//! writes begins a branch:
//!
//! ```text
//! 1 ── 2 ── 3 ── 4      n1 was cut off after 2
//!       └── 5 ── 6      n2 took over. In the end its data have the serial 6, so 3 and 4 are lost
//! ```
//!
//! What the servers did is therefore known exactly. What the program meant is not: a request that is sent twice may be
//! a retry or the next step of a loop. A finding that rests on such a guess is a *suspicion*. A program's *habits* are
//! what it also does in a run without faults, and so does on purpose.
//!
//! | file | what it does |
//! |---|---|
//! | `change` | what a command has done to a key |
//! | `log`, `secrets` | all requests and replies of a run, without passwords |
//! | `lineage`, `versions` | the tree of writes; what takes its place in active-active regions |
//! | `evidence` | which writes the program could rely on, and which have survived |
//! | `holds`, `rebuilt` | when it has held its locks; which unequal requests carry the same job |
//! | `lost`, `duplicates`, `locks`, `stuck`, `conflicts` | one kind of finding each |
//! | `finding`, `tracks` | findings as text, and the traffic as a chart |
//!
//! All of it is pure, and takes time in proportion to the traffic, apart from sorting.

mod change;
mod conflicts;
mod duplicates;
mod evidence;
mod finding;
mod holds;
mod lineage;
mod locks;
mod log;
mod lost;
mod rebuilt;
mod secrets;
mod stuck;
mod tracks;
mod versions;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_scenario::Arrangement;

use crate::history::Exchange;
use crate::request::Shape;
use evidence::Evidence;
pub use finding::{Finding, Kind};
#[doc(hidden)]
pub use log::{Log, Operation};
pub use secrets::Secrets;

/// How a program has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Exit {
    /// With status 0, or because the run was over.
    Orderly,
    /// It was stopped, and was meant to run until then.
    Stopped,
    /// In another way, such as "has ended with status 1".
    Failed(String),
    /// It was stopped, since it still ran after this time.
    TimedOut(Duration),
}

/// All that was seen of a run. Times count from the start of the program.
#[derive(Debug)]
pub struct Observed {
    /// The program's requests, what they have changed, and their replies.
    #[doc(hidden)]
    pub log: Log,
    /// The kind of deployment, which decides the remedy that a finding names.
    #[doc(hidden)]
    pub topology: Arrangement,
    /// How the program has ended.
    #[doc(hidden)]
    pub exit: Exit,
    /// When the program has ended.
    #[doc(hidden)]
    pub ended: Duration,
    /// Each fault that has begun, with its time.
    #[doc(hidden)]
    pub faults: Vec<(Duration, String)>,
    /// When the first fault began that can hold up a request.
    #[doc(hidden)]
    pub disturbed_at: Option<Duration>,
    /// From then until the end of the program, the deployment could serve each request.
    #[doc(hidden)]
    pub healthy_since: Option<Duration>,
    /// The primaries of the healed deployment, each with the serial of its data. `None` if it has not healed.
    #[doc(hidden)]
    pub primaries: Option<BTreeMap<String, u64>>,
    /// Those of them that were no primaries at the start.
    #[doc(hidden)]
    pub promoted: Vec<String>,
    /// Whether one of them has had to load its data again.
    #[doc(hidden)]
    pub has_restarted: bool,
    /// Reads of all written keys from the healed deployment, if a history is wanted.
    #[doc(hidden)]
    pub last_reads: Vec<Exchange>,
    /// Why the run cannot pass.
    #[doc(hidden)]
    pub doubt: Option<String>,
}

/// What a program does on purpose. A run without faults shows it.
#[derive(Debug, Default)]
pub struct Habits {
    /// The shapes of the writes that it sends again although they have succeeded.
    #[doc(hidden)]
    pub repeated: BTreeSet<Shape>,
    /// The longest time for which it holds a lock, by the pattern of the key.
    longest_holds: BTreeMap<String, Duration>,
    /// The requests that were granted a lock, by their places in the log.
    #[doc(hidden)]
    pub grants: Vec<usize>,
}

/// The result of a run.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Verdict {
    /// Those that are certain come first.
    pub findings: Vec<Finding>,
    /// Why the run proves nothing.
    pub doubt: Option<String>,
    /// The number of requests that use data or channels.
    pub requests: usize,
    /// How many of them have got an error or no reply.
    pub errors: usize,
    /// The number of acknowledged writes.
    pub writes: usize,
    /// The faults that have begun, and the failovers.
    pub faults: String,
    /// Whether a replica has replaced a primary.
    pub has_failover: bool,
}

impl Observed {
    /// What this run shows of the program's habits. Call it on a run without faults, where nothing forces a retry.
    pub fn habits(&self) -> Habits {
        let evidence = Evidence::new(self);
        let (longest_holds, grants) = locks::habits(&evidence);
        Habits { repeated: duplicates::repeated(&evidence), longest_holds, grants }
    }

    /// Runs all checks on this run. `habits` are those of the same program in a run without faults.
    pub fn judge(&self, habits: &Habits) -> Verdict {
        let evidence = Evidence::new(self);
        let mut findings = locks::find(&evidence, habits);
        findings.extend(lost::find(&evidence));
        findings.extend(duplicates::find(&evidence, habits));
        findings.extend(conflicts::find(&evidence));
        findings.extend(stuck::find(&evidence));
        findings.sort_by_key(|finding| finding.is_suspicion);
        Verdict {
            findings,
            doubt: self.why_inconclusive(&evidence),
            requests: self.log.operations.iter().filter(|it| it.uses_data).count(),
            errors: self.log.operations.iter().filter(|it| it.uses_data && !it.has_succeeded()).count(),
            writes: evidence.acknowledged_writes(),
            faults: self.describe_faults(),
            has_failover: !self.promoted.is_empty(),
        }
    }

    /// The first reason for which this run proves nothing, even if it has no finding.
    fn why_inconclusive(&self, evidence: &Evidence<'_>) -> Option<String> {
        self.doubt
            .clone()
            .or_else(|| self.log.gap())
            .or_else(|| self.lack_of_traffic())
            .or_else(|| stuck::doubt(evidence))
    }

    /// The passwords that the run knows.
    pub fn secrets(&self) -> &Secrets {
        &self.log.secrets
    }

    /// The run as a history for other checkers, without passwords: the requests that use data or wait for replicas, and
    /// then the last reads.
    pub fn history(&self) -> Vec<Exchange> {
        let own = self
            .log
            .operations
            .iter()
            .filter(|it| it.uses_data || it.is_wait())
            .map(|it| self.log.exchange(it));
        own.chain(self.last_reads.iter().cloned()).map(|it| self.secrets().mask_exchange(it)).collect()
    }

    /// A chart of each process's requests, from the start until this time.
    #[doc(hidden)]
    pub fn tracks(&self, until: Duration) -> String {
        tracks::html(&Evidence::new(self), until)
    }

    /// Why the program has done too little to be judged. A program that never reaches a server would otherwise pass.
    fn lack_of_traffic(&self) -> Option<String> {
        let mut requests = self.log.operations.iter().filter(|it| it.uses_data).peekable();
        let why = match requests.peek().copied() {
            None if self.log.connections.is_empty() => "has not connected. Does it read REDIS_URL?".into(),
            None => "has connected, but has sent no command that uses data".into(),
            // After a fault, all requests may fail for a good reason.
            Some(_) if !self.faults.is_empty() || requests.any(Operation::has_succeeded) => {
                return None;
            }
            Some(first) => format!("has had no request that succeeded. The first: {}", self.log.line(first)),
        };
        Some(format!("the program {why}"))
    }

    /// The first faults with their times, and the failovers, as one line without passwords.
    fn describe_faults(&self) -> String {
        const SHOWN_MAX: usize = 8;
        let faults = self
            .faults
            .iter()
            .take(SHOWN_MAX)
            .map(|(at, text)| format!("at {:.3} s {text}", at.as_secs_f64()));
        let more = (self.faults.len() > SHOWN_MAX).then(|| format!("{} more", self.faults.len() - SHOWN_MAX));
        let failovers = self.promoted.iter().map(|node| format!("{node} took over"));
        let all = Vec::from_iter(faults.chain(more).chain(failovers));
        if all.is_empty() { "none".into() } else { self.secrets().mask_text(&all.join("; ")) }
    }
}
