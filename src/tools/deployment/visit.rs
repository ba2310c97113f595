//! Asks one node what it is, and which others it knows.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use super::cluster_nodes;
use super::kept::Kept;
use super::node::{Denied, Failure, Monitored, Node, Role};
use crate::connection::{Connection, Login, has_broken_off};
use crate::replies::{Fields, join_address, printable};

const ATTEMPTS: u32 = 6;
const HELLO_CHANNEL: &str = "__sentinel__:hello";
/// Sentinels announce themselves every two seconds.
const HELLO_WAIT: Duration = Duration::from_secs(3);

/// The options of a search for nodes.
#[derive(clap::Args, Clone, Default)]
pub struct Search {
    #[command(flatten)]
    pub login: Login,
    /// The user at sentinels, with --sentinel-password
    #[arg(long, value_name = "USER", requires = "sentinel_password")]
    pub sentinel_user: Option<String>,
    /// The password of sentinels, if it is not that of the servers
    #[arg(long, value_name = "PASSWORD", allow_hyphen_values = true)]
    pub sentinel_password: Option<String>,
    /// Of the primaries that a sentinel monitors, only the one with this name
    #[arg(long, value_name = "NAME")]
    pub primary_name: Option<String>,
    /// Without it, each search has connections of its own.
    #[arg(skip)]
    pub kept: Option<Arc<Kept>>,
}

impl Search {
    pub(super) fn has_password(&self) -> bool {
        self.login.secret().is_some() || self.sentinel_password.is_some()
    }

    /// The logins to try. What a node is, it tells only after the login.
    fn logins(&self, is_sentinel: bool) -> Vec<Login> {
        let of_sentinels = self.sentinel_password.clone().map(|password| Login {
            user: self.sentinel_user.clone(),
            password: Some(password),
            ..self.login.clone()
        });
        match (is_sentinel, of_sentinels) {
            (true, Some(login)) => vec![login],
            (_, other) => [self.login.clone()].into_iter().chain(other).collect(),
        }
    }
}

/// A connection that remembers which commands were denied.
pub struct Session {
    pub connection: Connection,
    /// Why the connection has failed. A reply that comes late must not be taken for that of the next request.
    pub broken: Option<String>,
    /// Why the login has failed, at a node that also answers without one.
    pub login_error: Option<String>,
    /// The node, as far as it is known.
    pub node: Node,
    /// What earlier searches on this connection were denied for a lack of rights. It is not sent again.
    forbidden: Vec<Denied>,
}

impl Session {
    /// Connects to whichever server is at the address, and reads INFO. A node that needs no password gets none, unless a user is named.
    pub fn open(
        address: &str,
        is_sentinel: bool,
        search: &Search,
        timeout: Duration,
    ) -> Result<Session, Failure> {
        // A server closes its connections when its role changes, and a balancer if it has chosen a node that is down.
        let attempt = || Session::attempt(address, is_sentinel, search, timeout);
        let is_closed = |it: &Result<_, _>| matches!(it, Err(Failure::Silent(why)) if has_broken_off(why));
        (1..ATTEMPTS).map(|_| attempt()).find(|it| !is_closed(it)).unwrap_or_else(attempt)
    }

    /// [`Session::open`], unless an earlier search has left a connection or was refused there.
    pub(super) fn resume_or_open(
        address: &str,
        is_sentinel: bool,
        search: &Search,
        timeout: Duration,
    ) -> Result<Session, Failure> {
        let open = || Session::open(address, is_sentinel, search, timeout);
        let Some(kept) = &search.kept else { return open() };
        match (kept.take(address, &[]).map(Session::resume), kept.refusal(address)) {
            (Some(Ok(session)), _) => Ok(session),
            // A new connection to a node that hangs would double the wait.
            (Some(Err(error)), _) if error.kind() == io::ErrorKind::WouldBlock => Err(failure(error)),
            (_, Some(refusal)) => Err(refusal),
            (_, None) => open().inspect_err(|why| kept.on_failure(address, why)),
        }
    }

