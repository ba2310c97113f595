//! Names of earlier versions. Programs that were written against them still compile.

/// Injected bugs of I/O threads.
#[deprecated(note = "use `IoThreadFaults`")]
pub type LaneFaults = crate::IoThreadFaults;
