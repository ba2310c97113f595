//! What must hold some time after the last fault: all nodes agree, serve, and replicate.

use std::collections::BTreeSet;
use std::time::Duration;

use seawall_data::keyspace::SLOT_COUNT;
use seawall_ha::cluster::{Cluster, Health, Member, SlotSet};

use super::nodes::{Nodes, WAIT_MAX};
use crate::deployment::Number;
use crate::events::Rule;
use crate::invariant::SAME_DATA;

const OWN_KEYS: Rule = Rule::new("own-keys", "In the end no node has keys of another shard.").of("P11");

/// A link that has recovered carries a PING and its answer within this time.
const ANSWER_MAX: Duration = Duration::from_millis(500);

impl Nodes {
    /// Waits until the nodes are [in order](Nodes::check_order).
    pub async fn wait_for_order(&self) -> Result<(), String> {
        self.within(WAIT_MAX, async || self.check_order()).await
    }

    /// Checks that all nodes agree about the cluster, and all replicas follow their primaries.
    pub fn check_order(&self) -> Result<(), String> {
        self.all().try_for_each(|node| self.check_order_at(node))
    }

    /// Checks that the order is also going to last. A request for votes may still be on its way after a partition.
    pub fn check_calm(&self) -> Result<(), String> {
        self.all().try_for_each(|node| match self.sees(node, |cluster| cluster.is_calm(ANSWER_MAX)) {
            true => self.check_order_at(node),
            false => Err(format!("node {node} wants to take over, or waits for an answer")),
        })
    }

    fn check_order_at(&self, node: Number) -> Result<(), String> {
        let look = self.deployment.look(node).ok_or_else(|| format!("node {node} is down"))?;
        let is_detached = look.upstream.is_some() && !look.is_connected();
        let trouble = self.view(node, |cluster| self.disorder(cluster)).flatten();
        let trouble = trouble.or(is_detached.then(|| "it does not follow its primary".into()));
        trouble.map_or(Ok(()), |trouble| Err(format!("node {node} is not in order: {trouble}")))
    }

    fn disorder(&self, cluster: &Cluster) -> Option<String> {
        let epochs: BTreeSet<u64> = cluster.voters().map(|voter| voter.config_epoch).collect();
        let is_misjudged = |other: &Number| !self.sees(*other, |own| is_known_to(cluster, own.myself()));
        if let Some((why, _)) = cluster.down() {
            Some(why.into())
        } else if cluster.members().count() != self.all().len() {
            Some(format!("it knows {} nodes", cluster.members().count()))
        } else if epochs.len() < cluster.voters().count() {
            Some("two primaries have the same epoch".into())
        } else if !cluster.my_head().is_voter()
            || cluster.is_handing_over()
            || !cluster.saves.has(cluster.saves.last())
        {
            Some("its role is not settled".into())
        } else {
            self.all().find(is_misjudged).map(|other| format!("it is wrong about node {other}"))
        }
    }

    /// Checks that the primaries, each by its own view, own every slot once.
    pub fn check_owners(&self) -> Result<(), String> {
        let own: Vec<SlotSet> =
            self.all().filter_map(|node| self.view(node, |it| SlotSet::clone(&it.myself().slots))).collect();
        let claims: usize = own.iter().map(SlotSet::len).sum();
        let owned = own.iter().fold(SlotSet::default(), |all, slots| all.or(slots)).len();
        match claims == owned && owned == usize::from(SLOT_COUNT) {
            true => Ok(()),
            false => Err(format!("the primaries make {claims} claims to {owned} slots")),
        }
    }

    /// Checks that each replica has the data of its primary.
    pub fn check_copies(&self) -> Result<(), String> {
        self.primaries().into_iter().try_for_each(|primary| self.check_copies_of(primary))
    }

    fn check_copies_of(&self, primary: Number) -> Result<(), String> {
        let deployment = &self.deployment;
        let differs = |replica: &Number| deployment.fingerprint(*replica) != deployment.fingerprint(primary);
        self.replicas(primary).into_iter().find(differs).map_or(Ok(()), |replica| {
            let difference = deployment.difference(replica, primary);
            let finding = SAME_DATA
                .broken(format!("node {replica} holds other data than node {primary}: {difference}"));
            Err(finding.servers([replica, primary]).compared(deployment.now()).into())
        })
    }

    /// Checks that no node has keys of another shard.
    pub fn check_strays(&self) -> Result<(), String> {
        self.all().try_for_each(|node| {
            let stray = self.deployment.inspect(node, |engine| {
                let own = &engine.cluster.as_ref()?.my_head().slots;
                engine
                    .keyspace
                    .databases
                    .iter()
                    .flat_map(|it| it.slots_with_keys())
                    .find(|slot| !own.contains(*slot))
            });
            let text = |slot| format!("keys of slot {slot} are doubled or lost at node {node}");
            stray.flatten().map_or(Ok(()), |slot| Err(OWN_KEYS.broken(text(slot)).servers([node]).into()))
        })
    }
}

/// Whether a node knows another as that knows itself.
fn is_known_to(cluster: &Cluster, own: &Member) -> bool {
    cluster.member(own.id).is_some_and(|known| {
        (known.health, known.role, &known.address, &known.slots)
            == (Health::Up, own.role, &own.address, &own.slots)
            && (!own.is_voter() || known.config_epoch == own.config_epoch)
    })
}
