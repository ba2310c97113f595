//! Timers on the nodes' monotonic clocks. Dropping a timer cancels its event. When a node's clock is changed,
//! its timers are woken, so that they compute their time again.

use std::task::Waker;

use crate::coverage::Counter;
use crate::environment::{Environment, Event, NodeId};
use crate::queue::Key;
use seawall_runtime::Monotonic;

#[derive(Debug)]
struct Timer {
    node: NodeId,
    waker: Waker,
    key: Key,
}

/// The timers that tasks wait for.
#[derive(Debug, Default)]
pub struct Timers {
    slots: Vec<Option<Timer>>,
    free: Vec<u32>,
}

impl Timers {
    /// Sets a timer for when the node's clock shows `deadline`. `slot` is the earlier timer of the same
    /// future, if any. Returns the timer's slot.
    pub fn arm(
        &mut self,
        env: &mut Environment,
        slot: Option<u32>,
        node: NodeId,
        deadline: Monotonic,
        waker: &Waker,
    ) -> u32 {
        if let Some(slot) = slot {
            if let Some(timer) = &mut self.slots[slot as usize] {
                timer.waker.clone_from(waker);
                return slot;
            }
            self.free.push(slot);
        }
        let slot = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() as u32 - 1
        });
        let due = env.node(node).clock.true_time_of(deadline).max(env.now + 1);
        let key = env.queue.schedule(due, Event::Timer(slot));
        self.slots[slot as usize] = Some(Timer { node, waker: waker.clone(), key });
        slot
    }

    /// Cancels a timer whose future has completed or was dropped.
    pub fn release(&mut self, env: &mut Environment, slot: u32) {
        if let Some(timer) = self.slots[slot as usize].take() {
            env.queue.cancel(timer.key);
        }
        self.free.push(slot);
    }

    /// Wakes the task whose timer is due.
    pub fn on_due(&mut self, env: &mut Environment, slot: u32) {
        if let Some(timer) = self.slots[slot as usize].take() {
            env.count(Counter::TimersFired);
            timer.waker.wake();
        }
    }

    /// Wakes all timers of a node because its clock has changed.
    pub fn on_clock_change(&mut self, env: &mut Environment, node: NodeId) {
        for slot in &mut self.slots {
            if let Some(timer) = slot.take_if(|timer| timer.node == node) {
                env.queue.cancel(timer.key);
                timer.waker.wake();
            }
        }
    }

    /// Drops all timers with their wakers.
    pub fn forget_wakers(&mut self) {
        self.slots.iter_mut().for_each(|slot| *slot = None);
    }
}
