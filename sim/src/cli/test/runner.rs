//! Runs the program under one plan, and judges that run.

use std::cell::Cell;
use std::io::{IsTerminal, Write};
use std::time::Duration;

use seawall_report::page::Ending;
use seawall_scenario::Scenario;
use seawall_sim::serve::program::{Baseline, Case, Plan, Program, delay_by};
use seawall_sim::serve::{Ended, Options, Side, Step};
use seawall_sim::verdict::{Habits, Kind};

use super::judged::Judged;
use super::replay::Replay;
use super::{GIVEN, NO_FAULT, Test};

/// The time for a program of which nothing is known.
const FIRST_TIMEOUT: Duration = Duration::from_secs(120);
/// The time for a program to come back, beside that of the faults and of its work.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(20);
/// A program that never ends runs for this long after a fault, so that it can be seen to come back.
const COMING_BACK: Duration = Duration::from_secs(5);
/// How often a run says that it goes on, unless that can be shown in place.
const PROGRESS_PERIOD_S: u64 = 15;

/// Which faults a run has.
#[derive(Clone, Copy)]
pub enum Faults {
    None,
    /// Those of `--fault` and `--nemesis`.
    Given,
    Standard(&'static Case),
}

/// The run without faults.
pub struct First {
    pub baseline: Baseline,
    took: Duration,
    requests: usize,
}

pub struct Runner<'a> {
    pub arguments: &'a Test,
    pub scenario: Scenario,
    pub options: Options,
    pub replay: Replay,
    pub first: Option<First>,
}

impl Runner<'_> {
    /// Runs the program without faults. If it does not work then, that is the last run.
    pub fn run_first(&mut self) -> Result<Judged, String> {
        let (mut judged, ended) =
            self.attempt(NO_FAULT, self.plan_of(Vec::new()), self.options.seed, false)?;
        let has_failed = judged
            .verdict
            .findings
            .iter()
            .any(|it| !it.is_suspicion && matches!(it.kind, Kind::Failed | Kind::Stuck));
        if has_failed && self.arguments.judging.ending(&judged.verdict) == Ending::Held {
            judged.verdict.doubt = Some("the program fails without any fault".into());
        }
        judged.is_last |= has_failed || judged.verdict.doubt.is_some();
        self.arguments.judging.attach(&mut judged, &ended)?;
        let (took, requests) = (judged.took, judged.verdict.requests);
        self.first = ended.observed.filter(|_| !judged.is_last).map(|it| First {
            baseline: Baseline::new(it),
            took,
            requests,
        });
        Ok(judged)
    }

    pub fn run(&self, faults: Faults, seed: u64) -> Result<Judged, String> {
        let (mut judged, ended) = match faults {
            Faults::None => self.attempt(NO_FAULT, self.plan_of(Vec::new()), seed, false)?,
            Faults::Given => self.attempt(GIVEN, self.plan_of(self.options.steps.clone()), seed, true)?,
            Faults::Standard(case) => self.attempt_case(case, seed)?,
        };
        self.arguments.judging.attach(&mut judged, &ended).map(|()| judged)
    }

    fn plan_of(&self, steps: Vec<Step>) -> Plan {
        Plan {
            steps,
            sides: if self.options.sides.is_empty() {
                vec![Side::Outside]
            } else {
                self.options.sides.clone()
            },
        }
    }

    fn attempt_case(&self, case: &'static Case, seed: u64) -> Result<(Judged, Ended), String> {
        let baseline =
            &self.first.as_ref().ok_or("the standard faults need the run without faults")?.baseline;
        let attempt = |is_coarse| {
            let plan = case.plan(baseline, (&self.scenario, self.long_time()), seed, is_coarse)?;
            self.attempt(
                case.name,
                if self.options.sides.is_empty() { plan } else { self.plan_of(plan.steps) },
                seed,
                false,
            )
        };
        match attempt(false)? {
            (judged, ended)
                if ended.replay().is_empty() && !judged.is_last && judged.verdict.findings.is_empty() =>
            {
                attempt(true)
            }
            struck => Ok(struck),
        }
    }

    /// If the plan `is_given` by the user, each of its steps has to begin, and `--nemesis` adds to it.
    pub fn attempt(
        &self,
        case: &'static str,
        plan: Plan,
        seed: u64,
        is_given: bool,
    ) -> Result<(Judged, Ended), String> {
        let (mut scenario, mut options) = (self.scenario.clone(), self.options.clone());
        scenario.nemesis.take_if(|_| !is_given);
        (options.steps, options.sides, options.seed) = (plan.steps, plan.sides, seed);
        let (program, progress) = (self.program(case, &options), Progress::new(case, self.arguments));
        let ran = program.run(&scenario, &options, &|time| progress.show(time))?;
        let (unknown, needed) = (Habits::default(), if is_given { options.steps.len() } else { 0 });
        let verdict = ran.ended.judge(self.first.as_ref().map_or(&unknown, |it| &it.baseline.habits), needed);
        Ok((Judged::new(case, verdict, &ran.ended, &options).of_program(&ran, &self.replay), ran.ended))
    }

    pub fn long_time(&self) -> Duration {
        self.arguments.lasting.unwrap_or_else(|| Case::long_time(&self.scenario))
    }

    fn program(&self, case: &str, options: &Options) -> Program {
        let Test { program, timeout, stop_after, show_output, jobs, .. } = self.arguments;
        let usual = self.first.as_ref().map_or(FIRST_TIMEOUT + delay_by(&options.steps, 0), |first| {
            3 * first.took
                + delay_by(&options.steps, first.requests as u32).max(self.long_time())
                + RECOVERY_TIMEOUT
        });
        // The standard faults begin in the first half of the run.
        let seen_back = |time: Duration| time.max(time / 2 + self.long_time() + COMING_BACK);
        let stop_after = stop_after.map(|time| if options.steps.is_empty() { time } else { seen_back(time) });
        let (time_max, is_endless) = (stop_after.or(*timeout).unwrap_or(usual), stop_after.is_some());
        Program {
            words: program.clone(),
            case: case.into(),
            time_max,
            is_endless,
            shows_output: *show_output,
            jobs: *jobs,
        }
    }
}

/// Shows on stderr that a run goes on.
struct Progress {
    case: &'static str,
    is_in_place: bool,
    shown_s: Cell<Option<u64>>,
}

impl Progress {
    fn new(case: &'static str, arguments: &Test) -> Progress {
        let is_in_place = std::io::stderr().is_terminal() && arguments.jobs == 1 && !arguments.show_output;
        Progress { case, is_in_place, shown_s: Cell::new(None) }
    }

    fn show(&self, time: Duration) {
        let (case, seconds) = (self.case, time.as_secs());
        _ = match self.shown_s.replace(Some(seconds)) {
            Some(shown) if shown == seconds => Ok(()),
            // The run's row is longer, and overwrites it.
            _ if self.is_in_place => write!(std::io::stderr(), "{case:<27} {seconds:>6} s\r"),
            Some(_) if seconds.is_multiple_of(PROGRESS_PERIOD_S) => {
                writeln!(std::io::stderr(), "{case}: the program has run for {seconds} s")
            }
            _ => Ok(()),
        };
    }
}
