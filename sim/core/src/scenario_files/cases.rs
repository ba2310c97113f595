//! The standard faults, which a deployment meets if its user names none. Their lengths follow from its timeouts.
//!
//! `test` begins each at a request of the user's program. `play` has its own clients, and begins it at a time.

use std::time::Duration;

use seawall_random::Seeds;
use seawall_scenario::{Arrangement, Scenario, Seats};

use super::case_table::{ALL, BRIEFLY, REGION_CUT};
use super::deploy::group_timeout;

/// In `play` the fault begins at a time in this range, so that seeds meet other phases of pings and syncs.
const BEGIN: std::ops::Range<Duration> = Duration::from_secs(4)..Duration::from_secs(6);
/// Its clients go on for this long after the longest fault has ended.
const AFTER: Duration = Duration::from_secs(5);
/// Its long faults last this much longer than it takes to notice them, so that a failover can end.
const FAILOVER: Duration = Duration::from_secs(10);

/// One of the standard faults.
#[derive(Debug)]
pub struct Case {
    /// Its name for `--case`.
    pub name: &'static str,
    /// Whether it is there to show what a failover loses.
    pub needs_failover: bool,
    /// What happens, in an application developer's words.
    #[doc(hidden)]
    pub about: &'static str,
    /// Its steps in `test`, in which POSITION, LONG, MINORITY and REGION are replaced. One with EACH is repeated for
    /// each server of the region that gets the target. `play` takes the fault of the first.
    #[doc(hidden)]
    pub steps: &'static [&'static str],
    #[doc(hidden)]
    pub target: Target,
    #[doc(hidden)]
    pub placement: Placement,
    #[doc(hidden)]
    pub route: Route,
    pub(super) needs: Needs,
    pub(super) in_play: InPlay,
}

/// The requests of a program at which a case is aimed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Target {
    Write,
    /// A grant of a lock. A program without locks is spared the case.
    Grant,
    GrantOrWrite,
    /// The pause behind a write, when workers wait and connections are idle. Without one it is that write.
    Pause,
    /// One request of each kind that must not run twice.
    EachKind,
    /// One request of each kind that blocks. A program without any is spared the case.
    EachBlocking,
}

/// On which side of a partition the clients are.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Placement {
    /// Those of `play` share the partitions of the servers, and a user's program is outside.
    Usual,
    Outside,
    WithPrimary,
    /// Every second process is with the primary.
    BothSides,
    WithFirstServer,
}

/// How a program must reach the servers for a case to concern it.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Route {
    Any,
    /// Not through a sidecar, whose connections cross no network.
    Direct,
    /// By REDIS_URL alone. The case runs without sentinels, which would close the connections of a demoted primary.
    Endpoint,
}

/// The deployments that have a case.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Needs {
    Nothing,
    Replicas,
    NoReplicas,
    /// Replicas that may lack an acknowledged write.
    LaggingReplicas,
    /// A minority of several servers.
    Minority,
    Sentinels,
    /// Sentinels of one primary.
    SentinelsWithoutRegions,
    Regions,
}

/// How long a case lasts in `play`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum InPlay {
    /// It is about a program's own reactions, so only `test` has it.
    Absent,
    /// Until a failover has ended.
    Long,
    For(Duration),
}

impl Needs {
    fn is_met(self, scenario: &Scenario, has_replicas: bool) -> bool {
        match self {
            Needs::Nothing => true,
            Needs::Replicas => has_replicas,
            Needs::NoReplicas => !has_replicas,
            Needs::LaggingReplicas => has_replicas && !scenario.topology.is_strong(),
            Needs::Minority => has_replicas && minority(scenario).len() > 1,
            Needs::Sentinels => scenario.topology == Arrangement::Sentinel,
            Needs::SentinelsWithoutRegions => {
                Needs::Sentinels.is_met(scenario, has_replicas) && !scenario.has_regions()
            }
            Needs::Regions => scenario.has_regions(),
        }
    }
}

