//! The program `seawall-sim`: repeats one run from its seed, or sweeps many seeds.

use std::io::{IsTerminal, Write};
use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use clap::{Args, Parser, Subcommand};

use seawall::text::lines;
use seawall_checker::{loss, notation};
use seawall_scenario::recipes;
use seawall_sim::bugs::Bug;
use seawall_sim::scenario::{self, Judgement, Report, Scenario, Settings, written};
use seawall_sim::world::World;
use tracing_subscriber::filter::filter_fn;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::prelude::*;

/// Prints a line. Exits if stdout is closed: the reader wants no more.
macro_rules! print_line {
    ($($part:tt)*) => {
        if writeln!(std::io::stdout(), $($part)*).is_err() {
            std::process::exit(0)
        }
    };
}

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// Runs Seawall nodes in a deterministic simulation of network, disks and time.
#[derive(Debug, Parser)]
#[command(version, propagate_version = true)]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Repeat one run exactly, and print its result
    Run(Run),
    /// Run many seeds, and print the first failures with the commands that repeat them
    Sweep(Sweep),
    /// Run a scenario that can also be run against real servers (see ci/jepsen)
    #[command(args_override_self = true, after_help = recipes::list())]
    Play(Play),
    /// List the scenarios with what they check, and the injected bugs with the scenarios that find them
    List,
}

#[derive(Debug, Args)]
struct Run {
    /// Name of the scenario (see `list`)
    #[arg(long)]
    scenario: String,
    /// The seed, which decides everything that is random
    #[arg(long)]
    seed: u64,
    /// Inject this bug into the node (see `list`)
    #[arg(long, alias = "plant")]
    bug: Option<String>,
    /// Run twice and compare the traces
    #[arg(long)]
    check_determinism: bool,
    /// Print the log of the nodes and the counted events during the run
    #[arg(long)]
    log: bool,
    /// Write the operations of all clients into this file
    #[arg(long)]
    history: Option<PathBuf>,
}

#[derive(Debug, Args)]
struct Sweep {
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
}

#[derive(Debug, Args)]
struct Play {
    #[command(flatten)]
    scenario: seawall_scenario::Scenario,
    /// The seed, which decides everything that is random
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of runs, each with the next seed
    #[arg(long, default_value_t = 1)]
    runs: u64,
}

/// Parses the arguments. After `play` there may be the name of a scenario, or a file that contains one.
#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
fn arguments() -> Arguments {
    let mut words: Vec<String> = std::env::args().collect();
    if words.get(1).is_some_and(|task| task == "play") {
        let read = |path: &str| lines::plain(&std::fs::read(path).ok()?);
        let rest = recipes::expand(words.split_off(2), read);
        words.extend(rest);
    }
    Arguments::parse_from(words)
}

fn main() -> ExitCode {
    let outcome = match arguments().task {
        Task::Play(arguments) => play(&arguments),
        Task::Run(arguments) => run(&arguments),
        Task::Sweep(arguments) => sweep(&arguments),
        Task::List => list(),
    };
    outcome.unwrap_or_else(|text| {
        eprintln!("seawall-sim: {text}");
        ExitCode::from(2)
    })
}

fn seeds(text: &str) -> Result<Range<u64>, String> {
    let parse = |part: &str| part.trim().parse::<u64>().map_err(|e| format!("'{part}': {e}"));
    let (first, end) = text.split_once("..").ok_or("write the seeds as A..B")?;
    let range = parse(first)?..parse(end)?;
    if range.is_empty() { Err("the range of seeds is empty".into()) } else { Ok(range) }
}

fn find_scenario(name: &str) -> Result<&'static Scenario, String> {
    scenario::find(name).ok_or_else(|| format!("there is no scenario '{name}'; see `seawall-sim list`"))
}

fn find_bug(name: &Option<String>) -> Result<Option<Bug>, String> {
    let find = |name: &String| {
        Bug::find(name).ok_or(format!("there is no injected bug '{name}'; see `seawall-sim list`"))
    };
    name.as_ref().map(find).transpose()
}

/// Prints one line for each scenario and bug. Scripts read the headings, and the first word of each line.
fn list() -> Result<ExitCode, String> {
    print_line!("Scenarios:");
    scenario::ALL.iter().for_each(|scenario| print_line!("  {:29} {}", scenario.name, scenario.about));
    print_line!("Injected bugs:");
    Bug::ALL
        .iter()
        .for_each(|bug| print_line!("  {:29} {} Found by {}.", bug.name(), bug.about(), bug.scenario()));
    Ok(ExitCode::SUCCESS)
}

