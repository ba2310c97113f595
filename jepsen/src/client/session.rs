//! A client as applications have it. It finds the server to write to, keeps its connections open, and reports
//! exactly what it knows about the outcome.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use seawall_base::hash_slot::hash_slot;
use seawall_base::protocol::client::Value;
use seawall_checker::loss::Durability;
use seawall_scenario::Copies;

use super::connection::{Connection, Words};
use super::endpoints::Endpoints;
use super::outcome::Outcome;
use super::slots::{Redirection, Slots};
use crate::network::{MachineId, machine_of};

/// Redirections and unreachable servers that a cluster client accepts in one operation.
const HOPS: usize = 5;
/// A client that resends does so this often, and waits this long before each time.
const RESENDS_MAX: usize = 200;
const RESEND_DELAY: Duration = Duration::from_millis(50);

/// How a client finds the server to write to.
#[derive(Clone, Debug)]
pub enum Way {
    /// Always this server.
    Fixed(SocketAddr),
    /// Before each operation, it asks this sentinel for the primary with this name.
    Sentinel(SocketAddr, String),
    /// It asks these sentinels in turn for the primary with this name, and stays there until an operation fails.
    Sentinels(Vec<SocketAddr>, String),
    /// It asks one of the sentinels behind a service for the primary.
    Service {
        /// The sentinels.
        sentinels: Endpoints,
        /// The client's number, which decides which of them it reaches.
        seat: usize,
        /// The primary's name.
        name: String,
        /// Whether it asks only after a failure or a closed connection, instead of before each operation.
        keeps_primary: bool,
    },
    /// Before each operation, it reads which server the operator has chosen: a position in this list.
    Told(Vec<SocketAddr>, Arc<AtomicUsize>),
    /// It follows redirections. For a hash slot whose owner it does not know it asks one of these servers,
    /// the next one if that does not answer.
    Cluster(Vec<SocketAddr>),
}

/// An outcome, and the server that was asked last.
#[derive(Clone, Debug, PartialEq)]
pub struct Answer {
    /// What the client knows about the operation.
    pub outcome: Outcome,
    /// The server that answered, or should have answered.
    pub server: Option<SocketAddr>,
}

impl Answer {
    /// The machine on which that server runs.
    pub fn node(&self) -> Option<MachineId> {
        match self.server? {
            SocketAddr::V4(server) => machine_of(*server.ip()),
            SocketAddr::V6(_) => None,
        }
    }
}

/// A client with its open connections, and what it knows about the deployment.
pub struct Session {
    way: Way,
    patience: Duration,
    connections: BTreeMap<SocketAddr, Connection>,
    slots: Slots,
    /// For a cluster: position of the server that is asked if a hash slot's owner is unknown.
    entry: usize,
    /// The server that executed the last operation; `None` after a failure.
    last: Option<SocketAddr>,
    /// How often it sends a request again that was not executed, or whose outcome is unknown.
    resends: usize,
}

impl Session {
    /// `patience` is the timeout for connecting, and for each reply.
    pub fn new(way: Way, patience: Duration) -> Session {
        Session {
            way,
            patience,
            connections: BTreeMap::new(),
            slots: Slots::default(),
            entry: 0,
            last: None,
            resends: 0,
        }
    }

    /// If `resends` is true, it hides failures as libraries with retries do.
    pub(crate) fn resending(self, resends: bool) -> Session {
        Session { resends: if resends { RESENDS_MAX } else { 0 }, ..self }
    }

    /// Sends one command about a key to the server that is responsible for it.
    pub fn call(&mut self, key: &[u8], request: &[&[u8]]) -> Answer {
        self.ask(key, &|connection| connection.ask(request))
    }

    /// Sends several commands as a transaction. All their keys must be in the hash slot of `key`.
    pub fn transact(&mut self, key: &[u8], requests: &[Words]) -> Answer {
        self.ask(key, &|connection| connection.transact(requests))
    }

    /// Sends the requests of `work` to this server, whatever its role.
    pub fn at(&mut self, server: SocketAddr, work: impl FnOnce(&mut Session) -> Answer) -> Answer {
        let way = std::mem::replace(&mut self.way, Way::Fixed(server));
        let answer = work(self);
        (self.way, self.last) = (way, None);
        answer
    }

