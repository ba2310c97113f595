//! A series of runs that checks strong mode: every workload and every fault, with three and with five members.
//! [`ToolSeries`] checks backups, restores and copies.

mod cases;
mod table;
mod tool_cases;
mod tools;

use std::path::PathBuf;

use clap::Parser;
use serde_json::Value;

use self::cases::Case;
pub use self::tools::ToolSeries;
use crate::namespaces::program;
use crate::{batch, namespaces};

/// Tests groups of three and five members with all workloads and faults. Some further runs, the controls, give up
/// what the promise rests on, and must be found to break it.
///
/// The exit status is 1 if a group broke its promise or a control did not, 2 if a requirement is missing, 3 if a
/// run was inconclusive.
#[derive(Clone, Debug, Parser)]
#[command(name = "jepsen --group", bin_name = "jepsen --group")]
pub struct Series {
    /// Only the runs whose names contain this text, such as append-5, members or control.
    #[arg(default_value = "", hide_default_value = true)]
    only: String,
    /// Test a strong cluster instead: three shards of three, whose slots move all the time.
    #[arg(long)]
    cluster: bool,
    /// Clients use a sidecar, and must notice no fault.
    #[arg(long)]
    proxy: bool,
    /// The path of Seawall's program. Default: the one beside this program.
    #[arg(long, default_value = "seawall", hide_default_value = true)]
    server: String,
    /// The seed of the first run. Each further run has the next one.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of runs at a time.
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u32).range(1..))]
    jobs: u32,
    /// The directory that gets a directory for each run.
    #[arg(long, default_value = "target/jepsen/group")]
    out: PathBuf,
}

/// A run, and its entry of results.json.
struct Played {
    case: Case,
    result: Value,
}

impl Series {
    /// The requirements that are not met, in words.
    pub fn lacking(&self) -> Vec<String> {
        let programs = ["ip".to_owned(), program(&self.server)];
        let mut lacking = namespaces::lacking(&programs, &[("/dev/net/tun", "tun"), ("/dev/fuse", "fuse")]);
        lacking.extend(self.cases().next().is_none().then(|| format!("no run's name has {:?}", self.only)));
        lacking
    }

    /// Plays all runs and prints their sums. Returns the exit status.
    pub fn run(&self) -> u8 {
        let all = batch::in_parallel(self.cases(), self.jobs, |(case, seed)| self.play(case, seed));
        println!("\n{}\nreports and logs: {}", table::text(&all), self.out.display());
        let statuses: Vec<u8> = all.iter().map(Played::exit_status).collect();
        if statuses.contains(&1) { 1 } else { statuses.into_iter().max().unwrap_or_default() }
    }

    /// The chosen runs with their seeds. A run has the same seed whichever others are chosen.
    fn cases(&self) -> impl Iterator<Item = (Case, u64)> {
        let all = if self.cluster { cases::of_cluster() } else { cases::all() };
        let all = if self.proxy { cases::through_proxy(all) } else { all };
        all.into_iter().zip(self.seed..).filter(|(case, _)| case.name.contains(&self.only))
    }

    fn play(&self, case: Case, seed: u64) -> Played {
        let (server, seed) = (program(&self.server), seed.to_string());
        let common = ["--server", &server, "--seed", &seed, "--heal-max", "60"];
        let arguments: Vec<&str> = case.arguments.iter().copied().chain(common).collect();
        let played = Played { result: batch::execute(&arguments, &self.out.join(&case.name)), case };
        let why = played.result["why"][0].as_str().and_then(|why| why.lines().next());
        println!(
            "{}: {}{}",
            played.case.name,
            played.verdict(),
            why.map(|it| format!(": {it}")).unwrap_or_default()
        );
        played
    }
}

impl Played {
    fn verdict(&self) -> &str {
        self.result["verdict"].as_str().unwrap_or("inconclusive")
    }

    fn exit_status(&self) -> u8 {
        match (self.verdict(), self.case.is_control()) {
            ("kept", false) | ("broken", true) => 0,
            ("kept", true) | ("broken", false) => 1,
            _ => 3,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_control_passes_only_if_it_breaks_the_promise() {
        let statuses = |only: &str| {
            let (case, _) = Series::parse_from(["jepsen", only]).cases().next().expect("there is such a run");
            let played = |verdict| Played { case: case.clone(), result: json!({ "verdict": verdict }) };
            ["kept", "broken", "inconclusive"].map(|verdict| played(verdict).exit_status())
        };
        assert_eq!(statuses("append-5"), [0, 1, 3]);
        assert_eq!(statuses("control"), [1, 0, 3]);
    }
}
