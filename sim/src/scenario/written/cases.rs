//! The standard faults, which a deployment meets if its user names none. Their lengths follow from its timeouts.

use std::time::Duration;

use seawall_random::Seeds;
use seawall_scenario::{Arrangement, Scenario, Seats};

use super::group;

/// The fault begins at a time in this range, so that seeds meet other phases of pings and syncs.
const BEGIN: std::ops::Range<Duration> = Duration::from_secs(4)..Duration::from_secs(6);
/// Clients go on for this long after the longest fault has ended.
const AFTER: Duration = Duration::from_secs(5);
/// A long fault lasts this much longer than it takes to notice it, so that a failover can end.
const FAILOVER: Duration = Duration::from_secs(10);
/// A supervisor starts a process again after about this time.
const AT_ONCE: Duration = Duration::from_millis(500);
/// The time for which all servers are down, or the only one.
const BRIEFLY: Duration = Duration::from_secs(3);

/// One of the standard faults.
#[derive(Debug)]
pub struct Case {
    /// Its name for `--case`.
    pub name: &'static str,
    /// Whether it is there to show what a failover loses.
    pub needs_failover: bool,
    /// As in `--fault`. `None` cuts off the primary with as many other nodes as leave a majority.
    fault: Option<&'static str>,
    /// `None` for a long fault.
    lasting: Option<Duration>,
    seats: Seats,
}

const fn long(name: &'static str, fault: &'static str) -> Case {
    Case { name, needs_failover: true, fault: Some(fault), lasting: None, seats: Seats::Nodes }
}

const fn short(name: &'static str, fault: &'static str, lasting: Duration) -> Case {
    Case { needs_failover: false, lasting: Some(lasting), ..long(name, fault) }
}

const WITH_REPLICAS: &[Case] = &[
    long("primary-killed", "kill primary"),
    short("primary-back-at-once", "kill primary", AT_ONCE),
    short("primary-back-empty", "wipe primary", AT_ONCE),
    long("primary-loses-power", "power-loss primary"),
    long("primary-paused", "pause primary"),
    Case { seats: Seats::Outside, ..long("primary-cut-off", "partition primary") },
    long("cut-off-with-clients", "partition primary"),
    Case { fault: None, ..long("minority-cut-off", "") },
    Case { needs_failover: false, ..long("replica-lost", "power-loss replica") },
    short("all-restart", "restart all", BRIEFLY),
    short("all-lose-power", "power-loss all", BRIEFLY),
    Case { needs_failover: true, ..short("planned-failover", "failover replica", AT_ONCE) },
];

const ALONE: &[Case] = &[
    short("killed", "kill primary", BRIEFLY),
    short("loses-power", "power-loss primary", BRIEFLY),
    short("restarts", "restart primary", BRIEFLY),
    short("paused", "pause primary", BRIEFLY),
    short("disk-full", "full-disk primary", BRIEFLY),
];

/// REGION stands for the nodes of the first region. Links notice the silence within the time of this fault.
const OF_REGIONS: &Case = &short("region-cut-off", "partition REGION", Duration::from_secs(12));

impl Case {
    /// The standard faults of a deployment.
    pub fn all(scenario: &Scenario) -> Vec<&'static Case> {
        let all = if is_alone(scenario) { ALONE } else { WITH_REPLICAS };
        let all = all.iter().chain(scenario.has_regions().then_some(OF_REGIONS));
        all.filter(|case| case.fault.is_some() || minority(scenario).len() > 1).collect()
    }

    /// How long it lasts in this deployment.
    pub fn lasting(&self, scenario: &Scenario) -> Duration {
        self.lasting.unwrap_or_else(|| long_fault(scenario))
    }

    /// How long clients work, whatever the fault is. The effects of a short one may take as long as a long one.
    pub fn work(scenario: &Scenario) -> Duration {
        let cut = OF_REGIONS.lasting.filter(|_| scenario.has_regions()).unwrap_or_default();
        BEGIN.end + long_fault(scenario).max(cut) + AFTER
    }

    /// The deployment under this fault.
    pub fn scenario(&self, deployment: &Scenario, seed: u64) -> Result<Scenario, String> {
        let at_ms = Seeds(seed).stream("case", 0).duration(&BEGIN).as_millis();
        let fault =
            self.fault.map_or_else(|| format!("partition {}", minority(deployment).join(",")), str::to_owned);
        let fault = fault.replace("REGION", &region_of(deployment, 0).join(","));
        let strike =
            format!("{fault} at {} for {}", at_ms as f64 / 1000.0, self.lasting(deployment).as_secs_f64());
        let operations = (Case::work(deployment).as_secs_f64() * deployment.rate) as u64;
        Ok(Scenario {
            faults: vec![strike.parse()?],
            operations: operations.max(deployment.operations),
            clients_sit: self.seats,
            ..deployment.clone()
        })
    }
}

/// The numbers of the nodes in the region of this node, as faults name them.
pub(crate) fn region_of(scenario: &Scenario, node: usize) -> Vec<String> {
    scenario.region_of(node).map(|node| (node + 1).to_string()).collect()
}

/// Whether no server can replace another.
pub(super) fn is_alone(scenario: &Scenario) -> bool {
    scenario.topology == Arrangement::Single || scenario.node_count() == scenario.region_count()
}

fn long_fault(scenario: &Scenario) -> Duration {
    if is_alone(scenario) { BRIEFLY } else { time_to_notice(scenario) + FAILOVER }
}

/// The time after which a failover begins.
pub(crate) fn time_to_notice(scenario: &Scenario) -> Duration {
    match scenario.topology {
        // Nodes may notice a failure a quarter of the timeout late.
        Arrangement::Cluster => Duration::from_millis(scenario.node_timeout_ms) * 5 / 4,
        // An election begins after one to two timeouts.
        Arrangement::Group | Arrangement::StrongCluster => 2 * group::timeout(scenario),
        _ => Duration::from_millis(scenario.down_after_ms),
    }
}

/// The numbers of the first primary, and of the nodes that can be cut off with it while it can still be replaced.
pub(crate) fn minority(scenario: &Scenario) -> Vec<String> {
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
