//! Turns the bytes that clients have sent into requests, each of which stands by itself.

use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value};
use seawall_scenario::{Arrangement, CLIENTS_MAX, Command, Form, Request};

use super::LeftOut;
use super::deployment::Machines;
use crate::deployment::Number;
use crate::environment::NodeId;
use crate::events::Record;
use crate::events::traffic::{Connection, Send};
use crate::scenario::written;

/// Commands with which operators and checks look at a server, or which prepare what a request now says itself.
const CHATTER: [&str; 9] =
    ["INFO", "ROLE", "PING", "KEYS", "ASKING", "WATCH", "UNWATCH", "SENTINEL", "FUNCTION"];
/// Commands that are meant for one node, whatever its role is.
const LOCAL: [&str; 4] = ["SAVE", "BGSAVE", "BGREWRITEAOF", "CONFIG"];
/// A number this close to the server's clock, in milliseconds, is taken for a time.
const NEAR_MS: u64 = 24 * 3600 * 1000;

/// A command that changes the deployment.
pub(super) struct Order {
    pub at: Duration,
    pub node: Number,
    /// Its words in upper case.
    text: String,
}

impl Order {
    /// Whether it begins with this text.
    pub fn is(&self, text: &str) -> bool {
        self.text.starts_with(text)
    }
}

/// All that clients have sent to servers.
#[derive(Default)]
pub(super) struct Sent {
    /// Each with the node that has got it, and whether its connection has written.
    requests: Vec<(Request, bool)>,
    pub orders: Vec<Order>,
    /// For each client of the file, its machine in the run, and when it has sent its last request.
    pub clients: Vec<(NodeId, Duration)>,
}

impl Sent {
    pub fn of(record: &Record, machines: &Machines, left_out: &mut LeftOut) -> Sent {
        let mut sent = Sent::default();
        for connection in &record.traffic.connections {
            let Some(node) = machines.node_at(connection.to.ip()) else { continue };
            let mut reader = Reader {
                node,
                db: 0,
                queued: None,
                requests: Vec::new(),
                orders: &mut sent.orders,
                left_out,
            };
            reader.read(connection);
            let Reader { requests, .. } = reader;
            if record.name(connection.from) != "operator" {
                sent.add(connection.from, requests);
            }
        }
        sent
    }

    /// With `finds_primary`, what a writing client has sent names no node.
    pub fn requests(&self, topology: Arrangement, finds_primary: bool) -> Vec<Request> {
        let addressed = |(request, writes): &(Request, bool)| {
            let is_local = LOCAL.iter().any(|name| request.commands[0][0] == name.as_bytes());
            let is_routed = match topology {
                Arrangement::Single => true,
                Arrangement::Cluster | Arrangement::StrongCluster => !is_local,
                Arrangement::Replicated | Arrangement::Sentinel | Arrangement::Group => {
                    finds_primary && *writes && !is_local
                }
            };
            Request { node: request.node.filter(|_| !is_routed), ..request.clone() }
        };
        self.requests.iter().map(addressed).collect()
    }

    /// Connections of one machine that follow each other become one client.
    fn add(&mut self, machine: NodeId, requests: Vec<Request>) {
        let (Some(first), Some(last)) = (requests.first(), requests.last()) else { return };
        let idle = self.clients.iter().position(|(other, until)| *other == machine && *until < first.at);
        // One number stays free for the client that configures the servers.
        let client = idle.unwrap_or(self.clients.len().min(CLIENTS_MAX - 2));
        self.clients.splice(client..self.clients.len().min(client + 1), [(machine, last.at)]);
        let writes = requests.iter().flat_map(|request| &request.commands).any(is_write);
        self.requests.extend(requests.into_iter().map(|request| (Request { client, ..request }, writes)));
    }
}

fn is_write(command: &Command) -> bool {
    let mut all = seawall_commands::GROUPS.iter().flat_map(|group| group.iter());
    let found = all.find(|known| known.name.as_bytes().eq_ignore_ascii_case(&command[0]));
    found.is_some_and(|known| known.flags.contains(&seawall_engine::command::Flag::Write))
}

/// Follows the state of one connection.
struct Reader<'a> {
    node: Number,
    db: usize,
    /// The commands since MULTI.
    queued: Option<Vec<Command>>,
    requests: Vec<Request>,
    orders: &'a mut Vec<Order>,
    left_out: &'a mut LeftOut,
}

