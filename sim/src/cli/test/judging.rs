//! The options that decide whether a run of a program passes, and which files tell of it.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use seawall_report::files::Files;
use seawall_report::page::Ending;
use seawall_sim::history;
use seawall_sim::serve::{Ended, Options};
use seawall_sim::verdict::{Finding, Kind, Needs, Verdict};

use super::judged::Judged;
use super::page::charts;
use crate::cli::limits::{Limits, limit};
use crate::cli::served::seconds;

#[derive(Debug, Args)]
pub struct Judging {
    /// Writes to these keys may be lost, as those of a cache: 'cache:*'. Can be repeated
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    may_lose: Vec<String>,
    /// Writes to these keys may run twice, as if their consumer is idempotent. Can be repeated
    #[arg(long, value_name = "PATTERN", value_parser = pattern)]
    may_repeat: Vec<String>,
    /// Fail a run in which some work takes longer to come back, once the servers work again. Default: no limit, but a
    /// program with --for is given 20
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    pub(super) max_recovery: Option<Duration>,
    #[command(flatten)]
    limits: Limits,
    /// Fail a run in which more processes never come back, or hang [default: 0]
    #[arg(long, value_name = "N|any", value_parser = limit)]
    max_stuck: Option<u64>,
    /// With 1, the program may end with an error under a fault [default: 0]
    #[arg(long, value_name = "N|any", value_parser = limit)]
    max_failed: Option<u64>,
    /// Fail a run with more suspicions [default: any]
    #[arg(long, value_name = "N|any", value_parser = limit)]
    max_suspicions: Option<u64>,
    #[command(flatten)]
    pub(super) files: Files,
    /// Write the history of each run into this directory, as EDN and as JSON lines
    #[arg(long, value_name = "DIR")]
    history: Option<PathBuf>,
}

/// A line of a file keeps the quotes that a shell would remove.
fn pattern(text: &str) -> Result<String, String> {
    let unquoted = ['\'', '"'].into_iter().find_map(|quote| text.strip_prefix(quote)?.strip_suffix(quote));
    match unquoted.unwrap_or(text) {
        "" => Err("it takes a pattern of keys, such as 'cache:*'".into()),
        several if several.contains(" --may-") => Err("a file has one option in each line".into()),
        commented if commented.contains(" #") => {
            Err("a comment needs a line of its own. In a pattern, write ? for a space".into())
        }
        pattern => Ok(pattern.into()),
    }
}

impl Judging {
    pub fn needs(&self) -> Needs {
        Needs {
            may_lose: self.may_lose.clone(),
            may_repeat: self.may_repeat.clone(),
            recovery_max: self.max_recovery,
        }
    }

    pub fn is_given(&self) -> bool {
        let has_limit =
            Kind::ALL.iter().any(|kind| self.limit(*kind).is_some()) || self.max_suspicions.is_some();
        let has_needs =
            !self.may_lose.is_empty() || !self.may_repeat.is_empty() || self.max_recovery.is_some();
        has_limit || has_needs || self.files.wants_any() || self.history.is_some()
    }

    /// Refuses wrong paths, and lets runs keep what the files need.
    pub fn prepare(&self, options: &mut Options) -> Result<(), String> {
        (options.has_timeline, options.reads_in_the_end) = (self.files.wants_page(), self.history.is_some());
        let create = |path: &PathBuf| {
            std::fs::create_dir_all(path).map_err(|e| format!("--history {}: {e}", path.display()))
        };
        self.history.iter().try_for_each(create).and_then(|()| self.files.prepare())
    }

    fn limit(&self, kind: Kind) -> Option<u64> {
        match kind {
            Kind::Lost => self.limits.max_lost,
            Kind::Duplicate => self.limits.max_duplicates,
            Kind::SecondHolder => self.limits.max_second_holders,
            Kind::Stuck => self.max_stuck,
            Kind::Failed => self.max_failed,
            _ => None,
        }
    }

    /// Whether this finding exceeds its limit, together with those of the run that share it.
    pub(super) fn fails(&self, finding: &Finding, verdict: &Verdict) -> bool {
        let class = |it: &Finding| (!it.is_suspicion).then_some(it.kind);
        let limit = class(finding)
            .map_or(self.max_suspicions.unwrap_or(u64::MAX), |kind| self.limit(kind).unwrap_or(0));
        let alike = verdict.findings.iter().filter(|it| !it.is_accepted && class(it) == class(finding));
        !finding.is_accepted && alike.map(|it| it.count as u64).sum::<u64>() > limit
    }

    pub(super) fn ending(&self, verdict: &Verdict) -> Ending {
        match verdict.doubt {
            _ if verdict.findings.iter().any(|finding| self.fails(finding, verdict)) => Ending::Broken,
            Some(_) => Ending::Inconclusive,
            None => Ending::Held,
        }
    }

    /// Writes the run's history and makes its charts, so that its traffic can be dropped.
    pub fn attach(&self, judged: &mut Judged, ended: &Ended) -> Result<(), String> {
        if self.files.wants_page() {
            judged.charts = charts(ended, self.ending(&judged.verdict));
        }
        let Some((directory, observed)) = self.history.as_ref().zip(ended.observed.as_ref()) else {
            return Ok(());
        };
        history::save(directory, &format!("{}-{}", judged.case, judged.seed), &observed.history())
    }
}
