//! How much memory the process may use, and how much it uses.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::fs::read_to_string;
use std::path::Path;
use std::sync::LazyLock;

use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};

/// The fields of /proc/self/statm.
pub(super) const MAPPED: usize = 0;
pub(super) const RESIDENT: usize = 1;
const RESIDENT_OF_FILES: usize = 2;

pub(super) fn process_bytes(field: usize) -> Option<u64> {
    let text = read_to_string("/proc/self/statm").ok()?;
    let pages: u64 = text.split(' ').nth(field)?.parse().ok()?;
    let page = nix::unistd::sysconf(nix::unistd::SysconfVar::PAGE_SIZE).ok()??;
    Some(pages * page as u64)
}

/// Whether the process would take more than three quarters of its limit with so many more bytes.
pub(super) fn is_near_limit(more_bytes: usize) -> bool {
    static LIMIT_BYTES: LazyLock<Option<u64>> = LazyLock::new(memory_limit_bytes);
    let own_bytes = || process_bytes(RESIDENT)?.checked_sub(process_bytes(RESIDENT_OF_FILES)?);
    LIMIT_BYTES.is_some_and(|limit| own_bytes().is_some_and(|own| own + more_bytes as u64 > limit / 4 * 3))
}

/// The lowest of the limits on its address space and on its cgroups, in bytes.
#[doc(hidden)]
pub fn memory_limit_bytes() -> Option<u64> {
    let groups = read_to_string("/proc/self/cgroup").unwrap_or_default();
    groups.lines().filter_map(cgroup_limit).chain(address_limit_bytes()).min()
}

pub(super) fn address_limit_bytes() -> Option<u64> {
    getrlimit(Resource::RLIMIT_AS).ok().map(|(soft, _)| soft).filter(|soft| *soft != RLIM_INFINITY)
}

/// A cgroup is also bound by those above it. In a container the root is its own.
fn cgroup_limit(line: &str) -> Option<u64> {
    let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
    let (root, file) = match controllers {
        "" => ("/sys/fs/cgroup", "memory.max"),
        "memory" => ("/sys/fs/cgroup/memory", "memory.limit_in_bytes"),
        _ => return None,
    };
    let limit = |group| read_to_string(Path::new(root).join(group).join(file)).ok()?.trim().parse().ok();
    Path::new(group).ancestors().filter_map(limit).min()
}
