//! The system calls that a filter may forbid: changing a file's owner, and a thread's priority.
//!
//! systemd's `SystemCallFilter` ends a process that makes such a call, so ignoring the error does not help. A process cannot
//! ask what its filter allows. So these calls are made only if there is none.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::fs::{Metadata, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

/// Without /proc, a filter is assumed.
pub(super) fn may_be_filtered() -> bool {
    let is_filter = |line: &str| line.strip_prefix("Seccomp:").is_some_and(|mode| mode.trim() != "0");
    let status = || std::fs::read_to_string("/proc/self/status");
    !cfg!(portable) && status().map_or(true, |status| status.lines().any(is_filter))
}

/// Gives this thread about a tenth of the CPU time that a normal one gets when all cores are busy. Only on Linux: elsewhere
/// the call would affect the whole process.
pub(super) fn lower_priority() {
    if !cfg!(portable) && !may_be_filtered() {
        let _ = rustix::process::nice(10);
    }
}

/// Gives a new file the owner, group and mode of another one, as far as this process may.
pub(super) fn copy(from: &Path, to: &Path) {
    let Ok(old) = std::fs::metadata(from) else { return };
    let owners = |file: &Metadata| (file.uid(), file.gid());
    let present = || std::fs::metadata(to).ok().map(|new| owners(&new));
    // The owner first, because changing it can remove permissions.
    if present() != Some(owners(&old)) && !may_be_filtered() {
        // Only root may give a file away. Others may choose among their groups.
        let chown = |owner| std::os::unix::fs::chown(to, owner, Some(old.gid()));
        let _ = chown(Some(old.uid())).or_else(|_| chown(None));
    }
    let has_group = present().is_some_and(|(_, group)| group == old.gid());
    // The file may have passwords. So another group gets no more than everyone had.
    let allowed = if has_group { 0o777 } else { 0o707 | (old.mode() & 0o007) << 3 };
    let _ = std::fs::set_permissions(to, Permissions::from_mode(old.mode() & allowed));
}
