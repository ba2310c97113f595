//! What clients send, and how servers are configured. With the faults, that is enough to write a run as a scenario.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_config::Config;

use super::sink::{self, Sink};
use crate::environment::NodeId;

/// The connections of all clients, and the first configuration of each server and sentinel.
#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Traffic {
    pub connections: Vec<Connection>,
    pub configs: BTreeMap<NodeId, Config>,
    /// The numbers of the members of a group that have served, each with the time from which it did.
    pub primaries: Vec<(Duration, usize)>,
    /// Whether the run has called `Simulation::stress`.
    pub is_stressed: bool,
}

/// A connection of a client.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Connection {
    pub from: NodeId,
    pub to: SocketAddr,
    pub sends: Vec<Send>,
    /// Each with the time at which the client has read it. Push messages are left out.
    pub replies: Vec<(Duration, Value)>,
}

/// Bytes that were sent at once.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Send {
    pub at: Duration,
    /// The server's wall clock then, in Unix milliseconds.
    pub clock_ms: i64,
    pub bytes: Vec<u8>,
    /// Whether a reply has sent the client to another node of a cluster.
    pub is_redirected: bool,
}

/// Notes what passes over one connection, if the record is to have traffic.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tap(Option<(usize, SocketAddr)>);

impl Tap {
    /// Notes a new connection of the running machine.
    pub fn new(to: SocketAddr) -> Tap {
        let index = Cell::new(None);
        with(|sink| {
            let (from, connections) =
                (sink.running.unwrap_or(NodeId::SCENARIO), &mut sink.record.traffic.connections);
            index.set(Some((connections.len(), to)));
            connections.push(Connection { from, to, sends: Vec::new(), replies: Vec::new() });
        });
        Tap(index.get())
    }

    /// `clock_ms_at` reads the wall clock of the server at an address.
    pub fn on_send(self, bytes: &[u8], clock_ms_at: impl FnOnce(SocketAddr) -> i64) {
        let Some((index, to)) = self.0 else { return };
        let clock_ms = clock_ms_at(to);
        with(|sink| {
            let send = Send { at: sink.now, clock_ms, bytes: bytes.to_vec(), is_redirected: false };
            sink.record.traffic.connections[index].sends.push(send);
        });
    }

    pub fn on_reply(self, reply: &Value) {
        let Some((index, _)) = self.0.filter(|_| !matches!(reply, Value::Push(_))) else { return };
        let is_redirected =
            reply.as_error().is_some_and(|it| it.starts_with(b"MOVED ") || it.starts_with(b"ASK "));
        with(|sink| {
            let connection = &mut sink.record.traffic.connections[index];
            connection.replies.push((sink.now, reply.clone()));
            connection.sends.last_mut().into_iter().for_each(|send| send.is_redirected |= is_redirected);
        });
    }
}

/// The lines that turn the default configuration into this one.
#[doc(hidden)]
pub fn changed_lines(config: &Config) -> Vec<String> {
    let [usual, own] =
        [&Config::default(), config].map(|config| String::from_utf8_lossy(&config.rewrite(b"")).into_owned());
    let changed = own.lines().filter(|line| !line.is_empty() && !usual.lines().any(|other| other == *line));
    let renames = config
        .renames
        .iter()
        .map(|it| format!("rename-command {} \"{}\"", it.from.escape_ascii(), it.to.escape_ascii()));
    changed.map(String::from).chain(renames).collect()
}

/// Notes the configuration with which the running machine starts a server.
pub(crate) fn note_config(config: &Config, is_stressed: bool) {
    with(|sink| {
        sink.record.traffic.is_stressed = is_stressed;
        let machine = sink.running.unwrap_or(NodeId::SCENARIO);
        sink.record.traffic.configs.entry(machine).or_insert_with(|| config.clone());
    });
}

/// Notes which member of a group has served last.
pub(crate) fn note_primary(node: usize) {
    with(|sink| {
        let primaries = &mut sink.record.traffic.primaries;
        if primaries.last().is_none_or(|(_, last)| *last != node) {
            primaries.push((sink.now, node));
        }
    });
}

fn with(action: impl FnOnce(&mut Sink)) {
    sink::with(|sink| {
        if sink.request.has_traffic {
            action(sink);
        }
    });
}
