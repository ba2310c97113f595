//! The queue to one I/O thread, with the orders that wait at the gate.

use std::ops::Range;

use bytes::Bytes;
use seawall_engine::session::SessionHandle;
use tokio::sync::mpsc::UnboundedSender;
use tokio::sync::watch;

use crate::gate::GateQueue;
use crate::io_thread::{Messages, Order, Share, Totals};

/// Output limits do not see the messages that are on their way to an I/O thread. So they are at most this
/// much for all its clients.
const POSTED_BYTES_MAX: u64 = 16 << 20;

/// Dropping it ends the I/O thread.
pub(super) struct Link {
    orders: UnboundedSender<Order>,
    held: GateQueue<Order>,
    /// The position for which the first of them waited at the last check.
    awaited: Option<u64>,
    /// A recall must not wait at the gate: nobody would see a blocked client leave, and a suspended script
    /// stops all others.
    pub is_urgent: bool,
    /// The number of its connections that have not been recalled.
    pub connections: usize,
    published: watch::Receiver<Totals>,
    /// What the I/O thread had published at the last [`Link::read_totals`].
    totals: Totals,
    /// Who gets which part of the next bulletin.
    shares: Vec<Share>,
    /// The weight of all messages that have been sent to it.
    posted_bytes: u64,
}

impl Link {
    pub fn new(orders: UnboundedSender<Order>, published: watch::Receiver<Totals>) -> Link {
        Link {
            orders,
            held: GateQueue::default(),
            awaited: None,
            is_urgent: false,
            connections: 0,
            published,
            totals: Totals::default(),
            shares: Vec::new(),
            posted_bytes: 0,
        }
    }

    /// Sends an order behind all earlier ones, and not before the gate opens for the position, if there is
    /// one.
    pub fn send(&mut self, order: Order, position: Option<u64>) {
        if position.is_none() && self.held.is_empty() {
            return self.send_at_once(order);
        }
        if let Order::Answer(_) = order {
            self.send_at_once(Order::AnswerDelayed);
        }
        self.held.push(position.unwrap_or(0), order);
    }

    /// For an order that concerns none of the I/O thread's present connections, or whose turn has come.
    pub fn send_at_once(&self, order: Order) {
        // An I/O thread ends only with its link or with the node.
        let _ = self.orders.send(order);
    }

    pub fn address(&mut self, client: SessionHandle, range: Range<usize>) {
        self.shares.extend((!range.is_empty()).then_some(Share { client, range }));
    }

    /// Sends the bulletin, if a part of it has been addressed.
    pub fn post(&mut self, bulletin: &Bytes, position: Option<u64>) {
        if !self.shares.is_empty() {
            let messages = Messages::new(bulletin.clone(), std::mem::take(&mut self.shares));
            self.posted_bytes += messages.weight_bytes;
            self.send(Order::Post(messages), position);
        }
    }

    pub fn read_totals(&mut self) -> Totals {
        self.totals = *self.published.borrow();
        self.totals
    }

    /// Whether too many messages are on their way, by the totals that were last read.
    pub fn is_behind(&self) -> bool {
        self.posted_bytes - self.totals.taken_bytes > POSTED_BYTES_MAX
    }

    /// Takes all output out of the orders that are held.
    pub fn take_held_output(&mut self) -> Vec<(SessionHandle, Vec<u8>)> {
        let take = |order: &mut Order| match order {
            Order::Answer(burst) => {
                burst.parts().map(|part| (burst.client(part), burst.take_replies(part).to_vec())).collect()
            }
            Order::Post(messages) => {
                messages.take().map(|(client, bytes)| (client, bytes.to_vec())).collect()
            }
            _ => Vec::new(),
        };
        self.held.items_mut().flat_map(take).collect()
    }

    pub fn release(&mut self, open_to: u64) {
        while let Some(order) = self.held.pop_passed(open_to) {
            self.send_at_once(order);
        }
    }

    /// Whether an order has been held since the last call.
    pub fn is_stalled(&mut self) -> bool {
        let first = self.held.awaited();
        std::mem::replace(&mut self.awaited, first) == first && first.is_some()
    }
}
