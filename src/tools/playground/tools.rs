//! Runs `seawall doctor` and `seawall console` for the playground's deployment.
//!
//! They use the public addresses, which the nodes announce. A relay cuts only connections that come from the address
//! of a node, so they reach both sides of a cut.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, PipeWriter, Write};
use std::path::PathBuf;
use std::process::Command;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use super::addresses::Port;
use super::child::{Child, LOG, log_tail};
use super::nodes::Nodes;
use super::plan::NodeId;
use super::screen::{Screen, Tone};
use super::view::{State, View};
use crate::prompt::Interrupt;

const TICK: Duration = Duration::from_millis(50);
const SILENCE_MAX: Duration = Duration::from_secs(90);
const LOG_LINES: usize = 8;

/// Findings are no error of the line, as lost writes are none.
pub fn doctor(nodes: &Nodes, screen: &Screen, interrupt: &Interrupt) -> Result<(), String> {
    let doctor = Tool::start(nodes, "doctor", &[])?;
    screen.progress("Examining the nodes.");
    let mut next = Some(doctor.require_line(interrupt)?);
    while let Some(line) = next {
        screen.parts(&[(Tone::Plain, "  "), (Tone::Plain, &line)]);
        next = doctor.next_line(interrupt)?;
    }
    Ok(())
}

/// The console, once it has been asked for.
#[derive(Default)]
pub struct Console(Option<Tool>);

impl Console {
    /// The line with a new URL, since each works once. A console that has ended is started again.
    pub fn new_url(&mut self, nodes: &Nodes, interrupt: &Interrupt) -> Result<String, String> {
        let console = match self.0.take().filter(|running| (&running.input).write_all(b"\n").is_ok()) {
            Some(running) => running,
            None => Tool::start(nodes, "console", &["--listen", "127.0.0.1:0", "--allow-writes"])?,
        };
        loop {
            let line = console.require_line(interrupt)?;
            if line.contains("http://") {
                self.0 = Some(console);
                return Ok(line);
            }
        }
    }
}

/// This program as a child, whose standard error goes to a log.
struct Tool {
    name: &'static str,
    directory: PathBuf,
    _child: Child,
    input: PipeWriter,
    lines: Receiver<String>,
}

impl Tool {
    fn start(nodes: &Nodes, name: &'static str, options: &[&str]) -> Result<Tool, String> {
        let node = first_node(&nodes.view.lock()).ok_or("No node runs. Try `restart` or `resume`.")?;
        let address = nodes.settings.addresses.public(node, Port::of(node)).to_string();
        let mut command = nodes.launcher.command(&nodes.launcher.own_program);
        command.args([name, &address]).args(options).env_remove("REDISCLI_AUTH").env_remove("VALKEYCLI_AUTH");
        Tool::spawn(command, name, nodes.launcher.directory.join(name))
            .map_err(|e| format!("Cannot start the {name}: {e}"))
    }

    fn spawn(mut command: Command, name: &'static str, directory: PathBuf) -> io::Result<Tool> {
        fs::create_dir_all(&directory)?;
        let ((stdin, input), (output, stdout), (sender, lines)) = (io::pipe()?, io::pipe()?, channel());
        command
            .current_dir(&directory)
            .stdin(stdin)
            .stdout(stdout)
            .stderr(File::create(directory.join(LOG))?);
        let read =
            move || BufReader::new(output).lines().map_while(Result::ok).try_for_each(|it| sender.send(it));
        std::thread::Builder::new().spawn(read)?;
        Ok(Tool { name, directory, _child: Child::spawn(&mut command)?, input, lines })
    }

    /// `None` at the end of its output.
    fn next_line(&self, interrupt: &Interrupt) -> Result<Option<String>, String> {
        let began = Instant::now();
        while !interrupt.is_raised() && began.elapsed() < SILENCE_MAX {
            match self.lines.recv_timeout(TICK) {
                Err(RecvTimeoutError::Timeout) => {}
                received => return Ok(received.ok()),
            }
        }
        Err(format!("Gave up waiting for the {}.", self.name))
    }

    fn require_line(&self, interrupt: &Interrupt) -> Result<String, String> {
        self.next_line(interrupt)?.ok_or_else(|| {
            let log = log_tail(&self.directory, LOG_LINES).unwrap_or_default();
            format!("The {} has ended:\n{}", self.name, log.join("\n"))
        })
    }
}

/// The node from which a tool finds the others. One that is cut off may not know of a failover.
fn first_node(view: &View) -> Option<NodeId> {
    let rank = |id: &NodeId| (view.nodes[id].side != 0, !id.is_sentinel(), view.primary_of(0) != Some(*id));
    view.in_state(State::Running).into_iter().min_by_key(rank)
}
