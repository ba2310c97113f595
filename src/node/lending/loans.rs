//! Which connection is lent to which I/O thread, and what waits for its return.

use std::task::Waker;

use seawall_engine::Flow;
use seawall_engine::burst::Interruption;
use seawall_engine::session::SessionHandle;

use super::balance::Plan;
use super::link::Link;
use crate::io_thread::{Leftovers, Order};
use crate::wire::DetachedWire;

struct Loan {
    client: SessionHandle,
    thread: u8,
    /// Set from the recall on.
    recall: Option<Box<Recall>>,
}

/// What a recalled connection finds. The output in these fields is sent in their order.
#[derive(Default)]
pub(crate) struct Recall {
    pub leftovers: Option<Box<Leftovers>>,
    /// Output that was taken out of the queue to the I/O thread.
    pub diverted: Vec<u8>,
    pub interruption: Option<Interruption>,
}

/// The I/O threads and their connections, as the engine's thread sees them.
#[derive(Default)]
pub(crate) struct Loans {
    pub(super) links: Vec<Link>,
    pub(super) plan: Plan,
    /// By the index of their sessions.
    all: Vec<Option<Loan>>,
    /// Tasks to be woken when a connection is back.
    pub watchers: Vec<Waker>,
}

impl Loans {
    /// The I/O thread for a busy connection. `None` if it is to stay.
    pub fn thread_for(&self, client: SessionHandle) -> Option<usize> {
        self.emptiest().filter(|_| !self.plan.keeps(client.index()))
    }

    fn emptiest(&self) -> Option<usize> {
        (0..self.plan.threads).min_by_key(|thread| self.links[*thread].connections)
    }

    pub fn lend(&mut self, client: SessionHandle, wire: DetachedWire, thread: usize) {
        self.all.resize_with(self.all.len().max(client.index() + 1), || None);
        self.all[client.index()] = Some(Loan { client, thread: thread as u8, recall: None });
        self.links[thread].connections += 1;
        self.links[thread].send_at_once(Order::Serve(client, wire));
    }

    /// The I/O thread of a connection, unless it has been recalled.
    #[inline]
    pub(super) fn thread_of(&self, client: SessionHandle) -> Option<usize> {
        let loan = self.all[client.index()].as_ref().filter(|loan| loan.recall.is_none())?;
        Some(loan.thread.into())
    }

    /// Recalls a connection, unless that has been done. `None` if it is not lent.
    pub fn recall(&mut self, client: SessionHandle) -> Option<&mut Recall> {
        let loan = self.all[client.index()].as_mut()?;
        let link = &mut self.links[usize::from(loan.thread)];
        Some(loan.recall.get_or_insert_with(|| {
            link.connections -= 1;
            link.send(Order::Recall(client), None);
            Box::default()
        }))
    }

    /// Recalls a connection whose request has left something to do.
    pub(super) fn interrupt(&mut self, client: SessionHandle, interruption: Interruption) {
        if let Some(thread) = self.thread_of(client) {
            self.links[thread].is_urgent |= matches!(interruption.flow, Flow::Blocked | Flow::Script);
        }
        if let Some(recall) = self.recall(client) {
            recall.interruption = Some(interruption);
        }
    }

    /// Takes a connection if it is back. [`Loans::end`] must follow.
    pub fn take_back(&mut self, client: SessionHandle) -> Option<Recall> {
        let recall = self.all[client.index()].as_mut()?.recall.as_deref_mut()?;
        recall.leftovers.is_some().then(|| std::mem::take(recall))
    }

    pub fn end(&mut self, client: SessionHandle) {
        self.all[client.index()] = None;
        self.watchers.drain(..).for_each(Waker::wake);
    }

    /// The clients whose connections are away.
    pub fn clients(&self) -> impl Iterator<Item = SessionHandle> {
        self.all.iter().flatten().map(|loan| loan.client)
    }

    /// Recalls the connections for which the function says so.
    pub fn recall_if(&mut self, mut is_wanted: impl FnMut(SessionHandle) -> bool) {
        let wanted: Vec<_> = self.clients().filter(|client| is_wanted(*client)).collect();
        wanted.into_iter().for_each(|client| _ = self.recall(client));
    }

    /// Sends what has waited at the gate for this position.
    pub fn release(&mut self, open_to: u64) {
        self.links.iter_mut().for_each(|link| link.release(open_to));
    }

    /// Takes all output out of the orders that are held, and recalls its connections. Each then waits at the
    /// gate by itself, so that a slow disk holds up no more clients than without I/O threads.
    pub(super) fn divert(&mut self, thread: usize) {
        for (client, bytes) in self.links[thread].take_held_output() {
            self.recall(client).into_iter().for_each(|recall| recall.diverted.extend(&bytes));
        }
        self.links[thread].release(u64::MAX);
    }

    /// [`Loans::divert`] for all I/O threads.
    pub fn divert_all(&mut self) {
        (0..self.links.len()).for_each(|thread| self.divert(thread));
    }

    /// Ends the I/O threads beyond the limit, as far as their sockets are back.
    pub(super) fn end_threads_beyond(&mut self, threads_max: usize) {
        if self.links.len() > threads_max {
            let in_use = self.all.iter().flatten().map(|loan| usize::from(loan.thread));
            let needed = in_use.map(|thread| thread + 1).fold(threads_max, usize::max);
            self.links.truncate(needed);
        }
        debug_assert!(self.plan.threads <= self.links.len());
    }

    /// Recalls connections that the plan wants elsewhere. Call it once in a period.
    pub(super) fn rebalance(&mut self) {
        let fair =
            self.links.iter().map(|link| link.connections).sum::<usize>().div_ceil(self.plan.threads.max(1));
        for index in 0..self.all.len() {
            let Some(loan) = &self.all[index] else { continue };
            let (client, thread) = (loan.client, usize::from(loan.thread));
            if self.plan.keeps(index) || thread >= self.plan.threads || self.links[thread].connections > fair
            {
                self.recall(client);
            }
        }
    }
}
