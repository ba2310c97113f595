//! A connection of the bus. Each pair of nodes has two: a node sends on the one that it has opened, and gets the
//! answers to its PINGs there.

use std::collections::VecDeque;
use std::net::IpAddr;

use bytes::Bytes;
use seawall_base::send_queue::SendQueue;
use seawall_base::time::{Monotonic, Now};

use super::address::Address;
use super::id::NodeId;

/// The number of a link. It is never used again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct LinkId(pub(super) u64);

/// The IP addresses of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ends {
    pub local: IpAddr,
    pub remote: IpAddr,
}

/// A connection of the bus.
#[derive(Debug, Default)]
pub struct Link {
    /// The node at the other end, once it is known.
    pub member: Option<NodeId>,
    /// The address to which this node has connected. `None` if the other node has opened the link.
    pub dialled: Option<Address>,
    /// When it was created.
    pub created_at: Now,
    /// `None` while it is being opened.
    pub(super) ends: Option<Ends>,
    /// When the PINGs were sent that have no answer yet. Answers come in this order.
    pub(super) pings: VecDeque<Monotonic>,
    /// When bytes last arrived, or left after they had waited.
    pub(super) active_at: Monotonic,
    /// Whether a node of the cluster has spoken on it.
    pub(super) is_known: bool,
    /// The bytes of a message that has not arrived whole.
    pub(super) input_bytes: usize,
    /// The messages to send. Links share those that go to many nodes.
    pub queue: SendQueue,
}

impl Link {
    pub(super) fn new(now: Now) -> Link {
        Link { created_at: now, active_at: now.mono, ..Link::default() }
    }

    /// Messages of clients are deferred: behind a flood of them, a PING would come too late for the lease.
    pub(super) fn push(&mut self, message: Bytes, is_published: bool) {
        if is_published { self.queue.push_deferred(message) } else { self.queue.push(message) }
    }

    /// The next bytes to send.
    pub fn unsent(&self) -> Option<&[u8]> {
        self.queue.unsent()
    }

    /// The number of all bytes that wait to be sent.
    pub fn unsent_bytes(&self) -> usize {
        self.queue.len()
    }

    /// The number of bytes that wait to be sent, or for the rest of their message.
    pub fn held_bytes(&self) -> usize {
        self.queue.len() + self.input_bytes
    }

    /// Notes that the socket has taken a part of [`Link::unsent`].
    pub fn note_sent(&mut self, bytes: usize) {
        self.queue.note_sent(bytes);
    }

    /// Notes that the other end is alive, although its next message may be far behind a large one.
    pub fn note_progress(&mut self, now: Monotonic) {
        self.active_at = now;
    }
}
