//! `seawall-sim shrink`: makes a failing run smaller, within its scenario or as a scenario file.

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
    /// Turn the run into a small scenario file with this name. A shrunk FILE goes to stdout otherwise
    #[arg(long)]
    output: Option<PathBuf>,
    /// End the search when its runs have had this many million entries in their traces. Default: 2
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=MILLION))]
    work: Option<u64>,
    /// Leave out faults and requests within the scenario, and print what is left. The default without --output
    #[arg(long, requires = "scenario", conflicts_with = "output")]
    within: bool,
    /// The run has this variation (see `run`). It is shrunk as with --within
    #[arg(long, requires = "scenario", conflicts_with = "output")]
    vary: Option<Variation>,
}

pub fn shrink(arguments: &Shrink) -> Result<ExitCode, String> {
    if arguments.within || arguments.scenario.is_some() && arguments.output.is_none() {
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
            if arguments.scenario.is_some() {
                let _ = reduce(arguments)?;
            }
            // The caller has asked for a file, and has got none.
            Ok(ExitCode::from(3))
        }
    }
}

fn reduce(arguments: &Shrink) -> Result<ExitCode, String> {
    let scenario = find_scenario(arguments.scenario.as_deref().unwrap_or_default())?;
    let settings = Settings { seed: arguments.seed.unwrap_or_default(), plant: find_bug(&arguments.bug)? };
    let variation = arguments.vary.clone().unwrap_or_default();
    let reduced = shrink::reduce(
        scenario,
        settings,
        variation,
        arguments.work.map_or(shrink::WORK_MAX, |work| work * MILLION),
    )
    .ok_or(PASSES)?;
    if !reduced.is_smaller() {
        let advice = if arguments.output.is_none() { ". Try more --work, or --output FILE" } else { "" };
        print_line!("NOT SHRUNK within the scenario{advice}\n{reduced}");
        return Ok(ExitCode::from(3));
    }
    print_line!("SHRUNK within the scenario\n{reduced}");
    Ok(ExitCode::from(u8::from(reduced.fails_without_bug)))
}

fn outcome(arguments: &Shrink) -> Result<Outcome, String> {
    let (bug, work_max) =
        (find_bug(&arguments.bug)?, arguments.work.map_or(shrink::WORK_MAX, |work| work * MILLION));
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
