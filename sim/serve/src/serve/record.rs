//! Records the program's requests and the faults as a scenario file, so that `play` and `shrink` can repeat what the
//! servers went through. The program's own decisions are not in it: a replay sends the same requests whatever the replies.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::ValueEnum;
use seawall_scenario::{Arrangement, CLIENTS_MAX, Form, Request, Scenario, Strike};

use super::faults::are_apart;
use crate::deployment::Number;
use crate::scenario_files::refusal;
use crate::session::Words;

/// The limits of a scenario file, with room for the faults.
const REQUESTS_MAX: usize = 45_000;
const TIME_MAX: Duration = Duration::from_secs(3600);
const BYTES_MAX: usize = 8 << 20;
const DATABASES: usize = 16;

/// The state of one connection to a server.
struct Connection {
    client: usize,
    db: usize,
    /// The commands since MULTI.
    queued: Option<Vec<Words>>,
}

/// The requests of a run.
pub(super) struct Record {
    /// The clients of a scenario that share the partitions of the program's machine.
    clients: Vec<usize>,
    connections: BTreeMap<u64, Connection>,
    requests: Vec<Request>,
    bytes: usize,
    /// The number of commands that a scenario file cannot have, by their names.
    left_out: BTreeMap<String, u64>,
    /// When the file was full.
    full_at: Option<Duration>,
}

impl Record {
    /// The program shares the partitions of the server `seat`.
    pub fn new(scenario: &Scenario, seat: Option<Number>) -> Record {
        let clients =
            (0..CLIENTS_MAX).filter(|client| seat.is_none_or(|seat| client % scenario.node_count() == seat));
        let (connections, left_out) = (BTreeMap::new(), BTreeMap::new());
        Record {
            clients: clients.collect(),
            connections,
            requests: Vec::new(),
            bytes: 0,
            left_out,
            full_at: None,
        }
    }

    /// Each open connection is a client of its own, as long as there are enough of them.
    pub fn on_open(&mut self, connection: u64) {
        let is_free = |client: &&usize| self.connections.values().all(|other| other.client != **client);
        let client = *self
            .clients
            .iter()
            .find(is_free)
            .unwrap_or(&self.clients[connection as usize % self.clients.len()]);
        self.connections.insert(connection, Connection { client, db: 0, queued: None });
    }

    pub fn on_close(&mut self, connection: u64) {
        self.connections.remove(&connection);
    }

    pub fn on_request(&mut self, connection: u64, node: Number, at: Duration, mut command: Words) {
        let Some(connection) = self.connections.get_mut(&connection).filter(|_| self.full_at.is_none())
        else {
            return;
        };
        command[0].make_ascii_uppercase();
        self.bytes += command.iter().map(|word| 1 + word.len()).sum::<usize>();
        match connection.take(command) {
            Err(name) => *self.left_out.entry(name).or_default() += 1,
            Ok(None) => {}
            Ok(Some((form, commands))) => {
                let (client, db, at) = (connection.client, connection.db, in_millis(at));
                self.requests.push(Request { client, at, node: Some(node), db, form, commands });
            }
        }
        self.check_room(at);
    }

    fn check_room(&mut self, at: Duration) {
        if self.requests.len() > REQUESTS_MAX || self.bytes > BYTES_MAX || at > TIME_MAX {
            self.requests.pop();
            self.full_at = Some(at);
        }
    }

    /// The scenario file.
    pub fn text(&self, scenario: &Scenario, strikes: &[Strike]) -> String {
        let head = [
            "# The requests of a program, recorded by seawall-sim serve".to_owned(),
            format!("# {}", self.summary()),
        ];
        let until = self.full_at.unwrap_or(TIME_MAX).min(TIME_MAX);
        let faults =
            (0..strikes.len()).filter(|place| strikes[*place].at < until).map(|place| fault(strikes, place));
        let requests = self.requests.iter().map(|request| format!("request {request}"));
        head.into_iter()
            .chain(deployment(scenario))
            .chain(faults)
            .chain(requests)
            .map(|line| line + "\n")
            .collect()
    }

