//! The nodes as one search has found them, and which of them gets a request. Pure.

use std::collections::BTreeSet;

use seawall_base::hash_slot::hash_slot;
use sha2::{Digest, Sha256};

use super::problem::{Kind, Problem};
use crate::connection::is_unix_socket;
use crate::deployment::{self, Deployment, Node, Role, Shard, failover, owners, slots_text};

/// Where a request goes.
#[derive(Clone, Copy)]
pub enum Route<'a> {
    Key(&'a [u8]),
    /// By [`Target::id`].
    Node(&'a str),
    AnyPrimary,
}

#[derive(Clone, Copy)]
pub enum Target<'a> {
    Node(&'a Node),
    /// The operator's address, or one that its server has redirected to.
    Address(&'a str),
}

impl Target<'_> {
    pub fn address(&self) -> &str {
        match self {
            Target::Node(node) => &node.address,
            Target::Address(address) => address,
        }
    }

    /// What pages call it. It changes with a restart, after which a cursor of SCAN means nothing.
    pub fn id(&self) -> String {
        let run_id = if let Target::Node(node) = self { node.run_id() } else { None };
        hex::encode(&Sha256::digest(run_id.unwrap_or(self.address()))[..8])
    }
}

pub struct View {
    /// The operator's address.
    pub named: String,
    /// Without a deployment, requests go to the named server and follow its redirects.
    pub found: Result<Deployment, String>,
    /// Where such redirects have led so far.
    pub redirects: BTreeSet<String>,
}

impl View {
    pub fn nodes(&self) -> Vec<Target<'_>> {
        let Ok(found) = &self.found else {
            let others = self.redirects.iter().filter(|it| **it != self.named);
            return [&self.named].into_iter().chain(others).map(|it| Target::Address(it)).collect();
        };
        found.nodes.iter().filter(|it| is_usable(it)).map(Target::Node).collect()
    }

    /// For each shard with data, the node at which its keys are read.
    pub fn owners(&self) -> Vec<Result<Target<'_>, Problem>> {
        match &self.found {
            Ok(found) => shards_with_data(found).map(|shard| self.owner(found, shard, false)).collect(),
            Err(_) => self.nodes().into_iter().map(Ok).collect(),
        }
    }

    pub fn target(&self, route: Route, is_write: bool) -> Result<Target<'_>, Problem> {
        if let Route::Node(id) = route {
            let node = self.nodes().into_iter().find(|it| it.id() == id);
            return node
                .ok_or_else(|| Kind::Unavailable.because("That node does not answer, or has restarted."));
        }
        let Ok(found) = &self.found else { return Ok(Target::Address(&self.named)) };
        let owners =
            shards_with_data(found).filter(|it| serves(it, route)).map(|it| self.owner(found, it, is_write));
        owners
            .reduce(Result::or)
            .unwrap_or_else(|| Err(Kind::Unavailable.because("No shard has the slot for this request.")))
    }

    /// The target of a redirect. If the deployment is known, it must be one of its nodes.
    pub fn at<'a>(&'a self, address: &'a str) -> Option<Target<'a>> {
        let Ok(found) = &self.found else {
            return (!is_unix_socket(address)).then_some(Target::Address(address));
        };
        let is_there = |node: &&Node| node.is_at(address) || node.routes.iter().any(|it| it == address);
        found.nodes.iter().filter(|it| is_usable(it)).find(is_there).map(Target::Node)
    }

    fn owner<'a>(&self, found: &'a Deployment, shard: &Shard, is_write: bool) -> Result<Target<'a>, Problem> {
        let Some(primary) = owners::primary_of(found, shard).filter(|it| is_usable(it)) else {
            return self.named_replica(found).filter(|_| !is_write).ok_or_else(|| no_primary(found, shard));
        };
        match failover::doubt(found, shard, primary).filter(|_| is_write) {
            Some(why) => Err(Kind::Unavailable.because(why)),
            None => Ok(Target::Node(primary)),
        }
    }

    /// Through a tunnel, the named replica may be the only node within reach.
    fn named_replica<'a>(&self, found: &'a Deployment) -> Option<Target<'a>> {
        let node = &found.nodes[found.at(&self.named)?];
        let is_plain = node.role() == Role::Replica && !node.is_member() && !node.is_in_cluster();
        (is_plain && is_usable(node)).then_some(Target::Node(node))
    }
}

pub fn is_usable(node: &Node) -> bool {
    node.failure.is_none() && node.doubt.is_none()
}

fn shards_with_data(found: &Deployment) -> impl Iterator<Item = &Shard> {
    found.shards.iter().filter(|it| found.kind != deployment::Kind::Cluster || !it.slots.is_empty())
}

fn serves(shard: &Shard, route: Route) -> bool {
    let Route::Key(key) = route else { return true };
    let slot = hash_slot(key);
    shard.slots.is_empty() || shard.slots.iter().any(|it| it.contains(&slot))
}

fn no_primary(found: &Deployment, shard: &Shard) -> Problem {
    let which = if shard.slots.is_empty() {
        String::new()
    } else {
        format!(" for the slots {}", slots_text(&shard.slots))
    };
    Kind::Unavailable.because(format!("No primary answers{which}.{}", owners::failures(found, shard)))
}