impl Reader<'_> {
    /// A request that was redirected comes again on another connection.
    fn read(&mut self, connection: &Connection) {
        let mut decoder = Decoder::default();
        for send in connection.sends.iter().filter(|send| !send.is_redirected) {
            decoder.feed(&send.bytes);
            while let Ok(Some(value)) = decoder.next() {
                command_of(&value, send).into_iter().for_each(|command| self.on_command(command, send.at));
            }
        }
    }

    fn on_command(&mut self, command: Command, at: Duration) {
        let name = String::from_utf8_lossy(&command[0]).into_owned();
        match name.as_str() {
            "MULTI" => self.queued = Some(Vec::new()),
            "DISCARD" => self.queued = None,
            "EXEC" => {
                self.queued.take().into_iter().for_each(|commands| self.push(Form::Multi, commands, at))
            }
            "SELECT" => {
                self.db = command.get(1).and_then(|db| number(db)).filter(|db| *db < 16).unwrap_or(self.db)
            }
            name if CHATTER.contains(&name) => {}
            _ if written::refusal(&command[0]).is_some() => self.on_order(&command, name, at),
            _ => self.on_request(command, at),
        }
    }

    fn on_order(&mut self, command: &Command, name: String, at: Duration) {
        let order = self.order(command, at);
        let implied = [
            "REPLICAOF",
            "FAILOVER",
            "SHUTDOWN",
            "GROUP JOIN",
            "GROUP LEAVE",
            "CLUSTER FAILOVER",
            "CLUSTER MEET",
            "CLUSTER REPLICATE",
            "CLUSTER ADDSLOTSRANGE",
        ];
        if !implied.iter().any(|text| order.is(text)) {
            self.left_out.insert(name);
        }
        self.orders.push(order);
    }

    fn on_request(&mut self, command: Command, at: Duration) {
        if command[0] == b"CONFIG" {
            self.orders.push(self.order(&command, at));
        }
        match (&mut self.queued, scripted(&command)) {
            (Some(queued), Some((_, commands))) => queued.extend(commands),
            (Some(queued), None) => queued.push(command),
            (None, Some((rounds, commands))) => self.push(Form::Script(rounds), commands, at),
            (None, None) => self.push(Form::Plain, vec![command], at),
        }
    }

    fn order(&self, command: &Command, at: Duration) -> Order {
        Order { at, node: self.node, text: String::from_utf8_lossy(&command.join(&b' ')).to_uppercase() }
    }

    fn push(&mut self, form: Form, commands: Vec<Command>, at: Duration) {
        if !commands.is_empty() {
            self.requests.push(Request { client: 0, at, node: Some(self.node), db: self.db, form, commands });
        }
    }
}

/// The words of a command. Times become relative, since each seed sets the clocks differently.
fn command_of(value: &Value, send: &Send) -> Option<Command> {
    let word = |value: &Value| {
        let word = value.as_bytes()?;
        let near = number::<i64>(word).filter(|time_ms| time_ms.abs_diff(send.clock_ms) < NEAR_MS);
        Some(near.map_or_else(|| word.to_vec(), |time_ms| Request::relative_time(time_ms - send.clock_ms)))
    };
    let mut command: Command = value.as_values()?.iter().map(word).collect::<Option<_>>()?;
    command.first_mut().filter(|name| !name.is_empty())?.make_ascii_uppercase();
    Some(command)
}

fn number<T: std::str::FromStr>(word: &[u8]) -> Option<T> {
    str::from_utf8(word).ok()?.parse().ok()
}

/// The rounds of the empty loop and the commands, if this calls one of the workloads' scripts that only run commands.
fn scripted(call: &Command) -> Option<(usize, Vec<Command>)> {
    let [name, script, count, rest @ ..] = &call[..] else { return None };
    let (keys, arguments) = rest.split_at_checked(number(count)?)?;
    match (&name[..], str::from_utf8(script).ok()?, arguments) {
        (b"EVAL", Request::SCRIPT, [rounds, counted @ ..])
        | (b"FCALL", "run_batch", [rounds, counted @ ..]) => Some((number(rounds)?, commands_in(counted)?)),
        (b"EVAL", crate::workload::data::SCRIPT, counted) => Some((0, commands_in(counted)?)),
        (b"EVAL", crate::cluster::SCRIPT, [value]) => {
            Some((0, keys.iter().map(|key| vec![b"RPUSH".to_vec(), key.clone(), value.clone()]).collect()))
        }
        _ => None,
    }
}

/// Each command is its number of words, and its words.
fn commands_in(mut words: &[Vec<u8>]) -> Option<Vec<Command>> {
    let mut commands = Vec::new();
    while let Some((count, rest)) = words.split_first() {
        let command;
        (command, words) = rest.split_at_checked(number(count).filter(|count| *count > 0)?)?;
        commands.push(command.to_vec());
    }
    Some(commands)
}
