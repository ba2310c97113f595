//! `seawall-sim test`: runs a user's program under faults, and judges its traffic.
//!
//! | file | what it does |
//! |---|---|
//! | `runner` | one run |
//! | `judging`, `judged` | the limits; a run's result in each form |
//! | `reports` | the results of all runs |
//! | `replay` | the command that repeats one |

mod judged;
mod judging;
mod replay;
mod reports;
mod runner;

use std::process::ExitCode;
use std::time::Duration;

use clap::{Arg, Args, value_parser};
use seawall_scenario::Scenario;
use seawall_scenario::conf::CommandLine;
use seawall_sim::serve::program::{self, Case, Plan};
use seawall_sim::serve::{self, Step};
use tokio::signal::unix::{SignalKind, signal};

use super::parallel::run_all;
use super::print;
use super::served::{Served, seconds};
pub use judged::Judged;
pub use judging::Judging;
use replay::Replay;
pub use reports::Reports;
use runner::{Faults, Runner};

const NO_FAULT: &str = "no-fault";
/// The name of the case that `--fault` and `--nemesis` make.
const GIVEN: &str = "given";

pub const AFTER_HELP: &str = "\
The program finds the servers in REDIS_URL, or in REDIS_SENTINELS and REDIS_MASTER_NAME, or in REDIS_NODES.
Exit status: 0 passed, 1 a finding beyond its limit, 2 a mistake in the command, 3 a run proves nothing.

Examples:
  seawall-sim test -- python3 jobs.py
  seawall-sim test --like-redis --redis-conf redis.conf --sentinel-conf sentinel.conf --junit faults.xml -- npm test
  seawall-sim test --topology group --fault 'lose-reply on LPUSH jobs #3' -- ./producer";

#[derive(Debug, Args)]
#[command(mut_args = with_own_defaults)]
pub struct Test {
    /// The program and its arguments
    #[arg(last = true, required = true, value_name = "PROGRAM")]
    program: Vec<String>,
    /// Only this one of the standard faults, or no-fault. Can be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', conflicts_with_all = ["steps", "nemesis"])]
    case: Vec<String>,
    /// Number of runs of each case, each with the next seed
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u64).range(1..=10_000))]
    runs: u64,
    /// Number of runs at a time
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u64).range(1..=64))]
    jobs: u64,
    /// How long the standard faults last that cause a failover. Default: 2 s longer than it takes to notice them
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    lasting: Option<Duration>,
    /// The program hangs if it runs longer. Default: 120; under faults their time, three times its own, and 20
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    timeout: Option<Duration>,
    /// Stop the program after this time, without a finding, or later if a failover needs that. For a program that never ends
    #[arg(long = "for", value_name = "SECONDS", value_parser = seconds, conflicts_with = "timeout")]
    stop_after: Option<Duration>,
    /// Look for fewer, earlier and shorter faults that give the first finding
    #[arg(long)]
    shrink: bool,
    /// Pass on what the program prints, to stderr
    #[arg(long)]
    show_output: bool,
    #[command(flatten)]
    served: Served,
    #[command(flatten, next_help_heading = "The verdict")]
    judging: Judging,
}

/// The help of a scenario's options names the defaults of `play`.
fn with_own_defaults(argument: Arg) -> Arg {
    let default = match argument.get_id().as_str() {
        "nodes" => "3",
        "quorum" => "2",
        "down_after_ms" => "500",
        "node_timeout_ms" => "1000",
        "clients_sit" => return argument.hide(true),
        _ => return argument,
    };
    argument.default_value(default)
}

pub fn test(arguments: &Test, command: &CommandLine) -> Result<ExitCode, String> {
    exit_on_signals().map_err(|error| format!("cannot wait for signals: {error}"))?;
    let mut runner = arguments.runner(command)?;
    let (mut all, mut reports) = (arguments.faults(&runner.scenario)?, Reports::new(&arguments.judging));
    reports.add(runner.run_first()?)?;
    let Some(first) = &runner.first else { return Ok(reports.finish()) };
    all.retain(|it| !matches!(it, Faults::Standard(case) if arguments.case.is_empty() && !case.concerns(&first.baseline)));
    arguments.run_each(&runner, &all, &mut reports)?;
    let status = reports.finish();
    reports.first_failed.filter(|_| arguments.shrink).map_or(Ok(()), |failed| shrink(&runner, &failed))?;
    Ok(status)
}

