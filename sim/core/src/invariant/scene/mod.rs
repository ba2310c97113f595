//! What is known of a run at one moment, with as much of its past as the limits need. It is plain data, so tests can
//! make it up. `monitor` keeps it up to date after each poll.
//!
//! | file | what it records |
//! |---|---|
//! | `conditions` | what the world has done to machines and links |
//! | `server` | each server's role, offsets and parameters |
//! | `sentinel` | each sentinel's opinions and votes |

mod conditions;
mod sentinel;
mod server;

use std::cell::Cell;
use std::ops::Range;
use std::time::Duration;

use seawall_ha::cluster::NodeId;

pub(super) use conditions::{Conditions, LinkState, MachineState};
pub(super) use sentinel::{Phase, Sentinel, SentinelState};
#[cfg(test)]
pub(super) use server::{Parameters, Shard};
pub(super) use server::{Role, Server};

use super::rule::{Broken, Checked, Rule};
use crate::deployment::Number;

/// The number of a machine in [`Conditions`]. Servers have their own numbers, and sentinels follow them.
pub(super) type Machine = usize;

/// A write that a client has sent, and a server has acknowledged. It was executed between these two times.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ack {
    pub node: Number,
    pub invoked: Duration,
    pub at: Duration,
    /// Whether it has surely added to the replication stream.
    pub is_change: bool,
}

/// The servers, the sentinels and their surroundings.
#[derive(Debug, Default)]
pub(super) struct Scene {
    pub now: Duration,
    pub conditions: Conditions,
    pub servers: Vec<Server>,
    pub sentinels: Vec<Sentinel>,
    /// An operator has overruled the cluster, as with TAKEOVER.
    pub is_forced: bool,
    /// One bit for each rule whose preconditions have held.
    pub applied: Cell<u64>,
}

impl Scene {
    pub fn new(servers: usize) -> Scene {
        let mut scene = Scene { servers: vec![Server::default(); servers], ..Scene::default() };
        scene.conditions.resize(servers);
        scene
    }

    /// Notes that the preconditions of a rule hold, so that the run puts it to the test.
    pub fn applies(&self, rule: Rule) {
        self.applied.set(self.applied.get() | 1 << rule as u8);
    }

    /// Demands what a rule promises. Its preconditions hold.
    pub fn demand(
        &self,
        rule: Rule,
        machine: Machine,
        holds: bool,
        what: impl FnOnce() -> String,
    ) -> Checked {
        self.applies(rule);
        if holds { Ok(()) } else { Err(Broken { rule, machine, what: what() }) }
    }

    pub fn ago(&self, at: Duration) -> Duration {
        self.now.saturating_sub(at)
    }

    /// The servers whose process runs or is paused, with their roles.
    pub fn running(&self) -> impl Iterator<Item = (Number, &Server, &Role)> {
        let numbered = self.servers.iter().enumerate().filter(|(node, _)| self.conditions.is_alive(*node));
        numbered.filter_map(|(node, server)| Some((node, server, server.role.as_ref()?)))
    }

    /// The role of a server whose process runs or is paused.
    pub fn role(&self, node: Number) -> Option<&Role> {
        self.servers.get(node)?.role.as_ref().filter(|_| self.conditions.is_alive(node))
    }

    /// The role of a server, or the last one that it had.
    pub fn role_or_last(&self, node: Number) -> Option<&Role> {
        self.servers.get(node)?.role.as_ref()
    }

    /// The machines of the primaries with slots that a node of a cluster knows. `None` if one has no machine.
    pub fn voters(&self, node: Number) -> Option<Vec<Number>> {
        self.servers[node].voters.0.iter().map(|name| self.named(*name)).collect()
    }

    /// The only machine whose last process had this ID in the cluster.
    pub fn named(&self, name: NodeId) -> Option<Number> {
        let has_name = |node: &Number| {
            self.role_or_last(*node).and_then(|role| role.shard).is_some_and(|shard| shard.name == name)
        };
        let mut found = (0..self.servers.len()).filter(has_name);
        found.next().filter(|_| found.next().is_none())
    }

    /// The running servers that follow this one.
    pub fn replicas(&self, primary: Number) -> impl Iterator<Item = (Number, &Server, &Role)> {
        self.running().filter(move |(_, _, role)| role.upstream == Some(primary))
    }

    pub fn sentinel_machines(&self) -> Range<Machine> {
        self.servers.len()..self.servers.len() + self.sentinels.len()
    }

    /// The sentinels whose process runs or is paused, with their machines.
    pub fn watching(&self) -> impl Iterator<Item = (Machine, &Sentinel, &SentinelState)> {
        let placed = self.sentinel_machines().zip(&self.sentinels);
        let alive = placed.filter(|(machine, _)| self.conditions.is_alive(*machine));
        alive.filter_map(|(machine, sentinel)| Some((machine, sentinel, sentinel.state.as_ref()?)))
    }
}
