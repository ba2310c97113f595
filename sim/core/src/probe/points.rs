//! What the server's points do in one run: which names were met, which constants are small, which rare branches are
//! taken.
//!
//! Each point has a random stream of its own, so a new point in the server does not change the choices of the others.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::time::Duration;

use crate::clock::Nanos;
use crate::environment::NodeId;
use crate::random::{Random, Seeds};

const TUNED_RUNS_PERCENT: u64 = 40;
/// In such a run, this many of the constants are small. A small limit can hide the code behind another one.
const TUNED_CONSTANTS_PERCENT: u64 = 60;
/// A rare branch is turned on in this many runs.
const BUGGIFIED_RUNS_PERCENT: u64 = 25;
/// How often a branch that is on is taken. A run has one of these values for it.
const TAKEN_PERCENTS: [u64; 3] = [5, 25, 100];
/// After a branch was taken, it is not taken for this time. So a point on a busy path cannot prevent all progress.
const REST: Range<Duration> = Duration::from_secs(1)..Duration::from_secs(6);
const TURNS_RUNS_PERCENT: u64 = 35;
const TURN_NANOS: Nanos = 2_000_000_000;

#[derive(Debug)]
struct Branch {
    /// 0 if it is off in this run.
    percent: u64,
    random: Random,
    taken_at: Option<Nanos>,
    rests_until: Nanos,
}

/// The state of all points in a run.
#[derive(Debug)]
pub(super) struct Points {
    seeds: Seeds,
    /// Whether constants may be small, rare branches be taken, and code takes time.
    pub is_stressed: bool,
    pub is_tuned: bool,
    /// The sizes of the file of cold values are small, whatever the other constants are.
    pub has_small_flex: bool,
    has_turns: bool,
    /// The number of fault injectors that allow rare branches now.
    pub buggifiers: usize,
    /// For each node, by its number, whether it has started a server.
    servers: Vec<bool>,
    pub met: BTreeMap<&'static str, u64>,
    /// How often each node has met each point, in all its processes.
    pub met_by: BTreeMap<(NodeId, &'static str), u64>,
    constants: BTreeMap<&'static str, Option<u64>>,
    branches: BTreeMap<&'static str, Branch>,
}

impl Points {
    pub fn new(seeds: Seeds) -> Points {
        Points {
            seeds,
            is_stressed: false,
            is_tuned: false,
            has_small_flex: false,
            has_turns: seeds.stream("turns", 0).percent(TURNS_RUNS_PERCENT),
            buggifiers: 0,
            servers: Vec::new(),
            met: BTreeMap::new(),
            met_by: BTreeMap::new(),
            constants: BTreeMap::new(),
            branches: BTreeMap::new(),
        }
    }

    pub fn stress(&mut self) {
        self.is_stressed = true;
        self.is_tuned = self.seeds.stream("tuned run", 0).percent(TUNED_RUNS_PERCENT);
    }

    pub fn add_server(&mut self, node: NodeId) {
        let index = node.0 as usize;
        self.servers.resize(self.servers.len().max(index + 1), false);
        self.servers[index] = true;
    }

    pub fn is_server(&self, node: NodeId) -> bool {
        self.servers.get(node.0 as usize) == Some(&true)
    }

    /// Counts a name. Returns how often it has been met.
    pub fn meet(&mut self, node: NodeId, name: &'static str) -> u64 {
        *self.met_by.entry((node, name)).or_default() += 1;
        let times = self.met.entry(name).or_default();
        *times += 1;
        *times
    }

    pub fn is_always_small(&self, name: &str) -> bool {
        self.has_small_flex && name.starts_with("seawall_data::flex::sizes::")
    }

    /// The small value of a constant in a run that is tuned.
    pub fn tune(&mut self, name: &'static str, small: RangeInclusive<u64>) -> Option<u64> {
        let is_small = self.is_always_small(name);
        *self.constants.entry(name).or_insert_with(|| {
            let mut random = self.seeds.stream(name, 0);
            let value = small.start() + random.below(small.end() - small.start() + 1);
            (is_small || random.percent(TUNED_CONSTANTS_PERCENT)).then_some(value)
        })
    }

    /// The constants that were small, with their values.
    pub fn small_constants(&self) -> impl Iterator<Item = (&'static str, u64)> {
        self.constants.iter().filter_map(|(name, value)| Some((*name, (*value)?)))
    }

    pub fn allows_branches(&self) -> bool {
        self.is_stressed && self.buggifiers > 0
    }

    /// In some runs each client rests for most of the time in which faults strike. Servers are then idle, or get
    /// requests of one kind and for one database, so that no later write covers up a mistake.
    pub fn is_resting(&self, client: NodeId, now: Nanos) -> bool {
        let turn = (now / TURN_NANOS) << 16 | u64::from(client.0);
        self.has_turns && self.allows_branches() && self.seeds.stream("turn", turn).percent(70)
    }

    pub fn takes_branch(&mut self, name: &'static str, now: Nanos) -> bool {
        let branch = self.branches.entry(name).or_insert_with(|| Branch::new(self.seeds.stream(name, 1)));
        let is_taken =
            branch.percent > 0 && now >= branch.rests_until && branch.random.percent(branch.percent);
        if is_taken {
            branch.taken_at = Some(now);
            branch.rests_until = now + branch.random.nanos(&REST);
        }
        is_taken
    }

    pub fn taken_at(&self, name: &str) -> Option<Nanos> {
        self.branches.get(name)?.taken_at
    }
}

impl Branch {
    fn new(mut random: Random) -> Branch {
        let percent = if random.percent(BUGGIFIED_RUNS_PERCENT) { random.pick(&TAKEN_PERCENTS) } else { 0 };
        Branch { percent, random, taken_at: None, rests_until: 0 }
    }
}