impl Test {
    fn runner(&self, command: &CommandLine) -> Result<Runner<'_>, String> {
        if self.jobs > 1 && self.served.port.is_some() {
            return Err("--port allows one run at a time, so it does not go with --jobs".into());
        }
        let (setup, mut options) = self.served.prepare(command, true)?;
        serve::check(&setup.scenario, &options).map_err(|why| command.locate(why))?;
        self.judging.prepare(&mut options)?;
        Some(setup.to_string()).filter(|text| !text.is_empty()).inspect(|text| print(text));
        let replay = Replay::new(command, &setup, &self.program);
        Ok(Runner { arguments: self, scenario: setup.scenario, options, replay, first: None })
    }

    fn faults(&self, scenario: &Scenario) -> Result<Vec<Faults>, String> {
        let all = Case::all(scenario);
        let find = |name: &String| match all.iter().find(|case| case.name == name) {
            Some(case) => Ok(Faults::Standard(case)),
            None if name == NO_FAULT => Ok(Faults::None),
            None => Err(all
                .iter()
                .fold(format!("--case: this deployment has {NO_FAULT}"), |text, it| text + ", " + it.name)),
        };
        match () {
            () if !self.served.steps.is_empty() || scenario.nemesis.is_some() => Ok(vec![Faults::Given]),
            () if self.case.is_empty() => Ok(all.iter().copied().map(Faults::Standard).collect()),
            () => self.case.iter().map(find).collect(),
        }
    }

    fn run_each(&self, runner: &Runner<'_>, all: &[Faults], reports: &mut Reports<'_>) -> Result<(), String> {
        // The first run without faults is over.
        let seeds = |faults: Faults| {
            (u64::from(matches!(faults, Faults::None))..self.runs).map(move |run| (faults, run))
        };
        let runs = Vec::from_iter(all.iter().copied().flat_map(seeds));
        let run = |place: u64| {
            runner.run(runs[place as usize].0, self.served.seed.wrapping_add(runs[place as usize].1))
        };
        run_all(&(0..runs.len() as u64), Some(self.jobs), run, |_, judged| {
            let judged = judged?;
            let goes_on = !judged.is_last;
            reports.add(judged).map(|()| goes_on)
        })
    }
}

/// A schedule counts if it gives the same kind of finding twice, since the program's timing is real.
fn shrink(runner: &Runner<'_>, failed: &Judged) -> Result<(), String> {
    let judging = &runner.arguments.judging;
    let kinds = |it: &Judged| {
        Vec::from_iter(
            it.verdict.findings.iter().filter(|one| judging.fails(one, &it.verdict)).map(|one| one.kind),
        )
    };
    let (kind, plan) =
        (kinds(failed)[0], |steps: &[Step]| Plan { steps: steps.to_vec(), sides: failed.plan.sides.clone() });
    print(&format!("\nShrinking the faults of {}, for the finding '{}':", failed.case, kind.name()));
    let (steps, is_complete) = program::shrink(failed.plan.steps.clone(), |steps| {
        let fails = || {
            runner
                .attempt(failed.case, plan(steps), failed.seed, false)
                .map(|(it, _)| kinds(&it).contains(&kind))
        };
        let is_found = fails()? && fails()?;
        let steps = Vec::from_iter(steps.iter().map(Step::to_string)).join("; ");
        print(&format!("  {:<10}{steps}", if is_found { "found" } else { "not found" }));
        Ok::<_, String>(is_found)
    })?;
    print(&format!(
        "  {:<10}{}",
        "smallest",
        runner.replay.command(&plan(&steps), failed.seed, &failed.secrets)
    ));
    (!is_complete).then(|| print("The search has used all its tries. --shrink in that command goes on."));
    Ok(())
}

/// The supervisors notice the exit, and stop the programs.
#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
fn exit_on_signals() -> std::io::Result<()> {
    for kind in [SignalKind::interrupt(), SignalKind::terminate()] {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let mut signal = runtime.block_on(async { signal(kind) })?;
        std::thread::spawn(move || {
            runtime.block_on(signal.recv());
            std::process::exit(128 + kind.as_raw_value())
        });
    }
    Ok(())
}
