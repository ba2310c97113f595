//! Many nodes of a large cluster fail at once. What must hold meanwhile, and what it may cost.

use std::fmt;
use std::time::Duration;

use seawall_ha::cluster::{Cluster, TICK};

use super::bus::{Bus, Node, STEP, Work};
use crate::random::Random;

/// After a start, a fault or its end, the cluster must be in order within this time.
const RECOVERY_MAX: Duration = Duration::from_secs(120);
/// The fault comes up to this time after the start has ended. Voters ping each other once in that time.
const CALM_MAX: Duration = Duration::from_millis(3750);
/// The limits on what any node does, on average over a run. Visits are beyond those for the message's gossip.
const VISITS_PER_MESSAGE_MAX: f64 = 16.0;
const BYTES_PER_SECOND_AND_NODE_MAX: f64 = 5000.0;
/// A primary whose replica lags sends up to 100 more PINGs a second, and answers those of others.
const PROBE_BYTES_PER_SECOND_MAX: f64 = 500_000.0;
const REDIALS_PER_SECOND_MAX: f64 = 160.0;
const SAVES_PER_FAILOVER_MAX: f64 = 4.0;

#[derive(Clone, Copy, Debug)]
pub(super) enum Incident {
    /// As many primaries are killed as leave a majority.
    Primaries,
    /// A third of all nodes is killed, and with them some whole shards.
    Third,
    /// One zone of three is cut off, and returns when its primaries have been replaced.
    Zone,
}

/// What a run has taken. Each cost is that of the node for which it was highest.
#[derive(Debug, Default)]
pub(super) struct Figures {
    pub nodes: usize,
    pub failovers: usize,
    /// From the fault until all shards served.
    pub outage: Duration,
    pub duration: Duration,
    pub all_bytes: u64,
    visits_per_message: f64,
    bytes_per_second: f64,
    dials: f64,
    saves: f64,
}

impl Incident {
    pub const ALL: [Incident; 3] = [Incident::Primaries, Incident::Third, Incident::Zone];

    /// Each shard has two nodes.
    pub fn play(self, shards: usize, mut random: Random) -> Result<Figures, String> {
        let mut bus = Bus::new(shards, random.clone())?;
        run_until(&mut bus, unserved_shard)?;
        // Until the first answers there is no gossip, for which visits would be allowed.
        bus.nodes.iter_mut().for_each(|node| (node.work.messages, node.work.visits) = (0, 0));
        let victims = self.victims(&bus, &mut random);
        (0..shards).for_each(|node| bus.nodes[node].must_keep_lease = !victims.contains(&node));
        (0..random.below(CALM_MAX.div_duration_f64(STEP) as u64)).try_for_each(|_| bus.step())?;
        match self {
            Incident::Zone => bus.cut_off(&victims),
            _ => victims.iter().for_each(|node| bus.kill(*node)),
        }
        let outage = run_until(&mut bus, unserved_shard)?;
        run_until(&mut bus, outdated_view)?;
        bus.heal();
        run_until(&mut bus, outdated_view)?;
        let failovers = (0..shards).filter(|shard| serves(&bus, bus.mate_of(*shard))).count();
        Figures::of(&bus, failovers, outage).checked()
    }

    fn victims(self, bus: &Bus, random: &mut Random) -> Vec<usize> {
        let (shards, minority) = (bus.shards(), (bus.shards() - 1) / 2);
        let mut all: Vec<usize> = (0..2 * shards).collect();
        random.shuffle(&mut all);
        let all = all.into_iter();
        match self {
            Incident::Primaries => all.filter(|node| *node < shards).take(minority).collect(),
            Incident::Third => all.filter(|node| *node >= shards - minority).take(2 * shards / 3).collect(),
            Incident::Zone => all.filter(|node| (node % shards + node / shards).is_multiple_of(3)).collect(),
        }
    }
}

/// Runs until `disorder` finds none, and returns how long that took.
fn run_until(bus: &mut Bus, disorder: fn(&Bus) -> Option<String>) -> Result<Duration, String> {
    let start = bus.now;
    while let Some(disorder) = disorder(bus) {
        if bus.now - start > RECOVERY_MAX {
            return Err(format!("after {RECOVERY_MAX:?}, {disorder}"));
        }
        (0..TICK.div_duration_f64(STEP) as u32).try_for_each(|_| bus.step())?;
        if let Some(shard) = (0..bus.shards()).find(|it| serves(bus, *it) && serves(bus, bus.mate_of(*it))) {
            return Err(format!("both nodes of shard {shard} accept writes"));
        }
    }
    Ok(bus.now - start)
}

