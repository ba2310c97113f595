//! On which side of a partition each process of the program is. Each side is a machine of the simulated world.

use std::collections::BTreeMap;
use std::fmt;
use std::str::FromStr;

use seawall_config::Config;

use super::owners::Owner;
use super::sidecars;
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::run::Run;
use crate::topology::Topology;

/// Where a process is when the network is partitioned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Side {
    /// With this server.
    Node(Number),
    /// With the server that is the primary when the partition begins.
    Primary,
    /// Apart from that server.
    Other,
    /// It reaches all servers.
    Outside,
}

const NAMES: [(&str, Side); 3] =
    [("primary", Side::Primary), ("other", Side::Other), ("outside", Side::Outside)];

impl FromStr for Side {
    type Err = String;

    fn from_str(text: &str) -> Result<Side, String> {
        let named = NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, side)| *side);
        let numbered = || text.parse::<Number>().ok()?.checked_sub(1).map(Side::Node);
        named.or_else(numbered).ok_or_else(|| "a side is a server's number, primary, other or outside".into())
    }
}

impl fmt::Display for Side {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Side::Node(node) => write!(f, "{}", node + 1),
            _ => f.write_str(NAMES.iter().find(|(_, side)| side == self).map_or("", |(name, _)| name)),
        }
    }
}

/// The processes of the program, and their machines.
pub(super) struct Sides {
    machines: BTreeMap<Side, NodeId>,
    /// New processes get these in turn. Not empty.
    order: Vec<Side>,
    /// The number of each process that has connected and still runs.
    numbers: BTreeMap<Owner, usize>,
    count: usize,
    /// The sides that processes have chosen at the control port.
    chosen: BTreeMap<Owner, Side>,
}

impl Sides {
    /// A partition cuts only the machines that exist when it begins, so all are added at once. With a
    /// configuration, those in the `order` run a sidecar.
    pub fn new(run: &Run<dyn Topology>, order: Vec<Side>, sidecar: Option<Config>) -> Result<Sides, String> {
        let add = |side: Side| {
            let node = if let Side::Node(node) = side { Some(node) } else { None };
            let config = sidecar.clone().filter(|_| order.contains(&side));
            (side, run.add_client(&format!("program ({side})"), node, move || sidecars::run(config.clone())))
        };
        let machines =
            (0..run.deployment.len()).map(Side::Node).chain(NAMES.map(|it| it.1)).map(add).collect();
        let sides = Sides { machines, order, numbers: BTreeMap::new(), count: 0, chosen: BTreeMap::new() };
        sides.order.iter().try_for_each(|side| sides.check(*side))?;
        Ok(sides)
    }

    fn check(&self, side: Side) -> Result<(), String> {
        let servers = self.machines.len() - NAMES.len();
        self.machines
            .get(&side)
            .map(drop)
            .ok_or_else(|| format!("there is no side {side}: the servers are 1 to {servers}"))
    }

    /// The number of a process, from 0 on, and the machine from which it connects.
    pub fn place(&mut self, owner: &Owner) -> (usize, NodeId) {
        let number = *self.numbers.entry(owner.clone()).or_insert(self.count);
        self.count = self.count.max(number + 1);
        (number, self.machines[self.chosen.get(owner).unwrap_or(&self.order[number % self.order.len()])])
    }

    /// The server whose side this machine always is.
    pub fn node_of(&self, machine: NodeId) -> Option<Number> {
        let (side, _) = self.machines.iter().find(|(_, it)| **it == machine)?;
        if let Side::Node(node) = side { Some(*node) } else { None }
    }

    pub fn choose(&mut self, owner: Owner, side: Side) -> Result<(), String> {
        self.check(side).map(|()| _ = self.chosen.insert(owner, side))
    }

    /// Forgets a process that has ended. Returns its number, if it had one.
    pub fn remove(&mut self, owner: &Owner) -> Option<usize> {
        self.chosen.remove(owner);
        self.numbers.remove(owner)
    }

    /// The machines from which a connection may come.
    pub fn in_use(&self) -> impl Iterator<Item = NodeId> {
        self.order.iter().chain(self.chosen.values()).map(|side| self.machines[side])
    }

    /// The machine with the sidecar for a process on this one. Sides that a process chooses later have none.
    pub fn sidecar_for(&self, machine: NodeId) -> NodeId {
        let mut all = self.order.iter().map(|side| self.machines[side]);
        all.find(|it| *it == machine).unwrap_or(self.machines[&self.order[0]])
    }

    pub fn all(&self) -> Vec<NodeId> {
        self.machines.values().copied().collect()
    }

    /// Call it before a partition begins.
    pub fn arrange(&self, run: &Run<dyn Topology>, primary: Number, other: Option<Number>) {
        run.move_client(self.machines[&Side::Primary], Some(primary));
        run.move_client(self.machines[&Side::Other], other);
    }
}
