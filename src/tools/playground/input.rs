//! Where commands come from: a script, a pipe, or a person at a terminal.

use std::fs::File;
use std::io::{self, BufRead, IsTerminal, Read};
use std::path::Path;
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread;
use std::time::Duration;

use seawall_base::text::lines::{decode, lines};

use super::line;
use super::terminal::Terminal;
use crate::prompt::Interrupt;

/// Of a script, and of a line of the standard input.
const BYTES_MAX: usize = 1 << 20;
const IDLE: Duration = Duration::from_millis(100);

pub enum Next {
    Line(Vec<u8>),
    /// No line has come for a moment.
    Idle,
    End,
}

pub struct Input {
    lines: Receiver<Result<Vec<u8>, String>>,
    name: String,
    number: usize,
    pub is_interactive: bool,
    pub terminal: Option<Terminal>,
    pub interrupt: Interrupt,
}

impl Input {
    /// A script is checked as a whole, so that a mistake in its last line starts nothing.
    pub fn open(script: Option<&Path>) -> Result<Input, String> {
        let script = script.filter(|path| *path != Path::new("-"));
        let name = script.map_or("standard input".into(), |path| path.display().to_string());
        let (is_interactive, interrupt) =
            (script.is_none() && io::stdin().is_terminal(), Interrupt::default());
        let known = script.map(|path| read_script(path, &name)).transpose()?;
        let (sender, lines) = sync_channel(0);
        let terminal = match is_interactive {
            true => Terminal::start(sender, interrupt.clone()).map(Some),
            false => thread::Builder::new().spawn(move || send_lines(known, &sender)).map(|_| None),
        };
        let terminal = terminal.map_err(|e| format!("Cannot read {name}: {e}"))?;
        Ok(Input { lines, name, number: 0, is_interactive, terminal, interrupt })
    }

    pub fn next(&mut self) -> Result<Next, String> {
        match self.lines.recv_timeout(IDLE) {
            Ok(line) => {
                self.number += 1;
                line.map(Next::Line).map_err(|problem| self.at_line(&problem))
            }
            Err(RecvTimeoutError::Timeout) => Ok(Next::Idle),
            Err(RecvTimeoutError::Disconnected) => Ok(Next::End),
        }
    }

    /// Puts the place of the last line before a message.
    pub fn at_line(&self, problem: &str) -> String {
        format!("{}:{}: {problem}", self.name, self.number)
    }
}

fn read_script(path: &Path, name: &str) -> Result<Vec<Vec<u8>>, String> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
    if read.map_err(|e| format!("Cannot read {name}: {e}"))? > BYTES_MAX {
        return Err(format!("{name}: A script has at most 1 MB."));
    }
    let text = decode(&bytes).map_err(|why| format!("{name}: {}.", why.0))?;
    let checked = |(line, number): (&[u8], usize)| {
        line::parse(line).map(|_| line.to_vec()).map_err(|problem| format!("{name}:{number}: {problem}"))
    };
    lines(&text).zip(1..).map(checked).collect()
}

fn send_lines(script: Option<Vec<Vec<u8>>>, sender: &SyncSender<Result<Vec<u8>, String>>) {
    match script {
        Some(lines) => drop(lines.into_iter().try_for_each(|line| sender.send(Ok(line)))),
        None => send_standard_input(sender),
    }
}

fn send_standard_input(sender: &SyncSender<Result<Vec<u8>, String>>) {
    loop {
        let mut bytes = Vec::new();
        let sent = match io::stdin().lock().take(BYTES_MAX as u64 + 1).read_until(b'\n', &mut bytes) {
            Ok(0) => return,
            Ok(count) if count > BYTES_MAX => {
                return drop(sender.send(Err("A line has at most 1 MB.".into())));
            }
            Ok(_) => lines(bytes.trim_ascii_end()).try_for_each(|line| sender.send(Ok(line.to_vec()))),
            Err(e) => return drop(sender.send(Err(e.to_string()))),
        };
        if sent.is_err() {
            return;
        }
    }
}
