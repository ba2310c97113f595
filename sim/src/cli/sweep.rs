//! `seawall-sim sweep`: tries many seeds.

use std::io::{IsTerminal, Write};
use std::ops::Range;
use std::process::ExitCode;
use std::time::Duration;

use clap::Args;
use seawall_checker::loss;
use seawall_report::files::Files;
use seawall_sim::bugs::{AnyBug, Bug};
use seawall_sim::events::{self, Record, Request, Rule};
use seawall_sim::explain::promises_of;
use seawall_sim::probe;
use seawall_sim::scenario::{self, Judgement, Report, Scenario, Settings};
use seawall_sim::variation::Variation;

use super::parallel::run_all;
use super::points::Points;
use super::rare_points::RarePoints;
use super::reporter::Reporter;
use super::summary::summary;
use super::{compare, find_bug, find_scenario, stopwatch};

/// The end of a range of seeds that has none. Counting beyond it cannot overflow.
const ENDLESS: u64 = u64::MAX / 2;

#[derive(Debug, Args)]
pub struct Sweep {
    /// The scenario's name (default: all scenarios)
    #[arg(long)]
    scenario: Option<String>,
    /// The seeds, as A..B (B is excluded). With --for also A.., and 0.. by default
    #[arg(long, value_parser = seeds, required_unless_present = "lasting")]
    seeds: Option<Range<u64>>,
    /// Stop after this real time, such as 90s, 10m or 2h. The scenarios get equal shares of it
    #[arg(long = "for", value_name = "TIME", value_parser = time)]
    lasting: Option<Duration>,
    /// Inject this bug into the node, and expect it to be found
    #[arg(long, alias = "plant")]
    bug: Option<String>,
    /// Vary each run as `run --vary` does. With flex:yes all runs have servers with cold values, with compression:yes compressed ones, and with tight:yes limits that bind.
    /// triggers:yes, users:yes, audit:yes and feed:yes add triggers, shared users, an audit log and a change feed, and modules:yes adds mock modules
    #[arg(long)]
    vary: Option<Variation>,
    /// Run each seed twice and compare the traces
    #[arg(long)]
    check_determinism: bool,
    /// Number of runs at a time (default: the number of processors)
    #[arg(long)]
    jobs: Option<u64>,
    /// Stop after this number of runs that did not pass
    #[arg(long, default_value_t = 3)]
    failures: u64,
    /// Fail if no run meets one of the server's named points, and list those. Without --scenario, further seeds
    /// below 200 are tried while one is missing
    #[arg(long)]
    every_point: bool,
    /// List the named points that less than 1 % of the random runs in their area have met. Fail if sim/rare-points.txt
    /// has no reason for one
    #[arg(long)]
    rare_points: bool,
    /// List the pairs of actions that no run of a scenario has met
    #[arg(long)]
    unmet_pairs: bool,
    #[command(flatten)]
    files: Files,
}

impl Sweep {
    /// A variation holds for one thread.
    fn varied<T>(&self, run: impl FnOnce() -> T) -> T {
        match &self.vary {
            Some(variation) => variation.apply(run).0,
            None => run(),
        }
    }
}

pub(super) fn seeds(text: &str) -> Result<Range<u64>, String> {
    let parse = |part: &str| part.trim().parse::<u64>().map_err(|e| format!("'{part}': {e}"));
    let (first, end) = text.split_once("..").ok_or("write the seeds as A..B")?;
    let range = parse(first)?..if end.is_empty() { ENDLESS } else { parse(end)? };
    if range.is_empty() { Err("the range of seeds is empty".into()) } else { Ok(range) }
}

fn time(text: &str) -> Result<Duration, String> {
    let with_unit =
        |(unit, seconds): (char, f64)| Some(text.strip_suffix(unit)?.parse::<f64>().ok()? * seconds);
    let seconds = [('s', 1.0), ('m', 60.0), ('h', 3600.0)].into_iter().find_map(with_unit);
    let time = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
    time.filter(|time| !time.is_zero()).ok_or("write a time above zero, such as 90s, 10m or 2h".into())
}

/// The sums over all runs of a sweep.
#[derive(Debug, Default)]
struct Tally {
    passed: u64,
    failed: u64,
    inconclusive: u64,
    /// Whether a failure has shown the injected bug.
    has_found: bool,
    simulated: Duration,
    /// The lost writes of all runs together.
    loss: loss::Report,
    /// For each durability and cause, the run that lost the most writes: their number, and its seed.
    worst: std::collections::BTreeMap<(loss::Durability, loss::Cause), (usize, u64)>,
    coverage: std::collections::BTreeMap<String, u64>,
    points: Points,
}

