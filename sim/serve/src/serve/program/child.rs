//! A running program, seen through its supervisor.

use std::collections::VecDeque;
use std::io::{self, PipeReader, Read, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use super::Program;
use super::supervisor::{Report, SUPERVISE};
use crate::serve::environment::{OPTIONAL, Variables};

const OUTPUT_BYTES_MAX: usize = 64 * 1024;
/// A process that could not be killed may keep the pipe open.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) struct Child {
    supervisor: std::process::Child,
    socket: UnixStream,
    output: Receiver<String>,
}

impl Child {
    /// Starts these words in the environment of a program's run.
    pub fn start(words: &[String], program: &Program, variables: &Variables) -> Result<Child, String> {
        Child::spawn(words, program, variables).map_err(|error| format!("cannot start a process: {error}"))
    }

    fn spawn(words: &[String], program: &Program, variables: &Variables) -> io::Result<Child> {
        let ((socket, theirs), (reader, writer)) = (UnixStream::pair()?, io::pipe()?);
        let mut command = own_program()?;
        command
            .arg(SUPERVISE)
            .args(words)
            .stdin(OwnedFd::from(theirs))
            .stdout(writer.try_clone()?)
            .stderr(writer);
        OPTIONAL
            .iter()
            .fold(&mut command, Command::env_remove)
            .envs(variables.clone())
            .env("SEAWALL_CASE", &program.case)
            .envs(program.check.iter().map(|check| ("SEAWALL_FOLDER", &check.folder.0)));
        // In a group of its own, the supervisor outlives a Ctrl-C, and can clean up.
        let supervisor = command.process_group(0).spawn()?;
        let ((sender, output), is_shown) = (channel(), program.shows_output);
        std::thread::spawn(move || sender.send(last_lines(reader, is_shown)));
        Ok(Child { supervisor, socket, output })
    }

    pub fn has_ended(&mut self) -> bool {
        !matches!(self.supervisor.try_wait(), Ok(None))
    }

    /// Stops the program if it runs. Returns how it has ended, and the end of its output.
    pub fn finish(mut self) -> Result<(Report, String), String> {
        _ = self.socket.shutdown(Shutdown::Write);
        _ = self.supervisor.wait();
        let report = Report::parse(&io::read_to_string(self.socket).unwrap_or_default())?;
        Ok((report, self.output.recv_timeout(OUTPUT_TIMEOUT).unwrap_or_default()))
    }
}

/// The link in /proc still works after a build has replaced the file.
fn own_program() -> io::Result<Command> {
    let mut command = Command::new(
        Some(std::env::current_exe()?).filter(|it| it.exists()).unwrap_or("/proc/self/exe".into()),
    );
    command.arg0("seawall-sim");
    Ok(command)
}

fn last_lines(mut pipe: PipeReader, is_shown: bool) -> String {
    let (mut kept, mut buffer) = (VecDeque::<u8>::new(), vec![0; OUTPUT_BYTES_MAX]);
    while let Ok(length @ 1..) = pipe.read(&mut buffer) {
        _ = is_shown.then(|| io::stderr().write_all(&buffer[..length]));
        kept.extend(&buffer[..length]);
        kept.drain(..kept.len().saturating_sub(OUTPUT_BYTES_MAX));
    }
    // A line that has lost its beginning may have a part of a password, which could not be masked.
    let is_cut = kept.len() == OUTPUT_BYTES_MAX;
    String::from_utf8_lossy(kept.make_contiguous()).split_inclusive('\n').skip(is_cut.into()).collect()
}
