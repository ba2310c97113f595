//! A group in strong mode. Its members elect the primary, and answer as sentinels.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use super::member::Member;
use super::nodes::{Nodes, PORT, SENTINEL_PORT};
use super::sentinel::named_primary;
use super::{Belief, Topology, Way};
use crate::network::{MachineId, address, at};

/// Longest time for new servers to form a group.
const FORMING_MAX: Duration = Duration::from_secs(60);
/// Longest wait for a handover or a removal.
const CHANGE_MAX: Duration = Duration::from_secs(5);
/// How often members are asked while the harness waits for them.
const PERIOD: Duration = Duration::from_millis(100);

/// A group, and the operator that adds nodes to it.
#[derive(Debug)]
pub struct Group {
    members: Vec<MachineId>,
    name: String,
    own_node: bool,
    /// The clients of a shard ask no sentinels.
    is_shard: bool,
    /// The nodes that were removed and are to be added again. No other node gets GROUP JOIN, since a member that
    /// has lost its disk must return without a command.
    returning: Mutex<BTreeSet<MachineId>>,
}

impl Group {
    /// With `own_node` each client talks to one member, whatever its role.
    pub fn new(nodes: usize, name: String, own_node: bool) -> Group {
        Group { members: (0..nodes).collect(), name, own_node, is_shard: false, returning: Mutex::default() }
    }

    pub(super) fn shard(members: Vec<MachineId>, name: String) -> Group {
        Group { members, name, own_node: false, is_shard: true, returning: Mutex::default() }
    }

    pub(crate) fn has(&self, node: MachineId) -> bool {
        self.members.contains(&node)
    }

    /// Number of members that may be without their data at a time.
    pub fn tolerated(&self) -> usize {
        (self.members.len() - 1) / 2
    }

    /// The ID of the disk with which a node takes part, if it answers.
    pub fn disk(&self, nodes: &Nodes, node: MachineId) -> Option<String> {
        Member::ask(nodes, node).map(|member| member.disk().to_owned())
    }

    /// Whether a node is a voter that has caught up.
    pub fn votes(&self, nodes: &Nodes, node: MachineId) -> bool {
        self.primary(nodes).is_ok_and(|primary| check_votes(nodes, node, &primary).is_ok())
    }

    /// Sends GROUP LEAVE to a member, and waits until it is removed.
    pub fn leave(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        nodes.order(node, &["GROUP", "LEAVE"])?;
        retry(CHANGE_MAX, || self.check_removed(nodes, node))
    }

    /// From now on the node gets GROUP JOIN whenever it is no member, until it has a vote.
    pub fn readmit(&self, node: MachineId) {
        self.returning().insert(node);
    }

    /// The primary with the highest epoch. One that is cut off may not know yet that it was deposed.
    pub(super) fn primary(&self, nodes: &Nodes) -> Result<Member, String> {
        let all = self.members.iter().filter_map(|node| Member::ask(nodes, *node));
        let primary = all.filter(|member| member.state() == "primary").max_by_key(Member::epoch);
        primary.ok_or_else(|| "no primary".into())
    }

    fn check_removed(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        if self.primary(nodes)?.lists(node) { Err("the primary still lists it".into()) } else { Ok(()) }
    }

    fn returning(&self) -> MutexGuard<'_, BTreeSet<MachineId>> {
        self.returning.lock().expect("no thread panics while it holds the nodes")
    }

    /// A fault can make the node forget the command, so it is repeated.
    fn advance_join(&self, nodes: &Nodes, node: MachineId) {
        match Member::ask(nodes, node).as_ref().map(Member::state) {
            Some("forming" | "outside") => drop(nodes.order(node, &["GROUP", "JOIN"])),
            Some(_) if self.votes(nodes, node) => drop(self.returning().remove(&node)),
            _ => {}
        }
    }

    fn check_member(&self, nodes: &Nodes, node: MachineId, primary: &Member) -> Result<(), String> {
        check_votes(nodes, node, primary)?;
        let is_named = self.is_shard || named_primary(nodes, node, &self.name) == Some(primary.node);
        is_named.then_some(()).ok_or_else(|| format!("node {} does not name the primary", node + 1))
    }
}

