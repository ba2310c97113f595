//! `seawall-sim test`: runs a user's program under faults, and judges its traffic.
//!
//! | file | what it does |
//! |---|---|
//! | `runner`, `lag` | one run; what a busy machine may have caused |
//! | `judging`, `judged` | the limits; a run's result in each form |
//! | `reports`, `explanations`, `page` | the results of all runs: as a table, as text, and as a page |
//! | `replay` | the command that repeats one |

mod explanations;
mod judged;
mod judging;
mod lag;
mod page;
mod replay;
mod reports;
mod runner;

use std::process::ExitCode;
use std::sync::OnceLock;
use std::time::Duration;

use clap::{Arg, Args, value_parser};
use seawall_scenario::Scenario;
use seawall_scenario::conf::CommandLine;
use seawall_sim::scenario::written::Case;
use seawall_sim::serve::program::{self, Plan};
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
FILE has an option in each line, such as: may-lose cache:*. It must be the first argument.

Examples:
  seawall-sim test -- python3 jobs.py
  seawall-sim test --for 5 --may-lose 'cache:*' --max-recovery 3 --check 'python3 audit.py' -- node service.js
  seawall-sim test --like-redis --redis-conf redis.conf --sentinel-conf sentinel.conf --junit faults.xml -- npm test
  seawall-sim test --topology group --fault 'lose-reply on LPUSH jobs #3' -- ./producer";

#[derive(Debug, Args)]
#[command(mut_args = with_own_defaults, override_usage = "seawall-sim test [FILE] [OPTIONS] -- <PROGRAM>...")]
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
    /// For a program that never ends: stop it this long after its first request, or later when it has come back from its fault
    #[arg(long = "for", value_name = "SECONDS", value_parser = seconds, conflicts_with = "timeout")]
    stop_after: Option<Duration>,
    /// A shell command that must succeed against the healed deployment. It shares the folder SEAWALL_FOLDER with the program
    #[arg(long, value_name = "COMMAND")]
    check: Option<String>,
    /// Repeat a run that does not pass if the simulator was further behind the real clock, and then call it no proof
    #[arg(long, value_name = "SECONDS|any", default_value = "0.25", value_parser = lag_limit)]
    max_lag: Duration,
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

fn lag_limit(text: &str) -> Result<Duration, String> {
    if text == "any" { Ok(Duration::MAX) } else { seconds(text) }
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
    let (mut all, first) = (arguments.faults(&runner.scenario)?, runner.run_first()?);
    let mut reports = Reports::new(&arguments.judging, runner.replay.common_command(&first.secrets));
    reports.rare_work =
        runner.habits().rare_work().iter().map(|work| first.secrets.mask_text(work)).collect();
    reports.add(first)?;
    let Some(first) = &runner.first else { return Ok(reports.finish()) };
    all.retain(|faults| {
        let Faults::Standard(case) = faults else { return true };
        let why = program::why_spared(case, &first.baseline);
        // A case that the user has named runs all the same, if it can be aimed at anything.
        let why = why.filter(|_| arguments.case.is_empty() || !first.baseline.has_target_for(case));
        why.inspect(|why| reports.spare(case.name, why)).is_none()
    });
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
        Ok(Runner {
            arguments: self,
            scenario: setup.scenario,
            options,
            replay,
            first: None,
            lasting_habits: OnceLock::new(),
            is_too_busy: false.into(),
        })
    }

    fn faults(&self, scenario: &Scenario) -> Result<Vec<Faults>, String> {
        let all = Case::for_programs(scenario);
        let find = |name: &String| match all.iter().find(|case| case.name == name) {
            Some(case) => Ok(Faults::Standard(case)),
            None if name == NO_FAULT => Ok(Faults::None),
            None => Err(all
                .iter()
                .fold(format!("--case: this deployment has no {name:?}. It has {NO_FAULT}"), |text, it| {
                    text + ", " + it.name
                })),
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
        (kinds(failed)[0], |steps: &[Step]| Plan { steps: steps.to_vec(), ..failed.plan.clone() });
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
            program::remove_folders();
            std::process::exit(128 + kind.as_raw_value())
        });
    }
    Ok(())
}