    /// Reads INFO again, on a connection that was kept.
    pub(super) fn resume(mut self) -> io::Result<Session> {
        // The user may not send INFO, which this node answers without a login.
        if self.login_error.as_ref().is_some_and(|it| it.starts_with("NOPERM")) {
            self.connection.ask_ok(&["RESET"])?;
        }
        let info = Fields::of_lines(&self.connection.ask_ok(&["INFO"])?);
        let Node { address, routes, peer, is_open, .. } = self.node;
        Ok(Session { node: Node { address, routes, peer, is_open, info, ..Node::default() }, ..self })
    }

    fn attempt(
        address: &str,
        is_sentinel: bool,
        search: &Search,
        timeout: Duration,
    ) -> Result<Session, Failure> {
        let mut connection = Connection::anonymous(address, &search.login, timeout).map_err(failure)?;
        let mut reply = connection.ask(&["INFO"]).map_err(failure)?;
        let (is_open, mut login_error) = (reply.as_error().is_none(), None);
        if !is_open || search.login.user.is_some() {
            (reply, login_error) = log_in(&mut connection, &search.logins(is_sentinel), reply)?;
        }
        let (address, peer, info) = (address.to_owned(), connection.peer(), Fields::of_lines(&reply));
        Ok(Session {
            connection,
            broken: None,
            login_error,
            forbidden: Vec::new(),
            node: Node { routes: vec![address.clone()], address, peer, is_open, info, ..Node::default() },
        })
    }

    /// The reply, unless it is an error. The first two words name the command.
    pub fn ask<A: AsRef<[u8]>>(&mut self, words: &[A]) -> Option<Value> {
        let command = Vec::from_iter(words.iter().take(2).map(|word| printable(word.as_ref()))).join(" ");
        let forbidden = self.forbidden.iter().find(|it| it.command == command);
        let error = match forbidden.map(|it| it.error.clone()).or(self.broken.clone()) {
            Some(error) => error,
            None => match self.connection.ask(words) {
                Ok(Value::Error(text)) => printable(&text),
                Ok(reply) => return Some(reply),
                Err(error) => self.broken.insert(error.to_string()).clone(),
            },
        };
        self.node.denied.push(Denied { command, error });
        None
    }

    fn ask_list(&mut self, words: &[&[u8]]) -> Vec<Value> {
        self.ask(words).and_then(|reply| reply.as_values().map(<[Value]>::to_vec)).unwrap_or_default()
    }

    /// Asks for the other nodes. `names` limits the primaries of a sentinel, unless it is empty.
    pub(super) fn visit(mut self, names: &[String], search: &Search) -> Node {
        if self.node.role() == Role::Sentinel {
            self.node.monitored = self.monitored(names);
            self.node.sentinel_ids = Vec::from_iter(self.sentinel_id());
        } else if self.node.is_in_cluster() || self.node.is_member() {
            self.ask_membership();
        } else if names.is_empty() {
            self.node.hellos = self.hellos();
        }
        self.end(search)
    }

    fn end(mut self, search: &Search) -> Node {
        let Some(kept) = search.kept.as_ref().filter(|_| self.broken.is_none()) else { return self.node };
        let node = self.node.clone();
        let is_new = |denied: &&Denied| self.forbidden.iter().all(|it| it.command != denied.command);
        let new = Vec::from_iter(
            node.denied.iter().filter(|it| it.error.starts_with("NOPERM")).filter(is_new).cloned(),
        );
        self.forbidden.extend(new);
        kept.keep(self);
        node
    }

    fn ask_membership(&mut self) {
        if self.node.is_member() {
            self.node.group = Fields::of_lines(&self.ask(&["GROUP", "INFO"]).unwrap_or(Value::Null));
        }
        if self.node.is_member() && self.node.is_in_shard() {
            self.node.shard = Fields::of_lines(&self.ask(&["SHARD", "INFO"]).unwrap_or(Value::Null));
        }
        if self.node.is_in_shard() {
            let reply = self.ask(&["CLUSTER", "NODES"]).unwrap_or(Value::Null);
            self.node.cluster = cluster_nodes::parse(&reply, &self.node.address);
        } else if self.node.shard.is("shard_state", "removed") {
            let lines = cluster_nodes::parse(&self.ask(&["CLUSTER", "NODES"]).unwrap_or(Value::Null), "");
            self.node.former_cluster =
                lines.into_iter().filter(|it| !it.slots.is_empty()).find_map(|it| it.address);
        }
    }

