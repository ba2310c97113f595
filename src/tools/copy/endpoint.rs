//! Finds the primaries of the source or the target, also when the node that the operator has named is gone.

use std::io;
use std::time::{Duration, Instant};

use super::error::{Error, Result};
use super::status::Status;
use crate::backup::failover::{self, Obstacle};
use crate::backup::terminal::note;
use crate::backup::{SEARCH_TIMEOUT, choice, history};
use crate::connection::Connection;
use crate::deployment::{self, Deployment, Kind, Known, Node, Role, Search, Shard, slots_text};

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
    pub addresses: Vec<String>,
    /// Those at which a later search may begin.
    pub seeds: Vec<String>,
    /// Its IDs, after the first search.
    pub known: Option<Known>,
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
        self.open_within(node, self.timeout)
    }

    /// `timeout` limits each wait for the node.
    pub fn open_within(&self, node: &Node, timeout: Duration) -> io::Result<Connection> {
        let login = &self.search.login;
        match node.is_open && login.user.is_none() {
            true => Connection::anonymous(&node.address, &login.tls, timeout),
            false => Connection::open(&node.address, login, timeout),
        }
    }

    /// One primary for each shard. `answered_at` is when the earlier ones last replied.
    pub fn find_primaries(&mut self, answered_at: Option<Instant>) -> Result<Vec<Node>> {
        self.known.iter().zip(answered_at).for_each(|(known, at)| known.on_reply(at));
        let found = if self.known.is_none() { self.find_first() } else { self.find_again() }?;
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
        let begun = Instant::now();
        let found = self.find(&self.address).map_err(|why| Error::Fatal(self.about(&why)))?;
        if found.kind == Kind::Sentinel {
            let shards = choice::shards(&found).map_err(|why| Error::Fatal(self.about(&why)))?;
            let name = shards.first().map(|shard| shard.name.clone());
            self.search.primary_name = self.search.primary_name.take().or(name);
        }
        let mut nodes = Vec::from_iter(&found.nodes);
        nodes.sort_by_key(|node| found.kind != Kind::Sentinel || node.role() != Role::Sentinel);
        let addresses =
            |node: &&Node| Vec::from_iter([&node.address].into_iter().chain(&node.aliases).cloned());
        self.addresses = nodes.iter().flat_map(addresses).collect();
        self.seeds = nodes.iter().filter(|node| node.doubt.is_none()).flat_map(addresses).collect();
        self.known = Some(Known::of(&found, begun));
        let holders = found.shards.iter().filter_map(|shard| holder_of(&found, shard));
        self.first_seen = holders.map(|node| (node.address.clone(), Status(node.info.clone()))).collect();
        self.has_failovers = failover::is_automatic(found.kind);
        Ok(found)
    }

    /// The first node of this deployment that answers decides, unless there are only plain replicas: one of those may
    /// have been promoted.
    fn find_again(&self) -> Result<Deployment> {
        let (mut unsettled, mut other, mut silent) = (None, None, None);
        for address in self.seeds.iter().take(SEEDS_MAX) {
            let begun = Instant::now();
            match self.find(address).map(|found| self.recognize(found, begun)) {
                Ok(Ok(found)) if found.kind != Kind::Replicas || primaries(&found).is_ok() => {
                    return Ok(found);
                }
                Ok(Ok(found)) => _ = unsettled.get_or_insert(found),
                Ok(Err(error)) => _ = other.get_or_insert(error),
                Err(why) => _ = silent.get_or_insert(why),
            }
        }
        let silent = || Error::Interrupted(self.about(&silent.unwrap_or_default()));
        unsettled.ok_or_else(|| other.unwrap_or_else(silent))
    }

    /// Only a failover can bring back the data of a source that has restarted with other IDs.
    fn recognize(&self, found: Deployment, begun: Instant) -> Result<Deployment> {
        let Some(known) = &self.known else { return Ok(found) };
        let is_final = self.name == "source" && !self.has_failovers;
        let error = if is_final { Error::Fatal } else { Error::Interrupted };
        known.recognize(found, begun).map_err(|why| error(self.about(&why)))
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

/// Fails while the primary may be another server, may have been replaced, or may have lost its data.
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
    loss.or_else(|| choice::identity_doubt(primary))
        .or_else(|| failover::doubt(found, shard, primary))
        .map_or(Ok(primary), |why| Err(Obstacle::Transient(why)))
}
