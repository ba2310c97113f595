//! The invariants of Cluster.
//!
//! - *Owners*: a slot is served by one node in an epoch.
//! - *Lease*: no two nodes accept writes for a slot at the same moment.
//! - *Votes*: only owners of slots vote. Each has one vote in an epoch, also across restarts, and that is in its
//!   nodes.conf before the candidate has it.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use seawall_data::keyspace::hash_slot;
use seawall_ha::cluster::{Cluster, NodeId};

use super::Onlooker;
use crate::cluster::{Nodes, TAGS};
use crate::deployment::Number;
use crate::events::{Rule, Step};

const ONE_OWNER: Rule =
    Rule::new("slot-owner", "A slot has one owner in an epoch.").of("P9").after(Step::Epoch);
#[doc(hidden)]
pub const LEASE: Rule =
    Rule::new("lease", "No two nodes accept writes for a slot, and none without its lease.").of("P9");
const VOTES: Rule = Rule::new(
    "cluster-vote",
    "Only owners of slots vote, once in an epoch, and after the vote is in their nodes.conf.",
)
.of("P9")
.after(Step::Vote);
use crate::observers::Moment;
use crate::world::World;

/// The shortest time between two looks at the owners. The limits judge the writes between them.
const PERIOD: Duration = Duration::from_millis(25);

/// What has been seen of a cluster so far.
#[derive(Debug, Default)]
#[doc(hidden)]
pub struct Rules {
    /// An operator overrules the cluster, as with TAKEOVER. A slot may then have two owners.
    pub is_forced: bool,
    /// For each slot and epoch, the node that has served it.
    owners: BTreeMap<(u16, u64), NodeId>,
    /// For each voter and epoch, the node that has got the vote.
    votes: BTreeMap<(NodeId, u64), NodeId>,
    /// The nodes that have owned slots, and their machines.
    voters: BTreeMap<NodeId, Number>,
}

/// Checks the votes of each node after its polls, and the owners of slots at most once in a period.
pub(crate) fn watch(nodes: &Nodes, rules: &Rc<RefCell<Rules>>, onlooker: &Onlooker) {
    onlooker.state.borrow_mut().cluster = Some(rules.clone());
    let (nodes, rules, onlooker, ids) =
        (nodes.clone(), rules.clone(), onlooker.clone(), nodes.deployment.ids());
    let mut looked_at = Duration::ZERO;
    World::current().observers.add(move |Moment { now, polled, .. }| {
        let Some(node) = ids.iter().position(|id| *id == polled) else { return };
        let is_due = now >= looked_at + PERIOD;
        looked_at = if is_due { now } else { looked_at };
        let checked = rules.borrow_mut().check(&nodes, node, is_due);
        if let Err(why) = checked
            && !onlooker.is_broken()
        {
            onlooker.accuse(why);
        }
    });
}

impl Rules {
    fn check(&mut self, nodes: &Nodes, polled: Number, checks_owners: bool) -> Result<(), String> {
        let mut writable = [None; TAGS.len()];
        for node in nodes.all().filter(|_| checks_owners) {
            nodes.view(node, |cluster| self.check_owners(nodes, node, cluster, &mut writable)).transpose()?;
        }
        // A node may vote just after its promotion, before the next check of the owners.
        let voter = nodes
            .view(polled, |cluster| Some(cluster.myself()).filter(|own| own.is_voter()).map(|own| own.id));
        self.voters.extend(voter.flatten().map(|id| (id, polled)));
        nodes.view(polled, |cluster| self.check_elections(nodes, cluster)).unwrap_or(Ok(()))
    }

    fn check_owners(
        &mut self,
        nodes: &Nodes,
        node: Number,
        cluster: &Cluster,
        writable: &mut [Option<Number>],
    ) -> Result<(), String> {
        let (myself, deployment) = (cluster.myself(), &nodes.deployment);
        if !myself.is_voter() && cluster.report.elected.is_none() {
            return Ok(());
        }
        self.voters.insert(myself.id, node);
        let (epoch, now) = (myself.config_epoch, deployment.sim().monotonic_clock_of(deployment.id(node)));
        // With `cluster-no-lease`, a replaced primary is meant to go on until it hears of its successor.
        let has_lease = deployment.inspect(node, |engine| engine.config.cluster_no_lease) != Some(true);
        let slots = TAGS.iter().map(|tag| hash_slot(tag.as_bytes())).zip(writable);
        for (slot, writer) in slots.filter(|(slot, _)| !self.is_forced && cluster.serves_plainly(*slot, now))
        {
            if let Some(other) =
                self.owners.insert((slot, epoch), myself.id).filter(|other| *other != myself.id)
            {
                let text = format!("{other} and {} both own slot {slot} in epoch {epoch}", myself.id);
                return Err(ONE_OWNER
                    .broken(text)
                    .servers([node])
                    .servers(self.voters.get(&other).copied())
                    .into());
            }
            if has_lease
                && !cluster.is_handing_over()
                && let Some(other) = writer.replace(node)
            {
                let mut both = [other, node];
                both.sort_by_key(|node| nodes.view(*node, |cluster| cluster.myself().config_epoch));
                let finding =
                    LEASE.broken(format!("nodes {other} and {node} both accept writes for slot {slot}"));
                let step =
                    format!("still accepts writes for slot {slot}, which node {} has taken over", both[1]);
                return Err(finding.servers(both).step(step).into());
            }
        }
        Ok(())
    }

    fn check_elections(&mut self, nodes: &Nodes, cluster: &Cluster) -> Result<(), String> {
        let won = cluster.report.elected.as_ref().map(|(epoch, votes)| (*epoch, votes));
        won.into_iter()
            .chain(cluster.votes())
            .try_for_each(|votes| self.check_votes(nodes, cluster.myself().id, votes))
    }

    fn check_votes(
        &mut self,
        nodes: &Nodes,
        candidate: NodeId,
        (epoch, votes): (u64, &BTreeSet<NodeId>),
    ) -> Result<(), String> {
        votes.iter().try_for_each(|voter| {
            let wrong = match (self.votes.insert((*voter, epoch), candidate), self.voters.get(voter)) {
                (Some(other), _) if other != candidate => "for two candidates",
                (_, None) => "without owning slots",
                (None, Some(node)) if saved_vote(nodes, *node) < Some(epoch) => {
                    "before that was in its nodes.conf"
                }
                _ => return Ok(()),
            };
            let node =
                nodes.all().find(|node| nodes.name(*node) == Ok(*voter)).or(self.voters.get(voter).copied());
            let name = node.map_or(voter.to_string(), |node| format!("node {node}"));
            Err(VOTES.broken(format!("{name} has voted in epoch {epoch} {wrong}")).servers(node).into())
        })
    }
}

/// `lastVoteEpoch`, which is the last word of the file, after a power loss.
fn saved_vote(Nodes { deployment, .. }: &Nodes, node: Number) -> Option<u64> {
    let last_word = |text: &[u8]| String::from_utf8_lossy(text).split_whitespace().next_back()?.parse().ok();
    World::current().on_disk(deployment.id(node), |disk, _| last_word(disk.durable("nodes.conf".as_ref())?))
}
