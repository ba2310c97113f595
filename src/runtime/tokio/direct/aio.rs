//! Small reads by Linux's asynchronous I/O, which containers allow. They need no thread, and so much less CPU time.
//!
//! It is only a short cut. The kernel is told not to wait, and a read that does not succeed whole goes to the threads.
#![allow(unsafe_code)]

use std::collections::BTreeMap;
use std::os::fd::{AsRawFd, FromRawFd, OwnedFd, RawFd};
use std::task::{Context, Poll};

use nix::errno::Errno;
use nix::libc;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::file::AlignedRead;
use crate::tokio::aio::{Control, Event, Queue};

const READS_MAX: usize = 256;
/// `IOCB_FLAG_RESFD` and `RWF_NOWAIT`.
const SIGNALS_END: u32 = 1;
const DOES_NOT_WAIT: u32 = 8;

pub(super) struct Aio {
    queue: Queue,
    file: RawFd,
    /// It is never read: each end is an edge for the event loop anyway.
    signal: AsyncFd<OwnedFd>,
    /// The kernel writes to these buffers, so they stay until it has reported their end.
    running: BTreeMap<u64, AlignedRead>,
    events: Box<[Event; READS_MAX]>,
    /// The file system cannot promise not to wait.
    is_refused: bool,
}

impl Drop for Aio {
    fn drop(&mut self) {
        // The buffers are freed only after all reads have ended.
        if self.queue.close().is_err() {
            std::mem::forget(std::mem::take(&mut self.running));
        }
    }
}

impl Aio {
    /// For a file with direct I/O, which must stay open. `None` if the system does not allow it.
    pub fn new(file: RawFd) -> Option<Aio> {
        // SAFETY: the call has no pointers, and nothing else owns a new descriptor.
        let signal = unsafe {
            OwnedFd::from_raw_fd(
                Errno::result(libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK)).ok()?,
            )
        };
        // SAFETY: it owns the descriptor, which so stays open and the same.
        let signal = unsafe { AsyncFd::register_with_interest(signal, Interest::READABLE) }.ok()?;
        Some(Aio {
            queue: Queue::new(READS_MAX).ok()?,
            file,
            signal,
            running: BTreeMap::new(),
            events: Box::new([Event::default(); _]),
            is_refused: false,
        })
    }

    /// How many more reads it takes.
    pub fn room(&self) -> usize {
        if self.is_refused { 0 } else { READS_MAX - self.running.len() }
    }

    /// Begins reads. Those that the kernel does not take stay in the list.
    pub fn submit(&mut self, reads: &mut Vec<(u64, AlignedRead)>) {
        let mut controls = Vec::from_iter(reads.iter_mut().map(|(id, read)| self.control(*id, read)));
        let pointers = Vec::from_iter(controls.iter_mut().map(std::ptr::from_mut));
        // SAFETY: the buffers of those that it takes go to `running`.
        let taken = unsafe { self.queue.submit(&pointers) };
        self.is_refused = taken.is_err_and(|error| error != Errno::EAGAIN);
        for (id, read) in reads.drain(..taken.unwrap_or(0)) {
            // IDs do not repeat. If one did, its buffer could still be in use.
            std::mem::forget(self.running.insert(id, read));
        }
    }

    fn control(&self, id: u64, read: &mut AlignedRead) -> Control {
        let (offset, buffer) = read.target();
        Control {
            id,
            read_flags: DOES_NOT_WAIT,
            file: self.file as u32,
            buffer: buffer.as_mut_ptr().expose_provenance() as u64,
            bytes: buffer.len() as u64,
            offset,
            flags: SIGNALS_END,
            event_file: self.signal.as_raw_fd() as u32,
            ..Control::default()
        }
    }

    /// Shows the reads that have ended, and whether each is whole. The task is woken when there are more.
    pub fn take_ended(&mut self, cx: &mut Context<'_>, mut each: impl FnMut(u64, AlignedRead, bool)) {
        while let Poll::Ready(Ok(())) = self.signal.poll_read_ready(cx).map_ok(|mut it| it.clear_ready()) {
            let count = self.queue.take_events(0, &mut *self.events).unwrap_or(0);
            for Event { id, result, .. } in &self.events[..count] {
                let Some(mut read) = self.running.remove(id) else { continue };
                let is_whole = *result == read.target().1.len() as i64;
                each(*id, read, is_whole);
            }
        }
    }
}

#[cfg(test)]
#[path = "aio_tests.rs"]
mod tests;
