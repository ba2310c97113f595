//! Finds the primaries of the source or the target, also when the node that the operator has named is gone.

use std::io;
use std::time::Duration;

use super::error::{Error, Result};
use crate::backup::{SEARCH_TIMEOUT, choice, history};
use crate::connection::Connection;
use crate::deployment::{self, Deployment, Kind, Node, Role, Search, Shard, missing_slots, slots_text};

/// The most nodes at which one search for the primaries begins.
const SEEDS_MAX: usize = 6;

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
        let found = if self.known.is_empty() { primaries(&self.find_first()?) } else { self.find_again() };
        found.map_err(|why| Error::Interrupted(self.about(&why)))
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
        Ok(found)
    }

    /// The first node that answers decides, unless there are only plain replicas: one of those may have been promoted.
    fn find_again(&self) -> std::result::Result<Vec<Node>, String> {
        let mut first_error = None;
        for address in self.known.iter().take(SEEDS_MAX) {
            match self.find(address).map(|found| (found.kind, primaries(&found))) {
                Err(why) | Ok((Kind::Replicas, Err(why))) => _ = first_error.get_or_insert(why),
                Ok((_, primaries)) => return primaries,
            }
        }
        Err(first_error.unwrap_or_default())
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

fn primaries(found: &Deployment) -> std::result::Result<Vec<Node>, String> {
    let shards = choice::shards(found)?;
    let missing = missing_slots(shards.iter().map(|shard| &shard.slots));
    if found.kind == Kind::Cluster && !missing.is_empty() {
        return Err(format!("No node has the slots {}.", slots_text(&missing)));
    }
    shards.iter().map(|shard| primary_of(found, shard).cloned()).collect()
}

/// A primary may have lost its data. A replica counts as evidence if it says so, or if the operator has named it.
fn primary_of<'a>(found: &'a Deployment, shard: &Shard) -> std::result::Result<&'a Node, String> {
    let primary = choice::primary_of(found, shard);
    let primary = primary.ok_or_else(|| format!("No primary answers.{}", choice::failures(found, shard)))?;
    let refuses = |node: &Node| node.info.get("master_sync_refused").is_some_and(|why| !why.is_empty());
    let witnesses = shard.replicas.iter().filter(|it| **it == 0 || refuses(&found.nodes[**it]));
    let mut witnesses = witnesses.map(|it| &found.nodes[*it]).filter(|node| !node.is_member());
    witnesses.find(|node| history::has_other_data(&node.info, &primary.info)).map_or(Ok(primary), |node| {
        Err(format!(
            "{} has other data than its primary {}, which may have lost them.",
            node.address, primary.address
        ))
    })
}
