//! The tasks of all nodes. The executor sees only *shells*, and each shell polls one slot of this table for
//! ever. So a node is killed by taking its futures out of the table, all at the same moment and in the order
//! of their creation.
//!
//! madsim cannot end a process in this way, which is why it does not get the tasks themselves.

use std::future::Future;
use std::pin::Pin;
use std::task::Waker;

use crate::environment::{Life, NodeId};

/// The future of a task. It needs no `Send`, because one thread runs all tasks.
pub type LocalFuture = Pin<Box<dyn Future<Output = ()>>>;

enum Content {
    Free,
    Waiting(LocalFuture),
    /// The future has been taken out to be polled. If `killed` is set, it must not be put back.
    Polled {
        killed: bool,
    },
}

struct Slot {
    content: Content,
    life: Life,
    /// The task's number in the run, which identifies it in the trace.
    number: u64,
    /// The waker of the slot's shell.
    waker: Option<Waker>,
    /// Set if the task was woken while its node was paused. It is polled when the node resumes.
    missed: bool,
}

/// The slot that [`Tasks::spawn`] has used.
pub enum Place {
    /// A slot that was free. Its shell has been woken.
    Reused,
    /// A new slot, for which the caller has to start a shell.
    New(usize),
}

/// The table of all tasks.
#[derive(Default)]
pub struct Tasks {
    slots: Vec<Slot>,
    free: Vec<usize>,
    last_number: u64,
}

impl Tasks {
    /// Adds a task.
    pub fn spawn(&mut self, life: Life, future: LocalFuture) -> Place {
        self.last_number += 1;
        let (content, number) = (Content::Waiting(future), self.last_number);
        if let Some(index) = self.free.pop() {
            let slot = &mut self.slots[index];
            slot.content = content;
            slot.life = life;
            slot.number = number;
            slot.missed = false;
            slot.wake();
            return Place::Reused;
        }
        self.slots.push(Slot { content, life, number, waker: None, missed: false });
        Place::New(self.slots.len() - 1)
    }

    /// Takes a task's future out of its slot to poll it, with its life and number. Returns `None` if the slot
    /// has none, or if its node is paused.
    pub fn begin_poll(
        &mut self,
        index: usize,
        waker: &Waker,
        is_paused: impl FnOnce(NodeId) -> bool,
    ) -> Option<(LocalFuture, Life, u64)> {
        let slot = &mut self.slots[index];
        if slot.waker.is_none() {
            slot.waker = Some(waker.clone());
        }
        if !matches!(slot.content, Content::Waiting(_)) {
            return None;
        }
        if is_paused(slot.life.node) {
            slot.missed = true;
            return None;
        }
        match std::mem::replace(&mut slot.content, Content::Polled { killed: false }) {
            Content::Waiting(future) => Some((future, slot.life, slot.number)),
            _ => None,
        }
    }

    /// Puts a future back after it was polled. If it has finished or was killed, the slot is freed instead,
    /// and the future is returned. The caller has to drop it while nothing is borrowed.
    pub fn end_poll(&mut self, index: usize, future: LocalFuture, finished: bool) -> Option<LocalFuture> {
        let slot = &mut self.slots[index];
        if finished || matches!(slot.content, Content::Polled { killed: true }) {
            slot.content = Content::Free;
            self.free.push(index);
            return Some(future);
        }
        slot.content = Content::Waiting(future);
        None
    }

    /// Takes out all futures of a node, the oldest first. The caller has to drop them.
    pub fn kill(&mut self, node: NodeId) -> Vec<(Life, LocalFuture)> {
        let mut dead = Vec::new();
        for index in 0..self.slots.len() {
            let slot = &mut self.slots[index];
            if slot.life.node != node {
                continue;
            }
            match std::mem::replace(&mut slot.content, Content::Free) {
                Content::Waiting(future) => {
                    dead.push((slot.number, slot.life, future));
                    self.free.push(index);
                }
                Content::Polled { .. } => slot.content = Content::Polled { killed: true },
                Content::Free => {}
            }
        }
        dead.sort_by_key(|(number, ..)| *number);
        dead.into_iter().map(|(_, life, future)| (life, future)).collect()
    }

    /// Wakes the tasks that were woken while their node was paused.
    pub fn resume(&mut self, node: NodeId) {
        for slot in self.slots.iter_mut().filter(|slot| slot.life.node == node) {
            if std::mem::take(&mut slot.missed) {
                slot.wake();
            }
        }
    }

    /// Number of unfinished tasks.
    pub fn count(&self) -> usize {
        self.slots.len() - self.free.len()
    }

    /// Wakes every shell for the last time, and drops its waker.
    pub fn dismiss_shells(&mut self) {
        self.slots.iter_mut().filter_map(|slot| slot.waker.take()).for_each(Waker::wake);
    }
}

impl Slot {
    fn wake(&self) {
        if let Some(waker) = &self.waker {
            waker.wake_by_ref();
        }
    }
}
