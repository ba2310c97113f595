//! The system calls of Linux's asynchronous I/O. Containers allow them, unlike those of io_uring.
#![allow(unsafe_code)]

use nix::errno::Errno;
use nix::libc::{self, c_long, c_ulong};
use nix::sys::wait::{WaitStatus, waitpid};
use nix::unistd::{ForkResult, fork};

/// `struct iocb` of a little-endian machine. The operation 0 is a read, and 1 a write.
#[derive(Default)]
#[repr(C)]
pub(super) struct Control {
    pub id: u64,
    pub key: u32,
    pub read_flags: u32,
    pub operation_and_priority: u32,
    pub file: u32,
    pub buffer: u64,
    pub bytes: u64,
    pub offset: u64,
    pub reserved: u64,
    pub flags: u32,
    pub event_file: u32,
}

/// `struct io_event`
#[derive(Clone, Copy, Default)]
#[repr(C)]
pub(super) struct Event {
    pub id: u64,
    control: u64,
    pub result: i64,
    reserved: i64,
}

/// A context of the kernel. A process that has one takes about 30 ms longer to end.
pub(super) struct Queue(c_ulong);

impl Queue {
    pub fn new(operations_max: usize) -> nix::Result<Queue> {
        let mut context: c_ulong = 0;
        // SAFETY: the kernel writes one `c_ulong` there.
        Errno::result(unsafe { libc::syscall(libc::SYS_io_setup, operations_max, &raw mut context) })?;
        Ok(Queue(context))
    }

    /// Returns how many of the operations have begun.
    ///
    /// # Safety
    /// Their buffers belong to the kernel until their events are taken.
    pub unsafe fn submit(&self, controls: &[*mut Control]) -> nix::Result<usize> {
        // SAFETY: the controls are used only during the call.
        let begun = unsafe { libc::syscall(libc::SYS_io_submit, self.0, controls.len(), controls.as_ptr()) };
        Errno::result(begun).map(|count| count as usize)
    }

    /// Waits for at least so many events. Returns how many it has written.
    pub fn take_events(&self, least: usize, events: &mut [Event]) -> nix::Result<usize> {
        let timeout = (least == 0).then_some(&[0 as c_long; 2]).map_or(std::ptr::null(), std::ptr::from_ref);
        // SAFETY: the kernel writes at most so many events, and reads a `timespec` if there is one.
        let count = unsafe {
            libc::syscall(libc::SYS_io_getevents, self.0, least, events.len(), events.as_mut_ptr(), timeout)
        };
        Errno::result(count).map(|count| count as usize)
    }

    /// Waits for all operations, unless it fails. Later calls fail.
    pub fn close(&mut self) -> nix::Result<()> {
        // SAFETY: the context is ours.
        Errno::result(unsafe { libc::syscall(libc::SYS_io_destroy, std::mem::take(&mut self.0)) }).map(drop)
    }
}

/// Whether a filter lets this process begin operations and take their events. It may end the caller, so a child tries.
pub(super) fn passes_filter() -> bool {
    // SAFETY: the child only makes system calls.
    match unsafe { fork() } {
        Ok(ForkResult::Parent { child }) => waitpid(child, None) == Ok(WaitStatus::Exited(child, 0)),
        // SAFETY: it ends the child without the parent's handlers.
        Ok(ForkResult::Child) => unsafe { libc::_exit((!reaches_kernel()).into()) },
        Err(_) => false,
    }
}

/// Makes each call with invalid arguments.
fn reaches_kernel() -> bool {
    let _ = nix::sys::prctl::set_dumpable(false);
    // SAFETY: there is no operation.
    let errors =
        [Queue::new(0).err(), unsafe { Queue(0).submit(&[]) }.err(), Queue(0).take_events(0, &mut []).err()];
    errors == [Some(Errno::EINVAL); 3]
}
