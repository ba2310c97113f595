//! A run without faults shows where faults can do harm: at writes, at grants of locks, at requests that must not run
//! twice, and at those that wait. It also shows when the program has begun all its work.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use seawall_random::{Random, Seeds};

use crate::request::Shape;
use crate::scenario_files::cases::{Case, Target};
use crate::serve::position::Position;
use crate::verdict::{Begun, Exit, Habits, Observed, Operation};

/// The number of kinds of requests that a fault of requests strikes in one run.
const SHAPES_MAX: usize = 12;
/// A pause in the traffic lasts at least this long, and is looked for within that time after a request.
const PAUSE_MIN: Duration = Duration::from_millis(40);
const PAUSE_WITHIN: Duration = Duration::from_millis(80);

/// A run without faults, in which the program has used data. Requests are named by their places in its log.
#[derive(Debug)]
pub struct Baseline {
    pub(super) observed: Observed,
    /// What the program has done on purpose.
    pub habits: Arc<Habits>,
    /// Its most telling requests by their shapes, the most telling shape first.
    kinds: Vec<Vec<usize>>,
    /// Its requests that block, by their shapes.
    blocking: Vec<Vec<usize>>,
    /// The first request of each process that stays, and the first with each command that recurs or waits.
    beginnings: Vec<usize>,
}

impl Baseline {
    /// Studies a run.
    pub fn new(observed: Observed) -> Baseline {
        let habits = observed.habits();
        let (kinds, beginnings) = (telling_kinds(&observed, &habits), beginnings(&observed));
        let blocking = grouped(&observed, |it| it.blocks().then(|| it.shape())).into_values().collect();
        Baseline { observed, habits: Arc::new(habits), kinds, blocking, beginnings }
    }

    /// The requests of each kind that a case can be aimed at.
    pub(super) fn kinds(&self, target: Target) -> &[Vec<usize>] {
        if target == Target::EachBlocking { &self.blocking } else { &self.kinds }
    }

    /// Whether the program has sent any request at which a case can be aimed.
    pub fn has_target_for(&self, case: &Case) -> bool {
        !self.kinds(case.target).is_empty()
    }

    /// The first seed takes the most telling kind, and each further seed the next.
    pub(super) fn targets(&self, target: Target, seed: u64) -> Vec<usize> {
        let (mut random, turn, all) =
            (Seeds(seed).stream("target", 0), seed.wrapping_sub(1) as usize, self.kinds(target));
        let is_each = matches!(target, Target::EachKind | Target::EachBlocking);
        let count = if is_each { SHAPES_MAX.min(all.len()) } else { 1 };
        let kinds = all.iter().cycle().skip(turn.wrapping_mul(count) % all.len().max(1)).take(count);
        match (target, &self.habits.grants[..]) {
            (Target::Grant | Target::GrantOrWrite, [first, ..]) if turn == 0 => {
                vec![self.first_attempt(*first)]
            }
            (Target::Grant | Target::GrantOrWrite, grants @ [_, ..]) => vec![self.early(grants, &mut random)],
            _ => kinds.map(|all| self.early(all, &mut random)).collect(),
        }
    }

    /// One of these requests that follows the beginning of all work. It is from the first half of those, so that a run
    /// which sends fewer still reaches it, and has work left after the fault.
    fn early(&self, all: &[usize], random: &mut Random) -> usize {
        let latest =
            all[if self.observed.exit == Exit::Stopped { all.len() - 1 } else { (all.len() - 1) * 3 / 4 }];
        let begun = self.beginnings.iter().rfind(|id| **id <= latest).map_or(0, |id| *id);
        let all = &all[all.partition_point(|id| *id < begun)..];
        all[all.len() / 8 + random.below(1 + all.len() as u64 / 4) as usize]
    }

    /// The time from a request to the middle of the longest pause that soon follows it, if the program makes any.
    pub(super) fn time_to_pause(&self, id: usize) -> Option<Duration> {
        let all = &self.observed.log.operations[id..];
        let pauses = all
            .windows(2)
            .take_while(|pair| pair[0].sent < all[0].sent + PAUSE_WITHIN)
            .map(|pair| (pair[0].sent, pair[1].sent));
        let (from, until) = pauses
            .filter(|(from, until)| *until >= *from + PAUSE_MIN)
            .min_by_key(|(from, until)| Reverse(*until - *from))?;
        Some(from + ((until - from) / 2).min(PAUSE_WITHIN) - all[0].sent)
    }

    /// How far the program had come when it sent this request.
    pub(super) fn begun_before(&self, id: usize) -> Begun {
        let (log, mut begun) = (&self.observed.log, Begun::default());
        let sent = log.operations[id].sent;
        let firsts = self.beginnings.iter().map(|first| &log.operations[*first]);
        for first in firsts.filter(|it| it.ran.is_some_and(|at| at < sent)) {
            begun.commands.insert(first.shape().name);
            begun.processes.insert(log.connections[first.connection].process);
        }
        begun
    }

