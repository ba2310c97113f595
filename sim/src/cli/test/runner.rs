//! Runs the program under one plan, and judges that run.

use std::cell::Cell;
use std::io::{IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use seawall_report::page::Ending;
use seawall_scenario::{Arrangement, Scenario};
use seawall_sim::scenario::written::Case;
use seawall_sim::serve::program::{Baseline, Check, Plan, Program, Ran, delay_by, long_time};
use seawall_sim::serve::{Ended, Endless, Options, Side, Step};
use seawall_sim::verdict::{Exit, Habits, Kind, Verdict};

use super::judged::Judged;
use super::replay::Replay;
use super::{GIVEN, NO_FAULT, Test, lag};

/// The time for a program of which nothing is known.
const FIRST_TIMEOUT: Duration = Duration::from_secs(120);
/// The time for a program to come back, beside that of the faults and of its work.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(20);
/// The second run without faults lasts this much longer than the first, and so outlasts each standard fault.
const LONGER_BY: Duration = Duration::from_secs(15);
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
    /// The habits of a program that never ends, in a longer run without faults. That is made only for slow work, or a finding.
    pub lasting_habits: OnceLock<Result<Arc<Habits>, String>>,
    /// Whether the latest run has lagged in all its attempts. The next one is not repeated then.
    pub is_too_busy: AtomicBool,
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
            .any(|it| !it.is_suspicion && matches!(it.kind, Kind::Failed | Kind::Stuck | Kind::Check));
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
        if self.habits().need_longer_run() {
            let habits = self.run_longer()?;
            self.lasting_habits = Ok(habits).into();
        }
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
        let sides =
            if self.options.sides.is_empty() { vec![Side::Outside] } else { self.options.sides.clone() };
        Plan { steps, sides, ..Plan::default() }
    }

    fn attempt_case(&self, case: &'static Case, seed: u64) -> Result<(Judged, Ended), String> {
        let baseline =
            &self.first.as_ref().ok_or("the standard faults need the run without faults")?.baseline;
        let attempt = |is_coarse| {
            let mut plan =
                Plan::of_case(case, baseline, (&self.scenario, self.long_time()), seed, is_coarse)?;
            if !self.options.sides.is_empty() {
                plan.sides.clone_from(&self.options.sides);
            }
            self.attempt(case.name, plan, seed, false)
        };
        let (mut judged, mut ended) = attempt(false)?;
        if ended.replay().is_empty() && !judged.is_last && judged.verdict.findings.is_empty() {
            (judged, ended) = attempt(true)?;
        }
        let struck = Plan { steps: ended.replay(), ..Plan::default() };
        (judged.about, judged.spared_kinds) = (case.about, Some(struck.spared_kinds(case, baseline)));
        Ok((judged, ended))
    }

    /// If the plan `is_given` by the user, each of its steps has to begin, and `--nemesis` adds to it.
    pub fn attempt(
        &self,
        case: &'static str,
        plan: Plan,
        seed: u64,
        is_given: bool,
    ) -> Result<(Judged, Ended), String> {
        let (scenario, options) = (self.scenario_for(&plan, is_given), self.options_for(&plan, seed));
        let mut attempts = 0;
        loop {
            let ran = self.run_program(case, &scenario, &options)?;
            let mut verdict = self.judge(&ran.ended, if is_given { options.steps.len() } else { 0 })?;
            attempts += 1;
            let lag = self.harmful_lag(&ran, &verdict);
            if lag.is_some() && attempts < lag::ATTEMPTS_MAX && !self.is_too_busy.load(Ordering::Relaxed) {
                continue;
            }
            self.is_too_busy.store(lag.is_some(), Ordering::Relaxed);
            lag.into_iter().for_each(|lag| lag::excuse(&mut verdict, lag, attempts));
            let judged = Judged::new(case, verdict, &ran.ended, &options);
            return Ok((judged.of_program(&ran, &self.replay, plan.lacks_sentinels), ran.ended));
        }
    }

    /// The lag of a run, if that may be why it has not passed. One that has met a bound would meet it again.
    fn harmful_lag(&self, ran: &Ran, verdict: &Verdict) -> Option<Duration> {
        let lag = ran.ended.observed.as_ref().filter(|it| it.doubt.is_none())?.lag;
        (lag > self.arguments.max_lag && lag::depends_on_time(verdict, &self.arguments.judging))
            .then_some(lag)
    }

    /// Work that has gone on until the end of the first run may still have an end of its own. A longer run tells.
    fn judge(&self, ended: &Ended, needed: usize) -> Result<Verdict, String> {
        let (needs, habits) = (self.arguments.judging.needs(), self.habits());
        let verdict = ended.judge(&habits, &needs, needed);
        if !verdict.relies_on_routine || self.first.is_none() {
            return Ok(verdict);
        }
        Ok(ended.judge(self.lasting_habits.get_or_init(|| self.run_longer()).as_ref()?, &needs, needed))
    }

    fn run_longer(&self) -> Result<Arc<Habits>, String> {
        let mut options = self.options_for(&self.plan_of(Vec::new()), self.options.seed);
        options.endless.iter_mut().for_each(|endless| endless.time += LONGER_BY);
        let ran = self.run_program(NO_FAULT, &self.scenario_for(&Plan::default(), false), &options)?;
        let observed = ran.ended.observed.filter(|it| it.doubt.is_none() && it.exit == Exit::Stopped);
        Ok(observed.map_or_else(|| self.habits(), |it| Arc::new(it.habits())))
    }

    /// Those of the longest run without faults so far.
    pub fn habits(&self) -> Arc<Habits> {
        let lasting = self.lasting_habits.get().and_then(|it| it.as_ref().ok());
        lasting.or(self.first.as_ref().map(|it| &it.baseline.habits)).cloned().unwrap_or_default()
    }

    fn scenario_for(&self, plan: &Plan, is_given: bool) -> Scenario {
        let mut scenario = self.scenario.clone();
        scenario.nemesis.take_if(|_| !is_given);
        if plan.lacks_sentinels {
            scenario.topology = Arrangement::Replicated;
            scenario.lines.retain(|line| !line.starts_with("sentinel "));
        }
        scenario
    }

    fn options_for(&self, plan: &Plan, seed: u64) -> Options {
        let mut options = self.options.clone();
        (options.steps, options.sides, options.seed) = (plan.steps.clone(), plan.sides.clone(), seed);
        (options.awaited, options.habits) = (plan.awaited.clone(), self.habits());
        let (recovery_timeout, outage_timeout) =
            (self.recovery_timeout(), 2 * long_time(&self.scenario) + RECOVERY_TIMEOUT);
        options.endless =
            self.arguments.stop_after.map(|time| Endless { time, recovery_timeout, outage_timeout });
        options
    }

    fn long_time(&self) -> Duration {
        self.arguments.lasting.unwrap_or_else(|| long_time(&self.scenario))
    }

    fn recovery_timeout(&self) -> Duration {
        self.arguments.judging.max_recovery.unwrap_or_default().max(RECOVERY_TIMEOUT)
    }

    fn run_program(&self, case: &'static str, scenario: &Scenario, options: &Options) -> Result<Ran, String> {
        let Test { program, check, show_output, jobs, .. } = self.arguments;
        let program = Program {
            words: program.clone(),
            case: case.into(),
            time_max: self.time_max(options),
            check: check.as_deref().map(Check::new).transpose()?,
            shows_output: *show_output,
            jobs: *jobs,
        };
        let is_longer = options.endless.map(|it| it.time) > self.arguments.stop_after;
        let progress = Progress::new(if is_longer { "a longer no-fault" } else { case }, self.arguments);
        program.run(scenario, options, &|time| progress.show(time))
    }

    /// The simulation stops a program that never ends. For that, this is only a bound in case it falls far behind.
    fn time_max(&self, options: &Options) -> Duration {
        let requests = self.first.as_ref().map_or(0, |first| first.requests as u32);
        let of_faults = delay_by(&options.steps, requests).max(self.long_time()) + self.recovery_timeout();
        match (options.endless, &self.first) {
            (Some(endless), _) => FIRST_TIMEOUT + 2 * endless.time + 4 * of_faults,
            (None, None) => self.arguments.timeout.unwrap_or(FIRST_TIMEOUT),
            (None, Some(first)) => self.arguments.timeout.unwrap_or(3 * first.took + of_faults),
        }
    }
}

