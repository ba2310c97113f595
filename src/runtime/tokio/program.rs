//! Runs programs. tokio collects their exit statuses, so none stays a zombie, even if nobody waits for it.
#![allow(clippy::disallowed_methods, reason = "src/runtime is where the operating system may be used")]

use std::io;
use std::os::unix::process::ExitStatusExt;
use std::pin::pin;
use std::process::{ExitStatus, Stdio};
use std::task::{Context, Poll};

use tokio::process::{Child, Command};

use super::super::{Ended, Program};

/// A program and the ID of its process, which tokio forgets when the program has ended.
struct Running {
    child: Child,
    id: u32,
}

/// Starts a program. Its output goes where that of this process goes.
pub(super) fn start(words: &[String]) -> io::Result<Box<dyn Program>> {
    let [path, arguments @ ..] = words else { return Err(io::ErrorKind::InvalidInput.into()) };
    let child = Command::new(path).args(arguments).stdin(Stdio::null()).spawn()?;
    let id = child.id().unwrap_or(0);
    Ok(Box::new(Running { child, id }))
}

impl Program for Running {
    fn id(&self) -> u32 {
        self.id
    }

    fn kill(&mut self) {
        // An error means that it has ended.
        let _ = self.child.start_kill();
    }

    fn poll_ended(&mut self, cx: &mut Context<'_>) -> Poll<Ended> {
        pin!(self.child.wait()).poll(cx).map(|status| ended(status.unwrap_or_default()))
    }
}

fn ended(status: ExitStatus) -> Ended {
    status.signal().map_or_else(|| Ended::Status(status.code().unwrap_or(0)), Ended::Signal)
}

#[cfg(test)]
mod tests {
    use super::super::Tokio;
    use super::*;
    use crate::Runtime;

    #[test]
    fn a_program_reports_its_status_or_the_signal_that_ended_it() {
        let run = |script: &str, is_killed: bool| {
            let words = ["/bin/sh", "-c", script, "sh", "a b"].map(str::to_owned);
            let ended = async move {
                let mut program = Tokio::start_program(&words)?;
                if is_killed {
                    program.kill();
                }
                Ok(std::future::poll_fn(|cx| program.poll_ended(cx)).await)
            };
            Tokio::run(ended).flatten().map_err(|e: io::Error| e.kind())
        };
        assert_eq!(run("test \"$1\" = 'a b' && exit 3", false), Ok(Ended::Status(3)));
        assert_eq!(run("kill -TERM $$", false), Ok(Ended::Signal(15)));
        assert_eq!(run("exec sleep 60", true), Ok(Ended::Signal(9)));
        let missing = Tokio::run(async { start(&["/no/such/program".to_owned()]).map(drop) });
        assert_eq!(missing.flatten().map_err(|e| e.kind()), Err(io::ErrorKind::NotFound));
    }
}