fn run(arguments: &Run) -> Result<ExitCode, String> {
    let scenario = find_scenario(&arguments.scenario)?;
    let settings = Settings { seed: arguments.seed, plant: find_bug(&arguments.bug)? };
    if arguments.log {
        let stamp: fn(&mut Writer<'_>) -> std::fmt::Result =
            |out| out.write_str(&World::stamp().unwrap_or_default());
        let lines = tracing_subscriber::fmt().with_timer(stamp).with_target(false).with_ansi(false).finish();
        // The executor's spans would stand before every line.
        lines.with(filter_fn(|about| about.is_event())).init();
    }
    let (report, cpu) = timed(|| (scenario.run)(settings));
    print_line!("{report}");
    print_line!(
        "  speed     {:.0} simulated seconds a second",
        report.virtual_time.as_secs_f64() / cpu.as_secs_f64()
    );
    if let Some(path) = &arguments.history {
        save(path, &notation::write(&report.history))?;
    }
    if arguments.check_determinism {
        compare(&report, &(scenario.run)(settings))?;
        print_line!("  repeated  the same trace");
    }
    Ok(exit_code(&report.judgement))
}

fn play(arguments: &Play) -> Result<ExitCode, String> {
    written::check(&arguments.scenario)?;
    let scenario = Arc::new(arguments.scenario.clone());
    let (mut worst, mut total) = (0, loss::Report::default());
    for seed in arguments.seed..arguments.seed + arguments.runs {
        let played = written::play(&scenario, seed);
        print_line!("{played}\n");
        total.add(&played.loss);
        worst = worst.max(match played.judgement {
            Judgement::Passed => 0,
            Judgement::Inconclusive(_) => 1,
            Judgement::Failed(_) => 2,
        });
    }
    if arguments.runs > 1 {
        print_line!("all {} runs\n{total}", arguments.runs);
    }
    Ok(ExitCode::from([0, 3, 1][worst]))
}

#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
fn save(path: &PathBuf, text: &str) -> Result<(), String> {
    std::fs::write(path, text).map_err(|e| format!("{}: {e}", path.display()))
}

#[allow(clippy::disallowed_types, clippy::disallowed_methods, reason = "the tool measures real time")]
fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let start = std::time::Instant::now();
    let result = work();
    (result, start.elapsed().max(Duration::from_nanos(1)))
}

fn compare(one: &Report, other: &Report) -> Result<(), String> {
    if (one.trace_hash, one.trace_entries) == (other.trace_hash, other.trace_entries) {
        return Ok(());
    }
    Err(format!(
        "seed {} is not deterministic: trace {:016x} ({} entries), then {:016x} ({} entries)\n{}",
        one.settings.seed,
        one.trace_hash,
        one.trace_entries,
        other.trace_hash,
        other.trace_entries,
        one.replay()
    ))
}

fn exit_code(judgement: &Judgement) -> ExitCode {
    match judgement {
        Judgement::Passed => ExitCode::SUCCESS,
        Judgement::Failed(_) => ExitCode::from(1),
        Judgement::Inconclusive(_) => ExitCode::from(3),
    }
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

fn sweep(arguments: &Sweep) -> Result<ExitCode, String> {
    let bug = find_bug(&arguments.bug)?;
    let scenarios = match (&arguments.scenario, bug) {
        (Some(name), _) => vec![find_scenario(name)?],
        (None, Some(bug)) => vec![find_scenario(bug.scenario())?],
        (None, None) => scenario::ALL.iter().collect(),
    };
    let mut worst = ExitCode::SUCCESS;
    for scenario in scenarios {
        let (tally, spent) = timed(|| sweep_one(scenario, arguments, bug));
        let tally = tally?;
        print_tally(scenario, &tally, spent);
        if (tally.failed > 0) != bug.is_some() || tally.inconclusive > 0 {
            worst = ExitCode::from(1);
        }
    }
    Ok(worst)
}

/// Runs the seeds of one scenario, several at a time. The reports are handled in the order of the seeds.
fn sweep_one(scenario: &Scenario, arguments: &Sweep, bug: Option<Bug>) -> Result<Tally, String> {
    let mut tally = Tally::default();
    let total = arguments.seeds.end - arguments.seeds.start;
    run_all(
        arguments,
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

/// Calls `run` for each seed, on several threads. Calls `take` with the results in the order of the seeds,
/// until it returns `false`.
#[allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]
fn run_all<T: Send>(
    arguments: &Sweep,
    run: impl Fn(u64) -> T + Sync,
    mut take: impl FnMut(u64, T) -> Result<bool, String>,
) -> Result<(), String> {
    let processors = || std::thread::available_parallelism().map_or(1, |count| count.get() as u64);
    let jobs = arguments.jobs.unwrap_or_else(processors).max(1);
    let (seeds, next) = (&arguments.seeds, AtomicU64::new(arguments.seeds.start));
    let (sender, receiver) = mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            let (sender, next, run) = (sender.clone(), &next, &run);
            scope.spawn(move || {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    // Sending fails when the receiver has seen enough and is gone.
                    if seed >= seeds.end || sender.send((seed, run(seed))).is_err() {
                        break;
                    }
                }
            });
        }
        drop(sender);
        let mut early = std::collections::BTreeMap::new();
        let mut take_next = |seed| {
            while !early.contains_key(&seed) {
                let (seed, result) = receiver.recv().map_err(|_| "a run has ended without a report")?;
                early.insert(seed, result);
            }
            early.remove(&seed).map_or(Ok(false), |result| take(seed - seeds.start, result))
        };
        let outcome = seeds.clone().try_for_each(|seed| match take_next(seed) {
            Ok(true) => Ok(()),
            Ok(false) => Err(None),
            Err(trouble) => Err(Some(trouble)),
        });
        // Makes the threads start no further run.
        next.store(seeds.end, Ordering::Relaxed);
        outcome.or_else(|trouble: Option<String>| trouble.map_or(Ok(()), Err))
    })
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
    let met: Vec<String> =
        tally.coverage.iter().filter(|(_, n)| **n > 0).map(|(name, n)| format!("{name} {n}")).collect();
    print_line!("  met: {}", met.join(", "));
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
