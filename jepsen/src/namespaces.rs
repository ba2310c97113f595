//! Puts the harness into new namespaces for processes and mounts. When it ends, for whatever reason, the
//! kernel kills all servers in them. Their network namespaces and devices vanish with them. So nothing has to
//! be cleaned up.

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};
use nix::sys::prctl::set_pdeathsig;
use nix::sys::signal::Signal;
use nix::unistd::geteuid;

/// Environment variable that is set for the process inside the namespaces.
const INSIDE: &str = "SEAWALL_JEPSEN_INSIDE";

/// The requirements that this machine does not meet, in words. Each device is given with its kernel module.
pub fn lacking(programs: &[String], devices: &[(&str, &str)]) -> Vec<String> {
    let mut lacking = Vec::new();
    if !geteuid().is_root() {
        lacking.push("root permissions are needed, because each node runs in a network namespace".into());
    }
    for (device, module) in devices.iter().filter(|(device, _)| !Path::new(device).exists()) {
        lacking.push(format!("{device} is missing: run 'modprobe {module}'"));
    }
    for program in programs.iter().filter(|program| find(program).is_none()) {
        lacking.push(format!("program {program} not found"));
    }
    lacking
}

/// The program of the server with this name. Seawall is built together with this program. A name with a slash
/// is a path.
pub(crate) fn program(name: &str) -> String {
    match name {
        "seawall" => {
            let beside = std::env::current_exe().map(|path| path.with_file_name("seawall"));
            beside.map_or_else(|_| name.to_owned(), |path| path.display().to_string())
        }
        path if path.contains('/') => path.to_owned(),
        name => format!("{name}-server"),
    }
}

/// Finds a program by its path, or by its name on the PATH.
pub fn find(program: &str) -> Option<PathBuf> {
    if program.contains('/') {
        return Some(PathBuf::from(program)).filter(|path| path.is_file());
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).map(|folder| folder.join(program)).find(|path| path.is_file())
}

/// Runs this program again inside new namespaces, and returns its exit status. Returns `None` if this process
/// is already inside.
pub fn enter() -> io::Result<Option<ExitCode>> {
    if std::env::var_os(INSIDE).is_some() {
        set_up_inside()?;
        return Ok(None);
    }
    unshare(CloneFlags::CLONE_NEWPID | CloneFlags::CLONE_NEWNS)?;
    let mut command = Command::new(std::env::current_exe()?);
    let status = command.args(std::env::args_os().skip(1)).env(INSIDE, "1").status()?;
    let signal = status.signal().map(|signal| 128 + signal);
    Ok(Some(ExitCode::from(status.code().or(signal).unwrap_or(1) as u8)))
}

fn set_up_inside() -> io::Result<()> {
    set_pdeathsig(Signal::SIGKILL)?;
    let none: Option<&str> = None;
    mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_PRIVATE, none)?;
    mount(Some("proc"), "/proc", Some("proc"), MsFlags::empty(), none)?;
    Ok(())
}
