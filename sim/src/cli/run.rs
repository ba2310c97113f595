//! `seawall-sim run`: repeats one run from its seed.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Args;
use seawall_checker::notation;
use seawall_report::files::Files;
use seawall_sim::events::{self, Request};
use seawall_sim::explain::promises_of;
use seawall_sim::history;
use seawall_sim::scenario::{Scenario, Settings};
use seawall_sim::shrink::explore;
use seawall_sim::variation::Variation;

use super::reporter::Reporter;
use super::{compare, exit_code, find_bug, find_scenario, save, timed};

#[derive(Debug, Args)]
pub struct Run {
    /// Name of the scenario (see `list`)
    #[arg(long)]
    scenario: String,
    /// The seed, which decides everything that is random
    #[arg(long)]
    seed: u64,
    /// Inject this bug into the node (see `list`)
    #[arg(long, alias = "plant")]
    bug: Option<String>,
    /// Leave out parts of the run, branch it or end it early, as `shrink` and --explore print: crash:2..4,1500ms:7,ending:812/5
    #[arg(long)]
    vary: Option<Variation>,
    /// Try this many runs from the seed on, most of them short endings at rare states. Print the first that fails
    #[arg(long, value_name = "RUNS", conflicts_with = "vary")]
    explore: Option<u64>,
    /// Run twice and compare the traces
    #[arg(long)]
    check_determinism: bool,
    /// Print faults, roles, votes and the log of the nodes during the run
    #[arg(long)]
    log: bool,
    /// Write the operations of all clients into this file, in the notation of the linearizability checker
    #[arg(long)]
    history: Option<PathBuf>,
    /// Write the requests and replies into this directory, as EDN and as JSON lines
    #[arg(long, value_name = "DIR")]
    history_dir: Option<PathBuf>,
    #[command(flatten)]
    files: Files,
}

pub fn run(arguments: &Run) -> Result<ExitCode, String> {
    let scenario = find_scenario(&arguments.scenario)?;
    let settings = Settings { seed: arguments.seed, plant: find_bug(&arguments.bug)? };
    let (settings, variation) = match arguments.explore.map(|runs| explore(scenario, settings, runs)) {
        None => (settings, arguments.vary.clone().unwrap_or_default()),
        Some((Some(failing), _)) => failing,
        Some((None, pairs)) => {
            print_line!("No run has failed. They have met {pairs} pairs of a point and a state.");
            return Ok(ExitCode::SUCCESS);
        }
    };
    variation.apply(|| run_one(arguments, scenario, settings)).0
}

fn run_one(arguments: &Run, scenario: &Scenario, settings: Settings) -> Result<ExitCode, String> {
    let mut reporter = Reporter::new(&arguments.files)?;
    let request = match arguments.log {
        true => Request::everything().echo(|line| print_line!("{line}")),
        false => Request::outline(),
    };
    let request = if arguments.history_dir.is_some() { request.with_traffic() } else { request };
    let ((report, record), cpu) = timed(|| events::record(request, || (scenario.run)(settings)));
    reporter.begin(scenario.name, promises_of(scenario.name));
    let speed = report.virtual_time.as_secs_f64() / cpu.as_secs_f64();
    print_line!("{report}{}", reporter.add_report(scenario, &report, &record)?);
    print_line!("  speed     {speed:.0} simulated seconds a second");
    reporter.end(cpu)?;
    if let Some(path) = &arguments.history {
        save(path, &notation::write(&report.history))?;
    }
    if let Some(dir) = &arguments.history_dir {
        history::save(dir, &format!("{}-{}", scenario.name, settings.seed), &record.exchanges())?;
    }
    if arguments.check_determinism {
        compare(&report, &(scenario.run)(settings))?;
        print_line!("  repeated  the same trace");
    }
    Ok(exit_code(&report.judgement))
}
