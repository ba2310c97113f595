//! Runs the user's own program during the faults, on the machine that no partition affects.

use std::io::{self, BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use crate::deployment::{Deployment, Topology};
use crate::run::{Hooks, Outcomes, Run};

/// Longest time for the program to get ready, and to end.
const TIMEOUT: Duration = Duration::from_secs(180);
const PERIOD: Duration = Duration::from_millis(50);

/// Executes a run with a shell command beside it. A command that fails in the end breaks the run's promise.
pub(super) fn execute(command: &str, run: &Run, topology: Box<dyn Topology>) -> Result<Outcomes, String> {
    let mut beside = Beside { command, machine: run.plan.nodes, child: None, failure: None };
    let mut outcomes = run.execute_with(topology, &mut beside)?;
    outcomes.account.broken.extend(beside.failure.take());
    Ok(outcomes)
}

struct Beside<'a> {
    command: &'a str,
    machine: usize,
    child: Option<Child>,
    failure: Option<String>,
}

impl Hooks for Beside<'_> {
    fn prepare(&mut self, deployment: &Deployment) -> Result<(), String> {
        let mut command = Command::new("sh");
        command.args(["-c", self.command]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let spawned = deployment.nodes.network.machines[self.machine].inside(|| command.spawn());
        let child = self.child.insert(spawned.and_then(|child| child).map_err(|e| format!("sh: {e}"))?);
        let first_line = relay_output(child).recv_timeout(TIMEOUT);
        first_line.map_err(|_| "the command of --beside has printed no line".into())
    }

    fn conclude(&mut self, _: &Deployment, _: &Outcomes) -> Result<(), String> {
        let child = self.child.as_mut().expect("`prepare` has started it");
        drop(child.stdin.take());
        let failure = await_failure(child).map_err(|e| format!("the command of --beside: {e}"))?;
        self.failure = failure.map(|why| format!("the command of --beside {why}"));
        Ok(())
    }
}

impl Drop for Beside<'_> {
    fn drop(&mut self) {
        if let Some(child) = &mut self.child {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Prints the child's lines, and reports each to the receiver.
fn relay_output(child: &mut Child) -> Receiver<()> {
    let output = BufReader::new(child.stdout.take().expect("it is piped"));
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        for line in output.split(b'\n').map_while(Result::ok) {
            println!("{}", String::from_utf8_lossy(&line));
            let _ = sender.send(());
        }
    });
    receiver
}

/// Waits for the child's end. Returns `None` if it has succeeded.
fn await_failure(child: &mut Child) -> io::Result<Option<String>> {
    let began = Instant::now();
    while began.elapsed() < TIMEOUT {
        if let Some(status) = child.try_wait()? {
            return Ok((!status.success()).then(|| format!("ended with {status}")));
        }
        std::thread::sleep(PERIOD);
    }
    Ok(Some(format!("has not ended after {TIMEOUT:?}")))
}
