//! Which keys a tool's result must have, and the verdict. Pure.
//!
//! A deployment may lose acknowledged keys itself. What the tool says or does never excuses a missing key:
//!
//! - A key of a source is excused only if the healed deployment lacks it too, and a fault had begun before the tool
//!   could have examined the source. Each key is written once, so one that is there in the end was never lost.
//! - A key of a target is excused only if a fault destroyed all its copies after the tool's last check.

use std::fmt;
use std::time::Duration;

use seawall_checker::loss::Kept;
use serde::Serialize;

use super::Tool;
use super::data::{Data, Entry};
use super::workstation::{Invocation, RUN_MAX};
use crate::nemesis::Window;
use crate::record::Record;
use crate::verdict::Verdict;

/// The time that a tool gets to examine its source once it is connected, and to exit after its last check.
const GRACE_PERIOD: Duration = Duration::from_secs(1);

/// All that was observed of a tool's run.
pub(super) struct Evidence<'a> {
    pub tool: Tool,
    pub invocation: &'a Invocation,
    pub record: &'a Record,
    /// What the source had acknowledged when the tool began.
    pub acknowledged: Data,
    /// What the deployment has after it has healed.
    pub healed: Data,
    /// What the backup or the target has by then.
    pub result: Data,
    /// `None` if the tool writes no backup.
    pub passes_for_backup: Option<bool>,
    /// Whether the data of a server outside the deployment have changed.
    pub is_unrelated_written: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
enum Ending {
    /// Status 0, and no key is missing.
    Complete,
    /// Status 0, and only keys are missing that the deployment has lost itself.
    Excused,
    /// It failed clearly.
    Failed,
    Wrong,
}

/// What became of a tool's run. It is the entry `tool` in results.json.
#[derive(Clone, Debug, Serialize)]
pub struct ToolReport {
    command: String,
    ending: Ending,
    text: String,
    from_s: f64,
    until_s: f64,
    /// The faults that were in effect at some time while it ran.
    during: Vec<String>,
    #[serde(skip)]
    has_faults: bool,
}

impl Evidence<'_> {
    pub fn report(&self) -> ToolReport {
        let Invocation { command, from, until, status, .. } = self.invocation.clone();
        let (ending, text) = match status {
            _ if self.is_unrelated_written => (Ending::Wrong, "it has written to an unrelated server".into()),
            Some(0) => self.check_success(),
            _ => self.check_failure(),
        };
        let effective = || self.record.faults.iter().filter(|fault| fault.effect.is_ok());
        let during = effective().filter(|fault| fault.from <= until && from <= fault.until);
        let (during, has_faults) =
            (during.map(|fault| fault.name.clone()).collect(), effective().next().is_some());
        ToolReport {
            command,
            ending,
            text,
            from_s: from.as_secs_f64(),
            until_s: until.as_secs_f64(),
            during,
            has_faults,
        }
    }

    fn check_failure(&self) -> (Ending, String) {
        let Invocation { from, until, status, stderr, .. } = self.invocation;
        let why = match (status, last_lines(stderr)) {
            (None, _) if *until >= *from + RUN_MAX => format!("it had not ended after {RUN_MAX:?}"),
            (None, _) => "a signal ended it".into(),
            _ if stderr.contains("panicked at") => "it panicked".into(),
            _ if self.passes_for_backup == Some(true) => {
                "it failed, and left what passes for a backup".into()
            }
            (Some(status), None) => format!("status {status} without a message"),
            (Some(status), Some(message)) => return (Ending::Failed, format!("status {status}: {message}")),
        };
        (Ending::Wrong, why)
    }

    fn check_success(&self) -> (Ending, String) {
        let missing = self.acknowledged.difference(&self.result);
        let (excused, lost): (Vec<_>, Vec<_>) = missing.partition(|entry| self.is_excused(entry));
        let (all, excused, count) = (self.acknowledged.len(), excused.len(), lost.len());
        match lost.first() {
            _ if self.passes_for_backup == Some(false) => {
                (Ending::Wrong, "status 0, but there is no backup to restore".into())
            }
            Some((key, _)) => {
                (Ending::Wrong, format!("status 0, but it lacks {count} of {all} writes, such as {key}"))
            }
            None if excused == 0 => (Ending::Complete, format!("it has all {all} writes")),
            None => {
                (Ending::Excused, format!("it lacks {excused} of {all} writes, which the deployment lost"))
            }
        }
    }

    fn is_excused(&self, entry: &Entry) -> bool {
        let Invocation { from, connected, until, .. } = *self.invocation;
        let mut faults = self.record.faults.iter();
        if self.tool.writes_deployment() {
            return faults.filter_map(|fault| self.destruction(fault)).any(|at| at + GRACE_PERIOD >= until);
        }
        !self.healed.contains(entry)
            && faults.any(|fault| fault.from <= connected.unwrap_or(from) + GRACE_PERIOD)
    }

    /// When a fault took all copies of a key that every node had, if it did.
    fn destruction(&self, fault: &Window) -> Option<Duration> {
        let strikes_all = fault.nodes.len() == self.record.nodes;
        match fault.kind {
            "restore" if fault.effect.is_ok() => Some(fault.until),
            "wipe" if strikes_all => Some(fault.from),
            "kill" | "power-loss" | "rot" if strikes_all && self.record.kept == Kept::Nothing => {
                Some(fault.from)
            }
            _ => None,
        }
    }
}

