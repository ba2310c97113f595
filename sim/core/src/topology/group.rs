//! A group in strong mode, perhaps with ordinary replicas. It elects its primary itself.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_engine::group::Data;

use super::{Pending, Topology};
use crate::client::Client;
use crate::deployment::{Deployment, Number, address};
use crate::events::traffic;
use crate::invariant::Onlooker;
use crate::invariant::group::Rules;
use crate::observers::Moment;
use crate::session::Way;
use crate::workload::replicated::Shared;
use crate::world::World;

/// The members are those of its nodes that have the parameter `group`.
pub struct Group {
    shared: Shared,
    pub rules: Rc<RefCell<Rules>>,
    /// All nodes of the deployment, or those of one shard.
    pub nodes: Vec<Number>,
    /// Nodes that are no members, and follow one.
    pub replicas: Vec<Number>,
}

impl Group {
    pub fn new(deployment: &Deployment, replicas: Vec<Number>) -> Group {
        let shared = Shared::new(deployment, &Onlooker::new(deployment));
        Group { replicas, ..Group::among(&shared, (0..deployment.len()).collect()) }
    }

    /// A group of some nodes. It shares all but its primary with the rest of the deployment.
    pub fn among(shared: &Shared, nodes: Vec<Number>) -> Group {
        let (mut shared, rules) = (shared.clone(), Rc::<RefCell<Rules>>::default());
        shared.primary = Rc::new(nodes[0].into());
        let servers: Vec<_> = nodes.iter().map(|node| (*node, shared.deployment.id(*node))).collect();
        let (watched, seen) = (shared.clone(), rules.clone());
        World::current().observers.add(move |Moment { polled, .. }| {
            if let Some((node, _)) =
                servers.iter().find(|(_, id)| *id == polled).filter(|_| !watched.onlooker.is_broken())
            {
                observe(&watched, &mut seen.borrow_mut(), *node, servers.len() == watched.deployment.len());
            }
        });
        Group { shared, rules, nodes, replicas: Vec::new() }
    }

    /// The nodes that are meant to have a vote.
    pub fn voters(&self) -> Vec<Number> {
        self.members().into_iter().filter(|node| !self.replicas.contains(node)).collect()
    }

    /// Whether this node executes requests as the primary.
    pub fn serves(&self, node: Number) -> bool {
        self.shared.deployment.inspect(node, Engine::is_serving_group) == Some(true)
    }

    fn check_voter(&self, node: Number, primary: Number) -> Result<(), String> {
        let deployment = &self.shared.deployment;
        let members = deployment.inspect(primary, |engine| Some(engine.group.as_ref()?.group.membership()));
        let members = members.flatten().unwrap_or_default();
        let is_in_order = |engine: &Engine| {
            let state = engine.group.as_ref()?;
            let is_listed = state.group.membership() == members && members.is_voter(state.group.disk());
            let has_role = state.group.state_word() == if node == primary { "primary" } else { "follower" };
            Some(
                is_listed
                    && has_role
                    && matches!(state.data, Data::Current | Data::Absent)
                    && members.iter().count() == self.voters().len(),
            )
        };
        match deployment.inspect(node, is_in_order).flatten() {
            Some(true) => Ok(()),
            _ => Err(format!("node {node} is no voter that follows node {primary}")),
        }
    }
}

fn observe(shared: &Shared, rules: &mut Rules, node: Number, is_only_group: bool) {
    if rules.is_forced {
        crate::proxies::note_force();
    }
    if crate::overrides::skips_invariants() {
        let epoch =
            shared.deployment.inspect(node, |engine| engine.group.as_ref()?.serving_epoch()).flatten();
        // After GROUP FORCE the epochs may begin lower.
        let latest = rules.serving.filter(|_| !rules.is_forced);
        rules.serving = latest.max(epoch.map(|epoch| (epoch, node)));
    } else if let Err(why) = rules.check(&shared.deployment, node) {
        shared.onlooker.accuse(why);
    }
    if let Some((_, primary)) = rules.serving {
        shared.primary.set(primary);
        is_only_group.then(|| traffic::note_primary(primary));
    }
}

/// Sends one command from the operator's machine. `None` if there is no reply.
pub async fn ask(node: Number, words: &[&str]) -> Option<Value> {
    Client::connect(address(node), Duration::from_secs(3)).await.ok()?.call(words).await.ok()
}

impl Topology for Group {
    fn shared(&self) -> &Shared {
        &self.shared
    }

    fn has_own_limits(&self) -> bool {
        true
    }

    fn members(&self) -> Vec<Number> {
        self.nodes.iter().copied().filter(|node| self.shared.deployment.is_member(*node)).collect()
    }

    fn way(&self, _client: usize) -> Way {
        Way::Told(self.shared.primary.clone())
    }

    fn check_order(&self) -> Result<(), String> {
        let primary = self.shared.primary.get();
        if !self.serves(primary) {
            return Err("no member serves".into());
        }
        self.voters().into_iter().try_for_each(|node| self.check_voter(node, primary))?;
        let follows = |node: &&Number| {
            self.shared.deployment.look(**node).is_some_and(|it| it.is_connected() && it.is_settled)
        };
        self.replicas
            .iter()
            .find(|node| !follows(node))
            .map_or(Ok(()), |node| Err(format!("node {node} does not follow")))
    }

    fn check_copies(&self) -> Result<(), String> {
        let deployment = &self.shared.deployment;
        let has_data = |node: &Number| deployment.inspect(*node, Engine::keeps_only_log) != Some(true);
        super::replicated::check_copies(
            deployment,
            &self.members().into_iter().filter(has_data).collect::<Vec<_>>(),
        )
    }

    fn copies(&self) -> Vec<Vec<Number>> {
        vec![vec![self.shared.primary.get()]]
    }

    fn hand_over(&self, to: Number) -> Pending<'_, Option<Number>> {
        Box::pin(async move {
            let host = self.shared.deployment.host(to);
            let reply = ask(self.shared.primary.get(), &["FAILOVER", "TO", &host, "6379"]).await?;
            reply.as_error().is_none().then_some(to)
        })
    }

    fn describe(&self) -> String {
        let deployment = &self.shared.deployment;
        let info = |engine: &Engine| {
            engine.group.as_ref().map(|state| format!("{:?} {}", state.data, state.group.info()))
        };
        let line = |node| {
            Some(format!(
                "  node {node}: data {}\n",
                deployment.inspect(node, info)??.replace("\r\n", " ").replace("group_", "")
            ))
        };
        self.nodes.iter().copied().filter_map(line).collect()
    }
}
