//! Three server processes, and the commands with which an operator manages them.

use std::path::Path;
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use seawall_checker::loss::{Kept, Promotion};

use super::records::Records;
use crate::link::{self, refuse};
use crate::node::{Node, Program};
use crate::ports::free_port;
use crate::run::{Failure, broken, trouble};
use seawall_jepsen::client::State;
use seawall_random::Random;
use seawall_scenario::{Candidates, Harm};

/// Number of nodes.
pub const NODES: usize = 3;
/// Longest wait for a change of roles or for replicas to catch up.
const PATIENCE: Duration = Duration::from_secs(600);
/// Timeout for a request about a node's state. A stopped node does not answer.
const ANSWER_MAX: Duration = Duration::from_millis(400);

/// What nodes persist.
#[derive(Debug)]
pub struct Storage {
    /// Its name in reports.
    pub name: &'static str,
    options: &'static [&'static str],
    /// What a process still has after it was killed.
    pub kept: Kept,
    /// Whether there is an AOF, so that WAITAOF can be used.
    pub is_log: bool,
}

const STORAGES: [Storage; 4] = [
    Storage {
        name: "everysec",
        options: &["--appendonly", "yes", "--appendfsync", "everysec"],
        kept: Kept::Synced,
        is_log: true,
    },
    Storage { name: "nothing", options: &["--appendonly", "no"], kept: Kept::Nothing, is_log: false },
    Storage {
        name: "always",
        options: &["--appendonly", "yes", "--appendfsync", "always"],
        kept: Kept::All,
        is_log: true,
    },
    Storage {
        name: "diskless",
        options: &["--appendonly", "no", "--repl-diskless-load", "swapdb"],
        kept: Kept::Nothing,
        is_log: false,
    },
];

impl Storage {
    /// The storage of the run with this number.
    pub fn of_run(number: u64) -> &'static Storage {
        &STORAGES[(number % STORAGES.len() as u64) as usize]
    }
}

struct Member {
    program: Program,
    node: Option<Node>,
}

/// A primary and its replicas. A node's number is its position.
pub struct Cluster {
    members: Vec<Member>,
    /// The number of the current primary.
    pub primary: usize,
    /// What all nodes persist.
    pub storage: &'static Storage,
}

impl Cluster {
    /// Starts all nodes. The first one is the primary.
    pub fn start(
        server: &str,
        test_dir: &Path,
        storage: &'static Storage,
        random: &mut Random,
    ) -> Result<Cluster, Failure> {
        let mut options =
            vec!["--save", "", "--repl-diskless-sync-delay", "0", "--repl-ping-replica-period", "1"];
        options.extend(storage.options);
        // An orderly end waits this long for a replica that is stopped, in seconds.
        options.extend(["--shutdown-timeout", "100000"]);
        options.extend(["--repl-diskless-sync", random.pick(&["yes", "yes", "no"])]);
        options.extend(["--repl-backlog-size", random.pick(&["1mb", "10mb", "16kb"])]);
        let mut cluster = Cluster { members: Vec::new(), primary: 0, storage };
        for number in 0..NODES {
            let home = test_dir.join(format!("node-{number}"));
            std::fs::create_dir_all(&home).map_err(trouble)?;
            let options = options.iter().map(|word| (*word).to_owned()).collect();
            let program = Program { path: server.to_owned(), port: free_port(), home, options };
            cluster.members.push(Member { program, node: None });
            cluster.bring_back(number)?;
        }
        Ok(cluster)
    }

    /// The port of a node.
    pub fn port(&self, node: usize) -> u16 {
        self.members[node].program.port
    }

    /// All nodes except the primary.
    pub fn replicas(&self) -> Vec<usize> {
        (0..NODES).filter(|node| *node != self.primary).collect()
    }

    /// The nodes whose process runs.
    pub fn alive(&self) -> Vec<usize> {
        (0..NODES).filter(|node| self.members[*node].node.is_some()).collect()
    }

    /// The process of a node. Fails if it does not run.
    pub fn node(&mut self, node: usize) -> Result<&mut Node, Failure> {
        self.members[node].node.as_mut().ok_or_else(|| trouble(format!("node {node} is not there")))
    }

    /// Notes that a node's process has ended.
    pub fn forget(&mut self, node: usize) {
        self.members[node].node = None;
    }

