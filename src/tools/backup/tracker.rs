//! Examines a deployment again and again, also after the node that the operator has named has failed.

use std::time::{Duration, Instant};

use super::SEARCH_TIMEOUT;
use super::failover::{Obstacle, is_automatic};
use super::terminal::note;
use crate::connection::CLOSED;
use crate::deployment::{self, Deployment, Kind, Known, Search};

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

pub struct Tracker {
    /// What the first search has found.
    pub first: Deployment,
    known: Known,
    address: String,
    search: Search,
    timeout: Duration,
}

impl Tracker {
    pub fn begin(address: &str, search: &Search, waiting: Waiting) -> Result<Tracker, String> {
        let begun = Instant::now();
        let (first, mut search) = (find_first(address, search)?, search.clone());
        if let (Kind::Sentinel, [shard]) = (first.kind, &first.shards[..]) {
            search.primary_name.get_or_insert_with(|| shard.name.clone());
        }
        let usual = if is_automatic(first.kind) { FAILOVER_WAIT } else { RESTART_WAIT };
        let timeout = waiting.wait.map_or(usual, |seconds| Duration::from_secs(seconds.into()));
        Ok(Tracker { known: Known::of(&first, begun), first, address: address.into(), search, timeout })
    }

    /// A server that has just restarted does not know its sentinels yet, and looks like another kind of deployment.
    fn find(&self) -> Result<Deployment, String> {
        let find = |address: &str| {
            let begun = Instant::now();
            self.known.recognize(deployment::find(address, &self.search, SEARCH_TIMEOUT)?, begun)
        };
        let (named, is_alike) = (find(&self.address), |found: &Deployment| found.kind == self.first.kind);
        if !is_automatic(self.first.kind) || named.as_ref().is_ok_and(is_alike) {
            return named;
        }
        let mut others =
            self.first.nodes.iter().skip(1).filter(|node| node.failure.is_none() && node.doubt.is_none());
        others.find_map(|node| find(&node.address).ok().filter(is_alike)).map_or(named, Ok)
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

/// The named node may be restarting.
fn find_first(address: &str, search: &Search) -> Result<Deployment, String> {
    match deployment::find(address, search, SEARCH_TIMEOUT) {
        Err(why) if ["Connection refused", "reset by peer", CLOSED].iter().any(|it| why.contains(it)) => {
            std::thread::sleep(FIRST_WAIT);
            deployment::find(address, search, SEARCH_TIMEOUT)
        }
        found => found,
    }
}
