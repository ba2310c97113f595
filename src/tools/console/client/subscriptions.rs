//! Subscriptions to channels. A thread for each connection collects the messages, and a page fetches them.
//!
//! No request of a browser waits for a message, so a subscription takes none of the console's threads for requests, and
//! a proxy needs no setting for it.

use std::collections::{BTreeMap, VecDeque};
use std::net::Shutdown;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;
use serde::Deserialize;

use super::link::{Link, words};
use super::problem::{Kind, Problem};
use super::view::{Route, Target, View};
use super::{Client, Purpose, VIEW_AGE_MAX, lock, unreached};
use crate::connection::{self, Connection};
use crate::replies::Fields;

/// For one user's client. One more ends the subscription that was fetched longest ago.
const SUBSCRIPTIONS_MAX: usize = 8;
/// For the whole console.
const CONNECTIONS_MAX: usize = 256;
/// A hidden tab fetches nothing, and a closed one does not say so.
const UNFETCHED_MAX: Duration = Duration::from_secs(10 * 60);
/// What waits for a page. The oldest messages go first.
const MESSAGES_MAX: usize = 1000;
const WAITING_BYTES_MAX: usize = 4 << 20;
/// Of a channel's name and of a message, this much is kept.
const KEPT_BYTES_MAX: usize = 64 * 1024;

static CONNECTIONS: AtomicUsize = AtomicUsize::new(0);

#[derive(Clone, Copy, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    Channel,
    Pattern,
    Shard,
}

pub struct Message {
    pub unix_ms: i64,
    pub channel: Vec<u8>,
    pub start: Vec<u8>,
    /// Of the whole message.
    pub length: usize,
}

/// What has happened since a page has last fetched it.
#[derive(Default)]
pub struct Inbox {
    pub messages: VecDeque<Message>,
    /// The number of older messages for which there was no room.
    pub dropped: u64,
    /// Why an unknown number of messages may be missing.
    pub gap: Option<String>,
    bytes: usize,
}

#[derive(Default)]
pub struct Subscriptions(Mutex<BTreeMap<String, Entry>>);

struct Entry {
    subscription: Arc<Mutex<Subscription>>,
    fetched_at: Instant,
}

struct Subscription {
    mode: Mode,
    name: Vec<u8>,
    inbox: Arc<Mutex<Inbox>>,
    /// By the IDs of their nodes.
    listeners: BTreeMap<String, Listener>,
}

/// Dropping it closes the connection, which ends its thread.
struct Listener {
    socket: socket2::Socket,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Subscriptions {
    pub fn add(&self, client: &Client, id: &str, mode: Mode, name: &[u8]) -> Result<(), Problem> {
        let mut subscription =
            Subscription { mode, name: name.into(), inbox: Arc::default(), listeners: BTreeMap::new() };
        subscription.connect(client, &client.view(Duration::ZERO))?;
        let mut all = lock(&self.0);
        let oldest = all.iter().min_by_key(|it| it.1.fetched_at).map(|it| it.0.clone());
        if let Some(oldest) = oldest.filter(|_| all.len() >= SUBSCRIPTIONS_MAX) {
            all.remove(&oldest);
        }
        all.insert(
            id.into(),
            Entry { subscription: Arc::new(Mutex::new(subscription)), fetched_at: Instant::now() },
        );
        Ok(())
    }

    pub fn remove(&self, id: &str) {
        lock(&self.0).remove(id);
    }

    /// Also subscribes again where a connection has ended, or a failover has happened. If that has to wait for a node,
    /// the reason comes with the messages. Any other problem ends the subscription.
    pub fn fetch(&self, client: &Client, id: &str) -> Result<(Inbox, Option<String>), Problem> {
        let subscription = self.find(id)?;
        let mut subscription = lock(&subscription);
        let waits_for = match subscription.check(client) {
            Err(problem) if problem.kind != Kind::Unavailable => {
                self.remove(id);
                return Err(problem);
            }
            checked => checked.err().map(|it| it.text),
        };
        let inbox = std::mem::take(&mut *lock(&subscription.inbox));
        Ok((inbox, waits_for))
    }

    pub fn expire(&self, now: Instant) {
        lock(&self.0).retain(|_, it| now.duration_since(it.fetched_at) < UNFETCHED_MAX);
    }

    fn find(&self, id: &str) -> Result<Arc<Mutex<Subscription>>, Problem> {
        let why =
            "The subscription has ended, since this tab was hidden for long, or other tabs have subscribed.";
        let mut all = lock(&self.0);
        let entry = all.get_mut(id).ok_or_else(|| Kind::Refused.because(why))?;
        entry.fetched_at = Instant::now();
        Ok(entry.subscription.clone())
    }
}

impl Subscription {
    /// A subscribed connection outlasts its password, so one of the pool must show that the login still works.
    fn check(&mut self, client: &Client) -> Result<(), Problem> {
        let connected = self.connect(client, &client.view(VIEW_AGE_MAX));
        let id = self.listeners.keys().next().map_or(Route::AnyPrimary, |it| Route::Node(it));
        match client.at(id, 0, Purpose::Read, |_| Ok(())) {
            Err(problem) if problem.kind == Kind::Login => Err(problem),
            _ => connected,
        }
    }

