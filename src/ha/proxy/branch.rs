//! A client's connection to one group: its relay, and the node's link for it.

use std::collections::VecDeque;

use super::relay::Relay;
use super::session::Session;
use super::slots::Shard;

/// To the group, each branch is a connection of its own. `L` is what the node keeps for it, and is dropped with it.
#[derive(Debug)]
pub struct Branch<L> {
    /// The group.
    pub shard: Shard,
    /// Its requests and its session.
    pub relay: Relay,
    /// `None` until the node has seen the branch.
    pub link: Option<L>,
    /// In a strong cluster: for each unanswered request, the number of the client's request and of its part.
    pub(super) unanswered: VecDeque<(u64, usize)>,
    /// In a strong cluster: output that goes on in the next frame.
    pub(super) partial: Vec<u8>,
}

impl<L> Branch<L> {
    pub(super) fn new(shard: Shard, session: Session) -> Branch<L> {
        let relay = Relay::continuing(session);
        Branch { shard, relay, link: None, unanswered: VecDeque::new(), partial: Vec::new() }
    }

    /// Whether the primary has ended it. It then needs no link.
    pub fn has_ended(&self) -> bool {
        self.relay.has_ended() || self.relay.redirection.is_some()
    }
}
