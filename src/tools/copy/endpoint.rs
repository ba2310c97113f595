//! Finds the primaries of the source or the target, also when the node that the operator has named is gone.

use std::time::{Duration, Instant};

use super::error::{Error, Result};
use crate::deployment::failover::{self, Obstacle};
use crate::deployment::tracker::{Lost, Tracker};
use crate::deployment::{Deployment, Kind, Node, Role, SEARCH_TIMEOUT, Search, owners};
use crate::storage::terminal::note;

const REPLICA_POLL: Duration = Duration::from_secs(1);

/// A deployment as the operator has named it.
#[derive(Default)]
pub struct Endpoint {
    /// `source` or `target`.
    pub name: &'static str,
    pub address: String,
    pub database: Option<u64>,
    pub search: Search,
    pub timeout: Duration,
    /// `None` before the first search.
    pub tracker: Option<Tracker>,
    /// The primaries that had no slots at the last search.
    pub drained: Vec<Node>,
}

impl Endpoint {
    /// What the first search has found.
    pub fn first(&self) -> Option<&Deployment> {
        self.tracker.as_ref().map(|it| &it.first)
    }

    /// Whether it replaces a primary by itself.
    pub fn has_failovers(&self) -> bool {
        self.first().is_some_and(|it| failover::is_automatic(it.kind))
    }

    /// One primary for each shard. `answered_at` is when the earlier ones last replied.
    pub fn find_primaries(&mut self, answered_at: Option<Instant>) -> Result<Vec<Node>> {
        self.tracker.iter().zip(answered_at).for_each(|(it, at)| it.known.on_reply(at));
        let found = self.find()?;
        self.drained = owners::drained_primaries(&found).cloned().collect();
        match owners::complete_primaries(&found) {
            Ok(primaries) => Ok(primaries.into_iter().cloned().collect()),
            Err(Obstacle::Transient(why)) => Err(Error::Interrupted(self.about(&why))),
            Err(Obstacle::Final(why)) => Err(Error::Fatal(self.about(&why))),
        }
    }

    /// Waits until the replicas that run are connected. One that is not could be promoted without the new keys.
    pub fn wait_for_replicas(&mut self) -> Result<()> {
        let is_unlinked =
            |node: &Node| node.role() == Role::Replica && !node.is_member() && !node.is_following();
        let start = Instant::now();
        while let Some(node) = self.find()?.nodes.into_iter().find(is_unlinked) {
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

    fn find(&mut self) -> Result<Deployment> {
        let Some(tracker) = &self.tracker else {
            return self.find_first().map_err(|why| Error::Fatal(self.about(&why)));
        };
        tracker.find_anywhere().map_err(|lost| match lost {
            // Only a failover can bring back the data of a source that has restarted with other IDs.
            Lost::Replaced(why) if self.name == "source" && !self.has_failovers() => {
                Error::Fatal(self.about(&why))
            }
            Lost::Replaced(why) | Lost::Silent(why) => Error::Interrupted(self.about(&why)),
        })
    }

    fn find_first(&mut self) -> std::result::Result<Deployment, String> {
        let tracker = Tracker::new(&self.address, &self.search, SEARCH_TIMEOUT.min(self.timeout))?;
        if tracker.first.kind == Kind::Sentinel {
            owners::shards(&tracker.first)?;
        } else if let (Kind::Group, Err(Obstacle::Final(why))) =
            (tracker.first.kind, owners::agreed_shards(&tracker.first))
        {
            return Err(why);
        }
        Ok(self.tracker.insert(tracker).first.clone())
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