    /// A refusal is not noted: sentinels before Redis 6.2 lack the command, and are proven by the run IDs that they know.
    fn sentinel_id(&mut self) -> Option<String> {
        let reply = self.broken.is_none().then(|| self.connection.ask_ok(&["SENTINEL", "MYID"]))?;
        reply.ok()?.as_bytes().map(printable)
    }

    fn monitored(&mut self, names: &[String]) -> Vec<Monitored> {
        let primaries = self.ask_list(&[b"SENTINEL", b"MASTERS"]);
        primaries.iter().filter_map(|primary| self.monitored_one(primary, names)).collect()
    }

    fn monitored_one(&mut self, primary: &Value, names: &[String]) -> Option<Monitored> {
        let pair = primary
            .as_values()?
            .as_chunks::<2>()
            .0
            .iter()
            .find(|pair| pair[0].as_bytes() == Some(b"name"))?;
        let raw = pair[1].as_bytes()?;
        let name = Some(printable(raw)).filter(|name| names.is_empty() || names.contains(name))?;
        let mut list =
            |what: &[u8]| self.ask_list(&[b"SENTINEL", what, raw]).iter().map(Fields::of_pairs).collect();
        let (replicas, sentinels) = (list(b"REPLICAS"), list(b"SENTINELS"));
        Some(Monitored { name, primary: Fields::of_pairs(primary), replicas, sentinels })
    }

    /// A server does not know where its sentinels listen. Only their messages to each other tell.
    fn hellos(&mut self) -> Vec<(String, String)> {
        let count = self.ask(&["PUBSUB", "NUMSUB", HELLO_CHANNEL]).and_then(|it| it.integers().pop());
        let (count, end, mut found) = (count.unwrap_or(0), Instant::now() + HELLO_WAIT, Vec::new());
        if count == 0 || self.ask(&["SUBSCRIBE", HELLO_CHANNEL]).is_none() {
            return found;
        }
        self.broken = Some("the connection has subscribed".into());
        while (found.len() as i64) < count && Instant::now() < end {
            match self.connection.receive() {
                Ok(message) => {
                    if let Some((hello, id)) = hello_in(&message).filter(|(it, _)| !found.contains(it)) {
                        found.push(hello);
                        self.node.sentinel_ids.push(id);
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(_) => break,
            }
        }
        if found.is_empty() {
            let error = "the channel has subscribers, but no sentinel has announced itself".into();
            self.node.denied.push(Denied { command: format!("SUBSCRIBE {HELLO_CHANNEL}"), error });
        }
        found
    }
}

/// Tries the logins until INFO is answered. `before` is its reply without a login. If that has to do, the error of the
/// login comes with it.
fn log_in(
    connection: &mut Connection,
    logins: &[Login],
    before: Value,
) -> Result<(Value, Option<String>), Failure> {
    let refusal = before.as_error().map(printable);
    // Protected mode and a limit on clients close the connection.
    if let Some(error) = refusal.clone().filter(|it| !it.starts_with("NOAUTH") && !it.starts_with("NOPERM")) {
        return Err(Failure::Refused(error));
    }
    let mut errors = Vec::new();
    for login in logins {
        match connection.log_in(login).and_then(|()| connection.ask_ok(&["INFO"])) {
            Ok(reply) => return Ok((reply, None)),
            Err(error) if error.kind() == io::ErrorKind::Other => errors.push(error.to_string()),
            Err(error) => return Err(failure(error)),
        }
    }
    refusal.map_or(Ok((before, errors.first().cloned())), |error| {
        Err(Failure::Refused(errors.into_iter().next().unwrap_or(error)))
    })
}

/// Invalid data come from a server that runs: rustls reports its errors as those.
fn failure(error: io::Error) -> Failure {
    match error.kind() {
        io::ErrorKind::InvalidData => Failure::Refused(error.to_string()),
        _ => Failure::Silent(error.to_string()),
    }
}

/// The sentinel's address with its name for the primary, and its ID.
fn hello_in(message: &Value) -> Option<((String, String), String)> {
    let text = printable(message.as_values()?.get(2)?.as_bytes()?);
    let [host, port, id, _, name, _, _, _] = text.split(',').collect::<Vec<_>>()[..] else { return None };
    Some(((join_address(host, port), name.to_owned()), id.to_owned()))
}
