//! How much memory the process may use, and how much it uses.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::fs::read_to_string;
use std::io;
use std::io::ErrorKind::{NotADirectory, NotFound, PermissionDenied};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use nix::sys::resource::{RLIM_INFINITY, Resource, getrlimit};

/// The fields of /proc/self/statm.
pub(super) const MAPPED: usize = 0;
pub(super) const RESIDENT: usize = 1;
const RESIDENT_OF_FILES: usize = 2;

pub(super) fn process_bytes(field: usize) -> Option<u64> {
    if cfg!(portable) {
        return None;
    }
    let text = read_to_string("/proc/self/statm").ok()?;
    let pages: u64 = text.split(' ').nth(field)?.parse().ok()?;
    let page = nix::unistd::sysconf(nix::unistd::SysconfVar::PAGE_SIZE).ok()??;
    Some(pages * page as u64)
}

/// The last reading of the limit. The allocator asks for it too often to read files each time.
static LIMIT_BYTES: LazyLock<AtomicU64> = LazyLock::new(|| memory_limit_bytes().unwrap_or(u64::MAX).into());

/// Whether the process would take more than three quarters of its limit with so many more bytes.
pub(super) fn is_near_limit(more_bytes: usize) -> bool {
    let limit = LIMIT_BYTES.load(Relaxed);
    let own_bytes = || process_bytes(RESIDENT)?.checked_sub(process_bytes(RESIDENT_OF_FILES)?);
    limit < u64::MAX && own_bytes().is_some_and(|own| own + more_bytes as u64 > limit / 4 * 3)
}

/// The lowest of the limits on its address space and on its cgroups, in bytes.
#[doc(hidden)]
pub fn memory_limit_bytes() -> Option<u64> {
    read_limit().unwrap_or_else(|_| address_limit_bytes())
}

/// Reads the limit again, since `docker update`, `systemctl set-property` and the resize of a pod change it in place.
/// If that fails, as it does without a free file descriptor, the last reading stays.
pub(super) fn update_limit_bytes() -> Option<u64> {
    if let Ok(limit) = read_limit() {
        LIMIT_BYTES.store(limit.unwrap_or(u64::MAX), Relaxed);
    }
    Some(LIMIT_BYTES.load(Relaxed)).filter(|limit| *limit < u64::MAX)
}

fn read_limit() -> io::Result<Option<u64>> {
    if cfg!(portable) {
        return Ok(address_limit_bytes());
    }
    // The cgroups are looked up only once, because that waits for a lock which all processes of the machine share.
    static FILES: LazyLock<Vec<PathBuf>> = LazyLock::new(|| {
        limit_files(Path::new("/sys/fs/cgroup"), &read_to_string("/proc/self/cgroup").unwrap_or_default())
    });
    Ok(lowest_limit(&FILES)?.into_iter().chain(address_limit_bytes()).min())
}

pub(super) fn address_limit_bytes() -> Option<u64> {
    getrlimit(Resource::RLIMIT_AS).ok().map(|(soft, _)| soft).filter(|soft| *soft != RLIM_INFINITY)
}

/// The files that may limit a process with these lines in /proc/self/cgroup. A cgroup is also bound by those above it,
/// and in a container the root is its own. `memory.high` counts, since the kernel stalls a process that exceeds it.
fn limit_files(mount: &Path, lines: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for (controllers, group) in lines.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/")) {
        let (root, names) = match controllers {
            "" => (mount.to_owned(), &["memory.max", "memory.high"][..]),
            "memory" => (mount.join("memory"), &["memory.limit_in_bytes"][..]),
            _ => continue,
        };
        for folder in Path::new(group).ancestors() {
            files.extend(names.iter().map(|name| root.join(folder).join(name)));
        }
    }
    files
}

/// A file sets no limit if it says `max`, or if this process cannot see it.
fn lowest_limit(files: &[PathBuf]) -> io::Result<Option<u64>> {
    let mut limits = Vec::new();
    for file in files {
        match read_to_string(file) {
            Ok(text) => limits.extend(text.trim().parse::<u64>()),
            Err(e) if matches!(e.kind(), NotFound | NotADirectory | PermissionDenied) => {}
            Err(e) => return Err(e),
        }
    }
    Ok(limits.into_iter().min())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_of_high_and_max_in_all_cgroups_above_the_process_is_its_limit() {
        let mount = std::env::temp_dir().join(format!("seawall-cgroups-{}", std::process::id()));
        std::fs::create_dir_all(mount.join("slice/unit")).unwrap();
        let files = limit_files(&mount, "0::/slice/unit\n");
        let limit_after = |file: &str, text: &str| {
            std::fs::write(mount.join(file), text).unwrap();
            lowest_limit(&files).unwrap()
        };
        assert_eq!(limit_after("slice/unit/memory.max", "max\n"), None);
        assert_eq!(limit_after("slice/unit/memory.high", "3000\n"), Some(3000));
        assert_eq!(limit_after("slice/memory.max", "2000\n"), Some(2000));
        assert_eq!(limit_after("slice/memory.max", "4000\n"), Some(3000));
        std::fs::remove_dir_all(mount).unwrap();
    }
}
