//! A question to all other shards before a write, which can then be refused while nothing has changed.
//!
//! The request is held back while the node asks, and runs again with the answers.

use seawall_base::protocol::client::Value;

use super::{Probe, ShardQuery};
use crate::clients::session::SessionHandle;
use crate::{Call, Engine, Failure};

#[doc(hidden)]
impl Call<'_> {
    /// What the primaries that are up have answered. A shard that refuses this node, or does not know the question, has an
    /// error, and one that is silent is left out. `None` if the handler has to return without a reply, and runs again.
    pub fn probe_shards(&mut self, words: Vec<Vec<u8>>) -> Option<Vec<Result<Value, Failure>>> {
        let command = self.session().commands;
        if let Some(probe) =
            self.session().probe.as_ref().filter(|it| it.command == command && it.unsent.is_none())
        {
            return Some(probe.answers.clone());
        }
        self.session().probe = Some(Box::new(Probe { command, unsent: Some(words), answers: Vec::new() }));
        (!self.run_again()).then(Vec::new)
    }
}

/// What the node has to ask before a client's request runs again.
#[derive(Debug)]
pub struct OpenProbe {
    /// The question, and the primaries that are up.
    pub query: ShardQuery,
    /// The node then chooses whom it asks, and the query has no shards.
    pub is_about_users: bool,
    client: SessionHandle,
}

impl OpenProbe {
    /// `None` unless the client's request has a question that has not been sent.
    pub fn take(engine: &mut Engine, client: SessionHandle) -> Option<OpenProbe> {
        let words = engine.sessions[client].probe.as_mut()?.unsent.take()?;
        let is_about_users = words[0] == b"ACL";
        let mut shards = if is_about_users { Vec::new() } else { engine.live_primaries() };
        shards.retain(|shard| !shard.slots.is_empty());
        Some(OpenProbe { query: ShardQuery { words, shards }, is_about_users, client })
    }

    /// Gives the request its answers.
    pub fn end(self, engine: &mut Engine, answers: Vec<Result<Value, Failure>>) {
        if let Some(probe) = &mut engine.sessions[self.client].probe {
            probe.answers = answers;
        }
    }
}