    fn ask(&mut self, key: &[u8], question: &Question) -> Answer {
        let mut answer = self.ask_primary(key, question);
        for _ in 0..self.resends {
            if answer.outcome.is_done() {
                break;
            }
            std::thread::sleep(RESEND_DELAY);
            answer = self.ask_primary(key, question);
        }
        answer
    }

    fn ask_primary(&mut self, key: &[u8], question: &Question) -> Answer {
        if let Way::Cluster(entries) = &self.way {
            let entries = entries.clone();
            return self.ask_cluster(&entries, hash_slot(key), question);
        }
        let answer = match self.primary() {
            Ok(server) => Answer { outcome: self.exchange(server, question), server: Some(server) },
            Err(outcome) => Answer { outcome, server: None },
        };
        self.last = answer.server.filter(|_| answer.outcome.is_done());
        answer
    }

    /// Waits for acknowledgements of the last write, and returns the durability that they confirm. If there
    /// are too few, the write was executed but may be lost, so the outcome becomes unknown.
    pub fn assure(&mut self, answer: &mut Answer, copies: Copies) -> Durability {
        let Some(server) = answer.server.filter(|_| answer.outcome.is_done()) else {
            return Durability::Async;
        };
        let request = copies.request();
        let why = match self.follow_up(server, &request) {
            Outcome::Done(reply) => match copies.confirmed(&reply.integers()) {
                Some(durability) => return durability,
                None => "too few copies".into(),
            },
            Outcome::Refused(why) | Outcome::Unknown(why) => format!("{}: {why}", request[0]),
        };
        answer.outcome = Outcome::Unknown(why);
        Durability::Async
    }

    /// Sends WAIT or WAITAOF on the connection that carried the write. On a new connection it would have no
    /// write to wait for.
    fn follow_up(&mut self, server: SocketAddr, request: &[String]) -> Outcome {
        let Some(mut connection) = self.connections.remove(&server) else {
            return Outcome::Unknown("connection lost".into());
        };
        match connection.ask(request) {
            Ok(reply) => {
                self.connections.insert(server, connection);
                Outcome::of_reply(reply)
            }
            Err(error) => Outcome::of_lost_reply(&error),
        }
    }

    fn primary(&mut self) -> Result<SocketAddr, Outcome> {
        match self.way.clone() {
            Way::Fixed(server) => Ok(server),
            Way::Told(servers, word) => Ok(servers[word.load(Ordering::Relaxed)]),
            Way::Cluster(entries) => Ok(entries[self.entry]),
            Way::Sentinel(sentinel, name) => self.ask_sentinel(sentinel, &name),
            Way::Sentinels(sentinels, name) => {
                self.connected_primary().map_or_else(|| self.ask_sentinels(&sentinels, &name), Ok)
            }
            Way::Service { sentinels, seat, name, keeps_primary } => {
                match (self.connected_primary().filter(|_| keeps_primary), sentinels.pick(seat)) {
                    (Some(last), _) => Ok(last),
                    (None, Some(sentinel)) => self.ask_sentinel(sentinel, &name),
                    (None, None) => Err(Outcome::Refused("no sentinel runs".into())),
                }
            }
        }
    }

    /// The server that executed the last operation, if the connection to it is still open.
    fn connected_primary(&self) -> Option<SocketAddr> {
        self.last.filter(|last| self.connections.get(last).is_some_and(|it| !it.is_closed()))
    }

    fn ask_sentinels(&mut self, sentinels: &[SocketAddr], name: &str) -> Result<SocketAddr, Outcome> {
        let named = sentinels.iter().find_map(|sentinel| self.ask_sentinel(*sentinel, name).ok());
        named.ok_or_else(|| Outcome::Refused("no primary known".into()))
    }

    fn ask_sentinel(&mut self, sentinel: SocketAddr, name: &str) -> Result<SocketAddr, Outcome> {
        let question: [&[u8]; 3] = [b"SENTINEL", b"get-master-addr-by-name", name.as_bytes()];
        let reply = self.exchange(sentinel, &|connection| connection.ask(&question));
        match &reply {
            Outcome::Done(reply) => {
                primary_of(reply).ok_or_else(|| Outcome::Refused("no primary known".into()))
            }
            Outcome::Refused(why) | Outcome::Unknown(why) => {
                Err(Outcome::Refused(format!("sentinel: {why}")))
            }
        }
    }

