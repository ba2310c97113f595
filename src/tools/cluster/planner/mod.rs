//! Decides which slots go to which shard, and cuts that into jobs. Pure.
//!
//! It hands runs of slots from heavy shards to light ones until no run narrows a gap. Only the end of that search is
//! carried out, so a slot moves at most once, and a second plan is empty.

#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::ops::RangeInclusive;

use seawall_ha::cluster::SlotSet;

/// A job that fails is repeated from its start. A single slot may be larger.
pub const JOB_BYTES_MAX: u64 = 256 << 20;
/// Keys, memory and CPU time change all the time. Shards that differ by this part of the mean count as equal.
const TOLERANCE_PERCENT: u64 = 2;

#[derive(Clone, Debug)]
pub struct Share {
    pub slots: SlotSet,
    pub is_drained: bool,
}

/// `source` and `target` are places in the list of shares.
#[derive(Debug, PartialEq)]
pub struct Job {
    pub source: usize,
    pub target: usize,
    pub slots: SlotSet,
}

/// `weights` and `bytes` have a value for each slot. If all weights are 0, the numbers of slots are evened out.
pub fn plan(shares: &[Share], weights: &[u64], bytes: &[u64]) -> Vec<Job> {
    let mut search = Search::new(shares, weights);
    while let Some(job) = search.next_drain().or_else(|| search.next_improvement()) {
        search.apply(&job);
    }
    let pairs = (0..shares.len()).flat_map(|source| (0..shares.len()).map(move |target| (source, target)));
    let jobs = |(source, target): (usize, usize)| {
        let parts = cut(&shares[source].slots.and(&search.shares[target].slots), bytes);
        parts.into_iter().map(move |slots| Job { source, target, slots })
    };
    pairs.filter(|(source, target)| source != target).flat_map(jobs).collect()
}

pub fn sum(slots: &SlotSet, values: &[u64]) -> u64 {
    slots.iter().map(|slot| values[usize::from(slot)]).sum()
}

/// From the highest slot down, as the search takes them. So a plan that is made again after some jobs goes on there.
fn cut(slots: &SlotSet, bytes: &[u64]) -> Vec<SlotSet> {
    let mut parts: Vec<(SlotSet, u64)> = Vec::new();
    for slot in Vec::from_iter(slots.iter()).into_iter().rev() {
        let size = bytes[usize::from(slot)];
        match parts.last_mut().filter(|(_, total)| total + size <= JOB_BYTES_MAX) {
            Some((part, total)) => (_, *total) = (part.insert(slot), *total + size),
            None => parts.push((SlotSet::from_iter([slot]), size)),
        }
    }
    parts.into_iter().map(|(part, _)| part).collect()
}

/// A slot that is heavier than a fair share fills one shard. Its excess must not raise the share of the others.
fn capped(weights: &[u64], shards: u64) -> Vec<u64> {
    let mut sorted = weights.to_vec();
    sorted.sort_unstable();
    let (mut rest, mut shards) = (weights.iter().sum::<u64>(), shards);
    while let Some(heaviest) = sorted.pop_if(|it| *it > rest / shards) {
        (rest, shards) = (rest - heaviest, shards - 1);
    }
    weights.iter().map(|weight| (rest / shards).max(1).min(*weight)).collect()
}

struct Search {
    shares: Vec<Share>,
    weights: Vec<u64>,
    loads: Vec<u64>,
    /// The load that each shard should get.
    goals: Vec<u64>,
    tolerance: u64,
}

impl Search {
    fn new(shares: &[Share], weights: &[u64]) -> Search {
        let mut kept = Vec::from_iter((0..shares.len()).filter(|at| !shares[*at].is_drained));
        let (count, is_by_slots) = (kept.len().max(1) as u64, weights.iter().all(|it| *it == 0));
        let weights = if is_by_slots { vec![1; weights.len()] } else { capped(weights, count) };
        let loads = Vec::from_iter(shares.iter().map(|it| sum(&it.slots, &weights)));
        let (total, mut goals) = (loads.iter().sum::<u64>(), vec![0; shares.len()]);
        // The remainder stays with the heaviest, so that less has to move.
        kept.sort_by_key(|at| Reverse(loads[*at]));
        (0..).zip(kept).for_each(|(rank, at)| goals[at] = total / count + u64::from(rank < total % count));
        let tolerance = if is_by_slots { 0 } else { total / count * TOLERANCE_PERCENT / 100 };
        Search { shares: shares.to_vec(), weights, loads, goals, tolerance }
    }

