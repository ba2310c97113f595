//! `seawall-sim play`: runs a written scenario, or a user's own deployment.
//!
//! | file | what it does |
//! |---|---|
//! | `grid` | plays each fault with each configuration and several seeds |
//! | `excess` | compares the figures of a run with the limits |
//! | `table` | prints the figures of those runs |
//! | `replay` | the command that repeats one of them |

mod excess;
mod grid;
mod replay;
mod table;

use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, value_parser};
use seawall_checker::loss;
use seawall_report::files::Files as Outputs;
use seawall_scenario::conf::{CommandLine, Files, Paths, Program, Setup};
use seawall_scenario::{Scenario, Task};
use seawall_sim::events::{self, Request};
use seawall_sim::explain::promises_of_written;
use seawall_sim::history;
use seawall_sim::scenario::Judgement;
use seawall_sim::scenario::written::{self, Case, Played};

use super::limits::Limits;
use super::reporter::Reporter;
use super::stopwatch;
use grid::{Cell, Column, Grid, Row};
use replay::Replay;

/// The keys of a cluster's clients under the standard faults. A prime, so that each client uses all of them.
const CLUSTER_KEYS: u64 = 101;
/// Operations a second under the standard faults. Most of the work of a run is for them.
const RATE: f64 = 20.0;

#[derive(Debug, Args)]
pub struct Play {
    #[command(flatten)]
    scenario: Scenario,
    #[command(flatten)]
    paths: Paths,
    /// Compare with the deployment that has this line of redis.conf or sentinel.conf too. Separate several lines by
    /// '; '. Each --versus adds columns
    #[arg(long, value_name = "LINE")]
    versus: Vec<String>,
    /// Play only this one of the standard faults, and print all about each run
    #[arg(long, value_name = "NAME", conflicts_with_all = ["faults", "nemesis"])]
    case: Option<String>,
    /// The seed, which decides everything that is random
    #[arg(long, default_value_t = 1, value_parser = value_parser!(u64).range(..=u64::MAX - RUNS_MAX))]
    seed: u64,
    /// Number of runs, each with the next seed. Default: 1; for a table 3 to 20, the fewer the longer they are
    #[arg(long, value_parser = value_parser!(u64).range(1..=RUNS_MAX))]
    runs: Option<u64>,
    /// Number of runs of a table at a time. Default: the number of processors
    #[arg(long, value_parser = value_parser!(u64).range(..=1024))]
    jobs: Option<u64>,
    /// Inject this bug into the nodes (see `list`). Not for a table
    #[arg(long)]
    bug: Option<String>,
    #[command(flatten)]
    outputs: Outputs,
    #[command(flatten)]
    limits: Limits,
    /// Write the requests and replies of each run into this directory, as EDN and as JSON lines
    #[arg(long, value_name = "DIR")]
    history: Option<PathBuf>,
}

const RUNS_MAX: u64 = 1_000_000;

pub fn play(arguments: &Play, command: &CommandLine) -> Result<ExitCode, String> {
    let files = Files::read(&arguments.paths)?;
    excess::check_workload(arguments.limits, &arguments.scenario)?;
    arguments.outputs.prepare()?;
    if arguments.scenario.has_requests() && files.is_empty() && arguments.versus.is_empty() {
        // `shrink` has written this file, and each of its lines is meant as it stands.
        let replay = Replay::as_typed(command);
        return arguments.play_each(command, Row::Given, &replay, &arguments.scenario);
    }
    let setup = arguments.setup(&files, command, &[])?;
    let rows = arguments.rows(&files, &setup.scenario)?;
    match rows[..] {
        [row] if arguments.versus.is_empty() => {
            check(&row.scenario(&setup.scenario, arguments.seed)?, command)?;
            print_setup(&setup);
            let replay = Replay::new(command, &setup, &[]);
            arguments.play_each(command, row, &replay, &setup.scenario)
        }
        _ if arguments.bug.is_some() => Err("--bug does not go with a table: give --fault or --case".into()),
        _ => arguments.compare(&files, command, setup, rows),
    }
}

impl Play {
    fn has_faults(&self) -> bool {
        !self.scenario.faults.is_empty() || self.scenario.nemesis.is_some() || self.scenario.has_requests()
    }

    fn wants_cases(&self, files: &Files) -> bool {
        self.case.is_some() || !self.has_faults() && (!files.is_empty() || !self.versus.is_empty())
    }

    fn setup(&self, files: &Files, command: &CommandLine, versus: &[String]) -> Result<Setup, String> {
        let mut setup = files.apply(&self.scenario, command, versus, Program::Simulator)?;
        if self.wants_cases(files) {
            fit_clients(&mut setup.scenario, command);
        }
        setup.unused_versus().map_or(Ok(setup), Err)
    }

    fn rows(&self, files: &Files, scenario: &Scenario) -> Result<Vec<Row>, String> {
        let all = Case::all(scenario);
        let names = || all.iter().map(|case| case.name).collect::<Vec<_>>().join(", ");
        match &self.case {
            Some(name) => match all.iter().find(|case| case.name == name) {
                Some(case) => Ok(vec![Row::Case(case)]),
                None => Err(format!("--case: this deployment has {}", names())),
            },
            None if self.wants_cases(files) => Ok(all.into_iter().map(Row::Case).collect()),
            None => Ok(vec![Row::Given]),
        }
    }