impl Topology for Group {
    fn group(&self) -> Option<&Group> {
        Some(self)
    }

    fn server_lines(&self, _: MachineId) -> Vec<String> {
        let members: Vec<String> = self.members.iter().map(|node| address(*node).to_string()).collect();
        let group = format!("group {} {}", self.name, members.join(" "));
        vec!["appendonly yes".into(), group, format!("group-sentinel-port {SENTINEL_PORT}")]
    }

    /// Scenarios name nodes by their numbers, and count on the first being the primary.
    fn form(&self, nodes: &Nodes) -> Result<(), String> {
        let formed = retry(FORMING_MAX, || match self.whole(nodes)?[..] {
            [primary] if primary == self.members[0] => Ok(()),
            _ => self.hand_over(nodes, self.members[0]).map(drop),
        });
        formed.map_err(|why| format!("the group is not formed: {why}"))
    }

    fn whole(&self, nodes: &Nodes) -> Result<Vec<MachineId>, String> {
        let primary = self.primary(nodes)?;
        self.members.iter().try_for_each(|node| self.check_member(nodes, *node, &primary))?;
        Ok(vec![primary.node])
    }

    /// A client asks its own node first. So one that is cut off with a deposed primary keeps trying there.
    fn way(&self, seat: MachineId) -> Way {
        if self.own_node {
            return Way::Fixed(at(seat % self.members.len(), PORT));
        }
        let sentinels =
            (seat..seat + self.members.len()).map(|node| at(node % self.members.len(), SENTINEL_PORT));
        Way::Sentinels(sentinels.collect(), self.name.clone())
    }

    fn belief(&self, nodes: &Nodes, node: MachineId) -> Option<Belief> {
        let epoch = Member::ask(nodes, node)?.epoch();
        Some(Belief { epoch, primary: named_primary(nodes, node, &self.name) })
    }

    fn hand_over(&self, nodes: &Nodes, to: MachineId) -> Result<(MachineId, MachineId), String> {
        let from = self.primary(nodes)?.node;
        nodes.order(from, &["FAILOVER", "TO", &address(to).to_string(), &PORT.to_string()])?;
        retry(CHANGE_MAX, || match self.primary(nodes)?.node {
            new if new == to => Ok((from, to)),
            other => Err(format!("the primary is n{} after FAILOVER", other + 1)),
        })
    }

    fn forget(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        let request = ["GROUP", "REMOVE", &at(node, PORT).to_string()];
        retry(CHANGE_MAX, || nodes.order(self.primary(nodes)?.node, &request))?;
        retry(CHANGE_MAX, || self.check_removed(nodes, node))
    }

    fn welcome(&self, nodes: &Nodes, node: MachineId) -> Result<(), String> {
        self.readmit(node);
        nodes.start(node, &nodes.all[node].server)
    }

    fn tend(&self, nodes: &Nodes, is_over: &AtomicBool) {
        while !is_over.load(Ordering::Relaxed) {
            let returning = self.returning().clone();
            returning.into_iter().for_each(|node| self.advance_join(nodes, node));
            std::thread::sleep(PERIOD);
        }
    }
}

fn check_votes(nodes: &Nodes, node: MachineId, primary: &Member) -> Result<(), String> {
    Member::ask(nodes, node).ok_or_else(|| format!("node {} does not answer", node + 1))?.check_votes(primary)
}

/// Repeats `attempt` until it succeeds. After `patience` it returns the last error.
pub(crate) fn retry<T>(
    patience: Duration,
    mut attempt: impl FnMut() -> Result<T, String>,
) -> Result<T, String> {
    let deadline = Instant::now() + patience;
    loop {
        match attempt() {
            Err(_) if Instant::now() < deadline => std::thread::sleep(PERIOD),
            result => return result,
        }
    }
}
