//! Keeps the last view of the deployment, and searches again when a call needs a newer one. No search runs between calls.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::view::{Scope, View};
use crate::deployment::tracker::Tracker;
use crate::deployment::{Deployment, Kind, Search, owners};

const REDIRECTS_MAX: usize = 1000;

pub struct Discovery {
    address: String,
    search: Search,
    node_timeout: Duration,
    tracker: Option<Tracker>,
    redirects: BTreeSet<String>,
    /// With the end of its search.
    last: Option<(Arc<View>, Instant)>,
    /// The first search decides it. A later REPLICAOF must not turn the console against another deployment.
    scope: Option<Scope>,
}

impl Discovery {
    pub fn new(address: String, search: Search, node_timeout: Duration) -> Discovery {
        Discovery {
            address,
            search,
            node_timeout,
            tracker: None,
            redirects: BTreeSet::new(),
            last: None,
            scope: None,
        }
    }

    /// A view that was at most `age_max` old at `asked_at`. So all calls that have waited for one search share it.
    pub fn view(&mut self, asked_at: Instant, age_max: Duration) -> Arc<View> {
        if let Some((view, _)) = self.last.as_ref().filter(|it| asked_at.duration_since(it.1) <= age_max) {
            return view.clone();
        }
        let found = self.find().and_then(with_clear_shards);
        let scope = self.scope.unwrap_or(Scope::NamedServer);
        let view =
            Arc::new(View { named: self.address.clone(), scope, found, redirects: self.redirects.clone() });
        self.last.insert((view, Instant::now())).0.clone()
    }

    pub fn on_redirect(&mut self, address: &str) {
        if self.redirects.len() < REDIRECTS_MAX && self.redirects.insert(address.into()) {
            self.last = None;
        }
    }

    fn find(&mut self) -> Result<Deployment, String> {
        let has_named =
            |found: &Deployment, address: &str| found.nodes.first().is_some_and(|it| it.entry() == address);
        match self.find_again() {
            Some(found) if self.scope == Some(Scope::Deployment) || has_named(&found, &self.address) => {
                Ok(found)
            }
            // The named server may have restarted, and share no ID with the others yet.
            found => self.find_named().or_else(|why| found.ok_or(why)),
        }
    }

    /// Works also while the named node is down.
    fn find_again(&mut self) -> Option<Deployment> {
        let tracker = self.tracker.as_mut()?;
        let found = tracker.find_anywhere().ok()?;
        // Later searches may then begin at nodes that have joined, and no longer wait first for one that hangs.
        let keeps_start = self.scope == Some(Scope::Deployment) || found.at(&self.address) == Some(0);
        if keeps_start && found.nodes.len() >= tracker.first.nodes.len() {
            tracker.first = found.clone();
        }
        Some(found)
    }

    fn find_named(&mut self) -> Result<Deployment, String> {
        let tracker = self.tracker.insert(Tracker::new(&self.address, &self.search, self.node_timeout)?);
        self.scope.get_or_insert(Scope::of(&tracker.first));
        Ok(tracker.first.clone())
    }
}

/// Fails if the user may not ask for the shards, or if sentinels monitor unrelated primaries.
fn with_clear_shards(found: Deployment) -> Result<Deployment, String> {
    if found.shards.is_empty() || found.kind == Kind::Sentinel && found.shards.len() > 1 {
        owners::shards(&found)?;
    }
    Ok(found)
}
