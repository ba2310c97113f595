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
//! | `log`, `connection`, `operation`, `secrets` | all requests and replies of a run, without passwords |
//! | `proxied` | which request a command belongs to, behind a proxy |
//! | `lineage`, `versions` | the tree of writes; what takes its place in active-active regions |
//! | `evidence` | which writes the program could rely on, and which have survived |
//! | `holds`, `rebuilt` | when it has held its locks; which unequal requests carry the same job |
//! | `work`, `subscriptions`, `service` | its kinds of work, and when each was served |
//! | `routine`, `outages`, `recovery` | which work goes on without faults; when none could; which has come back |
//! | `lost`, `duplicates`, `locks`, `conflicts`, `stuck`, `databases`, `exit` | the findings |
//! | `needs`, `remedies` | which findings the user accepts; what prevents a loss |
//! | `finding`, `tracks` | findings as text, and the traffic as a chart |
//!
//! All of it is pure, and takes time in proportion to the traffic, apart from sorting.

mod change;
mod conflicts;
mod connection;
mod databases;
mod duplicates;
mod evidence;
mod exit;
mod finding;
mod holds;
mod lineage;
mod locks;
mod log;
mod lost;
mod needs;
mod operation;
mod outages;
mod proxied;
mod rebuilt;
mod recovery;
mod remedies;
mod routine;
mod secrets;
mod service;
mod stuck;
mod subscriptions;
mod tracks;
mod versions;
mod work;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use seawall_scenario::Arrangement;

use crate::history::Exchange;
use crate::request::Shape;
pub use connection::Connection;
use evidence::Evidence;
pub use finding::{Finding, Kind};
pub use log::Log;
pub use needs::Needs;
pub use operation::Operation;
pub use outages::{Outages, Struck};
pub use recovery::{Moment, Recovery};
use routine::Routine;
pub use secrets::Secrets;
pub use work::Begun;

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
    pub log: Log,
    /// The kind of deployment, which decides the remedy that a finding names.
    pub topology: Arrangement,
    /// How the program has ended.
    pub exit: Exit,
    /// When the program has ended.
    pub ended: Duration,
    /// How the user's own check has ended, if it has run.
    pub check: Option<Exit>,
    /// The faults that have begun, in their order.
    pub faults: Vec<Struck>,
    /// When the deployment could not serve.
    pub outages: Outages,
    /// Which work had come back when the program ended, or got the signal to end.
    pub recovery: Recovery,
    /// The longest time for which the simulation was behind the real clock.
    pub lag: Duration,
    /// The primaries of the healed deployment, each with the serial of its data. `None` if it has not healed.
    pub primaries: Option<BTreeMap<String, u64>>,
    /// Those of them that were no primaries at the start.
    pub promoted: Vec<String>,
    /// Whether one of them has had to load its data again.
    pub has_restarted: bool,
    /// Reads of all written keys from the healed deployment, if a history is wanted.
    pub last_reads: Vec<Exchange>,
    /// Why the run cannot pass.
    pub doubt: Option<String>,
}

/// What a program does on purpose. A run without faults shows it.
#[derive(Clone, Debug, Default)]
pub struct Habits {
    /// The shapes of the writes that it sends again although they have succeeded.
    pub repeated: BTreeSet<Shape>,
    /// The longest time for which it holds a lock, by the pattern of the key.
    longest_holds: BTreeMap<String, Duration>,
    /// The requests that were granted a lock, by their places in the log.
    pub grants: Vec<usize>,
    /// The shapes of the writes that it confirms by WAIT.
    confirmed: BTreeSet<Shape>,
    /// Whether it runs until it is stopped.
    is_endless: bool,
    /// `None` if there was no run without faults.
    routine: Option<Routine>,
}

impl Habits {
    /// Whether a program that never ends may have steady work which only a longer run would show.
    pub fn need_longer_run(&self) -> bool {
        self.is_endless && self.routine.as_ref().is_some_and(Routine::has_slow_work)
    }

    /// The kinds of work that a program which never ends has done too rarely to miss them. They may have passwords.
    pub fn rare_work(&self) -> BTreeSet<String> {
        let rare = self.routine.iter().filter(|_| self.is_endless).flat_map(Routine::single_work);
        rare.map(|work| format!("{} {}", work.shape.name, work.shape.key.as_deref().unwrap_or_default()))
            .collect()
    }

    /// Which work of a run has come back at this moment.
    pub fn recovery(&self, moment: &Moment<'_>) -> Recovery {
        Recovery::of(moment, self.routine.as_ref())
    }
}

/// How long a program has taken to come back, beyond the time in which the deployment could not serve.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
#[non_exhaustive]
pub enum Comeback {
    /// None of its work was interrupted.
    #[default]
    Needless,
    /// None was interrupted yet, but it has ended while a server was still in trouble.
    Untried,
    /// The longest time for any of its work.
    After(Duration),
    /// It has ended while some work was interrupted.
    Unknown,
    /// Some work has certainly not come back.
    Never,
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
    /// How many of them have got an error or no reply, and the connections that have failed.
    pub errors: usize,
    /// The number of acknowledged writes.
    pub writes: usize,
    /// The faults that have begun, and the failovers.
    pub faults: String,
    /// Whether a replica has replaced a primary.
    pub has_failover: bool,
    /// The time of its recovery.
    pub comeback: Comeback,
    /// The whole time for which any of its work was interrupted.
    pub without_service: Duration,
    /// Whether a finding assumes that some work would have gone on for longer than the run without faults has lasted.
    pub relies_on_routine: bool,
}

