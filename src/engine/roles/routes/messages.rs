//! PUBLISH in a strong cluster. The member that gets a message passes it to all others, and none is ever sent twice.
//!
//! A primary's message may tell of a write, so it leaves only after the commit, and reaches the followers through the
//! log. Other members show only committed data, and send theirs at once.

use std::collections::BTreeSet;
use std::rc::Rc;

use seawall_base::protocol::client::encode;
use seawall_ha::group::{Address, Epoch};

use crate::Engine;

/// Beyond this size a queue drops messages.
pub const QUEUED_MESSAGE_BYTES_MAX: usize = 32 << 20;

/// The messages that the node has not taken yet.
#[derive(Default)]
pub struct Messages {
    requests: Vec<u8>,
    count: u64,
    epoch: Option<Epoch>,
    /// The messages that may not have reached a member, once for each such member.
    pub dropped: u64,
}

/// Messages for other members.
#[derive(Clone)]
pub struct MessageBatch {
    /// A SHARD PUBLISH for each.
    pub requests: Rc<Vec<u8>>,
    /// Their number.
    pub count: u64,
    /// If they were published at a primary: its epoch.
    pub epoch: Option<Epoch>,
}

impl Messages {
    /// Whether none waits.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    fn take(&mut self) -> MessageBatch {
        let (requests, count) = (std::mem::take(&mut self.requests).into(), std::mem::take(&mut self.count));
        MessageBatch { requests, count, epoch: self.epoch }
    }
}

#[doc(hidden)]
impl Engine {
    /// Queues a client's message for the other members of a strong cluster.
    pub fn pass_message_on(&mut self, channel: &[u8], text: &[u8]) {
        let Some(cluster) = self.strong.hints().map(|hints| hints.cluster) else { return };
        let epoch = self.group.as_ref().and_then(|state| state.serving_epoch());
        if self.messages.epoch != epoch || self.messages.requests.len() >= QUEUED_MESSAGE_BYTES_MAX {
            let earlier = self.messages.take();
            self.drop_messages(&earlier);
        }
        encode(&mut self.messages.requests, &[b"SHARD", &b"PUBLISH"[..], cluster.as_bytes(), channel, text]);
        (self.messages.count, self.messages.epoch) = (self.messages.count + 1, epoch);
    }

    /// `None` while there are none, or some belong to a script whose writes are not in the log yet.
    pub fn take_messages(&mut self) -> Option<MessageBatch> {
        (!self.messages.is_empty() && !self.holds_messages()).then(|| self.messages.take())
    }

    /// Counts messages that go to no other member.
    pub fn drop_messages(&mut self, batch: &MessageBatch) {
        self.messages.dropped += batch.count * self.receivers_of(batch).len() as u64;
    }

    /// The members that get these messages from this node.
    pub fn receivers_of(&self, batch: &MessageBatch) -> Vec<Address> {
        let Some(hints) = self.strong.hints().filter(|_| self.strong.speaks_for_shard()) else {
            return Vec::new();
        };
        let shards = hints.map().shards.iter().filter(|(id, _)| **id != hints.shard || batch.epoch.is_none());
        let own = self.node_id();
        let (own, others): (Vec<_>, Vec<_>) =
            shards.flat_map(|(_, members)| members).partition(|it| it.id == own);
        // A shard that has lost its disks can be known at the addresses of the one that replaces it.
        let others =
            others.into_iter().map(|it| &it.address).filter(|it| own.iter().all(|own| own.address != **it));
        BTreeSet::from_iter(others).into_iter().cloned().collect()
    }
}
