//! What the operating system tells about a process.

use std::time::Duration;

/// Memory of the process, as reported by its allocator and operating system. Unknown figures are zero.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProcessMemory {
    /// Allocated bytes, rounded up to the allocator's size classes.
    pub allocated: u64,
    /// Bytes in pages that contain allocations.
    pub active: u64,
    /// Bytes that the allocator keeps in physical memory.
    pub resident: u64,
    /// Resident set size of the whole process.
    pub rss: u64,
}

/// CPU time that a process has used.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct ProcessCpu {
    /// In user mode.
    pub user: Duration,
    /// In the kernel.
    pub system: Duration,
    /// Time of the calling thread in user mode.
    pub thread_user: Duration,
    /// Time of the calling thread in the kernel.
    pub thread_system: Duration,
}

/// How a program has ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ended {
    /// With this exit status.
    Status(i32),
    /// By this signal.
    Signal(i32),
}
