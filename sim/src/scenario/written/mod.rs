//! Runs written scenarios (`seawall_scenario`) in the simulator. They are the ones that the `jepsen` program
//! runs with real servers. Nodes, clients, operator and the times of faults are the same, but in virtual
//! time. The same meter measures lost writes.

mod clients;
mod figures;
mod findings;
mod group;
pub(super) mod health;
mod impact;
pub(super) mod operators;
mod plan;
mod regions;
pub(super) mod swarm;

use std::cell::OnceCell;
use std::fmt;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use seawall_checker::loss;
use seawall_scenario::{Scenario, Task};

use super::Judgement;
use super::metered::Seen;
use crate::bugs::Bug;
use crate::options::Options;
use crate::run::Run;
pub use crate::scenario_files::cases::Case;
pub(crate) use crate::scenario_files::refusal;
use crate::scenario_files::{cases, deploy, faults, leeway};
use crate::simulation::{Outcome, Simulation};
use crate::topology::Topology;
use clients::Clients;
use faults::FaultInjector;
pub use figures::Figure;
use figures::Outage;
use findings::{CHECK_FAILED, Findings};
pub use impact::Impact;
use impact::Primaries;
use leeway::Leeway;
pub use operators::drawn_file;

/// A run with fewer acknowledged writes proves nothing.
const ACKNOWLEDGED_MIN: usize = 50;