impl Tally {
    fn runs(&self) -> u64 {
        self.passed + self.failed + self.inconclusive
    }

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
    let (plant, seeds) = (find_bug(&arguments.bug)?, arguments.seeds.clone().unwrap_or(0..ENDLESS));
    let bug = AnyBug::of_run(plant);
    if seeds.end == ENDLESS && arguments.lasting.is_none() {
        return Err("--seeds has no end; write it as A..B, or add --for".into());
    }
    let scenarios = match (&arguments.scenario, bug) {
        (Some(name), _) => vec![find_scenario(name)?],
        (None, Some(bug)) => vec![find_scenario(bug.scenario())?],
        (None, None) => scenario::all().iter().collect(),
    };
    let reporter = Reporter::new(&arguments.files)?;
    let mut sweeper = Sweeper { arguments, plant, seeds, reporter, rare_points: RarePoints::default() };
    let tallies = arguments.varied(|| sweeper.sweep_all(&scenarios))?;
    let mut points = Points::default();
    tallies.iter().for_each(|tally| points.add(&tally.points));
    if arguments.every_point && scenarios.len() > 1 {
        points.search(sweeper.seeds.end, arguments.jobs)?;
    }
    let has_all_points = !arguments.every_point || points.print();
    let has_all_points = (!arguments.rare_points || sweeper.rare_points.print()) && has_all_points;
    let next = sweeper.seeds.start + tallies.iter().map(Tally::runs).max().unwrap_or_default();
    print_line!("{}", summary(sweeper.reporter.suites(), next));
    if !has_all_points {
        print_line!(
            "points    some were met too seldom, as listed above. A fair count needs many seeds of all scenarios"
        );
    }
    let is_good = |tally: &Tally| {
        if bug.is_some() { tally.has_found } else { tally.failed + tally.inconclusive == 0 }
    };
    Ok(if has_all_points && tallies.iter().all(is_good) { ExitCode::SUCCESS } else { ExitCode::from(1) })
}

struct Sweeper<'a> {
    arguments: &'a Sweep,
    /// The bug that the settings of each run name.
    plant: Option<Bug>,
    seeds: Range<u64>,
    reporter: Reporter<'a>,
    rare_points: RarePoints,
}

impl Sweeper<'_> {
    /// Each scenario gets an equal share of the time that is left, and at least one run.
    fn sweep_all(&mut self, scenarios: &[&Scenario]) -> Result<Vec<Tally>, String> {
        let (spent, lasting) = (stopwatch(), self.arguments.lasting);
        let share = |done: usize| Some(lasting?.saturating_sub(spent()) / (scenarios.len() - done) as u32);
        scenarios.iter().enumerate().map(|(done, scenario)| self.sweep_one(scenario, share(done))).collect()
    }

    /// Runs the seeds of one scenario, several at a time. The reports are handled in the order of the seeds.
    fn sweep_one(&mut self, scenario: &Scenario, share: Option<Duration>) -> Result<Tally, String> {
        let (arguments, plant, seeds) = (self.arguments, self.plant, self.seeds.clone());
        let (spent, mut tally) = (stopwatch(), Tally::default());
        self.reporter.begin(scenario.name, promises_of(scenario.name));
        let run = |seed| arguments.varied(|| run_seed(scenario, arguments, Settings { seed, plant }));
        run_all(&seeds, arguments.jobs, run, |_, result| {
            let (report, outline) = result?;
            let goes_on = self.take(scenario, &report, &outline, &mut tally)?;
            show_progress(scenario.name, &seeds, &tally);
            Ok(goes_on && share.is_none_or(|share| spent() < share))
        })?;
        clear_progress();
        print_tally(scenario, &tally, spent());
        if arguments.unmet_pairs {
            print_line!("  never met: {}", probe::unmet_pairs(&tally.coverage).join(", "));
        }
        self.reporter.end(spent())?;
        Ok(tally)
    }

    /// Counts a run, and prints it unless it has passed. Returns whether more runs are wanted.
    fn take(
        &mut self,
        scenario: &Scenario,
        report: &Report,
        outline: &Record,
        tally: &mut Tally,
    ) -> Result<bool, String> {
        tally.add(report);
        if scenario.name != "transcripts" {
            self.rare_points.add_run(&report.coverage);
        }
        let more = self.reporter.add_report(scenario, report, outline)?;
        if report.judgement == Judgement::Passed {
            return Ok(true);
        }
        clear_progress();
        print_line!("{report}{more}\n");
        let bug = AnyBug::of_run(self.plant);
        if let (Some(bug), Judgement::Failed(why)) = (bug, &report.judgement) {
            tally.has_found = shows(bug, outline, why)?;
        }
        Ok(!tally.has_found && (bug.is_some() || tally.failed + tally.inconclusive < self.arguments.failures))
    }
}

/// Whether a failure proves that the check for this bug works.
fn shows(bug: AnyBug, outline: &Record, verdict: &str) -> Result<bool, String> {
    let (finding, name) = (outline.finding(verdict), bug.name());
    if finding.rule == Rule::NO_PANIC && !bug.is_shown_by(&finding) {
        return Err(format!("{name} does not cause such a failure"));
    }
    let is_shown = bug.is_shown_by(&finding) || Bug::explains(verdict);
    if !is_shown {
        print_line!(
            "the row of {name} does not name the check {}, so this failure does not count\n",
            finding.rule.name
        );
    }
    Ok(is_shown)
}

fn run_seed(scenario: &Scenario, arguments: &Sweep, settings: Settings) -> Result<(Report, Record), String> {
    let (report, outline) = events::record(Request::outline(), || (scenario.run)(settings));
    if arguments.check_determinism {
        compare(&report, &(scenario.run)(settings))?;
    }
    Ok((report, outline))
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

fn show_progress(name: &str, seeds: &Range<u64>, tally: &Tally) {
    let mut terminal = std::io::stderr();
    if terminal.is_terminal() {
        let total =
            if seeds.end == ENDLESS { String::new() } else { format!(" of {}", seeds.end - seeds.start) };
        // Progress is optional, so errors of the terminal are ignored.
        let _ = write!(terminal, "\r{name}: {}{total} seeds, {} failed ", tally.runs(), tally.failed);
        let _ = terminal.flush();
    }
}

fn clear_progress() {
    let mut terminal = std::io::stderr();
    if terminal.is_terminal() {
        let _ = write!(terminal, "\r\x1b[K");
    }
}