    /// Without faults, a second request for a lock may overtake the first. Under a fault it waits, so the first is granted.
    fn first_attempt(&self, grant: usize) -> usize {
        let (all, shape) = (&self.observed.log.operations, self.observed.log.operations[grant].shape());
        let is_attempt = |it: &Operation| it.serial == 0 && it.has_succeeded() && it.shape() == shape;
        all[..grant].iter().position(is_attempt).unwrap_or(grant)
    }

    /// The number of the server that got a request, from 0 on.
    pub(super) fn server(&self, id: usize) -> usize {
        let log = &self.observed.log;
        log.connections[log.operations[id].connection].node[1..].parse().map_or(0, |name: usize| name - 1)
    }

    /// The shape of a request, without a key that says nothing or has a password.
    pub(super) fn shape(&self, id: usize) -> Shape {
        let mut shape = self.observed.log.operations[id].shape();
        shape.key.take_if(|key| key == "*" || self.observed.secrets().mask_text(key) != *key);
        shape
    }

    pub(super) fn position(&self, id: usize, is_coarse: bool) -> Position {
        let (all, operation) = (&self.observed.log.operations, &self.observed.log.operations[id]);
        let counted = |position: Position, share: usize| {
            let earlier = all[..id].iter().filter(|it| it.uses_data).flat_map(|it| &it.commands);
            let count = 1 + (earlier.filter(|words| position.matches(words)).count() / share) as u64;
            Position { counts: count..=count, ..position }
        };
        match is_coarse {
            true if operation.blocks() => {
                counted(Position { shape: Shape { key: None, ..operation.shape() }, counts: 1..=1 }, 2)
            }
            true if operation.may_write() => counted(Position::of_write(1), 2),
            true => counted(Position::of_any(1), 2),
            false => counted(Position { shape: self.shape(id), counts: 1..=1 }, 1),
        }
    }
}

/// The requests that use data, in groups with the same key. Those without a key are left out.
fn grouped<K: Ord>(observed: &Observed, key: impl Fn(&Operation) -> Option<K>) -> BTreeMap<K, Vec<usize>> {
    let mut groups = BTreeMap::<K, Vec<usize>>::new();
    for (id, operation) in observed.log.operations.iter().enumerate().filter(|(_, it)| it.uses_data) {
        key(operation).into_iter().for_each(|key| groups.entry(key).or_default().push(id));
    }
    groups
}

/// The writes by their shapes, or else the other requests.
fn telling_kinds(observed: &Observed, habits: &Habits) -> Vec<Vec<usize>> {
    let mut kinds = Vec::from_iter(grouped(observed, |it| Some(((it.serial == 0, !it.adds()), it.shape()))));
    // What happens once is mostly a part of the start, and so is what ends early in a program that never does. Among
    // the rest, producers come before consumers.
    let ends_early = |all: &[usize]| {
        observed.exit == Exit::Stopped && all.last() < Some(&(observed.log.operations.len() / 2))
    };
    // Suites empty the server between their tests. A fault there would meet only the fixture, however often that writes.
    let is_flush = |shape: &Shape| ["FLUSHALL", "FLUSHDB"].contains(&&*shape.name);
    kinds.sort_by_key(|((rank, shape), all)| {
        (
            rank.0,
            is_flush(shape),
            all.len() == 1 || ends_early(all),
            rank.1,
            habits.repeated.contains(shape),
            all[0],
        )
    });
    let has_writes = kinds.first().is_some_and(|((rank, _), _)| !rank.0);
    kinds.into_iter().filter(|((rank, _), _)| rank.0 != has_writes).map(|(_, all)| all).collect()
}

fn beginnings(observed: &Observed) -> Vec<usize> {
    let (log, process) = (&observed.log, |it: &Operation| observed.log.connections[it.connection].process);
    let waits = |it: &Operation| it.blocks() || it.name().ends_with("subscribe");
    let commands = grouped(observed, |it| it.ran.map(|_| it.shape().name)).into_values();
    let recurring = commands.filter(|all| all.len() >= 3 || waits(&log.operations[all[0]]));
    // The children that a worker starts for each job come and go until the end.
    let stays = |it: &Operation| {
        log.processes[process(it)].ended.is_none_or(|at| at.saturating_sub(it.sent) > observed.ended / 4)
    };
    let processes = grouped(observed, |it| it.ran.map(|_| process(it))).into_values();
    let mut firsts = Vec::from_iter(
        recurring.chain(processes.filter(|all| stays(&log.operations[all[0]]))).map(|all| all[0]),
    );
    firsts.sort_unstable();
    firsts
}
