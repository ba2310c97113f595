//! Examines a deployment again and again, also after the node that the operator has named has failed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::failover::{Obstacle, is_automatic};
use super::known::Known;
use super::owners::{complete_primaries, outside_cluster};
use super::search::search_from;
use super::{Deployment, Kind, Node, Role, SEARCH_TIMEOUT, Search, find};
use crate::connection::has_broken_off;
use crate::storage::terminal::note;

/// The most nodes at which one later search begins.
const SEEDS_MAX: usize = 6;
/// Twice the default of Sentinel's `down-after-milliseconds`.
const FAILOVER_WAIT: Duration = Duration::from_secs(60);
/// Where no failover is to be expected, a server may still restart.
const RESTART_WAIT: Duration = Duration::from_secs(10);
/// It is short, since the address may be mistyped.
const FIRST_WAIT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, clap::Args)]
pub struct Waiting {
    /// How long to wait for a shard to get a primary. The default is 60 with Sentinel, Cluster or a group, else 10
    #[arg(long, value_name = "SECONDS")]
    wait: Option<u32>,
}

/// Why a later search has not found the deployment.
pub enum Lost {
    Silent(String),
    /// The servers that answer have none of its IDs.
    Replaced(String),
}

pub struct Tracker {
    /// What the first search has found.
    pub first: Deployment,
    pub known: Known,
    search: Search,
    /// The longest wait for a node, and for the deployment to pass a check.
    node_timeout: Duration,
    timeout: Duration,
}

impl Tracker {
    /// The named node may be restarting, so it gets a second try.
    pub fn begin(address: &str, search: &Search, waiting: Waiting) -> Result<Tracker, String> {
        let tracker = match Tracker::new(address, search, SEARCH_TIMEOUT) {
            Err(why) if why.contains("Connection refused") || has_broken_off(&why) => {
                std::thread::sleep(FIRST_WAIT);
                Tracker::new(address, search, SEARCH_TIMEOUT)
            }
            tracker => tracker,
        }?;
        Ok(Tracker {
            timeout: waiting.wait.map_or(tracker.timeout, |it| Duration::from_secs(it.into())),
            ..tracker
        })
    }

    pub fn new(address: &str, search: &Search, node_timeout: Duration) -> Result<Tracker, String> {
        let (begun, first, mut search) =
            (Instant::now(), find(address, search, node_timeout)?, search.clone());
        if let (Kind::Sentinel, [shard]) = (first.kind, &first.shards[..]) {
            search.primary_name.get_or_insert_with(|| shard.name.clone());
        }
        let timeout = if is_automatic(first.kind) { FAILOVER_WAIT } else { RESTART_WAIT };
        Ok(Tracker { known: Known::of(&first, begun), first, search, node_timeout, timeout })
    }

    /// Searches again from the named address, and where failovers are automatic also from other nodes. A server that
    /// has just restarted does not know its sentinels yet, and looks like another kind of deployment.
    pub fn find(&self) -> Result<Deployment, String> {
        let (seeds, is_alike) = (self.seeds(|_| false), |found: &Deployment| found.kind == self.first.kind);
        let mut found = self.find_at(seeds[0]);
        if is_automatic(self.first.kind) && !found.as_ref().is_ok_and(is_alike) {
            found = seeds[1..]
                .iter()
                .take(SEEDS_MAX)
                .find_map(|it| self.find_at(it).ok().filter(is_alike))
                .map_or(found, Ok);
        }
        found.map_err(|(Lost::Silent(why) | Lost::Replaced(why))| why)
    }

    /// Searches again from any node, sentinels first. So it also finds a plain replica that an operator has promoted.
    pub fn find_anywhere(&self) -> Result<Deployment, Lost> {
        let seeds = self.seeds(|it| self.first.kind == Kind::Sentinel && it.role() == Role::Sentinel);
        let (mut unsettled, mut replaced, mut silent) = (None, None, None);
        for address in seeds.into_iter().take(SEEDS_MAX) {
            match self.find_at(address) {
                Ok(it) if outside_cluster(&it).is_some() => _ = unsettled.get_or_insert(it),
                Ok(it) if it.kind != Kind::Replicas || complete_primaries(&it).is_ok() => return Ok(it),
                Ok(found) => _ = unsettled.get_or_insert(found),
                Err(Lost::Replaced(why)) => _ = replaced.get_or_insert(why),
                Err(Lost::Silent(why)) => _ = silent.get_or_insert(why),
            }
        }
        unsettled.ok_or(replaced.map_or(Lost::Silent(silent.unwrap_or_default()), Lost::Replaced))
    }

    /// Where a later search may begin: at the preferred nodes, the named address, and the other nodes. Those that
    /// have not answered come last.
    fn seeds(&self, is_preferred: impl Fn(&Node) -> bool) -> Vec<&str> {
        let mut nodes = Vec::from_iter(self.first.nodes.iter().filter(|it| it.doubt.is_none()));
        nodes.sort_by_key(|it| (!is_preferred(it), it.failure.is_some()));
        let all = nodes.iter().flat_map(|it| {
            it.balancer.iter().chain(&it.routes).chain(it.failure.as_ref().and(Some(&it.address)))
        });
        let mut seen = BTreeSet::new();
        all.map(String::as_str).filter(|it| seen.insert(*it)).collect()
    }

    fn find_at(&self, address: &str) -> Result<Deployment, Lost> {
        let (begun, found) = (Instant::now(), search_from(address, &self.search, self.node_timeout, false));
        self.known.recognize(found.map_err(Lost::Silent)?, begun).map_err(Lost::Replaced)
    }

    /// The result of the first search if it passes the check, or else of a later one.
    pub fn first_or_wait(
        &self,
        check: impl Fn(&Deployment) -> Result<(), Obstacle>,
    ) -> Result<Deployment, String> {
        match check(&self.first) {
            Ok(()) => Ok(self.first.clone()),
            Err(Obstacle::Transient(_)) if !self.timeout.is_zero() => self.wait(check),
            Err(why) => Err(why.into()),
        }
    }

    /// Searches until the deployment passes the check.
    pub fn wait(&self, check: impl Fn(&Deployment) -> Result<(), Obstacle>) -> Result<Deployment, String> {
        let (begun, mut has_told) = (Instant::now(), false);
        loop {
            let why = match self.find().map_err(Obstacle::Transient).and_then(|it| check(&it).map(|()| it)) {
                Err(Obstacle::Transient(why)) if begun.elapsed() < self.timeout => why,
                ended => return ended.map_err(String::from),
            };
            if !std::mem::replace(&mut has_told, true) {
                note(&format!("{why}\nWaiting up to {} s.", self.timeout.as_secs()));
            }
            std::thread::sleep(POLL);
        }
    }
}
