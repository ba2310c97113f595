//! The standard faults for a program. A run without faults shows where they can do harm: at writes, at grants of locks,
//! and at requests that must not run twice.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_random::{Random, Seeds};
use seawall_scenario::{Arrangement, Scenario};

use crate::request::Shape;
use crate::scenario::written::cases::{minority, region_of, time_to_notice};
use crate::serve::position::Position;
use crate::serve::{Side, Step};
use crate::verdict::{Habits, Observed, Operation};

/// A long fault goes on for this time after it can be noticed, so that the program meets the new primary.
const FAILOVER: Duration = Duration::from_millis(2000);
/// The number of kinds of requests that a fault of requests strikes in one run.
const SHAPES_MAX: usize = 4;

/// One of the standard faults.
#[derive(Debug)]
pub struct Case {
    /// Its name for `--case`.
    pub name: &'static str,
    /// Steps, in which POSITION, LONG, MINORITY and REGION are replaced. One with EACH is repeated for each server
    /// of the region that gets the target.
    steps: &'static [&'static str],
    target: Target,
    /// The first is the side of the process that sends the target.
    sides: &'static [Side],
    applies: fn(&Scenario) -> bool,
}

/// Which requests a case is aimed at.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Target {
    Write,
    /// A grant of a lock. A program without locks is spared the case.
    Grant,
    GrantOrWrite,
    /// One request of each kind that must not run twice.
    EachKind,
}

/// The faults of one run.
#[derive(Clone, Debug, Default)]
pub struct Plan {
    /// Its schedule.
    pub steps: Vec<Step>,
    /// The sides that processes get in turn.
    pub sides: Vec<Side>,
}

