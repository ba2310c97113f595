//! A series of runs that checks backups, restores and copies: every topology under every fault.

use std::path::{Path, PathBuf};

use clap::{Parser, ValueEnum};
use serde_json::Value;

use super::tool_cases::{Case, TOPOLOGIES};
use crate::batch;
use crate::namespaces::{self, program};
use crate::tools::{Hazard, TOOL_HOME, Tool};

const STARTS_MAX: usize = 3;
const ENDINGS: [&str; 5] = ["complete", "excused", "failed", "wrong", "unjudged"];

/// Runs seawall backup, restore --into and copy while faults strike the source or the target. Each must fail
/// clearly, or have every key that was acknowledged before it began.
///
/// The exit status is 1 if a tool was wrong or servers broke a promise, 2 if a requirement is missing, 3 if a run
/// could not be judged, or no more than half of the runs met their fault and were complete.
#[derive(Clone, Debug, Parser)]
#[command(name = "jepsen --tools", bin_name = "jepsen --tools")]
pub struct ToolSeries {
    /// Of the runs, only those whose names contain this text, such as backup, copy-into-group or cluster-kill.
    #[arg(default_value = "", hide_default_value = true)]
    only: String,
    /// The path of the servers' program. Default: the Seawall beside this program.
    #[arg(long, default_value = "seawall", hide_default_value = true)]
    server: String,
    /// The path of the tools' program. Default: the Seawall beside this program.
    #[arg(long, default_value = "seawall", hide_default_value = true)]
    tool_program: String,
    /// The seed of the first run. Each further run has the next one.
    #[arg(long, default_value_t = 1)]
    seed: u32,
    /// Number of runs. 94 have each topology with each fault, and 376 each of these with each tool.
    #[arg(long, default_value_t = 100)]
    runs: u16,
    /// Number of runs at a time.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..))]
    jobs: u32,
    /// The directory that gets a directory for each run.
    #[arg(long, default_value = "target/jepsen/tools")]
    out: PathBuf,
}

/// A run, and its entry of results.json.
struct Played {
    case: Case,
    result: Value,
}

impl ToolSeries {
    /// The requirements that are not met, in words.
    pub fn lacking(&self) -> Vec<String> {
        let programs = ["ip".to_owned(), program(&self.server), program(&self.tool_program)];
        let mut lacking = namespaces::lacking(&programs, &[("/dev/net/tun", "tun"), ("/dev/fuse", "fuse")]);
        lacking.extend(self.cases().next().is_none().then(|| format!("no run's name has {:?}", self.only)));
        lacking
    }

    /// Plays all runs and prints their sums. Returns the exit status.
    pub fn run(&self) -> u8 {
        let all = batch::in_parallel(self.cases(), self.jobs, |case| self.play(case));
        let (status, verdict) = verdict(&all);
        println!("\n{}\n{verdict}\nreports and logs: {}", table(&all), self.out.display());
        println!("A run's name ends with its seed. --seed SEED --runs 1 repeats it.");
        status
    }

    fn cases(&self) -> impl Iterator<Item = Case> {
        let all = (u64::from(self.seed)..).take(self.runs.into()).map(Case::of);
        all.filter(|case| case.name().contains(&self.only))
    }

    fn play(&self, case: Case) -> Played {
        let (server, own) = (program(&self.server), case.arguments());
        let programs = ["--server", &server, "--tool-program", &self.tool_program];
        let arguments: Vec<&str> = own.iter().map(String::as_str).chain(programs).collect();
        let played = Played { result: execute(&arguments, &self.out.join(case.name())), case };
        let why = played.result["why"][0].as_str().or(played.result["tool"]["text"].as_str());
        let mark = if played.is_broken() { "BROKEN: " } else { "" };
        println!("{}: {}: {mark}{}", case.name(), played.ending(), why.unwrap_or_default());
        played
    }
}

/// On a busy machine a deployment may fail to form. Only then, before tool and fault, is a run begun again.
fn execute(arguments: &[&str], out: &Path) -> Value {
    let mut result = Value::Null;
    for _ in 0..STARTS_MAX {
        result = batch::execute(arguments, out);
        if result["tool"].is_object() || out.join("nodes").join(TOOL_HOME).exists() {
            break;
        }
    }
    result
}

impl Played {
    fn ending(&self) -> &str {
        self.result["tool"]["ending"].as_str().unwrap_or("unjudged")
    }

    fn is_broken(&self) -> bool {
        self.result["verdict"] == "broken"
    }

    fn met_fault(&self) -> bool {
        self.result["tool"]["during"][0].is_string()
    }
}

/// The exit status, and its reason. A tool that always fails is never wrong, so that is not enough.
fn verdict(all: &[Played]) -> (u8, &'static str) {
    let complete = all.iter().filter(|run| run.met_fault() && run.ending() == "complete").count();
    match () {
        () if all.iter().any(Played::is_broken) => {
            (1, "BROKEN: a tool was wrong, or servers broke a promise")
        }
        () if all.iter().any(|run| run.ending() == "unjudged") => {
            (3, "INCONCLUSIVE: a run could not be judged")
        }
        () if 2 * complete <= all.len() => {
            (3, "INCONCLUSIVE: too few runs met their fault and were complete")
        }
        () => (0, "No tool was wrong, and most runs were complete."),
    }
}

/// A row for each tool, each topology, each hazard, and all runs.
fn table(all: &[Played]) -> String {
    let of = |name: &str| {
        row(
            name,
            all.iter().filter(|it| {
                [&*it.case.tool.name(), it.case.topology, &it.case.hazard().name(), "all"].contains(&name)
            }),
        )
    };
    let tools = Tool::value_variants().iter().map(|tool| of(&tool.name()));
    let hazards = Hazard::value_variants().iter().map(|hazard| of(&hazard.name()));
    let heading = line("", ["runs", "met fault"].into_iter().chain(ENDINGS));
    [heading].into_iter().chain(tools).chain(TOPOLOGIES.map(of)).chain(hazards).chain([of("all")]).collect()
}

fn row<'a>(name: &str, runs: impl Iterator<Item = &'a Played> + Clone) -> String {
    let endings = ENDINGS.map(|ending| runs.clone().filter(|run| run.ending() == ending).count());
    line(name, [runs.clone().count(), runs.filter(|run| run.met_fault()).count()].into_iter().chain(endings))
}

fn line(name: &str, cells: impl Iterator<Item = impl std::fmt::Display>) -> String {
    format!("{name:<14}{}\n", cells.map(|cell| format!("{cell:>11}")).collect::<String>())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_series_passes_only_if_most_runs_are_complete_under_their_fault() {
        let run = |ending, during: &[&str]| json!({ "tool": { "ending": ending, "during": during } });
        let (good, failed) = (run("complete", &["kill"]), run("failed", &["kill"]));
        let status =
            |all: [&Value; 3]| verdict(&all.map(|it| Played { case: Case::of(1), result: it.clone() })).0;
        assert_eq!(status([&good, &good, &failed]), 0);
        assert_eq!(status([&good, &run("excused", &["kill"]), &failed]), 3);
        assert_eq!(status([&good, &run("complete", &[]), &failed]), 3);
        assert_eq!(status([&good, &good, &json!({})]), 3);
        assert_eq!(status([&good, &good, &json!({ "verdict": "broken" })]), 1);
    }
}
