//! DD in a cluster. The index is dropped only when all shards have deleted their documents, so a request that has failed
//! can be sent again.

use seawall_base::protocol::client::Value;
use seawall_base::protocol::reply::Reply;
use seawall_engine::Failure;
use seawall_engine::state::{Answers, Data, Rounds, StateRead};

use super::spreading::{MADE_HERE, incomplete};
use crate::catalog::note::Note;
use crate::catalog::{Catalog, Item, Version};
use crate::state::gossip::request;

const PARTLY_DELETED: &str =
    "Only some documents are deleted, and the index is not dropped. Send the command again";
const UNSETTLED: Failure =
    Failure::fixed("Slots are moving, or a shard is loading or has another version of the index");
const CHANGED: Failure = Failure::fixed(
    "ERR The documents are deleted, but the index or its node has changed meanwhile, and it may not be dropped",
);

#[derive(Debug)]
pub struct ClusterDeletion {
    rounds: Rounds,
    item: Item,
    /// The index that the client has meant.
    version: Version,
    are_documents_deleted: bool,
}

impl ClusterDeletion {
    /// The caller deletes this node's documents.
    pub fn new(rounds: Rounds, item: Item, catalog: &Catalog) -> ClusterDeletion {
        let version = catalog.versions.get(&item).unwrap_or_default();
        let mut deletion = ClusterDeletion { rounds, item, version, are_documents_deleted: false };
        deletion.ask();
        deletion
    }

    fn ask(&mut self) {
        self.rounds.ask(match self.are_documents_deleted {
            false => request("DELETE", [Note::Version(self.item.clone(), self.version).encode()]),
            true => {
                request("PUT", [Note::Contents(self.item.clone(), self.version.successor(), &[]).encode()])
            }
        });
    }

    /// True if the index is dropped everywhere. A shard refuses that if it has a later version.
    fn end_round(&mut self, catalog: &mut Catalog, is_accepted: bool) -> Result<bool, Failure> {
        if !std::mem::replace(&mut self.are_documents_deleted, true) {
            catalog.requested_drops.push((self.item.clone(), self.version));
        } else if catalog.requested_drops.iter().all(|it| it.0 != self.item) {
            let is_dropped =
                is_accepted && catalog.versions.get(&self.item) == Some(self.version.successor());
            return is_dropped.then_some(true).ok_or(CHANGED);
        }
        self.ask();
        Ok(false)
    }
}

impl StateRead for ClusterDeletion {
    type State = Catalog;

    fn step(&mut self, catalog: &mut Catalog, _: Data<'_>, reply: &mut Reply<'_>) -> Result<bool, Failure> {
        match self.rounds.answers() {
            Answers::Pending => {}
            Answers::Restart if self.are_documents_deleted => self.ask(),
            // Keys may have come to this node, which does not delete again.
            Answers::Restart => return Err(incomplete(PARTLY_DELETED, &UNSETTLED)),
            Answers::Failed(cause) => {
                return Err(incomplete(
                    if self.are_documents_deleted { MADE_HERE } else { PARTLY_DELETED },
                    &cause,
                ));
            }
            Answers::Complete(all) => {
                let is_done = self.end_round(catalog, all.iter().all(|it| it.reply == Value::Integer(1)))?;
                return Ok(is_done.then(|| reply.ok()).is_some());
            }
        }
        Ok(false)
    }

    fn rounds(&mut self) -> Option<&mut Rounds> {
        Some(&mut self.rounds)
    }
}