const fn replicated(name: &'static str, steps: &'static [&'static str]) -> Case {
    Case { name, steps, target: Target::Write, sides: &[Side::Outside], applies: |it| it.replica_count() > 0 }
}

const fn alone(name: &'static str, steps: &'static [&'static str]) -> Case {
    Case { applies: |it| it.replica_count() == 0, ..replicated(name, steps) }
}

const fn of_requests(name: &'static str, steps: &'static [&'static str], target: Target) -> Case {
    Case { target, applies: |_| true, ..replicated(name, steps) }
}

const fn of_regions(name: &'static str, steps: &'static [&'static str], target: Target) -> Case {
    Case { target, applies: Scenario::has_regions, ..replicated(name, steps) }
}

const CUT_REGION: &str = "partition REGION before POSITION for 2";
const KILL: &str = "kill primary after POSITION for LONG";
const CUT: &str = "partition primary before POSITION for LONG";

const ALL: &[Case] = &[
    of_requests("reply-lost", &["lose-reply on POSITION"], Target::EachKind),
    of_requests("reply-late", &["delay on POSITION for 2"], Target::Write),
    of_requests("connection-reset", &["reset on POSITION"], Target::EachKind),
    replicated("primary-killed", &[KILL]),
    // A member of a group does not reply before its followers have the write.
    Case { applies: is_asynchronous, ..replicated("replicas-behind", &[CUT, KILL]) },
    Case {
        applies: is_asynchronous,
        target: Target::Grant,
        ..replicated("lock-not-replicated", &[CUT, KILL])
    },
    replicated("primary-back-at-once", &["kill primary after POSITION for 0.2"]),
    replicated("primary-back-empty", &["wipe primary after POSITION for 0.2"]),
    replicated("primary-loses-power", &["power-loss primary after POSITION for LONG"]),
    replicated("primary-paused", &["pause primary before POSITION for LONG"]),
    replicated("primary-cut-off", &[CUT]),
    Case { sides: &[Side::Primary], ..replicated("cut-off-with-clients", &[CUT]) },
    Case {
        sides: &[Side::Primary, Side::Other],
        target: Target::GrantOrWrite,
        ..replicated("clients-on-both-sides", &[CUT])
    },
    Case {
        sides: &[Side::Node(0)],
        applies: |it| minority(it).len() > 1,
        ..replicated("minority-cut-off", &["partition MINORITY before POSITION for LONG"])
    },
    // If both came back together, the sentinel would name the old primary for a moment, and chance would decide the run.
    Case {
        applies: |it| it.topology == Arrangement::Sentinel,
        ..replicated("sentinel-killed-too", &["kill s1 after POSITION", KILL])
    },
    replicated("replica-lost", &["power-loss replica before POSITION for LONG"]),
    replicated("all-restart", &["restart all after POSITION for 0.5"]),
    replicated("all-lose-power", &["power-loss all after POSITION for 0.5"]),
    replicated("planned-failover", &["failover replica before POSITION for 1"]),
    alone("killed", &["kill primary after POSITION for 1"]),
    alone("loses-power", &["power-loss primary after POSITION for 1"]),
    alone("restarts", &["restart primary after POSITION for 1"]),
    alone("paused", &["pause primary before POSITION for 2"]),
    alone("disk-full", &["full-disk primary before POSITION for 1"]),
    of_regions("region-cut-off", &[CUT_REGION], Target::GrantOrWrite),
    // Without the power loss, the machines would still deliver what is in their sockets.
    of_regions(
        "region-lost",
        &[CUT_REGION, "power-loss EACH after POSITION for 2", "wipe EACH after POSITION for 2"],
        Target::Write,
    ),
];

fn is_asynchronous(scenario: &Scenario) -> bool {
    scenario.replica_count() > 0 && !scenario.topology.is_strong()
}

impl Case {
    /// The cases of a deployment.
    pub fn all(scenario: &Scenario) -> Vec<&'static Case> {
        ALL.iter().filter(|case| (case.applies)(scenario)).collect()
    }

    /// How long a fault has to last for a failover.
    pub fn long_time(scenario: &Scenario) -> Duration {
        time_to_notice(scenario) * 6 / 5 + FAILOVER
    }

    /// Whether it can show anything about this program that no other case does.
    pub fn concerns(&self, baseline: &Baseline) -> bool {
        (self.target != Target::Grant || !baseline.habits.grants.is_empty())
            && (self.sides.len() == 1 || baseline.observed.log.processes.len() > 1)
    }

    /// A coarse plan names neither commands nor keys. It is for a program whose requests differ from run to run.
    pub fn plan(
        &self,
        baseline: &Baseline,
        (scenario, long): (&Scenario, Duration),
        seed: u64,
        is_coarse: bool,
    ) -> Result<Plan, String> {
        let (targets, log) = (baseline.targets(self.target, seed), &baseline.observed.log);
        let (long, minority) = (long.as_secs_f64().to_string(), minority(scenario).join(","));
        let mut plan = Plan { steps: Vec::new(), sides: self.sides.to_vec() };
        for id in &targets {
            let position = baseline.position(*id, is_coarse).to_string();
            for step in self.steps_in(&region_of(scenario, baseline.server(*id))) {
                plan.steps.push(
                    step.replace("LONG", &long)
                        .replace("MINORITY", &minority)
                        .replace("POSITION", &position)
                        .parse()?,
                );
            }
        }
        let process = targets.first().map_or(0, |id| log.connections[log.operations[*id].connection].process);
        plan.sides.rotate_right(process % self.sides.len());
        Ok(plan)
    }

    /// Its steps for a region of these servers.
    fn steps_in(&self, servers: &[String]) -> Vec<String> {
        let of_step = |step: &&str| match step.contains("EACH") {
            true => servers.iter().map(|server| step.replace("EACH", server)).collect(),
            false => vec![step.replace("REGION", &servers.join(","))],
        };
        self.steps.iter().flat_map(of_step).collect()
    }
}

/// A run without faults, in which the program has used data.
#[derive(Debug)]
pub struct Baseline {
    observed: Observed,
    /// What the program has done on purpose.
    pub habits: Habits,
    /// Its most telling requests by their shapes, the most telling shape first.
    kinds: Vec<Vec<usize>>,
}

impl Baseline {
    /// Studies a run.
    pub fn new(observed: Observed) -> Baseline {
        let (habits, mut by_shape) = (observed.habits(), BTreeMap::<_, Vec<usize>>::new());
        let rank = |it: &Operation| (it.serial == 0, !it.adds());
        for (id, operation) in observed.log.operations.iter().enumerate().filter(|(_, it)| it.uses_data) {
            by_shape.entry((rank(operation), operation.shape())).or_default().push(id);
        }
        let mut kinds = Vec::from_iter(by_shape);
        // What happens once is mostly a part of the start. Among the rest, producers come before consumers.
        kinds.sort_by_key(|((rank, shape), all)| {
            (rank.0, all.len() == 1, rank.1, habits.repeated.contains(shape), all[0])
        });
        let has_writes = kinds.first().is_some_and(|((rank, _), _)| !rank.0);
        let kinds =
            kinds.into_iter().filter(|((rank, _), _)| rank.0 != has_writes).map(|(_, all)| all).collect();
        Baseline { observed, habits, kinds }
    }

    /// The first seed takes the most telling kind, and each further seed the next.
    fn targets(&self, target: Target, seed: u64) -> Vec<usize> {
        let (mut random, turn) = (Seeds(seed).stream("target", 0), seed.wrapping_sub(1) as usize);
        let kinds = self.kinds.iter().cycle().skip(turn % self.kinds.len().max(1)).take(self.kinds.len());
        match (target, &self.habits.grants[..]) {
            (Target::Grant | Target::GrantOrWrite, [first, ..]) if turn == 0 => {
                vec![self.first_attempt(*first)]
            }
            (Target::Grant | Target::GrantOrWrite, grants @ [_, ..]) => vec![early(grants, &mut random)],
            (Target::EachKind, _) => kinds.take(SHAPES_MAX).map(|all| early(all, &mut random)).collect(),
            _ => kinds.take(1).map(|all| early(all, &mut random)).collect(),
        }
    }

    /// Without faults, a second request for a lock may overtake the first. Under a fault it waits, so the first is granted.
    fn first_attempt(&self, grant: usize) -> usize {
        let (all, shape) = (&self.observed.log.operations, self.observed.log.operations[grant].shape());
        let is_attempt = |it: &Operation| it.serial == 0 && it.has_succeeded() && it.shape() == shape;
        all[..grant].iter().position(is_attempt).unwrap_or(grant)
    }

    /// The number of the server that got a request, from 0 on.
    fn server(&self, id: usize) -> usize {
        let log = &self.observed.log;
        log.connections[log.operations[id].connection].node[1..].parse().map_or(0, |name: usize| name - 1)
    }

    fn position(&self, id: usize, is_coarse: bool) -> Position {
        let (all, operation) = (&self.observed.log.operations, &self.observed.log.operations[id]);
        let counted = |position: Position, share: usize| {
            let earlier = all[..id].iter().filter(|it| it.uses_data).flat_map(|it| &it.commands);
            let count = 1 + (earlier.filter(|words| position.matches(words)).count() / share) as u64;
            Position { counts: count..=count, ..position }
        };
        let mut shape: Shape = operation.shape();
        shape.key.take_if(|key| key == "*" || self.observed.secrets().mask_text(key) != *key);
        match is_coarse {
            true if operation.may_write() => counted(Position::of_write(1), 2),
            true => counted(Position::of_any(1), 2),
            false => counted(Position { shape, counts: 1..=1 }, 1),
        }
    }
}

/// One from the first half, so that a run which sends fewer still reaches it, and has work left after the fault.
fn early(all: &[usize], random: &mut Random) -> usize {
    all[all.len() / 8 + random.below(1 + all.len() as u64 / 4) as usize]
}