impl Observed {
    /// What this run shows of the program's habits. Call it on a run without faults, where nothing forces a retry.
    pub fn habits(&self) -> Habits {
        let evidence = Evidence::new(self);
        let (longest_holds, grants) = locks::habits(&evidence);
        let (repeated, confirmed) = (duplicates::repeated(&evidence), lost::confirmed_shapes(&evidence));
        Habits {
            repeated,
            longest_holds,
            grants,
            confirmed,
            is_endless: self.exit == Exit::Stopped,
            routine: Some(Routine::of(&self.log, self.recovery.end)),
        }
    }

    /// Runs all checks on this run. `habits` are those of the same program in a run without faults.
    pub fn judge(&self, habits: &Habits, needs: &Needs) -> Verdict {
        let evidence = Evidence::new(self);
        let ([stuck, suspected], too_early) =
            (stuck::find(&evidence, habits), stuck::doubt(&evidence, habits));
        let too_early = too_early.filter(|_| stuck.is_none());
        let comeback = self.comeback(
            stuck.is_some(),
            suspected.is_some() || too_early.is_some() || habits.is_endless && self.exit == Exit::Orderly,
        );
        let mut findings = locks::find(&evidence, habits);
        findings.extend(lost::find(&evidence, habits, needs));
        findings.extend(duplicates::find(&evidence, habits, needs));
        findings.extend(conflicts::find(&evidence, needs));
        findings.extend(self.findings_of_progress(&evidence, habits, [stuck, suspected]));
        findings.extend(needs.recovery_max.and_then(|limit| stuck::find_slow(&evidence, limit)));
        findings.sort_by_key(|finding| (finding.is_accepted, finding.is_suspicion));
        let requests = || self.log.operations.iter().filter(|it| it.uses_data);
        Verdict {
            findings,
            doubt: self
                .doubt
                .clone()
                .or_else(|| self.log.gap())
                .or_else(|| self.lack_of_traffic(habits))
                .or(too_early),
            requests: requests().count(),
            errors: requests().filter(|it| !it.has_succeeded()).count() + self.log.refusals.count,
            writes: evidence.acknowledged_writes(),
            faults: self.describe_faults(),
            has_failover: !self.promoted.is_empty(),
            comeback,
            without_service: self.recovery.without_service.iter().map(|it| it.end - it.start).sum(),
            relies_on_routine: self.exit == Exit::Stopped && stuck::relies_on_routine(&evidence, habits),
        }
    }

    /// The findings about work that has stopped, and about how the program has ended. One often explains another.
    fn findings_of_progress(
        &self,
        evidence: &Evidence<'_>,
        habits: &Habits,
        [stuck, suspected]: [Option<Finding>; 2],
    ) -> Vec<Finding> {
        let stray = databases::find(evidence, habits);
        let is_stray = stray.as_ref().is_some_and(|it| !it.is_suspicion);
        let exit = exit::find(evidence, habits).filter(|it| it.kind != Kind::Stuck || stuck.is_none());
        let suspected = suspected.filter(|_| !matches!(self.exit, Exit::Failed(_)) && !is_stray);
        let all = [stray, stuck.filter(|_| !is_stray), exit, suspected, exit::find_failed_check(evidence)];
        all.into_iter().flatten().collect()
    }

    fn comeback(&self, is_stuck: bool, is_in_doubt: bool) -> Comeback {
        let is_in_force = |it: &Struck| it.disturbs && it.until.is_none_or(|until| until > self.recovery.end);
        match &self.recovery.slowest {
            _ if is_stuck => Comeback::Never,
            _ if is_in_doubt
                || self.exit != Exit::Orderly && self.exit != Exit::Stopped && !self.faults.is_empty() =>
            {
                Comeback::Unknown
            }
            Some(slowest) => Comeback::After(slowest.took),
            None if self.exit == Exit::Orderly
                && self.log.operations.iter().all(|it| it.answer.is_some())
                && self.faults.iter().any(is_in_force)
                && !self.outages.has_any_ended() =>
            {
                Comeback::Untried
            }
            None => Comeback::Needless,
        }
    }

    /// When the first fault began that can hold up a request.
    fn disturbed_at(&self) -> Option<Duration> {
        self.faults.iter().find(|it| it.disturbs).map(|it| it.from)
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
    pub fn tracks(&self, until: Duration) -> String {
        tracks::html(&Evidence::new(self), until)
    }

    /// Why the program has done too little to be judged. A program that never reaches a server would otherwise pass.
    fn lack_of_traffic(&self, habits: &Habits) -> Option<String> {
        let mut requests = self.log.operations.iter().filter(|it| it.uses_data).peekable();
        let why = match requests.peek().copied() {
            None if habits.routine.is_some() => {
                "has not begun its work in time, as it did in the first run. The machine may be too busy"
                    .into()
            }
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
            .map(|it| format!("at {:.3} s {}", it.from.as_secs_f64(), it.text));
        let more = (self.faults.len() > SHOWN_MAX).then(|| format!("{} more", self.faults.len() - SHOWN_MAX));
        let failovers = self.promoted.iter().map(|node| format!("{node} took over"));
        let all = Vec::from_iter(faults.chain(more).chain(failovers));
        if all.is_empty() { "none".into() } else { self.secrets().mask_text(&all.join("; ")) }
    }
}
