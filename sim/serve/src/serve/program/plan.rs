//! The standard faults as the steps of one run, aimed at what the program did without any.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_scenario::Scenario;

use super::Baseline;
use crate::request::Shape;
use crate::scenario_files::cases::{Case, Placement, Route, Target, minority, region_of, time_to_notice};
use crate::serve::{Side, Step};
use crate::verdict::{Begun, Connection};

/// A long fault goes on for this time after it can be noticed, so that the program meets the new primary.
const FAILOVER: Duration = Duration::from_millis(2000);

/// The faults of one run.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// Its schedule.
    pub steps: Vec<Step>,
    /// The sides that processes get in turn.
    pub sides: Vec<Side>,
    /// No step begins before the program has come this far.
    pub awaited: Begun,
    /// Whether an operator takes the place of the deployment's sentinels.
    pub lacks_sentinels: bool,
}

/// How long a fault has to last for a failover.
pub fn long_time(scenario: &Scenario) -> Duration {
    time_to_notice(scenario) * 6 / 5 + FAILOVER
}

/// Why a case can show nothing about this program that no other case does. `None` if it can.
pub fn why_spared(case: &Case, baseline: &Baseline) -> Option<&'static str> {
    let log = &baseline.observed.log;
    let all_are = |holds: fn(&Connection) -> bool| log.connections.iter().all(holds);
    Some(match (case.target, case.placement, case.route) {
        (.., Route::Direct) if all_are(Connection::is_proxied) => {
            "the connections to a sidecar cross no network"
        }
        (.., Route::Endpoint) if !all_are(|it| it.is_to_endpoint) => {
            "the program finds the primary by itself"
        }
        (Target::Grant, ..) if baseline.habits.grants.is_empty() => "the program takes no lock",
        (Target::EachBlocking, ..) if baseline.kinds(case.target).is_empty() => {
            "no request of the program blocks"
        }
        (_, Placement::BothSides, _) if log.processes.len() < 2 => "the program has one process",
        _ => return None,
    })
}

impl Plan {
    /// A coarse plan names neither commands nor keys. It is for a program whose requests differ from run to run.
    pub fn of_case(
        case: &Case,
        baseline: &Baseline,
        (scenario, long): (&Scenario, Duration),
        seed: u64,
        is_coarse: bool,
    ) -> Result<Plan, String> {
        let (targets, log) = (baseline.targets(case.target, seed), &baseline.observed.log);
        let (long, minority) = (long.as_secs_f64().to_string(), minority(scenario).join(","));
        let mut plan = Plan {
            sides: sides(case.placement),
            lacks_sentinels: case.route == Route::Endpoint,
            ..Plan::default()
        };
        for id in &targets {
            let position = baseline.position(*id, is_coarse).to_string();
            let pause = baseline.time_to_pause(*id).filter(|_| case.target == Target::Pause && !is_coarse);
            for step in steps_in(case, &region_of(scenario, baseline.server(*id))) {
                let step = in_pause(step, pause).replace("LONG", &long).replace("MINORITY", &minority);
                plan.steps.push(step.replace("POSITION", &position).parse()?);
            }
        }
        let process = targets.first().map_or(0, |id| log.connections[log.operations[*id].connection].process);
        let turns = process % plan.sides.len();
        plan.sides.rotate_right(turns);
        let first = targets.iter().min().filter(|_| !is_coarse);
        Ok(Plan { awaited: first.map(|id| baseline.begun_before(*id)).unwrap_or_default(), ..plan })
    }

    /// The kinds of requests that a case is meant for, and that none of these steps has struck.
    pub fn spared_kinds(&self, case: &Case, baseline: &Baseline) -> BTreeSet<String> {
        let is_each = matches!(case.target, Target::EachKind | Target::EachBlocking);
        let struck = BTreeSet::from_iter(self.steps.iter().filter_map(Step::position).map(|it| &it.shape));
        let shapes = baseline.kinds(case.target).iter().filter(|_| is_each).map(|all| baseline.shape(all[0]));
        let text = |Shape { name, key }| key.into_iter().fold(name, |text, key| text + " " + &key);
        shapes.filter(|shape| !struck.contains(shape)).map(text).collect()
    }
}

/// The step, begun this long behind its position.
fn in_pause(step: String, time: Option<Duration>) -> String {
    let Some(time) = time else { return step };
    let later = format!("at POSITION +{:.3}", time.as_secs_f64());
    step.replace("before POSITION", &later).replace("after POSITION", &later)
}

/// The first is the side of the process that sends the target.
fn sides(placement: Placement) -> Vec<Side> {
    match placement {
        Placement::Usual | Placement::Outside => vec![Side::Outside],
        Placement::WithPrimary => vec![Side::Primary],
        Placement::BothSides => vec![Side::Primary, Side::Other],
        Placement::WithFirstServer => vec![Side::Node(0)],
    }
}

/// The steps of a case for a region of these servers.
fn steps_in(case: &Case, servers: &[String]) -> Vec<String> {
    let of_step = |step: &&str| match step.contains("EACH") {
        true => servers.iter().map(|server| step.replace("EACH", server)).collect(),
        false => vec![step.replace("REGION", &servers.join(","))],
    };
    case.steps.iter().flat_map(of_step).collect()
}