fn serves(bus: &Bus, node: usize) -> bool {
    bus.nodes[node].cluster.as_ref().is_some_and(|cluster| cluster.serves_plainly(bus.slot_of(node), bus.now))
}

/// The state of a node that runs, and is not cut off.
fn reachable(node: &Node) -> Option<&Cluster> {
    node.cluster.as_ref().filter(|_| !node.is_cut_off)
}

fn unserved_shard(bus: &Bus) -> Option<String> {
    let is_unserved = |shard: &usize| {
        let left =
            [*shard, bus.mate_of(*shard)].into_iter().filter(|node| reachable(&bus.nodes[*node]).is_some());
        left.map(|node| serves(bus, node)).max() == Some(false)
    };
    (0..bus.shards()).find(is_unserved).map(|shard| format!("shard {shard} does not serve"))
}

/// Each node must know all owners, and have marked as failed exactly the nodes that are gone.
fn outdated_view(bus: &Bus) -> Option<String> {
    let running = || bus.nodes.iter().enumerate().filter_map(|(at, node)| Some((at, reachable(node)?)));
    let gone = bus.nodes.len() - running().count();
    let owners: Vec<_> = running().filter(|(node, _)| serves(bus, *node)).collect();
    let is_outdated = |view: &Cluster| {
        let is_known = |(node, owner): &(usize, &Cluster)| {
            view.owner(bus.slot_of(*node)).is_some_and(|known| known.id == owner.myself().id)
        };
        view.down().is_some()
            || view.members().filter(|member| member.has_failed()).count() != gone
            || !owners.iter().all(is_known)
    };
    let outdated = running().find(|(_, view)| is_outdated(view));
    outdated.map(|(node, _)| format!("node {node} has an outdated view")).or_else(|| unserved_shard(bus))
}

impl Figures {
    fn of(bus: &Bus, failovers: usize, outage: Duration) -> Figures {
        let most = |of: fn(&Work) -> f64| bus.nodes.iter().map(|node| of(&node.work)).fold(0.0, f64::max);
        let duration = Duration::from_nanos(bus.now.0);
        Figures {
            nodes: bus.nodes.len(),
            failovers,
            outage,
            duration,
            all_bytes: bus.nodes.iter().map(|node| node.work.sent_bytes).sum(),
            visits_per_message: most(|work| work.visits as f64 / work.messages as f64),
            bytes_per_second: most(|work| work.sent_bytes as f64) / duration.as_secs_f64(),
            dials: most(|work| work.dials as f64),
            saves: most(|work| work.saves as f64),
        }
    }

    /// Beyond the limits, a node may dial each other one when it starts and when it loses it, and save once a second.
    fn checked(self) -> Result<Figures, String> {
        let (nodes, seconds) = (self.nodes as f64, self.duration.as_secs_f64());
        let limits = [
            ("visits too many members", self.visits_per_message, VISITS_PER_MESSAGE_MAX),
            (
                "sends too much",
                self.bytes_per_second,
                BYTES_PER_SECOND_AND_NODE_MAX * nodes + PROBE_BYTES_PER_SECOND_MAX,
            ),
            ("dials too often", self.dials, 2.0 * nodes + REDIALS_PER_SECOND_MAX * seconds),
            ("saves too often", self.saves, seconds + SAVES_PER_FAILOVER_MAX * self.failovers as f64),
        ];
        match limits.iter().find(|(_, seen, limit)| seen > limit) {
            Some((what, _, limit)) => Err(format!("a node {what}; the limit is {limit:.0}. {self}")),
            None => Ok(self),
        }
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Figures { nodes, failovers, visits_per_message, dials, saves, .. } = self;
        let (outage, kilobytes) = (self.outage.as_secs_f64(), self.bytes_per_second / 1000.0);
        write!(
            f,
            "{nodes} nodes, {failovers} failovers, all shards served after {outage:.1} s. At most for a node: \
             {visits_per_message:.1} visits a message, {kilobytes:.0} KB/s, {dials} dials, {saves} saves"
        )
    }
}