/// The result of running a written scenario once.
#[derive(Debug)]
pub struct Played {
    /// The seed, which decides everything that is random in the run.
    pub seed: u64,
    /// Whether the promises held.
    pub judgement: Judgement,
    /// Which writes were lost.
    pub loss: loss::Report,
    /// The faults that were injected, with their times.
    pub faults: Vec<String>,
    /// What was measured. All runs of a workload have the same figures.
    pub figures: Vec<Figure>,
    /// The names of the figures that a longer run would make larger.
    pub cut_short: Vec<&'static str>,
    /// What the faults have brought about.
    pub impact: Impact,
    /// What else the run has found, each line with its label.
    pub lines: Vec<(&'static str, String)>,
    /// A mistake of the user's that only the run could show. The judgement says nothing then.
    pub mistake: Option<String>,
    /// Equal for runs that did the same things at the same virtual times.
    pub trace_hash: u64,
    /// Number of entries in the trace.
    pub trace_entries: u64,
    /// Virtual time that the run took.
    pub virtual_time: Duration,
}

/// Refuses scenarios that the simulator cannot run.
pub fn check(scenario: &Scenario) -> Result<(), String> {
    deploy::check(scenario)?;
    if scenario.workload != Task::Set && !scenario.has_requests() && !scenario.has_own_checker() {
        return Err("the simulator has the workloads set, lock, redlock, jobs and requests".into());
    }
    plan::check(scenario)?;
    scenario.check(0)
}

/// Runs a scenario once. It has to be [checked](check) before.
pub fn play(scenario: &Arc<Scenario>, seed: u64) -> Played {
    play_with_bug(scenario, seed, None)
}

/// Runs a scenario once, with an injected bug in all nodes or without.
pub fn play_with_bug(scenario: &Arc<Scenario>, seed: u64, bug: Option<Bug>) -> Played {
    let (given, leeway) = (scenario.clone(), Leeway::of(scenario));
    let report = Simulation::run(seed, Options::default(), move |sim| async move {
        let scenario = given;
        let run = deploy::start(&sim, &scenario, bug);
        plan::prepare(&run, &scenario, bug);
        let acknowledged_min = if scenario.has_requests() { 0 } else { ACKNOWLEDGED_MIN };
        let injector = FaultInjector { run: run.clone(), scenario, told: Rc::default() };
        let (clients, primaries) = (OnceCell::new(), Rc::new(Primaries::default()));
        let faults = async |run: &Run<dyn Topology>| {
            primaries.watch(run.topology.clone());
            act(run, &injector, seed, &clients).await?;
            leeway.wait(run).await;
            Ok(())
        };
        let outcome = run.play(faults).await;
        let findings = Clients::findings(clients.get(), &run, &outcome).await;
        (
            outcome,
            Seen::of(&run.shared, acknowledged_min),
            injector.told.take(),
            findings,
            Primaries::clone(&primaries),
            group::line(&*run.topology),
        )
    });
    let (outcome, seen, faults, findings, primaries, lost_disks) = match report.outcome {
        Outcome::Finished(seen) => seen,
        Outcome::Panicked(why) => {
            (Err(format!("panicked: {why}")), Seen::default(), Vec::new(), None, Primaries::default(), None)
        }
    };
    let outage = Outage::of(&seen.ledger, scenario);
    let keeps_all = scenario.topology.is_strong() && lost_disks.is_none();
    // The findings of regions take the place of the loss meter.
    let judged = group::judge(if scenario.has_regions() { Seen::default() } else { seen }, keeps_all);
    let (judgement, loss) = (
        outcome.map_or_else(|why| judge_error(leeway, why, primaries.has_begun()), |()| judged.judgement),
        judged.loss.unwrap_or_default(),
    );
    let played = Played {
        seed,
        judgement,
        figures: outage.map(|outage| outage.figures(loss.total().lost)).unwrap_or_default(),
        lines: outage.map(Outage::line).into_iter().collect(),
        cut_short: outage.map(|outage| outage.cut_short(&loss)).unwrap_or_default(),
        impact: primaries.impact(scenario, &faults),
        mistake: None,
        loss,
        faults,
        trace_hash: report.trace_hash,
        trace_entries: report.trace_entries,
        virtual_time: report.virtual_time,
    };
    let mut played = match findings {
        Some(Findings { figures, lines, judgement, mistake }) => {
            Played { figures, lines, judgement, mistake, ..played }
        }
        None => played,
    };
    played.lines.extend(lost_disks);
    played
}

/// The judgement on a run that has ended with this error. `has_begun` tells whether the clients ever started.
fn judge_error(leeway: Leeway, why: String, has_begun: bool) -> Judgement {
    let first = why.lines().next().unwrap_or_default();
    match leeway.hindrance {
        Some(hindrance) if !has_begun || first.contains("no convergence") => {
            Judgement::Inconclusive(format!("{hindrance}; {first}"))
        }
        _ if !has_begun && leeway.has_own_lines && !first.starts_with("panicked") => {
            Judgement::Inconclusive(format!("the deployment does not start with these settings; {first}"))
        }
        _ => Judgement::Failed(why),
    }
}

/// Lets the clients do all their operations, while the faults strike.
async fn act(
    run: &Run<dyn Topology>,
    injector: &FaultInjector,
    seed: u64,
    clients: &OnceCell<Clients>,
) -> Result<(), String> {
    if injector.scenario.has_requests() {
        let player = plan::Player::start(run, &injector.scenario, &injector.told);
        injector.start(&injector.scenario.strikes(seed));
        return player.finish().await;
    }
    let clients = clients.get_or_init(|| Clients::start(run, &injector.scenario));
    let strikes = injector.scenario.strikes(seed);
    injector.start(&strikes);
    run.shared.wait(Options::default().time_limit, "while the clients work", || clients.check_done()).await?;
    run.finish_faults(strikes.iter().map(|strike| strike.at + strike.lasting).max().unwrap_or_default())
        .await?;
    group::restore(run, &injector.scenario).await;
    Ok(())
}

impl Played {
    /// Whether the failure is that of the user's script, and not of a promise.
    pub fn has_failed_own_check(&self) -> bool {
        self.lines.iter().any(|(label, _)| *label == CHECK_FAILED.0)
    }
}

impl fmt::Display for Played {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(warning) = self.impact.warning().filter(|_| self.judgement == Judgement::Passed) {
            writeln!(f, "{warning}")?;
        }
        let seconds = self.virtual_time.as_secs_f64();
        writeln!(f, "seed {}, {seconds:.0} simulated seconds, trace {:016x}", self.seed, self.trace_hash)?;
        if self.loss.total() != loss::Tally::default() {
            writeln!(f, "{}", self.loss.to_string().trim_end())?;
        }
        self.lines
            .iter()
            .filter(|(label, _)| *label != CHECK_FAILED.0)
            .try_for_each(|(label, text)| writeln!(f, "{label:<14}{text}"))?;
        self.faults.iter().enumerate().try_for_each(|(place, fault)| {
            writeln!(f, "{:<14}{fault}", if place == 0 { "faults" } else { "" })
        })?;
        match &self.judgement {
            Judgement::Passed if self.lines.iter().any(|(label, _)| *label == group::LOST_DISKS) => {
                write!(f, "the promise   does not cover the loss of a majority of the disks")
            }
            Judgement::Passed => write!(f, "the promise   kept"),
            Judgement::Failed(why) if self.has_failed_own_check() => {
                write!(f, "your check    FAILED with --seed {}\n{why}", self.seed)
            }
            Judgement::Failed(why) => write!(f, "the promise   BROKEN\n{}", why.trim_end()),
            Judgement::Inconclusive(why) => write!(f, "the promise   INCONCLUSIVE: {why}"),
        }
    }
}