impl Case {
    /// The standard faults of a deployment in `play`.
    pub fn all(scenario: &Scenario) -> Vec<&'static Case> {
        let is_played = |case: &&Case| case.in_play != InPlay::Absent;
        ALL.iter().filter(is_played).filter(|case| case.needs.is_met(scenario, !is_alone(scenario))).collect()
    }

    /// The standard faults of a deployment in `test`.
    #[doc(hidden)]
    pub fn for_programs(scenario: &Scenario) -> Vec<&'static Case> {
        ALL.iter().filter(|case| case.needs.is_met(scenario, scenario.replica_count() > 0)).collect()
    }

    /// How long it lasts in this deployment.
    pub fn lasting(&self, scenario: &Scenario) -> Duration {
        if let InPlay::For(time) = self.in_play { time } else { long_fault(scenario) }
    }

    /// How long clients work, whatever the fault is. The effects of a short one may take as long as a long one.
    pub fn work(scenario: &Scenario) -> Duration {
        let cut = if scenario.has_regions() { REGION_CUT } else { Duration::ZERO };
        BEGIN.end + long_fault(scenario).max(cut) + AFTER
    }

    /// The deployment under this fault. REGION is the first region.
    pub fn scenario(&self, deployment: &Scenario, seed: u64) -> Result<Scenario, String> {
        let at_ms = Seeds(seed).stream("case", 0).duration(&BEGIN).as_millis();
        let words = self.steps[0].split(' ').take_while(|word| !["before", "after"].contains(word));
        let fault = Vec::from_iter(words)
            .join(" ")
            .replace("MINORITY", &minority(deployment).join(","))
            .replace("REGION", &region_of(deployment, 0).join(","));
        let strike =
            format!("{fault} at {} for {}", at_ms as f64 / 1000.0, self.lasting(deployment).as_secs_f64());
        let operations = (Case::work(deployment).as_secs_f64() * deployment.rate) as u64;
        Ok(Scenario {
            faults: vec![strike.parse()?],
            operations: operations.max(deployment.operations),
            clients_sit: if self.placement == Placement::Outside { Seats::Outside } else { Seats::Nodes },
            ..deployment.clone()
        })
    }
}

/// The numbers of the nodes in the region of this node, as faults name them.
pub fn region_of(scenario: &Scenario, node: usize) -> Vec<String> {
    scenario.region_of(node).map(|node| (node + 1).to_string()).collect()
}

/// Whether no server can replace another.
pub fn is_alone(scenario: &Scenario) -> bool {
    scenario.topology == Arrangement::Single || scenario.node_count() == scenario.region_count()
}

fn long_fault(scenario: &Scenario) -> Duration {
    if is_alone(scenario) { BRIEFLY } else { time_to_notice(scenario) + FAILOVER }
}

/// The time after which a failover begins.
pub fn time_to_notice(scenario: &Scenario) -> Duration {
    match scenario.topology {
        // Nodes may notice a failure a quarter of the timeout late.
        Arrangement::Cluster => Duration::from_millis(scenario.node_timeout_ms) * 5 / 4,
        // An election begins after one to two timeouts.
        Arrangement::Group | Arrangement::StrongCluster => 2 * group_timeout(scenario),
        _ => Duration::from_millis(scenario.down_after_ms),
    }
}

/// The numbers of the first primary, and of the nodes that can be cut off with it while it can still be replaced.
pub fn minority(scenario: &Scenario) -> Vec<String> {
    let nodes: Vec<usize> = match scenario.topology {
        // All of its replicas but one.
        Arrangement::Cluster => (0..scenario.replicas).map(|copy| copy * scenario.primaries).collect(),
        Arrangement::StrongCluster => {
            (0..scenario.replicas / 2).map(|copy| copy * scenario.primaries).collect()
        }
        Arrangement::Sentinel => (0..(scenario.nodes.min(scenario.sentinels()) - 1) / 2).collect(),
        _ => (0..(scenario.region_of(0).len() - 1) / 2).collect(),
    };
    nodes.into_iter().map(|node| (node + 1).to_string()).collect()
}