    /// Prints all about each run.
    fn play_each(
        &self,
        command: &CommandLine,
        row: Row,
        replay: &Replay,
        deployment: &Scenario,
    ) -> Result<ExitCode, String> {
        let (runs, mut judgements, mut total) = (self.runs.unwrap_or(1), Vec::new(), loss::Report::default());
        let (mut reporter, spent) = (Reporter::new(&self.outputs)?, stopwatch());
        let bug = super::find_bug(&self.bug)?;
        reporter.begin(&name(command), promises_of_written(&row.scenario(deployment, self.seed)?));
        for seed in self.seed..self.seed + runs {
            let scenario = Arc::new(row.scenario(deployment, seed)?);
            check(&scenario, command)?;
            let played = self.play_one(&scenario, seed, &row.file_name(0))?;
            let excess = excess::failure(self.limits, &played);
            print_line!(
                "{}\n",
                reporter.add_played(&scenario, bug, &played, excess, replay.command(row, seed))?
            );
            total.add(&played.loss);
            judgements.push(self.judgement(&played));
        }
        if runs > 1 && !total.tallies.is_empty() {
            print_line!("all {runs} runs\n{total}");
        }
        reporter.end(spent())?;
        Ok(exit_code(judgements.into_iter()))
    }

    /// `name` and the seed name the files of the run's history.
    fn play_one(&self, scenario: &Arc<Scenario>, seed: u64, name: &str) -> Result<Played, String> {
        let bug = super::find_bug(&self.bug)?;
        let play = || written::play_with_bug(scenario, seed, bug);
        let played = match &self.history {
            None => play(),
            Some(dir) => {
                let (played, record) = events::record(Request::outline().with_traffic(), play);
                history::save(dir, &format!("{name}-{seed}"), &record.exchanges()).map(|()| played)?
            }
        };
        played.mistake.clone().map_or(Ok(()), Err)?;
        excess::check_figures(self.limits, &played).map(|()| played)
    }

    fn judgement(&self, played: &Played) -> Judgement {
        let excess = excess::failure(self.limits, played);
        excess.map_or_else(|| played.judgement.clone(), |it| Judgement::Failed(it.story.witness))
    }

    /// Prints one table of all runs.
    fn compare(
        &self,
        files: &Files,
        command: &CommandLine,
        setup: Setup,
        rows: Vec<Row>,
    ) -> Result<ExitCode, String> {
        let mut columns = vec![self.column(files, command, None)?];
        for versus in &self.versus {
            columns.push(self.column(files, command, Some(versus))?);
        }
        if columns.iter().any(|column| column.scenario.topology != setup.scenario.topology) {
            return Err(
                "--versus: the line needs another topology. Give --nodes or --topology for both".into()
            );
        }
        let mut grid = Grid::new(rows, columns, self.seed, self.runs);
        grid.scenarios().try_for_each(|scenario| check(&scenario?, command))?;
        print_setup(&setup);
        let spent = stopwatch();
        grid.play(self.jobs, |scenario, seed, name| self.play_one(scenario, seed, name))?;
        print_line!("{}", table::text(&grid, self.limits).trim_end());
        if self.outputs.wants_any() {
            report(&grid, self.limits, Reporter::new(&self.outputs)?, spent())?;
        }
        Ok(exit_code(grid.all().map(|played| self.judgement(played))))
    }

    fn column(&self, files: &Files, command: &CommandLine, versus: Option<&str>) -> Result<Column, String> {
        let lines: Vec<String> = versus.iter().flat_map(|text| text.split("; ")).map(str::to_owned).collect();
        let setup = self.setup(files, command, &lines)?;
        Ok(Column {
            title: versus
                .map_or("as given".into(), |text| format!("with {}", text.replace(char::is_control, " "))),
            replay: Replay::new(command, &setup, &lines),
            warnings: setup.warnings,
            scenario: setup.scenario,
        })
    }
}

/// The name of the scenario in reports: that of its recipe or file, if it has one.
fn name(command: &CommandLine) -> String {
    command.typed.first().filter(|word| !word.starts_with('-')).map_or("play".into(), String::clone)
}

/// Reports each cell of a table as a scenario of its own.
fn report(grid: &Grid, limits: Limits, mut reporter: Reporter<'_>, took: Duration) -> Result<(), String> {
    for Cell { row, column, runs } in grid.cells() {
        reporter.begin(&format!("{}, {}", row.name(), column.title), promises_of_written(&column.scenario));
        for played in runs {
            let scenario = Arc::new(row.scenario(&column.scenario, played.seed)?);
            reporter.add_played(
                &scenario,
                None,
                played,
                excess::failure(limits, played),
                column.replay.command(row, played.seed),
            )?;
        }
        reporter.end(took / grid.cells().count() as u32)?;
    }
    Ok(())
}

/// Under the standard faults each node has a client, each shard has keys, and a run is as short as it can be.
fn fit_clients(scenario: &mut Scenario, command: &CommandLine) {
    if !command.has("clients") {
        scenario.clients = scenario.node_count().max(3);
    }
    if !command.has("rate") {
        scenario.rate = RATE;
    }
    if !command.has("operations") {
        scenario.operations = 0;
    }
    if scenario.topology.has_slots() && scenario.workload == Task::Set {
        scenario.keys.get_or_insert(CLUSTER_KEYS);
    }
}

fn check(scenario: &Scenario, command: &CommandLine) -> Result<(), String> {
    written::check(scenario).map_err(|why| command.locate(why))
}

fn print_setup(setup: &Setup) {
    let text = setup.to_string();
    if !text.is_empty() {
        print_line!("{text}");
    }
}

/// The exit status of the worst run. Broken is worse than inconclusive.
fn exit_code(judgements: impl Iterator<Item = Judgement>) -> ExitCode {
    let rank = |judgement: &Judgement| match judgement {
        Judgement::Passed => 0,
        Judgement::Inconclusive(_) => 1,
        Judgement::Failed(_) => 2,
    };
    judgements.max_by_key(rank).as_ref().map_or(ExitCode::SUCCESS, super::exit_code)
}
