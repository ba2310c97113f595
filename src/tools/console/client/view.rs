//! The nodes as one search has found them, and which of them gets a request. Pure.

use std::collections::BTreeSet;

use seawall_base::hash_slot::hash_slot;
use sha2::{Digest, Sha256};

use super::problem::{Kind, Problem};
use crate::connection::is_unix_socket;
use crate::deployment::{self, Deployment, Failure, Node, Role, Shard, failover, owners, slots_text};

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
    /// The operator's address, or one that a server or sentinel has named.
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

/// Whose data the console shows and changes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// Without automatic failovers, the primary of the named server may be one that the operator has not meant.
    NamedServer,
    /// Any node of Sentinel, a cluster or a group stands for the whole.
    Deployment,
}

impl Scope {
    pub fn of(first: &Deployment) -> Scope {
        let is_part =
            |named: &Node| named.is_member() || named.is_in_cluster() || named.role() == Role::Sentinel;
        match first.kind == deployment::Kind::Sentinel || first.nodes.first().is_some_and(is_part) {
            true => Scope::Deployment,
            false => Scope::NamedServer,
        }
    }
}

pub struct View {
    /// The operator's address.
    pub named: String,
    pub scope: Scope,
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
        let unexamined = found.shards.iter().filter_map(|it| unexamined_primary(found, it));
        found.nodes.iter().filter(|it| is_usable(it)).map(Target::Node).chain(unexamined).collect()
    }

    /// For each shard with data, the node at which its keys are read.
    pub fn owners(&self) -> Vec<Result<Target<'_>, Problem>> {
        match &self.found {
            Ok(found) if self.scope == Scope::NamedServer => vec![Ok(self.named_server(found))],
            Ok(found) => shards_with_data(found).map(|shard| self.owner(found, shard, false)).collect(),
            Err(_) => self.nodes().into_iter().map(Ok).collect(),
        }
    }

    pub fn target(&self, route: Route, is_write: bool) -> Result<Target<'_>, Problem> {
        match (route, &self.found) {
            (Route::Node(id), _) => self.chosen(id, is_write),
            (_, Err(_)) => Ok(Target::Address(&self.named)),
            (_, Ok(found)) if self.scope == Scope::NamedServer => Ok(self.named_server(found)),
            (_, Ok(found)) => {
                let shards = shards_with_data(found).filter(|it| serves(it, route));
                let owner = shards.map(|it| self.owner(found, it, is_write)).reduce(Result::or);
                owner.unwrap_or_else(|| {
                    Err(Kind::Unavailable.because("No shard has the slot for this request."))
                })
            }
        }
    }

    /// The target of a redirect. If the deployment is known, it must be one of its nodes.
    pub fn at<'a>(&'a self, address: &'a str) -> Option<Target<'a>> {
        let Ok(found) = &self.found else {
            return (!is_unix_socket(address)).then_some(Target::Address(address));
        };
        let has_name = |node: &Node| node.myself().is_some_and(|own| own.by_name.as_deref() == Some(address));
        found.nodes.iter().find(|it| is_usable(it) && (it.is_at(address) || has_name(it))).map(Target::Node)
    }

    fn chosen(&self, id: &str, is_write: bool) -> Result<Target<'_>, Problem> {
        let node = self.nodes().into_iter().find(|it| it.id() == id);
        match &self.found {
            Ok(found)
                if is_write && self.scope == Scope::NamedServer && self.named_server(found).id() != id =>
            {
                Err(Kind::Refused
                    .because(format!("This console changes only {}, for which it was started.", self.named)))
            }
            _ => {
                node.ok_or_else(|| Kind::Unavailable.because("That node does not answer, or has restarted."))
            }
        }
    }

    fn owner<'a>(
        &'a self,
        found: &'a Deployment,
        shard: &Shard,
        is_write: bool,
    ) -> Result<Target<'a>, Problem> {
        let Some(primary) = owners::primary_of(found, shard).filter(|it| is_usable(it)) else {
            let replica = self.named_replica(found).filter(|_| !is_write);
            return unexamined_primary(found, shard).or(replica).ok_or_else(|| no_primary(found, shard));
        };
        match failover::doubt(found, shard, primary).filter(|_| is_write) {
            Some(why) => Err(Kind::Unavailable.because(why)),
            None => Ok(Target::Node(primary)),
        }
    }

    /// If a balancer leads to several servers, it is their primary.
    fn named_server<'a>(&'a self, found: &'a Deployment) -> Target<'a> {
        let named = found.nodes.iter().filter(|it| is_usable(it) && it.entry() == self.named);
        named.max_by_key(|it| it.role() == Role::Primary).map_or(Target::Address(&self.named), Target::Node)
    }

    /// Through a tunnel, the named replica may be the only node within reach.
    fn named_replica<'a>(&'a self, found: &'a Deployment) -> Option<Target<'a>> {
        let is_plain =
            |node: &Node| node.role() == Role::Replica && !node.is_member() && !node.is_in_cluster();
        Some(self.named_server(found)).filter(|it| matches!(it, Target::Node(node) if is_plain(node)))
    }
}

/// A primary that refuses INFO to this user is taken on the word of its sentinels, as any client takes it.
fn unexamined_primary<'a>(found: &'a Deployment, shard: &Shard) -> Option<Target<'a>> {
    let primary = &found.nodes[shard.primary.filter(|_| found.kind == deployment::Kind::Sentinel)?];
    matches!(primary.failure, Some(Failure::Refused(_))).then_some(Target::Address(&primary.address))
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
