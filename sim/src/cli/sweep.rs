//! `seawall-sim sweep`: tries many seeds.

use std::io::{IsTerminal, Write};
use std::ops::Range;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use seawall_checker::loss;
use seawall_sim::bugs::Bug;
use seawall_sim::probe;
use seawall_sim::scenario::{self, Judgement, Report, Scenario, Settings};

use super::parallel::run_all;
use super::points::Points;
use super::{compare, find_bug, find_scenario, timed};

#[derive(Debug, Args)]
pub struct Sweep {
    /// The scenario's name (default: all scenarios)
    #[arg(long)]
    scenario: Option<String>,
    /// The seeds, as A..B (B is excluded)
    #[arg(long, value_parser = seeds)]
    seeds: Range<u64>,
    /// Inject this bug into the node, and expect it to be found
    #[arg(long, alias = "plant")]
    bug: Option<String>,
    /// Run each seed twice and compare the traces
    #[arg(long)]
    check_determinism: bool,
    /// Number of runs at a time (default: the number of processors)
    #[arg(long)]
    jobs: Option<u64>,
    /// Stop after this number of runs that did not pass
    #[arg(long, default_value_t = 3)]
    failures: u64,
    /// Fail if no run meets one of the server's named points, and list those
    #[arg(long)]
    every_point: bool,
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let parse = |part: &str| part.trim().parse::<u64>().map_err(|e| format!("'{part}': {e}"));
    let (first, end) = text.split_once("..").ok_or("write the seeds as A..B")?;
    let range = parse(first)?..parse(end)?;
    if range.is_empty() { Err("the range of seeds is empty".into()) } else { Ok(range) }
}

/// The sums over all runs of a sweep.
#[derive(Debug, Default)]
struct Tally {
    passed: u64,
    failed: u64,
    inconclusive: u64,
    simulated: Duration,
    /// The lost writes of all runs together.
    loss: loss::Report,
    /// For each durability and cause, the run that lost the most writes: their number, and its seed.
    worst: std::collections::BTreeMap<(loss::Durability, loss::Cause), (usize, u64)>,
    coverage: std::collections::BTreeMap<String, u64>,
    points: Points,
}

impl Tally {
    fn add(&mut self, report: &Report) {
        match report.judgement {
            Judgement::Passed => self.passed += 1,
            Judgement::Failed(_) => self.failed += 1,
            Judgement::Inconclusive(_) => self.inconclusive += 1,
        }
        self.simulated += report.virtual_time;
        if let Some(loss) = &report.loss {
            self.add_loss(loss, report.settings.seed);
        }
        self.points.add_run(&report.coverage);
        for (name, count) in &report.coverage {
            *self.coverage.entry(name.clone()).or_default() += count;
        }
    }

    fn add_loss(&mut self, loss: &loss::Report, seed: u64) {
        self.loss.add(loss);
        let mut lost = std::collections::BTreeMap::<_, usize>::new();
        loss.rows.iter().for_each(|row| *lost.entry((row.durability, row.cause)).or_default() += row.lost);
        for (name, count) in lost {
            let worst = self.worst.entry(name).or_insert((0, seed));
            *worst = if count > worst.0 { (count, seed) } else { *worst };
        }
    }
}

pub fn sweep(arguments: &Sweep) -> Result<ExitCode, String> {
    let bug = find_bug(&arguments.bug)?;
    let scenarios = match (&arguments.scenario, bug) {
        (Some(name), _) => vec![find_scenario(name)?],
        (None, Some(bug)) => vec![find_scenario(bug.scenario())?],
        (None, None) => scenario::ALL.iter().collect(),
    };
    let (mut worst, mut points) = (ExitCode::SUCCESS, Points::default());
    for scenario in scenarios {
        let (tally, spent) = timed(|| sweep_one(scenario, arguments, bug));
        let tally = tally?;
        print_tally(scenario, &tally, spent);
        points.add(&tally.points);
        if (tally.failed > 0) != bug.is_some() || tally.inconclusive > 0 {
            worst = ExitCode::from(1);
        }
    }
    Ok(if arguments.every_point && !points.print() { ExitCode::from(1) } else { worst })
}

/// Runs the seeds of one scenario, several at a time. The reports are handled in the order of the seeds.
fn sweep_one(scenario: &Scenario, arguments: &Sweep, bug: Option<Bug>) -> Result<Tally, String> {
    let mut tally = Tally::default();
    let total = arguments.seeds.end - arguments.seeds.start;
    run_all(
        &arguments.seeds,
        arguments.jobs,
        |seed| run_seed(scenario, arguments, Settings { seed, plant: bug }),
        |done, report| {
            show_progress(scenario.name, done, total, &tally);
            let report = report?;
            tally.add(&report);
            if report.judgement != Judgement::Passed {
                clear_progress();
                print_line!("{report}\n");
                if let (Some(bug), Judgement::Failed(why)) = (bug, &report.judgement)
                    && !Bug::explains(why)
                {
                    return Err(format!("{} does not cause such a failure", bug.name()));
                }
                return Ok(bug.is_none() && tally.failed + tally.inconclusive < arguments.failures);
            }
            Ok(true)
        },
    )?;
    clear_progress();
    Ok(tally)
}

fn run_seed(scenario: &Scenario, arguments: &Sweep, settings: Settings) -> Result<Report, String> {
    let report = (scenario.run)(settings);
    if arguments.check_determinism {
        compare(&report, &(scenario.run)(settings))?;
    }
    Ok(report)
}

fn print_tally(scenario: &Scenario, tally: &Tally, spent: Duration) {
    let simulated = tally.simulated.as_secs_f64();
    print_line!(
        "{}: {} passed, {} failed, {} inconclusive; {simulated:.0} simulated seconds in {:.1} s",
        scenario.name,
        tally.passed,
        tally.failed,
        tally.inconclusive,
        spent.as_secs_f64()
    );
    print_line!("  met: {}", probe::summary(&tally.coverage));
    if !tally.loss.tallies.is_empty() {
        tally.loss.to_string().lines().for_each(|line| print_line!("  {line}"));
    }
    for ((durability, cause), (count, seed)) in &tally.worst {
        print_line!("  most of {durability} by {cause}: {count} in seed {seed}");
    }
}

fn show_progress(name: &str, done: u64, total: u64, tally: &Tally) {
    let mut terminal = std::io::stderr();
    if terminal.is_terminal() {
        // Progress is optional, so errors of the terminal are ignored.
        let _ = write!(terminal, "\r{name}: {done} of {total} seeds, {} failed ", tally.failed);
        let _ = terminal.flush();
    }
}

fn clear_progress() {
    let mut terminal = std::io::stderr();
    if terminal.is_terminal() {
        let _ = write!(terminal, "\r\x1b[K");
    }
}
