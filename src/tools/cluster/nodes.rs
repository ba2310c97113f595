//! The nodes that searches have found, by address. A command may span several deployments: a cluster and its new shards.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use crate::deployment::tracker::Tracker;
use crate::deployment::{Deployment, Node, copies};

/// The least time between searches. Each request for a node that is down asks for one.
const SEARCH_PAUSE: Duration = Duration::from_millis(200);

#[derive(Default)]
pub struct Nodes {
    pub by_address: BTreeMap<String, Node>,
    trackers: Vec<Tracker>,
    next_search: Option<Instant>,
    has_no_copy: bool,
}

impl Nodes {
    pub fn track(&mut self, tracker: Tracker) {
        self.enter(&tracker.first);
        self.trackers.push(tracker);
        self.has_no_copy = false;
    }

    /// Fails while a search shows what may be a copy of a shard. `repair` judges the shards that need it.
    pub fn check_no_copy(&mut self) -> Result<(), String> {
        let check = |nodes: Vec<&Node>| {
            copies::check(nodes.into_iter().filter(|it| !it.shard.is("shard_state", "needs-repair")))
        };
        for tracker in self
            .trackers
            .iter()
            .filter(|it| !self.has_no_copy && check(Vec::from_iter(&it.first.nodes)).is_err())
        {
            // Through a balancer, a later search can miss the copy at which the command has entered the cluster.
            let now = tracker.find()?;
            let is_missed =
                |node: &&Node| node.myself().and_then(|own| now.at(own.address.as_ref()?)).is_none();
            check(now.nodes.iter().chain(tracker.first.nodes.iter().filter(is_missed)).collect())?;
        }
        self.has_no_copy = true;
        Ok(())
    }

    fn enter(&mut self, found: &Deployment) {
        for node in found.nodes.iter().rev() {
            for address in node.aliases.iter().chain([&node.address]).chain(&node.balancer) {
                // To its cluster, a node that is joining or has left is another server. Its earlier proof still holds.
                let has_proof =
                    self.by_address.get(address).is_some_and(|it| it.failure.is_none() && it.doubt.is_none());
                if node.doubt.is_none() || !has_proof {
                    self.by_address.insert(address.clone(), node.clone());
                }
            }
        }
    }

    /// Searches the deployment that names this address, since its node may have restarted or joined.
    pub fn search_for(&mut self, address: &str) {
        let begun = Instant::now();
        if self.next_search.is_none_or(|it| it <= begun) {
            self.trackers.sort_by_key(|it| it.first.at(address).is_none());
            let found = self.trackers.iter().flat_map(Tracker::find).find(|it| it.at(address).is_some());
            found.iter().for_each(|it| self.enter(it));
            self.next_search = Some(Instant::now() + begun.elapsed().max(SEARCH_PAUSE));
        }
    }

    /// Whether it is the address of a balancer before several groups, or several nodes of the bus.
    pub fn is_ambiguous(&self, name: &str) -> bool {
        let behind = self
            .trackers
            .iter()
            .flat_map(|it| &it.first.nodes)
            .filter(|it| it.balancer.as_deref() == Some(name));
        BTreeSet::from_iter(behind.map(|it| it.group.get("group_id").or(it.run_id()))).len() > 1
    }
}
