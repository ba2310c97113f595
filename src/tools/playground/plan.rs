//! Which nodes a playground has, and their names.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use crate::replies::counted;

/// After this long, the nodes take a silent one for failed.
pub const TIMEOUT: Duration = Duration::from_secs(2);
/// The links of a cluster grow with the square of this number, and each takes two threads of the relay.
pub const NODES_MAX: u8 = 12;
pub const SENTINELS: u8 = 3;
/// The name by which clients ask sentinels and groups for the primary.
pub const GROUP_NAME: &str = "main";
pub const SLOTS: u16 = 16_384;
const SENTINEL_OFFSET: u8 = 100;
const REGION_OFFSET: u8 = 200;
/// Each active-active region is one server, which has the region's name.
pub const REGIONS: [&str; 5] = ["eu", "us", "ap", "sa", "af"];

#[derive(clap::ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum Topology {
    /// One server
    Single,
    /// A primary with replicas, which you promote by hand
    Replicas,
    /// A primary with replicas, and three sentinels
    Sentinel,
    /// Shards, each a primary with replicas
    Cluster,
    /// A group in strong mode, which loses no acknowledged write
    Group,
    /// Shards, each a group in strong mode
    StrongCluster,
    /// Active-active regions, which all take writes
    Regions,
}

impl Topology {
    pub fn has_slots(self) -> bool {
        matches!(self, Topology::Cluster | Topology::StrongCluster)
    }

    pub fn fails_over(self) -> bool {
        !matches!(self, Topology::Single | Topology::Replicas | Topology::Regions)
    }
}

/// The last byte of a node's addresses. It also gives the node's name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct NodeId(pub u8);

impl NodeId {
    pub const FIRST: NodeId = NodeId(1);
    /// The sidecar of a group has addresses and a directory, as a node does.
    pub const SIDECAR: NodeId = NodeId(SENTINEL_OFFSET);

    /// `number` is at most [`NODES_MAX`].
    pub fn sentinel(number: u8) -> NodeId {
        NodeId(SENTINEL_OFFSET + number)
    }

    pub fn is_sentinel(self) -> bool {
        self.0 > SENTINEL_OFFSET && self.region().is_none()
    }

    pub fn of_region(name: &str) -> Option<NodeId> {
        REGIONS.iter().position(|it| *it == name).map(|at| NodeId(REGION_OFFSET + 1 + at as u8))
    }

    pub fn region(self) -> Option<&'static str> {
        REGIONS.get(usize::from(self.0.checked_sub(REGION_OFFSET + 1)?)).copied()
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.region() {
            Some(name) => f.write_str(name),
            None if *self == NodeId::SIDECAR => f.write_str("sidecar"),
            None if self.is_sentinel() => write!(f, "sentinel{}", self.0 - SENTINEL_OFFSET),
            None => write!(f, "node{}", self.0),
        }
    }
}

/// `node1`, `node1 and node2`, or `node1, node2 and node3`.
pub fn listed(nodes: &[NodeId]) -> String {
    let names: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
    match names.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => names.concat(),
    }
}

#[derive(Clone, Copy)]
pub struct Plan {
    pub topology: Topology,
    pub shards: u8,
    /// Of each primary.
    pub replicas: u8,
    /// 0 in other topologies.
    regions: u8,
}

impl Plan {
    pub fn new(
        topology: Topology,
        shards: Option<u8>,
        replicas: Option<u8>,
        regions: Option<u8>,
    ) -> Result<Plan, String> {
        let (default_shards, default_replicas) = match topology {
            Topology::Single | Topology::Regions => (1, 0),
            Topology::Cluster => (3, 1),
            Topology::StrongCluster => (3, 2),
            _ => (1, 2),
        };
        let (shards, replicas) = (shards.unwrap_or(default_shards), replicas.unwrap_or(default_replicas));
        let regions = regions.unwrap_or(if topology == Topology::Regions { 2 } else { 0 });
        let plan = Plan { topology, shards, replicas, regions };
        plan.problem().map_or(Ok(plan), Err)
    }

    fn problem(&self) -> Option<String> {
        let count = u32::from(self.shards) * (u32::from(self.replicas) + 1);
        let problem = match self.topology {
            _ if self.shards == 0 => "--shards must be 1 or more.",
            other if !other.has_slots() && self.shards > 1 => {
                "Only a cluster has shards. Try: seawall playground cluster --shards N"
            }
            Topology::Single if self.replicas > 0 => {
                "A single server has no replicas. Try: seawall playground replicas --replicas N"
            }
            Topology::Group | Topology::StrongCluster if self.replicas < 2 => {
                "A group has three members or more, so --replicas must be 2 or more."
            }
            Topology::Regions if self.replicas > 0 => {
                "In the playground, a region is one server without replicas."
            }
            Topology::Regions if !(2..=REGIONS.len()).contains(&self.regions.into()) => {
                "--regions must be from 2 to 5."
            }
            other if other != Topology::Regions && self.regions > 0 => {
                "This topology has no regions. Try: seawall playground regions --regions N"
            }
            _ if count > NODES_MAX.into() => {
                return Some(format!("That makes {count} nodes. A playground has at most {NODES_MAX}."));
            }
            _ => return None,
        };
        Some(problem.into())
    }

    /// The nodes with data. The primaries come first.
    pub fn servers(&self) -> impl Iterator<Item = NodeId> + use<> {
        match self.topology {
            Topology::Regions => (REGION_OFFSET + 1..=REGION_OFFSET + self.regions).map(NodeId),
            _ => (1..=self.shards * (self.replicas + 1)).map(NodeId),
        }
    }

    pub fn sentinels(&self) -> impl Iterator<Item = NodeId> + use<> {
        let count = if self.topology == Topology::Sentinel { SENTINELS } else { 0 };
        (1..=count).map(NodeId::sentinel)
    }

    /// The primary that a server follows at the start. `None` for a primary.
    pub fn first_primary_of(&self, server: NodeId) -> Option<NodeId> {
        (self.replicas > 0 && server.0 > self.shards).then(|| NodeId((server.0 - 1) % self.shards + 1))
    }

    /// The number of a server's group in a strong cluster. Otherwise 0.
    pub fn group_of(&self, server: NodeId) -> u8 {
        if self.topology == Topology::StrongCluster { (server.0 - 1) % self.shards } else { 0 }
    }

    /// The slots of each shard at the start.
    pub fn slots(&self) -> impl Iterator<Item = RangeInclusive<u16>> + use<> {
        let shards = u32::from(self.shards);
        let start = move |shard: u32| (shard * u32::from(SLOTS) / shards) as u16;
        (0..shards).map(move |shard| start(shard)..=start(shard + 1) - 1)
    }

    pub fn description(&self) -> String {
        let replicas = counted(self.replicas, "replica");
        match self.topology {
            Topology::Single => "one server".into(),
            Topology::Replicas => format!("a primary and {replicas}"),
            Topology::Sentinel => format!("a primary, {replicas} and {SENTINELS} sentinels"),
            Topology::Cluster => {
                format!("a cluster of {}, each with {replicas}", counted(self.shards, "shard"))
            }
            Topology::Regions => {
                format!("the active-active regions {}", listed(&Vec::from_iter(self.servers())))
            }
            Topology::Group => format!("a group of {} in strong mode", self.replicas + 1),
            Topology::StrongCluster => format!(
                "a strong cluster of {}, each a group of {}",
                counted(self.shards, "shard"),
                self.replicas + 1
            ),
        }
    }
}