    /// Says what is in the file, and what is not.
    pub fn summary(&self) -> String {
        let names: Vec<String> =
            self.left_out.iter().map(|(name, count)| format!("{count} {name}")).collect();
        let left_out =
            if names.is_empty() { String::new() } else { format!("; left out: {}", names.join(", ")) };
        let full = self.full_at.map(|at| format!("; it was full after {:.0} s", at.as_secs_f64()));
        format!("{} requests{left_out}{}", self.requests.len(), full.unwrap_or_default())
    }
}

impl Connection {
    /// Returns the request that this command completes, or the name of a command that cannot be recorded.
    fn take(&mut self, command: Words) -> Result<Option<(Form, Vec<Words>)>, String> {
        match (command[0].as_slice(), &mut self.queued) {
            (b"MULTI", queued) => *queued = Some(Vec::new()),
            (b"DISCARD", queued) => *queued = None,
            (b"EXEC", queued) => {
                return Ok(queued.take().filter(|all| !all.is_empty()).map(|all| (Form::Multi, all)));
            }
            (b"SELECT", None) => self.db = database(&command).ok_or("SELECT")?,
            (b"", _) => {}
            (name, _) if refusal(name).is_some() => return Err(String::from_utf8_lossy(name).into()),
            (_, Some(queued)) => queued.push(command),
            (_, None) => return Ok(Some((Form::Plain, vec![command]))),
        }
        Ok(None)
    }
}

fn database(select: &Words) -> Option<usize> {
    str::from_utf8(select.get(1)?).ok()?.parse().ok().filter(|db| *db < DATABASES)
}

fn in_millis(time: Duration) -> Duration {
    Duration::from_millis(time.as_millis() as u64)
}

/// `fault` lines of one kind may not overlap, so the second of two such faults becomes a `sim-fault`.
fn fault(strikes: &[Strike], place: usize) -> String {
    let Strike { fault, at, lasting } = &strikes[place];
    let is_beside = |other: &Strike| {
        other.fault.kind() == fault.kind() && are_apart(&other.fault, fault) && *at < other.at + other.lasting
    };
    let option = if strikes[..place].iter().any(is_beside) { "sim-fault" } else { "fault" };
    let lasting = in_millis(*lasting).min(TIME_MAX);
    format!("{option} {fault} at {:.3} for {:.3}", in_millis(*at).as_secs_f64(), lasting.as_secs_f64())
}

fn deployment(scenario: &Scenario) -> Vec<String> {
    fn name(value: impl ValueEnum) -> String {
        value.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }
    let Scenario { nodes, primaries, replicas, down_after_ms, quorum, node_timeout_ms, .. } = scenario;
    let replicated = format!("nodes {nodes}\ndown-after-ms {down_after_ms}");
    let shape = match scenario.topology {
        Arrangement::Single => None,
        Arrangement::Replicated => Some(format!("{replicated}\noperator {}", name(scenario.operator))),
        Arrangement::Sentinel => {
            Some(format!("{replicated}\nquorum {quorum}\nsentinel-count {}", scenario.sentinels()))
        }
        Arrangement::Group => Some(format!("nodes {nodes}")),
        Arrangement::Cluster | Arrangement::StrongCluster => {
            Some(format!("primaries {primaries}\nreplicas {replicas}\nnode-timeout-ms {node_timeout_ms}"))
        }
    };
    let lines = scenario.lines.iter().flat_map(|lines| lines.lines()).map(|line| format!("set {line}"));
    let rest = [
        format!("persistence {}", name(scenario.persistence)),
        format!("clients-sit {}", name(scenario.clients_sit)),
    ];
    let head = [format!("topology {}", name(scenario.topology))].into_iter().chain(shape);
    head.chain(rest).chain(lines).chain(["workload requests".into()]).collect()
}
