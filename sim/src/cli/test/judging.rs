//! The options that decide whether a run of a program passes, and which files tell of it.

use std::path::PathBuf;

use clap::Args;
use seawall_report::files::Files;
use seawall_report::page::Ending;
use seawall_sim::explain::Page;
use seawall_sim::history;
use seawall_sim::serve::{Ended, Options};
use seawall_sim::verdict::{Finding, Kind, Verdict};

use super::judged::Judged;
use crate::cli::limits::{Limits, limit};

#[derive(Debug, Args)]
pub struct Judging {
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

impl Judging {
    pub fn is_given(&self) -> bool {
        let has_limit =
            Kind::ALL.iter().any(|kind| self.limit(*kind).is_some()) || self.max_suspicions.is_some();
        has_limit || self.files.wants_any() || self.history.is_some()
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
            _ => self.max_failed,
        }
    }

    /// Whether this finding exceeds its limit, together with those of the run that share it.
    pub(super) fn fails(&self, finding: &Finding, verdict: &Verdict) -> bool {
        let class = |it: &Finding| (!it.is_suspicion).then_some(it.kind);
        let limit = class(finding)
            .map_or(self.max_suspicions.unwrap_or(u64::MAX), |kind| self.limit(kind).unwrap_or(0));
        verdict
            .findings
            .iter()
            .filter(|it| class(it) == class(finding))
            .map(|it| it.count as u64)
            .sum::<u64>()
            > limit
    }

    pub(super) fn ending(&self, verdict: &Verdict) -> Ending {
        match verdict.doubt {
            _ if verdict.findings.iter().any(|finding| self.fails(finding, verdict)) => Ending::Broken,
            Some(_) => Ending::Inconclusive,
            None => Ending::Held,
        }
    }

    /// Writes the run's history and makes its page, so that its traffic can be dropped.
    pub fn attach(&self, judged: &mut Judged, ended: &Ended) -> Result<(), String> {
        if self.files.wants_page() {
            let (title, footer) =
                (format!("{}, seed {}", judged.case, judged.seed), vec![("replay", judged.replay.clone())]);
            let page = Page { title, printed: judged.text(self), footer };
            judged.page = ended.page(&page, self.ending(&judged.verdict), &judged.html());
        }
        let Some((directory, observed)) = self.history.as_ref().zip(ended.observed.as_ref()) else {
            return Ok(());
        };
        history::save(directory, &format!("{}-{}", judged.case, judged.seed), &observed.history())
    }
}
