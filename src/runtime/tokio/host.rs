//! What a server process needs from its host besides serving: signals, the limit of open files, running in
//! the background, the process title.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

pub use super::memory_limit::memory_limit_bytes;
#[cfg(portable)]
use super::portable::leave_terminal;
use super::process;
use ::tokio::signal::unix::{SignalKind, signal};
use nix::errno::Errno;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::unistd::{AccessFlags, access};

/// File descriptors that a node needs in addition to those of its clients: listeners, files, the event loop.
const RESERVED_DESCRIPTORS: u64 = 32;
/// Those of an I/O thread's event loop.
const IO_THREAD_DESCRIPTORS: u64 = 4;

/// Waits for SIGTERM or SIGINT and returns its name. From then on SIGHUP and SIGPIPE are ignored, as in
/// Redis.
pub async fn termination() -> io::Result<&'static str> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // Nothing reads this stream. It only replaces the default action of the signal.
    let _hangup = signal(SignalKind::hangup())?;
    ::tokio::select! {
        biased;
        _ = terminate.recv() => Ok("SIGTERM"),
        _ = interrupt.recv() => Ok("SIGINT"),
    }
}

/// Raises the limit of open files for `wanted` clients and some I/O threads. Returns how many clients the
/// limit allows.
pub fn allow_clients(wanted: u32, threads: usize) -> u32 {
    let reserved = RESERVED_DESCRIPTORS + threads as u64 * IO_THREAD_DESCRIPTORS;
    let needed = u64::from(wanted) + reserved;
    let Ok((soft, hard)) = getrlimit(Resource::RLIMIT_NOFILE) else { return wanted };
    if soft >= needed {
        return wanted;
    }
    // macOS calls its hard limit infinite, but refuses more than `kern.maxfilesperproc`.
    let lower = std::iter::successors(Some(hard.min(needed)), |limit| Some(limit - limit.div_ceil(16)));
    let mut limits = std::iter::once(needed).chain(lower.take_while(|limit| *limit > soft));
    let is_granted = |limit: &u64| setrlimit(Resource::RLIMIT_NOFILE, *limit, hard.max(*limit)).is_ok();
    let granted = limits.find(is_granted).unwrap_or(soft);
    granted.saturating_sub(reserved).min(wanted.into()).max(1) as u32
}

/// Moves the process to the background, with /dev/null for input and output.
pub fn daemonize() -> io::Result<()> {
    leave_terminal()?;
    process::restart_allocator_threads();
    Ok(())
}

#[cfg(not(portable))]
fn leave_terminal() -> io::Result<()> {
    Ok(nix::unistd::daemon(true, false)?)
}

/// Whether there is a program at this path.
pub fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    std::fs::metadata(path).is_ok_and(|found| found.is_file() && found.permissions().mode() & 0o111 != 0)
}

/// Fails if this process could neither write the file nor create it. Nothing is changed.
pub fn check_writable(file: &Path) -> io::Result<()> {
    match std::fs::metadata(file) {
        Ok(found) if found.is_dir() => Err(Errno::EISDIR.into()),
        Ok(found) if !found.is_file() && super::disk::standard_stream(file).is_some() => Ok(()),
        Ok(_) => Ok(access(file, AccessFlags::W_OK)?),
        Err(e) if e.kind() == io::ErrorKind::NotFound => check_directory(file.parent().unwrap_or(file)),
        Err(e) => Err(e),
    }
}

/// Fails if this process could not create files in the directory.
pub fn check_directory(directory: &Path) -> io::Result<()> {
    Ok(access(&directory.join("."), AccessFlags::W_OK | AccessFlags::X_OK)?)
}

/// False only if it is certain that this machine does not have the address.
#[allow(clippy::disallowed_types, reason = "src/runtime is where the operating system may be used")]
pub fn has_address(ip: std::net::IpAddr) -> bool {
    !std::net::UdpSocket::bind((ip, 0)).is_err_and(|e| e.kind() == io::ErrorKind::AddrNotAvailable)
}