/// The end of a tool's messages in one line; `None` if there are none.
fn last_lines(stderr: &str) -> Option<String> {
    let lines: Vec<&str> = stderr.trim().lines().map(str::trim).collect();
    lines.rchunks(3).next().map(|last| last.join(" "))
}

impl ToolReport {
    /// The verdict of the whole run. It needs no writes of clients, since the source has its first keys.
    pub fn verdict(&self, of_servers: Verdict) -> Verdict {
        let mut proofs = Vec::from_iter(
            (self.ending == Ending::Wrong).then(|| format!("{}: {}", self.command, self.text)),
        );
        if let Verdict::Broken(theirs) = of_servers {
            proofs.extend(theirs);
        }
        match (proofs.is_empty(), self.has_faults) {
            (false, _) => Verdict::Broken(proofs),
            (true, false) => Verdict::Inconclusive(vec!["no fault took effect".into()]),
            (true, true) => Verdict::Held,
        }
    }
}

impl fmt::Display for ToolReport {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ToolReport { command, text, from_s, until_s, .. } = self;
        write!(f, "tool          {command} from {from_s:.1} to {until_s:.1} s\n                {text}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: Duration = Duration::from_secs(1);

    fn success() -> Invocation {
        Invocation {
            from: 6 * S,
            connected: Some(6 * S),
            until: 12 * S,
            status: Some(0),
            ..Invocation::default()
        }
    }

    /// One fault strikes the first of the nodes.
    fn record(nodes: usize, kind: &'static str, second: u32) -> Record {
        let (from, until) = (second * S, second * S + S);
        let faults =
            vec![Window { name: kind.into(), kind, nodes: vec![0], from, until, effect: Ok(String::new()) }];
        let (operations, roles, choices) = Default::default();
        Record { nodes, has_one_primary: true, kept: Kept::Synced, operations, faults, roles, choices }
    }

    /// The source had acknowledged the keys `a` and `b`.
    fn evidence<'a>(
        tool: Tool,
        invocation: &'a Invocation,
        record: &'a Record,
        healed: &str,
        result: &str,
    ) -> Evidence<'a> {
        let [acknowledged, healed, result] =
            ["ab", healed, result].map(|keys| keys.chars().map(|key| (key.into(), String::new())).collect());
        Evidence {
            tool,
            invocation,
            record,
            acknowledged,
            healed,
            result,
            passes_for_backup: None,
            is_unrelated_written: false,
        }
    }

    #[test]
    fn a_write_to_an_unrelated_server_is_wrong_although_no_key_is_missing() {
        let (invocation, record) = (success(), record(3, "kill", 4));
        let complete = evidence(Tool::CopyInto, &invocation, &record, "ab", "ab");
        assert_eq!(Evidence { is_unrelated_written: true, ..complete }.report().ending, Ending::Wrong);
    }

    #[test]
    fn a_key_of_a_source_is_excused_only_if_an_early_fault_took_it_for_good() {
        let ending = |second, healed, result| {
            evidence(Tool::CopyFrom, &success(), &record(3, "kill", second), healed, result).report().ending
        };
        assert_eq!(ending(4, "", "abc"), Ending::Complete);
        assert_eq!(ending(4, "a", "a"), Ending::Excused);
        assert_eq!(ending(4, "ab", "a"), Ending::Wrong);
        assert_eq!(ending(4, "a", ""), Ending::Wrong);
        assert_eq!(ending(8, "a", "a"), Ending::Wrong);
    }

    #[test]
    fn a_key_of_a_target_is_excused_only_if_all_copies_were_destroyed_afterwards() {
        let ending = |record| evidence(Tool::Restore, &success(), &record, "a", "a").report().ending;
        assert_eq!(ending(record(1, "wipe", 13)), Ending::Excused);
        assert_eq!(ending(record(1, "wipe", 8)), Ending::Wrong);
        assert_eq!(ending(record(3, "wipe", 13)), Ending::Wrong);
        assert_eq!(ending(record(1, "power-loss", 13)), Ending::Wrong);
    }

    #[test]
    fn a_clear_failure_has_a_status_and_a_message_and_leaves_no_backup() {
        let exit_status = |status, stderr: &str, passes| {
            let (invocation, record) =
                (Invocation { status, stderr: stderr.into(), ..success() }, record(1, "kill", 8));
            let evidence = evidence(Tool::Backup, &invocation, &record, "ab", "ab");
            Evidence { passes_for_backup: Some(passes), ..evidence }
                .report()
                .verdict(Verdict::Held)
                .exit_status()
        };
        assert_eq!(exit_status(Some(1), "no primary\n", false), 0);
        assert_eq!(exit_status(Some(1), "no primary\n", true), 1);
        assert_eq!(exit_status(Some(1), "\n", false), 1);
        assert_eq!(exit_status(Some(101), "thread 'main' panicked at a.rs", false), 1);
        assert_eq!(exit_status(None, "waiting", false), 1);
        assert_eq!(exit_status(Some(0), "", false), 1);
    }
}
