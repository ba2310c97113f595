//! The parent of a user's program: a second process of `seawall-sim`, whose stdin is a socket to the first.
//!
//! It adopts the orphans among its descendants, so it also finds those that have left their process group. The end of its
//! stdin stops the program. That also happens when the first process is killed.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use nix::sys::signal::{SigSet, Signal, kill, killpg};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;

use crate::serve::owners::{parent_of, processes};
use crate::verdict::Exit;

/// The first argument of the second process. The program and its arguments follow.
pub const SUPERVISE: &str = "supervise-program";
/// The time between SIGTERM and SIGKILL.
const GRACE_PERIOD: Duration = Duration::from_secs(2);
/// A process of another user cannot be killed.
const KILLING_MAX: Duration = Duration::from_secs(5);
const PERIOD: Duration = Duration::from_millis(5);

/// What the supervisor tells at its end.
pub(super) struct Report {
    /// `None` if the program was stopped.
    pub exit: Option<Exit>,
    /// The number of processes that have outlived a program which has ended by itself.
    pub leftovers: usize,
}

impl Report {
    /// An error says why the program has not started.
    pub fn parse(text: &str) -> Result<Report, String> {
        let (exit, leftovers) = match Vec::from_iter(text.splitn(3, ' '))[..] {
            ["stopped"] => (None, "0"),
            ["passed", leftovers] => (Some(Exit::Orderly), leftovers),
            ["failed", leftovers, how] => (Some(Exit::Failed(how.into())), leftovers),
            [""] => (Some(Exit::Failed("has lost its parent process, and may still run".into())), "0"),
            _ => return Err(text.into()),
        };
        Ok(Report { exit, leftovers: leftovers.parse().unwrap_or(0) })
    }
}

/// The main function of the second process.
pub fn supervise(program: &str, arguments: &[String]) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    nix::sys::prctl::set_child_subreaper(true)?;
    let started = Command::new(program).args(arguments).stdin(Stdio::null()).process_group(0).spawn();
    let report = match started {
        Ok(child) => watch(Pid::from_raw(child.id() as i32)),
        Err(error) => format!("cannot start {program:?}: {error}"),
    };
    UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?).write_all(report.as_bytes())
}

fn watch(program: Pid) -> String {
    // `pkill seawall-sim` reaches this process too, which still has to clean up.
    _ = SigSet::from_iter([Signal::SIGHUP, Signal::SIGINT, Signal::SIGTERM]).thread_block();
    let stdin = std::thread::spawn(|| io::copy(&mut io::stdin(), &mut io::sink()));
    let status = wait_for(program, || stdin.is_finished());
    if status.is_none() {
        let began = Instant::now();
        _ = killpg(program, Signal::SIGTERM);
        wait_for(program, || began.elapsed() > GRACE_PERIOD);
    }
    match (status, kill_all(program)) {
        (Some(WaitStatus::Exited(_, 0)), left) => format!("passed {left}"),
        (Some(WaitStatus::Exited(_, code)), left) => format!("failed {left} has ended with status {code}"),
        (Some(WaitStatus::Signaled(_, signal, _)), left) => format!("failed {left} was ended by {signal}"),
        _ => "stopped".into(),
    }
}

/// Reaps orphans meanwhile. `None` if the wait was given up.
fn wait_for(program: Pid, gives_up: impl Fn() -> bool) -> Option<WaitStatus> {
    while !gives_up() {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(status) if status.pid() == Some(program) => return Some(status),
            Ok(WaitStatus::StillAlive) | Err(_) => std::thread::sleep(PERIOD),
            Ok(_) => {}
        }
    }
    None
}

/// The children of each killed process become ours, so this goes on until there is no child. Returns how many it has found.
fn kill_all(group: Pid) -> usize {
    let (began, mut found) = (Instant::now(), BTreeSet::new());
    while began.elapsed() < KILLING_MAX {
        match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
            Ok(WaitStatus::StillAlive) => {
                let children =
                    processes().into_iter().filter(|pid| parent_of(*pid) == Some(std::process::id()));
                found.extend(children.inspect(|pid| _ = kill(Pid::from_raw(*pid as i32), Signal::SIGKILL)));
                _ = killpg(group, Signal::SIGKILL);
                std::thread::sleep(PERIOD);
            }
            Err(nix::Error::ECHILD) => break,
            _ => {}
        }
    }
    found.len()
}