/// Changes the working directory.
pub fn change_directory(path: &Path) -> io::Result<()> {
    super::disk::change_directory(path)
}

/// The working directory.
pub fn current_directory() -> io::Result<PathBuf> {
    std::env::current_dir()
}

/// The operating system's message for an error, without the error number.
pub fn reason(error: &io::Error) -> String {
    error.raw_os_error().map_or_else(|| error.to_string(), |code| Errno::from_raw(code).desc().to_owned())
}

/// The process ID.
pub fn process_id() -> u32 {
    std::process::id()
}

/// The path of the running program; empty if the system does not report it.
pub fn executable() -> String {
    std::env::current_exe().map_or_else(|_| String::new(), |path| path.display().to_string())
}

/// Ends the process at once, with a core dump if the system is configured for it.
pub fn abort() -> ! {
    std::process::abort()
}

/// The absolute path of an existing file. It stays valid when the working directory changes. Links are followed,
/// except to what has no name, such as a pipe.
pub fn absolute_path(path: &Path) -> io::Result<PathBuf> {
    std::fs::metadata(path)?;
    std::fs::canonicalize(path).or_else(|_| std::path::absolute(path))
}

/// False only if it is certain that nothing has this name.
pub fn exists(path: &Path) -> bool {
    let error = std::fs::symlink_metadata(path).err().map(|e| e.kind());
    !matches!(error, Some(io::ErrorKind::NotFound | io::ErrorKind::NotADirectory))
}

/// Changes what `ps` shows for this process, by overwriting the memory in which Linux keeps the command line.
/// A longer title is truncated. The arguments of the program must have been read before.
pub fn set_process_title(title: &str) -> io::Result<()> {
    if cfg!(portable) {
        return Err(io::ErrorKind::Unsupported.into());
    }
    // Field 2 is the program's name in parentheses. It may contain blanks, so counting starts after it.
    // Fields 48 and 49 are the bounds of the command line, see proc_pid_stat(5).
    let stat = std::fs::read_to_string("/proc/self/stat")?;
    let fields: Vec<&str> = stat[stat.rfind(')').unwrap_or(0)..].split(' ').collect();
    let bound = |field: usize| fields.get(field - 2).and_then(|text| text.trim().parse::<u64>().ok());
    let (Some(start), Some(end)) = (bound(48), bound(49)) else {
        return Err(io::ErrorKind::Unsupported.into());
    };
    let room = end.saturating_sub(start) as usize;
    let mut bytes: Vec<u8> = title.bytes().filter(|byte| *byte != 0).take(room.saturating_sub(1)).collect();
    // The last byte must stay zero. It tells the kernel that the title has not grown beyond this range.
    bytes.resize(room, 0);
    std::fs::OpenOptions::new().write(true).open("/proc/self/mem")?.write_all_at(&bytes, start)
}

/// The name of the operating system, in the format of INFO.
pub fn os_name() -> String {
    nix::sys::utsname::uname().map_or_else(
        |_| String::new(),
        |name| {
            let part = |text: &std::ffi::OsStr| text.to_string_lossy().into_owned();
            format!("{} {} {}", part(name.sysname()), part(name.release()), part(name.machine()))
        },
    )
}

/// Physical memory in bytes; 0 if it is not known.
#[cfg(portable)]
pub fn system_memory_bytes() -> u64 {
    super::portable::system_memory_bytes()
}

/// Physical memory in bytes.
#[cfg(not(portable))]
pub fn system_memory_bytes() -> u64 {
    use nix::unistd::{SysconfVar, sysconf};
    let value = |name| sysconf(name).ok().flatten().unwrap_or(0) as u64;
    value(SysconfVar::_PHYS_PAGES) * value(SysconfVar::PAGE_SIZE)
}

/// A variable of the environment.
pub fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok()
}
