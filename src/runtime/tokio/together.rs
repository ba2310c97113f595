//! Reads or writes many sockets with two system calls. Entering the kernel takes a quarter of the time of a small request.
//!
//! The sockets do not block, so each operation has ended when it has been submitted.
#![allow(unsafe_code)]

use std::cell::RefCell;
use std::io::ErrorKind;

use nix::errno::Errno;

use super::aio::{self, Control, Event, Queue};
use super::network::Socket;
use super::permissions::may_be_filtered;
use crate::{STREAMS_TOGETHER_MAX, Stream};

/// Fewer are served faster one by one.
const SOCKETS_MIN: usize = 4;

#[derive(Default)]
struct Together {
    /// It is made when it is first needed, and stays until the process ends.
    queue: Option<Queue>,
    controls: Vec<Control>,
    pointers: Vec<*mut Control>,
    events: Vec<Event>,
}

thread_local!(static TOGETHER: RefCell<Option<Together>> = const { RefCell::new(None) });

/// Lets this thread combine its system calls for sockets, if the system allows that. Call it while the process is small.
pub fn combine_system_calls() {
    TOGETHER.set((!may_be_filtered() || aio::passes_filter()).then(Together::default));
}

/// [`Stream::read_together`]. False if it has done nothing.
pub(super) fn read(reads: &mut [(&Socket, &mut [u8])], counts: &mut [usize]) -> bool {
    let controls =
        reads.iter_mut().map(|(socket, buffer)| control(0, socket, buffer.as_mut_ptr(), buffer.len()));
    // SAFETY: the buffers are borrowed exclusively until the call returns.
    unsafe { run(controls, counts) }
}

/// [`Stream::write_together`]. False if it has done nothing.
pub(super) fn write(writes: &[(&Socket, &[u8])], counts: &mut [usize]) -> bool {
    // SAFETY: the bytes are borrowed until the call returns, and the kernel only reads them.
    unsafe {
        run(writes.iter().map(|(socket, bytes)| control(1, socket, bytes.as_ptr(), bytes.len())), counts)
    }
}

fn control(operation_and_priority: u32, socket: &Socket, buffer: *const u8, bytes: usize) -> Control {
    let (file, buffer) = (socket.descriptor() as u32, buffer.expose_provenance() as u64);
    Control { operation_and_priority, file, buffer, bytes: bytes as u64, ..Control::default() }
}

/// # Safety
/// The kernel must be allowed to use the buffers during the call.
unsafe fn run(controls: impl ExactSizeIterator<Item = Control>, counts: &mut [usize]) -> bool {
    TOGETHER.with_borrow_mut(|state| {
        let Some(together) = state.as_mut().filter(|_| controls.len() >= SOCKETS_MIN) else { return false };
        together.prepare(controls);
        // SAFETY: the caller guarantees it.
        if let Err(error) = unsafe { together.run(counts) } {
            tracing::debug!("Each socket gets its own system calls from now on: {error}");
            *state = None;
        }
        true
    })
}

impl Together {
    fn prepare(&mut self, controls: impl Iterator<Item = Control>) {
        self.controls.clear();
        self.controls.extend(controls.zip(0..).map(|(control, id)| Control { id, ..control }));
        self.pointers.clear();
        self.pointers.extend(self.controls.iter_mut().map(std::ptr::from_mut));
    }

    /// The counts are right after an error too.
    ///
    /// # Safety
    /// As for [`run`].
    unsafe fn run(&mut self, counts: &mut [usize]) -> nix::Result<()> {
        let queue = self.queue.take().map_or_else(new_queue, Ok)?;
        let queue = self.queue.insert(queue);
        // SAFETY: all events are taken before this function returns.
        self.events.resize(unsafe { queue.submit(&self.pointers) }?, Event::default());
        take_all(queue, &mut self.events);
        self.events.iter().for_each(|event| counts[event.id as usize] = event.result.max(0) as usize);
        let mut errors =
            self.events.iter().filter(|it| it.result < 0).map(|it| Errno::from_raw(-it.result as i32));
        errors.find(|error| is_unsupported(*error)).map_or(Ok(()), Err)
    }
}

/// A filter may refuse the events with the error that the child took for the kernel's.
fn new_queue() -> nix::Result<Queue> {
    let queue = Queue::new(STREAMS_TOGETHER_MAX)?;
    queue.take_events(0, &mut [Event::default()]).map(|_| queue)
}

fn take_all(queue: &Queue, mut events: &mut [Event]) {
    while !events.is_empty() {
        let taken = queue
            .take_events(events.len(), events)
            .or_else(|e| if e == Errno::EINTR { Ok(0) } else { Err(e) });
        events = &mut events[taken.expect("only a signal interrupts the wait of a valid context")..];
    }
}

/// Sandboxes with a kernel of their own have these calls only for files.
fn is_unsupported(error: Errno) -> bool {
    matches!(
        std::io::Error::from(error).kind(),
        ErrorKind::NotSeekable | ErrorKind::InvalidInput | ErrorKind::Unsupported
    )
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::os::unix::net::UnixStream;

    use super::*;
    use crate::tokio::Tokio;

    async fn pair(sent: &[u8]) -> (Socket, UnixStream) {
        let (near, mut far) = UnixStream::pair().unwrap();
        near.set_nonblocking(true).and_then(|()| far.write_all(sent)).unwrap();
        let near = tokio::net::UnixStream::from_std(near).unwrap();
        near.writable().await.unwrap();
        (Socket::Unix(near, "".into()), far)
    }

    async fn exchange() {
        let (short, long, silent, (closed, far)) =
            (pair(b"ab").await, pair(b"cdefg").await, pair(b"").await, pair(b"").await);
        far.shutdown(std::net::Shutdown::Both).unwrap();
        std::future::poll_fn(|cx| closed.poll_readable(cx)).await.unwrap();
        let (sockets, mut buffers, mut counts) =
            ([&short.0, &long.0, &silent.0, &closed], [[0; 4]; 4], [0; 4]);
        Socket::read_together(
            &mut Vec::from_iter(sockets.into_iter().zip(buffers.iter_mut().map(|it| &mut it[..]))),
            &mut counts,
        );
        assert_eq!((counts, &buffers[0], &buffers[1]), ([2, 4, 0, 0], b"ab\0\0", b"cdef"));
        assert_eq!([&long.0, &closed].map(|it| it.try_read(&mut [0; 4]).unwrap()), [1, 0]);

        let (large, mut counts) = (vec![7; 32 << 20], [0; 4]);
        Socket::write_together(
            &Vec::from_iter(sockets.into_iter().zip([b"one", &large[..], b"four", b"lost"])),
            &mut counts,
        );
        assert_eq!([counts[0], counts[2], counts[3]], [3, 4, 0]);
        drop(long.0);
        assert_eq!((&long.1).read_to_end(&mut Vec::new()).unwrap(), counts[1]);
        assert!((1..large.len()).contains(&counts[1]));
    }

    #[test]
    fn each_socket_moves_what_it_can_with_and_without_combined_calls() {
        Tokio::run(exchange()).unwrap();
        combine_system_calls();
        Tokio::run(exchange()).unwrap();
    }

    #[test]
    fn the_child_finds_what_the_parent_would() {
        assert_eq!(aio::passes_filter(), Queue::new(1).is_ok());
    }
}
