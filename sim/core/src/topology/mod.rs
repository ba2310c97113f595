//! How the servers of a run belong together. A [`Topology`] knows how they are joined, when they are in order, and
//! how a client finds the right one. [`Run`](crate::run::Run) has the steps that are the same for all.

mod cluster;
mod group;
mod independent;
mod operated_group;
mod operator;
pub mod pods;
pub mod regions;
mod replicated;
mod sentinel;
mod strong_cluster;

use std::ops::Range;
use std::pin::Pin;
use std::time::Duration;

pub use cluster::Cluster;
pub use group::{Group, ask};
pub use independent::Independent;
pub use operated_group::OperatedGroup;
pub use operator::OperatorTask;
pub(crate) use pods::Operated;
pub use regions::{Region, Regions};
pub use replicated::{Replicated, check_followers};
pub use sentinel::Sentinel;
pub use strong_cluster::{Shard, StrongCluster};

use crate::deployment::Number;
use crate::environment::NodeId;
use crate::session::Way;
use crate::workload::replicated::Shared;

/// A future that a method of a topology returns.
pub type Pending<'a, T> = Pin<Box<dyn Future<Output = T> + 'a>>;

/// A machine that runs no server: that of a client, a sentinel or an operator.
#[derive(Clone, Copy, Debug)]
pub struct Machine {
    pub id: NodeId,
    /// The node whose partitions it shares, if any.
    pub seat: Option<Number>,
}

impl Machine {
    /// Whether it shares the partitions of one of these nodes.
    pub fn is_beside(&self, nodes: &Range<Number>) -> bool {
        self.seat.is_some_and(|node| nodes.contains(&node))
    }
}

/// A deployment of started servers. Its constructor also starts the watchers of its invariants.
pub trait Topology {
    /// The servers, the ledger and the observer of invariants.
    fn shared(&self) -> &Shared;

    /// Whether its own invariants take the place of the limits on losses, and of the virtual power loss.
    fn has_own_limits(&self) -> bool {
        false
    }

    /// Joins the servers, unless their configuration does that.
    fn form(&self) -> Pending<'_, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    /// The servers that belong to the deployment now.
    fn members(&self) -> Vec<Number> {
        let Shared { nodes, deployment, .. } = self.shared();
        nodes.clone().filter(|node| deployment.is_member(*node)).collect()
    }

    /// Its active-active regions, if it has any.
    fn regions(&self) -> &[Region] {
        &[]
    }

    /// Its operator's side, if it consists of pods.
    fn operated(&self) -> Option<&dyn Operated> {
        None
    }

    /// The operator's side of the group of a written scenario, or of each shard of a strong cluster.
    fn groups(&self) -> &[OperatedGroup] {
        &[]
    }

    /// The one of these groups that a node belongs to.
    fn group_of(&self, node: Number) -> Option<&OperatedGroup> {
        self.groups().iter().find(|it| it.group.nodes.contains(&node))
    }

    /// Does what its groups cannot do by themselves when all faults are undone. `revive` starts the members that have ended.
    fn restore_groups<'a>(&'a self, revive: &'a dyn Fn()) -> Pending<'a, ()> {
        Box::pin(OperatedGroup::restore_all(self.groups(), revive))
    }

    /// The servers that clients are meant to write to now.
    fn primaries(&self) -> Vec<Number> {
        vec![self.shared().primary.get()]
    }

    /// The machines of its sentinels or its operator.
    fn machines(&self) -> Vec<Machine> {
        Vec::new()
    }

    /// How the client with this number finds the server to write to.
    fn way(&self, client: usize) -> Way;

    /// The node whose partitions the client with this number shares.
    fn node_of_client(&self, client: usize) -> Number {
        let nodes = &self.shared().nodes;
        nodes.start + client % nodes.len()
    }

    /// Checks that no process waits on purpose, as a sentinel in TILT mode does. The time for the recovery begins
    /// after that.
    fn check_awake(&self) -> Result<(), String> {
        Ok(())
    }

    /// Checks that every member runs and has its role, and that all agree about the roles.
    fn check_order(&self) -> Result<(), String>;

    /// Checks that each replica has the data of its primary. No client may write any more.
    fn check_copies(&self) -> Result<(), String> {
        replicated::check_copies(&self.shared().deployment, &self.members())
    }

    /// Groups of servers that together have all keys. The last group decides which writes are lost.
    fn copies(&self) -> Vec<Vec<Number>> {
        let primary = self.shared().primary.get();
        let replicas = self.members().into_iter().filter(|node| *node != primary);
        replicas.chain([primary]).map(|node| vec![node]).collect()
    }

    /// Asks for an orderly failover to this replica. Returns the new primary, which may be another one.
    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>>;

    /// Moves slots between its shards for this time, one job after the other. Returns the number of jobs that it began.
    fn move_slots(&self, _lasting: Duration) -> Pending<'_, usize> {
        Box::pin(async { 0 })
    }

    /// Describes what the processes know beyond their replication, for a verdict.
    fn describe(&self) -> String {
        String::new()
    }
}
