//! What the tool does while its servers run, and when it ends.

use std::ffi::{OsStr, OsString};
use std::io::{self, BufRead, Write};
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitCode};
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread;
use std::time::Duration;

use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, getppid};
use signal_hook::consts::{SIGCHLD, SIGHUP, SIGINT, SIGTERM};
use signal_hook::iterator::Signals;

use super::deployment::Deployment;
use crate::replies::printable;

/// How often the tool looks whether it has another parent. Linux could send a signal instead, but it does so when the
/// parent's thread ends, and runners start processes from pools of threads.
const PARENT_CHECK: Duration = Duration::from_millis(100);
/// The variables that only some topologies set. A command must not inherit them from elsewhere.
const OPTIONAL_VARIABLES: [&str; 2] = ["REDIS_SENTINELS", "REDIS_MASTER_NAME"];

enum Event {
    Line(Vec<u8>),
    EndOfInput,
    ParentEnded,
    Signal(i32),
}

pub struct Events {
    parent: Pid,
    sender: Sender<Event>,
    receiver: Receiver<Event>,
}

impl Events {
    pub fn begin() -> io::Result<Events> {
        let (parent, (sender, receiver)) = (getppid(), mpsc::channel());
        let (mut signals, told) = (Signals::new([SIGINT, SIGTERM, SIGHUP, SIGCHLD])?, sender.clone());
        thread::Builder::new()
            .spawn(move || signals.forever().try_for_each(|it| told.send(Event::Signal(it))))?;
        Ok(Events { parent, sender, receiver })
    }

    fn next(&self) -> Event {
        loop {
            match self.receiver.recv_timeout(PARENT_CHECK) {
                Ok(event) => return event,
                Err(_) if getppid() != self.parent => return Event::ParentEnded,
                Err(_) => {}
            }
        }
    }

    /// Prints the URL, and returns when the deployment is to end. A reader that has gone needs no servers.
    pub fn serve(&self, deployment: &mut Deployment, is_controlled: bool) -> Result<(), String> {
        let mut printed = print(&deployment.url());
        if is_controlled {
            self.read_input().map_err(|e| format!("Cannot read the standard input: {e}"))?;
        }
        while printed.is_ok() {
            match self.next() {
                Event::Line(line) => printed = print(&answer(deployment, &printable(line.trim_ascii()))),
                Event::Signal(SIGCHLD) if is_controlled || !deployment.has_ended() => {}
                _ => break,
            }
        }
        Ok(())
    }

    fn read_input(&self) -> io::Result<()> {
        let sender = self.sender.clone();
        let read = move || {
            let lines = io::stdin().lock().split(b'\n').map_while(Result::ok).map(Event::Line);
            lines.chain([Event::EndOfInput]).try_for_each(|event| sender.send(event))
        };
        thread::Builder::new().spawn(read).map(drop)
    }

    /// The servers run until the command has ended, so that it can clean up after a signal.
    pub fn run_command(
        &self,
        deployment: &Deployment,
        program: &OsStr,
        words: &[OsString],
    ) -> Result<ExitCode, String> {
        let mut command = Command::new(program);
        OPTIONAL_VARIABLES.iter().for_each(|name| _ = command.env_remove(name));
        let about = |e| format!("Cannot run {}: {e}", printable(program.as_encoded_bytes()));
        let mut child = command.args(words).envs(deployment.variables()).spawn().map_err(about)?;
        let pid = Pid::from_raw(child.id() as i32);
        loop {
            if let Some(status) = child.try_wait().map_err(about)? {
                let code = status.code().or(status.signal().map(|signal| 128 + signal));
                return Ok(ExitCode::from(code.unwrap_or(1) as u8));
            }
            match self.next() {
                // A terminal sends SIGINT to the command too, and a second one would cut its cleanup short.
                Event::Signal(SIGCHLD) => {}
                Event::Signal(SIGINT) if has_terminal() => {}
                Event::Signal(number) => drop(kill(pid, Signal::try_from(number).ok())),
                _ => {
                    return kill(pid, Signal::SIGTERM)
                        .map(|()| ExitCode::FAILURE)
                        .map_err(|e| about(e.into()));
                }
            }
        }
    }
}

/// Whether this process and its command are in the foreground of a terminal.
fn has_terminal() -> bool {
    let foreground = std::fs::File::open("/dev/tty").ok().and_then(|it| nix::unistd::tcgetpgrp(it).ok());
    foreground == Some(nix::unistd::getpgrp())
}

fn print(line: &str) -> io::Result<()> {
    io::stdout().write_all(format!("{line}\n").as_bytes())
}

/// Each line of the input gets exactly one.
fn answer(deployment: &mut Deployment, line: &str) -> String {
    let done = match Vec::from_iter(line.split_whitespace())[..] {
        ["env"] => Ok(()),
        ["reset"] => deployment.reset(),
        ["restart"] => deployment.restart(),
        ["advance", seconds] => duration(seconds).and_then(|time| deployment.advance(time)),
        _ => Err(format!("'{line}' is none of: reset, restart, advance SECONDS, env")),
    };
    match done {
        Ok(()) => deployment
            .variables()
            .iter()
            .fold("OK".into(), |line, (name, value)| format!("{line} {name}={value}")),
        Err(why) => format!("ERR {}", why.replace('\n', " ")),
    }
}

fn duration(seconds: &str) -> Result<Duration, String> {
    let time = seconds.parse().ok().and_then(|it| Duration::try_from_secs_f64(it).ok());
    time.ok_or(format!("'{seconds}' is not a number of seconds from 0 on"))
}