/// Shows on stderr that a run goes on.
struct Progress {
    case: &'static str,
    /// What follows the time.
    hint: &'static str,
    is_in_place: bool,
    shown_s: Cell<Option<u64>>,
}

impl Progress {
    fn new(case: &'static str, arguments: &Test) -> Progress {
        let is_in_place = std::io::stderr().is_terminal() && arguments.jobs == 1 && !arguments.show_output;
        let may_be_endless = case == NO_FAULT && arguments.stop_after.is_none();
        let hint = if may_be_endless { ". One that never ends needs --for SECONDS" } else { "" };
        Progress { case, hint, is_in_place, shown_s: Cell::new(None) }
    }

    fn show(&self, time: Duration) {
        let (case, seconds) = (self.case, time.as_secs());
        _ = match self.shown_s.replace(Some(seconds)) {
            Some(shown) if shown == seconds => Ok(()),
            // The run's row is longer, and overwrites it.
            _ if self.is_in_place => write!(std::io::stderr(), "{case:<27} {seconds:>6} s\r"),
            Some(_) if seconds.is_multiple_of(PROGRESS_PERIOD_S) => {
                writeln!(std::io::stderr(), "{case}: the program has run for {seconds} s{}", self.hint)
            }
            _ => Ok(()),
        };
    }
}