    /// Sends SIGKILL to a node, if it runs.
    pub fn kill(&mut self, node: usize) -> Result<(), Failure> {
        self.members[node].node.take().map_or(Ok(()), |node| node.kill().map_err(Failure::Broken))
    }

    /// Sends a signal, such as SIGSTOP or SIGCONT, to a node, if it runs.
    pub fn signal(&self, node: usize, signal: Signal) -> Result<(), Failure> {
        self.members[node].node.as_ref().map_or(Ok(()), |node| node.signal(signal).map_err(trouble))
    }

    /// Stops a node for a while, or kills it.
    pub fn apply(&mut self, harm: Harm, node: usize) -> Result<(), Failure> {
        if harm == Harm::Pause { self.signal(node, Signal::SIGSTOP) } else { self.kill(node) }
    }

    /// Starts a node again. Unless it is the primary, it becomes the primary's replica.
    pub fn bring_back(&mut self, node: usize) -> Result<(), Failure> {
        let mut program = self.members[node].program.clone();
        if node != self.primary {
            program.options.extend(["--replicaof", "127.0.0.1"].map(str::to_owned));
            program.options.push(self.port(self.primary).to_string());
        }
        self.members[node].node = Some(program.start().map_err(Failure::Broken)?);
        Ok(())
    }

    /// Sends one request to a node. An error reply is a failure.
    pub fn ask(&self, node: usize, request: &[&str]) -> Result<(), Failure> {
        let asked = link::open(self.port(node)).and_then(|mut link| link.ask(request)).and_then(refuse);
        asked.map(drop).map_err(|e| Failure::Broken(format!("node {node}, {request:?}: {e}")))
    }

    /// What a node reports about its replication; `None` if it does not answer.
    pub fn state(&self, node: usize) -> Option<State> {
        self.members[node].node.as_ref()?;
        let answer = link::open_for(self.port(node), ANSWER_MAX).and_then(|mut link| State::ask(&mut link));
        answer.ok()
    }

    /// Promotes the replica with the highest offset among those with the replication ID `id`. With
    /// `is_wrong`, an injected bug, it promotes the one with the lowest offset. Returns `None` if there is no
    /// such replica.
    pub fn promote(
        &mut self,
        id: &str,
        records: &Records,
        is_wrong: bool,
    ) -> Result<Option<Promotion>, Failure> {
        let decided = records.now();
        let answer = |node| Some((node, self.state(node)?.view(|_| None)));
        let compared = Candidates::new(self.replicas().into_iter().filter_map(answer)).with_id(id);
        let chosen = if is_wrong { compared.least() } else { compared.furthest() };
        let Some(node) = chosen else { return Ok(None) };
        self.ask(node, &["REPLICAOF", "NO", "ONE"])?;
        self.primary = node;
        let compared = compared.numbers().into_iter().map(|node| node as u32).collect();
        let done = records.now();
        Ok(Some(Promotion {
            node: node as u32,
            compared,
            is_furthest: true,
            decided,
            done,
            handed_over_by: None,
        }))
    }

    /// Makes a node a replica of the primary.
    pub fn follow(&self, node: usize) -> Result<(), Failure> {
        self.ask(node, &["REPLICAOF", "127.0.0.1", &self.port(self.primary).to_string()])
    }

    /// Waits until all nodes run and have the same replication ID and offset. No client may write meanwhile.
    pub fn wait_until_in_sync(&self) -> Result<(), Failure> {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let states: Vec<Option<State>> = (0..NODES).map(|node| self.state(node)).collect();
            if self.is_in_sync(&states) {
                return Ok(());
            }
            if Instant::now() > deadline {
                return Err(broken(format!(
                    "the nodes do not come in step within {PATIENCE:?}: {states:#?}, primary {}",
                    self.primary
                )));
            }
            std::thread::sleep(Duration::from_millis(5));
        }
    }

    fn is_in_sync(&self, states: &[Option<State>]) -> bool {
        let Some(Some(primary)) = states.get(self.primary) else { return false };
        states.iter().enumerate().all(|(node, state)| {
            let is_follower = |state: &State| !state.is_primary && state.is_up;
            let is_right =
                |state: &State| if node == self.primary { state.is_primary } else { is_follower(state) };
            state.as_ref().is_some_and(|state| {
                is_right(state) && (&state.id, state.offset) == (&primary.id, primary.offset)
            })
        })
    }
}
