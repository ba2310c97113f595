//! Remembers a deployment by its IDs, so that a later search cannot end in another one.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use super::identity::{Ids, has_started_within};
use super::node::Node;
use super::shards::{Deployment, Kind};

pub struct Known {
    /// The address that the operator has named, unless the deployment keeps an ID over a restart of all its nodes.
    restartable: Option<String>,
    state: Mutex<State>,
}

struct State {
    ids: Ids,
    /// When a node with one of these IDs is known to have run, at the latest.
    seen_at: Instant,
}

impl Known {
    /// `begun` is the start of the search that has found it.
    pub fn of(first: &Deployment, begun: Instant) -> Known {
        let named = first.nodes.first().filter(|_| matches!(first.kind, Kind::Single | Kind::Replicas));
        let mut ids = Ids::default();
        proven(first).for_each(|node| ids.add(node));
        let state = Mutex::new(State { ids, seen_at: begun });
        Known { restartable: named.map(|node| node.entry().into()), state }
    }

    /// Fails unless a later search has found the same deployment. Learns the IDs that are new.
    pub fn recognize(&self, found: Deployment, begun: Instant) -> Result<Deployment, String> {
        let mut state = self.state();
        let start = found.nodes.first().map_or("", Node::entry);
        // A plain server has only new IDs after a restart or a failover, so the operator's address has to do.
        let is_named = self.restartable.as_deref() == Some(start);
        let is_successor =
            |node| state.ids.are_inherited_by(node) || has_started_within(node, state.seen_at.elapsed());
        if !proven(&found).any(|node| state.ids.include(node) || is_named && is_successor(node)) {
            return Err(format!(
                "{start} has none of the IDs that the deployment had before. It is another server, or it has \
                 restarted, and writes may have been lost."
            ));
        }
        proven(&found).for_each(|node| state.ids.add(node));
        state.seen_at = state.seen_at.max(begun);
        Ok(found)
    }

    /// Notes a reply on an open connection. A server that is older than this is no restart of the one that gave it.
    pub fn on_reply(&self, at: Instant) {
        let mut state = self.state();
        state.seen_at = state.seen_at.max(at);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn proven(found: &Deployment) -> impl Iterator<Item = &Node> {
    found.nodes.iter().filter(|node| node.doubt.is_none())
}
