//! A connection of the bus. Each pair of nodes has two: a node sends on the one that it has opened, and gets the
//! answers to its PINGs there.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::rc::Rc;

use seawall_base::time::{Monotonic, Now};

use super::address::Address;
use super::id::NodeId;

/// The number of a link. It is never used again.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct LinkId(pub(super) u64);

/// A connection of the bus.
#[derive(Debug, Default)]
pub struct Link {
    /// The node at the other end, once it is known.
    pub member: Option<NodeId>,
    /// The address to which this node has connected. `None` if the other node has opened the link.
    pub dialled: Option<Address>,
    /// When it was created.
    pub created_at: Now,
    /// The local and the remote address. `None` while it is being opened.
    pub(super) ends: Option<(IpAddr, IpAddr)>,
    /// When the PINGs were sent that have no answer yet. Answers come in this order.
    pub(super) pings: VecDeque<Monotonic>,
    /// When bytes last arrived, or left after they had waited.
    pub(super) active_at: Monotonic,
    /// Whether a node of the cluster has spoken on it.
    pub(super) is_known: bool,
    /// The bytes of a message that has not arrived whole.
    pub(super) input_bytes: usize,
    /// Messages to send. Links share those that go to many nodes.
    queue: VecDeque<Rc<[u8]>>,
    /// Messages of clients. They wait until `queue` is empty: behind a flood of them, a PING would come too late for
    /// the lease.
    published: VecDeque<Rc<[u8]>>,
    /// The part of the first message that has been sent.
    sent_bytes: usize,
    queued_bytes: usize,
}

impl Link {
    pub(super) fn new(now: Now) -> Link {
        Link { created_at: now, active_at: now.mono, ..Link::default() }
    }

    pub(super) fn push(&mut self, message: Rc<[u8]>, is_published: bool) {
        self.queued_bytes += message.len();
        let waits = is_published && !self.queue.is_empty();
        (if waits { &mut self.published } else { &mut self.queue }).push_back(message);
    }

    /// The next bytes to send.
    pub fn unsent(&self) -> Option<&[u8]> {
        self.queue.front().map(|first| &first[self.sent_bytes..])
    }

    /// The number of all bytes that wait to be sent.
    pub fn unsent_bytes(&self) -> usize {
        self.queued_bytes
    }

    /// The number of bytes that wait to be sent, or for the rest of their message.
    pub fn held_bytes(&self) -> usize {
        self.queued_bytes + self.input_bytes
    }

    /// Notes that the socket has taken a part of [`Link::unsent`].
    pub fn note_sent(&mut self, bytes: usize) {
        self.queued_bytes -= bytes;
        self.sent_bytes += bytes;
        if self.unsent().is_some_and(<[u8]>::is_empty) {
            self.queue.pop_front();
            self.sent_bytes = 0;
        }
        if self.queue.is_empty() {
            self.queue.extend(self.published.pop_front());
        }
    }

    /// Notes that the other end is alive, although its next message may be far behind a large one.
    pub fn note_progress(&mut self, now: Monotonic) {
        self.active_at = now;
    }
}