    fn connect(&mut self, client: &Client, view: &View) -> Result<(), Problem> {
        let targets = self.targets(view);
        self.drop_stale(&Vec::from_iter(targets.iter().flatten().map(Target::id)));
        let connect = |target: Result<Target, Problem>| {
            let target = target?;
            if !self.listeners.contains_key(&target.id()) {
                self.listeners.insert(target.id(), self.listen_by_redirect(client, view, target)?);
            }
            Ok(())
        };
        // A node that fails does not keep the others from being tried, nor hide that they refuse the login.
        let problems = targets.into_iter().map(connect).filter_map(Result::err);
        problems.min_by_key(|it: &Problem| it.kind == Kind::Unavailable).map_or(Ok(()), Err)
    }

    /// A cluster passes messages on to all its nodes, but not keyspace notifications and those of shard channels.
    fn targets<'a>(&self, view: &'a View) -> Vec<Result<Target<'a>, Problem>> {
        let is_current = |it: &Target| self.listeners.contains_key(&it.id());
        match self.mode {
            Mode::Shard => vec![view.target(Route::Key(&self.name), false)],
            _ if self.name.starts_with(b"__key") || self.name.starts_with(b"__subkey") => view.owners(),
            _ => {
                let current = view.owners().into_iter().flatten().find(is_current);
                vec![current.map_or_else(|| view.target(Route::AnyPrimary, false), Ok)]
            }
        }
    }

    fn drop_stale(&mut self, wanted: &[String]) {
        let before = self.listeners.len();
        self.listeners.retain(|id, it| wanted.contains(id) && !it.has_ended());
        if self.listeners.len() < before {
            lock(&self.inbox).gap.get_or_insert("The node has changed.".into());
        }
    }

    /// A user without INFO finds the node of a shard channel only by its redirect.
    fn listen_by_redirect(&self, client: &Client, view: &View, target: Target) -> Result<Listener, Problem> {
        let listener = match self.listen(client, target) {
            Err(Problem { kind: Kind::Redirected, text }) => {
                let address = super::redirect_address(&text, target.address());
                view.at(&address).map_or(Err(Kind::Redirected.because(text)), |it| self.listen(client, it))
            }
            listener => listener,
        };
        listener
            .map_err(|it| if it.kind == Kind::Redirected { Kind::Unavailable.because(it.text) } else { it })
    }

    fn listen(&self, client: &Client, target: Target) -> Result<Listener, Problem> {
        let (mut listener, mut link) = Listener::connect(client, target)?;
        let command: &[u8] = match self.mode {
            Mode::Channel => b"SUBSCRIBE",
            Mode::Pattern => b"PSUBSCRIBE",
            Mode::Shard => b"SSUBSCRIBE",
        };
        link.ask_ok(&[command, &self.name])?;
        listener.start(link, self.inbox.clone()).map_err(|e| unreached(target.address(), e))?;
        Ok(listener)
    }
}

