//! Begins the queued reads for which there is room.
//!
//! A writer's value stays in memory until the disk has taken it again, so its read waits while memory is tight. A reader's
//! value can go as soon as it was used, so its read waits only above the ceiling. If nothing makes room there, a waiter that
//! holds much already loses its other reads. So no wait lasts longer than a spill, and none exceeds the ceiling by more than
//! the reads under way.

use std::rc::Rc;

use seawall_base::time::Monotonic;
use seawall_base::{injected, sometimes, tuned};

use super::state::{Memory, Tiering};
use super::waiters::Wait;
use crate::flex::reading::{Reader, Reading};
use crate::flex::store::Held;

const READS_MAX: usize = 256;
/// The part of `maxmemory` that one request may hold above the ceiling.
const GRANTED_DIVISOR: usize = 32;

/// What the memory allows during one step.
#[derive(Clone, Copy)]
struct Room {
    memory: Memory,
    granted_bytes: usize,
    delays_writers: bool,
    delays_all: bool,
}

impl Room {
    fn delays(self, wait: &Wait) -> bool {
        !wait.is_cancelled()
            && !self.is_hopeless(wait)
            && (self.delays_all || self.delays_writers && wait.is_for_write())
    }

    /// Its records alone exceed the ceiling, so the values that made way for them would go in vain.
    fn is_hopeless(self, wait: &Wait) -> bool {
        wait.asked_bytes() > self.memory.ceiling && wait.has_several_reads()
    }

    fn cancels(self, wait: &Wait) -> bool {
        let holds_much = wait.held_bytes() > self.granted_bytes;
        self.is_hopeless(wait) || self.memory.used > self.memory.ceiling && holds_much
    }
}

impl Tiering {
    /// A request that holds no more gets another value also above the ceiling. So any command may have two.
    pub fn granted_bytes(&self, memory: Memory) -> usize {
        (memory.limit / GRANTED_DIVISOR).max(self.store.sizes.value_bytes_max())
    }

    /// Call it after the spills of a step have begun.
    pub(super) fn begin_reads(&mut self, memory: Memory, now: Monotonic) {
        self.fetches.has_news = false;
        if self.fetches.queued.is_empty() && self.fetches.delayed.is_empty() {
            return;
        }
        let room = self.room(memory);
        // A request whose last read is slow asks for no other, but its pins also keep the values that others fetch.
        if !room.delays_all
            && memory.used.saturating_sub(room.memory.ceiling) > memory.limit / GRANTED_DIVISOR
        {
            self.waiters.cancel_above(room.granted_bytes);
        }
        while self.has_place_for_read(memory)
            && let Some(record) = self.next_read(room)
        {
            self.fetches.running_bytes += record.extent.bytes();
            self.fetches.running.push((Reading::begin(&self.store, record, Reader::Request), now));
        }
    }

    fn has_place_for_read(&self, memory: Memory) -> bool {
        self.fetches.running.len() < tuned!(READS_MAX, 1..=8)
            && (self.fetches.running_bytes <= memory.read_bytes_max() || injected!("flex-prefetch-uncounted"))
    }

    fn room(&self, mut memory: Memory) -> Room {
        if injected!("flex-request-takes-all-values") || injected!("flex-prefetch-uncounted") {
            memory.ceiling = usize::MAX;
        }
        let is_pinned_above =
            memory.used > memory.ceiling && self.store.counts().fetched_bytes > memory.fetched_bytes_max();
        Room {
            memory,
            granted_bytes: self.granted_bytes(memory),
            delays_writers: self.delays_writers(memory)
                && self.is_making_room(memory)
                && !injected!("flex-writer-fetches-without-room"),
            delays_all: is_pinned_above && (self.is_making_room(memory) || self.waiters.has_ready()),
        }
    }

    fn next_read(&mut self, room: Room) -> Option<Held> {
        loop {
            let is_due = self.fetches.delayed.front().is_some_and(|it| !self.is_delayed(it, room));
            let record =
                if is_due { &mut self.fetches.delayed } else { &mut self.fetches.queued }.pop_front()?;
            if !is_due && (room.delays_all || room.delays_writers) && self.is_delayed(&record, room) {
                sometimes!("flex: read waits for room");
                self.fetches.delayed.push_back(record);
            } else if self.is_still_wanted(&record, room) {
                return Some(record);
            }
        }
    }

    fn is_delayed(&self, record: &Held, room: Room) -> bool {
        self.fetches.waits.get(&record.extent).into_iter().flatten().any(|wait| room.delays(wait))
    }

    /// Cancels the waits for this record that have no room. False if none is left.
    fn is_still_wanted(&mut self, record: &Held, room: Room) -> bool {
        let waits: &[Rc<Wait>] = self.fetches.waits.get(&record.extent).map_or(&[], Vec::as_slice);
        waits.iter().filter(|wait| room.cancels(wait)).for_each(|wait| self.waiters.cancel(wait));
        let is_wanted = waits.iter().any(|wait| !wait.is_cancelled());
        if !is_wanted {
            self.fetches.waits.remove(&record.extent);
        }
        is_wanted
    }
}
