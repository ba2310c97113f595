//! Finds the primaries of the source or the target, also when the node that the operator has named is gone.

use std::io;
use std::time::{Duration, Instant};

use super::error::{Error, Result};
use super::status::Status;
use crate::backup::failover::{self, Obstacle};
use crate::backup::terminal::note;
use crate::backup::{SEARCH_TIMEOUT, choice, history};
use crate::connection::Connection;
use crate::deployment::{self, Deployment, Kind, Node, Role, Search, Shard, slots_text};

/// The most nodes at which one search for the primaries begins.
const SEEDS_MAX: usize = 6;
const REPLICA_POLL: Duration = Duration::from_secs(1);

/// A deployment as the operator has named it.
pub struct Endpoint {
    /// `source` or `target`.
    pub name: &'static str,
    pub address: String,
    pub database: Option<u64>,
    pub search: Search,
    pub timeout: Duration,
    /// The addresses of its nodes at the start.
    pub known: Vec<String>,
    /// For each shard with keys, a node that had them at the start.
    pub first_seen: Vec<(String, Status)>,
    /// The primaries that had no slots at the last search.
    pub drained: Vec<Status>,
    /// Whether it replaces a primary by itself.
    pub has_failovers: bool,
}

impl Endpoint {
    /// A node that needs no password gets none, unless a user is named.
    pub fn open(&self, node: &Node) -> io::Result<Connection> {
        let login = &self.search.login;
        match node.is_open && login.user.is_none() {
            true => Connection::anonymous(&node.address, &login.tls, self.timeout),
            false => Connection::open(&node.address, login, self.timeout),
        }
    }

    /// One primary for each shard.
    pub fn find_primaries(&mut self) -> Result<Vec<Node>> {
        let found = if self.known.is_empty() { self.find_first() } else { self.find_again() }?;
        self.drained = choice::drained_primaries(&found).map(|it| Status(it.info.clone())).collect();
        primaries(&found).map_err(|obstacle| match obstacle {
            Obstacle::Transient(why) => Error::Interrupted(self.about(&why)),
            Obstacle::Final(why) => Error::Fatal(self.about(&why)),
        })
    }

    /// Waits until the replicas that run are connected. One that is not could be promoted without the new keys.
    pub fn wait_for_replicas(&self) -> Result<()> {
        let is_unlinked =
            |node: &Node| node.role() == Role::Replica && !node.is_member() && !node.is_following();
        let start = Instant::now();
        while let Some(node) = self.find_again()?.nodes.into_iter().find(is_unlinked) {
            if start.elapsed() >= self.timeout {
                note(&format!(
                    "The replica {} has no link to its primary, and may lack the keys.",
                    node.address
                ));
                break;
            }
            std::thread::sleep(REPLICA_POLL);
        }
        Ok(())
    }

    fn find(&self, address: &str) -> std::result::Result<Deployment, String> {
        deployment::find(address, &self.search, SEARCH_TIMEOUT.min(self.timeout))
    }

    /// Later searches ask sentinels first: a former primary that has just restarted takes itself for a single server.
    fn find_first(&mut self) -> Result<Deployment> {
        let found = self.find(&self.address).map_err(|why| Error::Fatal(self.about(&why)))?;
        if found.kind == Kind::Sentinel {
            let shards = choice::shards(&found).map_err(|why| Error::Fatal(self.about(&why)))?;
            let name = shards.first().map(|shard| shard.name.clone());
            self.search.primary_name = self.search.primary_name.take().or(name);
        }
        let mut nodes = Vec::from_iter(&found.nodes);
        nodes.sort_by_key(|node| found.kind != Kind::Sentinel || node.role() != Role::Sentinel);
        self.known =
            nodes.iter().flat_map(|node| [&node.address].into_iter().chain(&node.aliases)).cloned().collect();
        let holders = found.shards.iter().filter_map(|shard| holder_of(&found, shard));
        self.first_seen = holders.map(|node| (node.address.clone(), Status(node.info.clone()))).collect();
        self.has_failovers = failover::is_automatic(found.kind);
        Ok(found)
    }

    /// The first node that answers decides, unless there are only plain replicas: one of those may have been promoted.
    fn find_again(&self) -> Result<Deployment> {
        let mut first = None;
        for address in self.known.iter().take(SEEDS_MAX) {
            match self.find(address) {
                Ok(found) if found.kind != Kind::Replicas || primaries(&found).is_ok() => return Ok(found),
                other => _ = first.get_or_insert(other),
            }
        }
        first.unwrap_or_else(|| self.find(&self.address)).map_err(|why| Error::Interrupted(self.about(&why)))
    }

    /// The texts of the search name the options of the other tools.
    fn about(&self, why: &str) -> String {
        let why = why.replace("with -a,", "with --password,").replace(" --", &format!(" --{}-", self.name));
        format!("The {}: {}", self.name, why.replace("REDISCLI_AUTH", &password_variable(self.name)))
    }
}

pub fn password_variable(side: &str) -> String {
    format!("SEAWALL_{}_PASSWORD", side.to_uppercase())
}

/// The primary, or without one the replica that is furthest behind: any later primary must have its writes.
fn holder_of<'a>(found: &'a Deployment, shard: &Shard) -> Option<&'a Node> {
    let has_keys = |node: &&Node| history::has_keys(&node.info);
    let replicas = shard.replicas.iter().map(|place| &found.nodes[*place]).filter(has_keys);
    let replica = replicas.min_by_key(|node| node.info.number::<u64>("master_repl_offset"));
    let is_served = found.kind != Kind::Cluster || !shard.slots.is_empty();
    choice::primary_of(found, shard).or(replica).filter(|node| is_served && has_keys(node))
}

fn primaries(found: &Deployment) -> std::result::Result<Vec<Node>, Obstacle> {
    let (shards, unowned) =
        (choice::shards(found).map_err(Obstacle::Transient)?, choice::unowned_slots(found));
    if !unowned.is_empty() {
        return Err(Obstacle::Transient(format!("No node has the slots {}.", slots_text(&unowned))));
    }
    shards.iter().map(|shard| primary_of(found, shard).cloned()).collect()
}

/// Fails while the primary may have been replaced, or may have lost its data.
fn primary_of<'a>(found: &'a Deployment, shard: &Shard) -> std::result::Result<&'a Node, Obstacle> {
    let primary = choice::primary_of(found, shard)
        .ok_or_else(|| choice::obstacle(found, shard, "No primary answers."))?;
    let mut replicas = shard.replicas.iter().map(|place| &found.nodes[*place]);
    let loss = replicas.find(|node| choice::has_lost_writes(found, node, primary)).map(
        |Node { address, .. }| {
            format!(
                "{address} has other data than its primary {}, which may have lost them.",
                primary.address
            )
        },
    );
    loss.or_else(|| failover::doubt(found, shard, primary))
        .map_or(Ok(primary), |why| Err(Obstacle::Transient(why)))
}