    fn apply(&mut self, Job { source, target, slots }: &Job) {
        let weight = sum(slots, &self.weights);
        self.shares[*source].slots = self.shares[*source].slots.without(slots);
        self.shares[*target].slots = self.shares[*target].slots.or(slots);
        self.loads[*source] -= weight;
        self.loads[*target] += weight;
    }

    /// Among equals the last, which then gets the highest slots.
    fn lightest(&self) -> Option<usize> {
        let kept = (0..self.shares.len()).rev().filter(|at| !self.shares[*at].is_drained);
        kept.min_by_key(|at| (self.loads[*at], self.lack(*at) == 0))
    }

    fn lack(&self, at: usize) -> u64 {
        self.goals[at].saturating_sub(self.loads[at])
    }

    fn least_weight(&self, at: usize) -> Option<u64> {
        self.shares[at].slots.iter().map(|slot| self.weights[usize::from(slot)]).filter(|it| *it > 0).min()
    }

    fn next_drain(&self) -> Option<Job> {
        let source = self.shares.iter().position(|it| it.is_drained && !it.slots.is_empty())?;
        let target = self.lightest()?;
        Some(match self.lack(target).max(self.least_weight(source).unwrap_or(0)) {
            weight if weight + self.tolerance < self.loads[source] => self.run(source, target, weight),
            _ => Job { source, target, slots: self.shares[source].slots.clone() },
        })
    }

    /// It moves less than the gap between two shards. That lowers the sum of the loads' squares, so the search ends.
    fn next_improvement(&self) -> Option<Job> {
        let (target, mut sources) = (self.lightest()?, Vec::from_iter(0..self.shares.len()));
        sources.sort_by_key(|at| (Reverse(self.loads[*at]), self.goals[*at]));
        sources.into_iter().find_map(|source| {
            let gap = self.loads[source].checked_sub(self.loads[target])?;
            let least = self.least_weight(source).filter(|least| least + self.tolerance < gap)?;
            let due = self.loads[source].saturating_sub(self.goals[source]).min(self.lack(target));
            Some(self.run(source, target, least.max(if (1..gap).contains(&due) { due } else { gap / 2 })))
        })
    }

    /// Slots of at most this weight, and at least one. A slot that is too heavy is skipped only if much is missing.
    fn run(&self, source: usize, target: usize, mut missing: u64) -> Job {
        let (mut slots, mut weightless) = (Vec::new(), Vec::new());
        for slot in in_order(&self.shares[source].slots, &self.shares[target].slots) {
            match self.weights[usize::from(slot)] {
                0 => weightless.push(slot),
                weight if weight <= missing => {
                    slots.extend(weightless.drain(..).chain([slot]));
                    missing -= weight;
                }
                _ if missing <= self.tolerance && !slots.is_empty() => break,
                _ => weightless.clear(),
            }
        }
        Job { source, target, slots: slots.into_iter().collect() }
    }
}

/// The order that leaves few ranges: first those that touch the target's, from that end, and then the short ones.
fn in_order(source: &SlotSet, target: &SlotSet) -> Vec<u16> {
    let follows = |it: &RangeInclusive<u16>| it.start().checked_sub(1).is_some_and(|it| target.contains(it));
    let mut ranges = Vec::from_iter(source.ranges());
    ranges.sort_by_key(|it| (!follows(it) && !target.contains(it.end() + 1), it.len()));
    ranges
        .into_iter()
        .flat_map(|it| if follows(&it) { Vec::from_iter(it) } else { it.rev().collect() })
        .collect()
}
