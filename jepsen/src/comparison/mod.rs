//! Plays scenarios with Seawall and with another server, several times each, and compares the results.

mod table;

use std::path::PathBuf;

use clap::Parser;
use seawall_scenario::recipes;

use self::table::{Figures, Row};
use crate::namespaces::program;
use crate::{batch, namespaces};

/// Plays what operators do with Seawall and with Redis, and prints lost writes and seconds without writes side
/// by side.
///
/// The exit status is 1 if Seawall is worse beyond the spread of the runs, 2 if a requirement is missing, 3 if
/// a scenario has no conclusive run.
#[derive(Clone, Debug, Parser)]
#[command(name = "jepsen --compare", bin_name = "jepsen --compare")]
pub struct Comparison {
    /// Built-in scenarios or files. Default: all built-in ones in which an operator acts.
    scenarios: Vec<String>,
    /// The server to compare with: its name, or the path of its program.
    #[arg(long, default_value = "redis8")]
    theirs: String,
    /// The path of Seawall's program. Default: the one beside this program.
    #[arg(long, default_value = "seawall", hide_default_value = true)]
    ours: String,
    /// Number of runs of each scenario with each server.
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u64).range(1..))]
    runs: u64,
    /// Number of runs at a time.
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    jobs: u32,
    /// Longest time for a deployment to heal, in seconds.
    #[arg(long, default_value_t = 60)]
    heal_max: u64,
    /// The directory that gets a directory for each run.
    #[arg(long, default_value = "target/jepsen/compare")]
    out: PathBuf,
}

/// One run.
#[derive(Clone, Copy)]
struct Job<'a> {
    scenario: &'a str,
    is_ours: bool,
    seed: u64,
}

impl Comparison {
    /// The requirements that this machine does not meet, in words.
    pub fn lacking(&self) -> Vec<String> {
        let programs = ["ip".to_owned(), program(&self.theirs), program(&self.ours)];
        namespaces::lacking(&programs, &[("/dev/net/tun", "tun")])
    }

    /// Plays all runs and prints the table. Returns the exit status.
    pub fn run(&self) -> u8 {
        let given: Vec<&str> = self.scenarios.iter().map(String::as_str).collect();
        let scenarios = if given.is_empty() { recipes::OPERATORS } else { &given };
        let results = self.play_all(scenarios);
        let rows: Vec<Row> = scenarios.iter().map(|scenario| row(scenario, &results)).collect();
        println!(
            "\n{}\nreports and logs: {}",
            table::text(file_name(&self.theirs), &rows),
            self.out.display()
        );
        match rows.iter().any(|row| !row.worse().is_empty()) {
            true => 1,
            false if rows.iter().all(Row::is_conclusive) => 0,
            false => 3,
        }
    }

    /// The two servers' runs of a scenario follow each other, so that they meet the same load on this machine.
    fn play_all<'a>(&self, scenarios: &[&'a str]) -> Vec<(Job<'a>, Figures)> {
        let pair = |scenario, seed| [false, true].map(|is_ours| Job { scenario, is_ours, seed });
        let jobs = (1..=self.runs).flat_map(|seed| scenarios.iter().flat_map(move |name| pair(*name, seed)));
        let played = batch::in_parallel(jobs, self.jobs, |job| Some((job, self.play(job)?)));
        played.into_iter().flatten().collect()
    }

    fn play(&self, job: Job<'_>) -> Option<Figures> {
        let side = if job.is_ours { "ours" } else { "theirs" };
        let out = self.out.join(format!("{}-{side}-{}", file_name(job.scenario), job.seed));
        let server = program(if job.is_ours { &self.ours } else { &self.theirs });
        let (seed, heal_max) = (job.seed.to_string(), self.heal_max.to_string());
        let run = batch::execute(
            &[job.scenario, "--server", &server, "--seed", &seed, "--heal-max", &heal_max],
            &out,
        );
        let figures = Figures::of(&run);
        let verdict = figures.and(run["verdict"].as_str()).unwrap_or("inconclusive");
        let why = run["why"][0].as_str().map(|why| format!(": {why}")).unwrap_or_default();
        println!("{}: {verdict}{why}", out.display());
        figures
    }
}

fn row(scenario: &str, results: &[(Job<'_>, Figures)]) -> Row {
    let of = |is_ours| {
        let own = results.iter().filter(|(job, _)| job.scenario == scenario && job.is_ours == is_ours);
        own.map(|(_, figures)| *figures).collect()
    };
    Row { name: file_name(scenario).to_owned(), theirs: of(false), ours: of(true) }
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