impl Listener {
    /// It makes its own connection, since only a second handle on the socket can end a read that waits.
    fn connect(client: &Client, target: Target) -> Result<(Listener, Link), Problem> {
        let (login, failed) = (&client.settings.search.login, |e| unreached(target.address(), e));
        let route = if let Target::Node(node) = target {
            node.routes.first().or(node.balancer.as_ref())
        } else {
            None
        };
        let address = route.map_or(target.address(), String::as_str);
        let socket = connection::connect(address, login, client.timeout(Purpose::Read)).map_err(failed)?;
        let listener = Listener::counted(socket.try_clone().map_err(failed)?)?;
        let mut connection = Connection::begin(socket, address, login).map_err(failed)?;
        if !matches!(target, Target::Node(node) if node.is_open && login.user.is_none()) {
            connection.log_in(login).map_err(failed)?;
        }
        let mut link = Link::new(connection, target.address(), 0)?;
        check_identity(&mut link, target).map(|()| (listener, link))
    }

    fn counted(socket: socket2::Socket) -> Result<Listener, Problem> {
        let listener = Listener { socket, thread: None };
        match CONNECTIONS.fetch_add(1, Ordering::Relaxed) < CONNECTIONS_MAX {
            true => Ok(listener),
            false => Err(Kind::Refused.because(format!(
                "The console has {CONNECTIONS_MAX} subscribed connections, which is its limit."
            ))),
        }
    }

    /// Keepalive ends a connection whose peer has vanished. It fails for a Unix socket, which needs none.
    fn start(&mut self, link: Link, inbox: Arc<Mutex<Inbox>>) -> std::io::Result<()> {
        let _ =
            self.socket.set_tcp_keepalive(&socket2::TcpKeepalive::new().with_time(Duration::from_secs(30)));
        self.socket.set_read_timeout(None)?;
        self.thread = Some(std::thread::Builder::new().spawn(move || collect(link, &inbox))?);
        Ok(())
    }

    fn has_ended(&self) -> bool {
        self.thread.as_ref().is_none_or(|it| it.is_finished())
    }
}

impl Drop for Listener {
    fn drop(&mut self) {
        CONNECTIONS.fetch_sub(1, Ordering::Relaxed);
        let _ = self.socket.shutdown(Shutdown::Both);
    }
}

/// Fails if INFO shows that the address has led to another process than that of the view.
fn check_identity(link: &mut Link, target: Target) -> Result<(), Problem> {
    let Target::Node(node) = target else { return Ok(()) };
    let info = Fields::of_lines(&link.ask(&words(&[b"INFO", b"server"]))?);
    match info.get("run_id").is_some_and(|it| Some(it) != node.run_id()) {
        true => Err(unreached(&node.address, "another server has answered there")),
        false => Ok(()),
    }
}

/// A server that no longer has the slot of a shard channel says so by SUNSUBSCRIBE.
fn collect(mut link: Link, inbox: &Mutex<Inbox>) {
    let why = loop {
        match link.next_message().map(|it| Message::of(&it)) {
            Ok(Some(message)) => lock(inbox).add(message),
            Ok(None) => break format!("{} has ended the subscription.", link.address),
            Err(problem) => break problem.text,
        }
    };
    lock(inbox).gap.get_or_insert(why);
}

impl Message {
    fn of(push: &Value) -> Option<Message> {
        let [.., Value::Bulk(channel), Value::Bulk(whole)] = push.as_values()? else { return None };
        let [channel, start] = [channel, whole].map(|it| it[..it.len().min(KEPT_BYTES_MAX)].to_vec());
        Some(Message { unix_ms: chrono::Utc::now().timestamp_millis(), channel, start, length: whole.len() })
    }

    fn bytes(&self) -> usize {
        self.channel.len() + self.start.len()
    }
}

impl Inbox {
    fn add(&mut self, message: Message) {
        self.bytes += message.bytes();
        self.messages.push_back(message);
        while self.messages.len() > MESSAGES_MAX || self.bytes > WAITING_BYTES_MAX {
            self.bytes -= self.messages.pop_front().map_or(0, |it| it.bytes());
            self.dropped += 1;
        }
    }
}
