//! `seawall-sim shrink`: turns a failing run into a small scenario file.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Args;
use seawall_base::text::lines;
use seawall_scenario::recipes::RECIPES;
use seawall_sim::scenario::Settings;
use seawall_sim::shrink::{self, Outcome, Shrunk};
use seawall_sim::variation::Variation;

use super::{find_bug, find_scenario, save};

const MILLION: u64 = 1_000_000;
const RUNS_PER_MILLION: u64 = 24;
const PASSES: &str = "there is nothing to shrink: the run does not fail, or not because of --bug";

#[derive(Debug, Args)]
pub struct Shrink {
    /// A scenario file that fails in `play`, instead of --scenario
    #[arg(required_unless_present = "scenario", conflicts_with = "scenario")]
    file: Option<PathBuf>,
    /// Name of the scenario (see `list`)
    #[arg(long, requires = "seed")]
    scenario: Option<String>,
    /// The seed that fails
    #[arg(long)]
    seed: Option<u64>,
    /// Inject this bug into the nodes (see `list`)
    #[arg(long)]
    bug: Option<String>,
    /// Write the scenario into this file, and not to stdout
    #[arg(long)]
    output: Option<PathBuf>,
    /// End the search when its runs have had this many million entries in their traces
    #[arg(long, default_value_t = shrink::WORK_MAX / MILLION, value_parser = clap::value_parser!(u64).range(1..=MILLION))]
    work: u64,
    /// Write no file: leave out faults and requests within the scenario, and print the command that repeats that
    #[arg(long, requires = "scenario", conflicts_with = "output")]
    within: bool,
    /// The run has this variation (see `run`). It is shrunk as with --within
    #[arg(long, requires = "scenario", conflicts_with = "output")]
    vary: Option<Variation>,
}

pub fn shrink(arguments: &Shrink) -> Result<ExitCode, String> {
    if arguments.within || arguments.vary.is_some() {
        return reduce(arguments);
    }
    match outcome(arguments)? {
        Outcome::Shrunk(shrunk) => write(&shrunk, arguments.output.as_ref()),
        Outcome::Passes => Err(PASSES.into()),
        Outcome::NotReproduced { check, runs, left_out } => {
            print_line!(
                "NOT REPRODUCED by a file: the run fails by the check {check}, but its recording did not in {runs} runs."
            );
            if !left_out.is_empty() {
                print_line!("A file cannot say: {}.", left_out.join(", "));
            }
            // A caller that has asked for a file has got none.
            let status = if arguments.scenario.is_some() { reduce(arguments)? } else { ExitCode::from(3) };
            Ok(if arguments.output.is_some() { ExitCode::from(3) } else { status })
        }
    }
}

fn reduce(arguments: &Shrink) -> Result<ExitCode, String> {
    let scenario = find_scenario(arguments.scenario.as_deref().unwrap_or_default())?;
    let settings = Settings { seed: arguments.seed.unwrap_or_default(), plant: find_bug(&arguments.bug)? };
    let (variation, runs_max) =
        (arguments.vary.clone().unwrap_or_default(), RUNS_PER_MILLION * arguments.work);
    let reduced = shrink::reduce(scenario, settings, variation, runs_max).ok_or(PASSES)?;
    print_line!(
        "{} within the scenario\n{reduced}",
        if reduced.is_smaller() { "SHRUNK" } else { "NOT SHRUNK" }
    );
    Ok(ExitCode::from(if reduced.is_smaller() { 0 } else { 3 }))
}

fn outcome(arguments: &Shrink) -> Result<Outcome, String> {
    let (bug, work_max) = (find_bug(&arguments.bug)?, arguments.work * MILLION);
    let Some(path) = &arguments.file else {
        let scenario = find_scenario(arguments.scenario.as_deref().unwrap_or_default())?;
        return Ok(shrink::run(
            scenario,
            Settings { seed: arguments.seed.unwrap_or_default(), plant: bug },
            work_max,
        ));
    };
    let name = path.display().to_string();
    let shrunk = read(path).and_then(|text| shrink::file(&name, &text, arguments.seed, bug, work_max));
    shrunk.map_err(|why| format!("{name}: {why}"))
}

/// The text of a built-in scenario, or of a file.
#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
fn read(path: &Path) -> Result<String, String> {
    if let Some(recipe) = RECIPES.iter().find(|recipe| path.as_os_str() == recipe.name) {
        return Ok(recipe.text.into());
    }
    lines::plain(&std::fs::read(path).map_err(|e| e.to_string())?).ok_or_else(|| "not a text file".into())
}

fn write(shrunk: &Shrunk, output: Option<&PathBuf>) -> Result<ExitCode, String> {
    match output {
        None => print_line!("{}", shrunk.to_string().trim_end()),
        Some(path) => {
            save(path, &shrunk.to_string())?;
            let (runs, work) = shrunk.work;
            print_line!(
                "{}\nwork: {runs} runs, {:.1} million entries",
                shrunk.summary().join("\n"),
                work as f64 / 1e6
            );
        }
    }
    let fails_without_bug = shrunk.rate_without_bug.as_ref().is_some_and(|rate| rate.failed > 0);
    Ok(ExitCode::from(u8::from(fails_without_bug)))
}