    fn ask_cluster(&mut self, entries: &[SocketAddr], slot: u16, question: &Question) -> Answer {
        let mut last = Answer { outcome: Outcome::Refused("too many redirections".into()), server: None };
        for _ in 0..HOPS {
            let server = self.slots.owner(slot).unwrap_or(entries[self.entry]);
            let outcome = match self.try_exchange(server, question) {
                Ok(reply) => match Redirection::of(&reply) {
                    Some(Redirection::Moved { slot, to }) => {
                        self.slots.learn(slot, to);
                        continue;
                    }
                    Some(Redirection::Ask { to }) => return self.ask_once(to, question),
                    None => Outcome::of_reply(reply),
                },
                // Nothing was sent, so it is safe to ask another server, which may know the hash slot's new
                // owner.
                Err(Lost::Before(error)) => {
                    self.slots.forget(server);
                    self.entry = (self.entry + 1) % entries.len();
                    last = Answer { outcome: Outcome::of_connect_error(&error), server: Some(server) };
                    continue;
                }
                Err(Lost::After(error)) => {
                    self.slots.forget(server);
                    Outcome::of_lost_reply(&error)
                }
            };
            return Answer { outcome, server: Some(server) };
        }
        last
    }

    /// Follows an ASK redirection: the hash slot is being migrated, and the new node answers this one
    /// request.
    fn ask_once(&mut self, server: SocketAddr, question: &Question) -> Answer {
        let _ = self.exchange(server, &|connection| connection.ask(&["ASKING"]));
        Answer { outcome: self.exchange(server, question), server: Some(server) }
    }

    fn exchange(&mut self, server: SocketAddr, question: &Question) -> Outcome {
        match self.try_exchange(server, question) {
            Ok(reply) => Outcome::of_reply(reply),
            Err(Lost::Before(error)) => Outcome::of_connect_error(&error),
            Err(Lost::After(error)) => Outcome::of_lost_reply(&error),
        }
    }

    /// Sends a request on a kept or new connection. After a failure the connection is closed, because a late
    /// reply would be taken for the reply to the next request.
    fn try_exchange(&mut self, server: SocketAddr, question: &Question) -> Result<Value, Lost> {
        let mut connection =
            match self.connections.remove(&server).filter(|connection| !connection.is_closed()) {
                Some(connection) => connection,
                None => Connection::open(server, self.patience).map_err(Lost::Before)?,
            };
        let reply = question(&mut connection).map_err(Lost::After)?;
        self.connections.insert(server, connection);
        Ok(reply)
    }
}

/// Sends a request on a connection, and returns the reply that decides the outcome.
type Question<'a> = dyn Fn(&mut Connection) -> io::Result<Value> + 'a;

enum Lost {
    /// The connection failed before anything was sent.
    Before(io::Error),
    /// The connection failed after something may have been sent.
    After(io::Error),
}

/// The primary's address from a sentinel's reply, which is host and port.
fn primary_of(reply: &Value) -> Option<SocketAddr> {
    let text = |value: &Value| Some(std::str::from_utf8(value.as_bytes()?).ok()?.to_owned());
    let [host, port] = reply.as_values()? else { return None };
    Some((text(host)?.parse::<std::net::IpAddr>().ok()?, text(port)?.parse().ok()?).into())
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn copies_are_not_asked_for_on_a_new_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let server = listener.local_addr().expect("it is bound");
        // The server answers one request on each connection and then closes it.
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let _ = stream.read(&mut [0; 512]);
                let _ = stream.write_all(b":2\r\n");
            }
        });
        let mut session = Session::new(Way::Fixed(server), Duration::from_secs(60));
        let mut answer = session.call(b"key", &[b"SADD", b"key", b"1"]);
        assert_eq!(answer.outcome, Outcome::Done(Value::Integer(2)));
        let copies = Copies { enough: Durability::Wait(1), timeout_ms: 10 };
        assert_eq!(session.assure(&mut answer, copies), Durability::Async);
        assert_eq!(answer.outcome.to_string(), "unknown: WAIT: connection lost");
    }
}
