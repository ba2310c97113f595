//! A client of a steady load. It notes each long wait and each refusal, which are judged when the load is over.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use seawall_base::protocol::client::Value;
use seawall_engine::Engine;
use seawall_engine::background::Kind;
use seawall_runtime::Runtime;

use super::requests::Requests;
use crate::client::Client;
use crate::deployment::{Number, address, number_of};
use crate::progress::{self, Circumstances, Refusal, Wait};
use crate::run::Run;
use crate::runtime::SimRuntime;
use crate::session::words;
use crate::topology::Topology;
use crate::world::World;

/// No reason explains a longer wait, so the client gives up.
const TIMEOUT: Duration = Duration::from_secs(25);
/// So often it looks whether its server is still a primary, and so long it waits before it connects again.
const PERIOD: Duration = Duration::from_millis(100);
/// With its greatest share of 80 %, background work takes four times as long as the clients.
const BACKGROUND_FACTOR_MAX: u32 = 4;
const SLICES_MAX: Duration = Duration::from_millis(200);

/// What the clients of a burst have seen, and what has happened meanwhile.
#[derive(Default)]
pub(super) struct Log {
    pub circumstances: Circumstances,
    pub waits: Vec<Wait>,
    pub refusals: Vec<Refusal>,
    pub working_senders: usize,
}

/// A moment, and how long the processors that a request needs had worked by then.
#[derive(Clone, Copy)]
struct Mark {
    at: Duration,
    work: Duration,
    /// The part of that which was background work.
    background: Duration,
}

impl Mark {
    /// Background work counts only as far as its greatest share and its longest slices allow.
    fn work_since(self, earlier: Mark) -> Duration {
        let background = self.background.saturating_sub(earlier.background);
        let of_clients = self.work.saturating_sub(earlier.work).saturating_sub(background);
        of_clients + background.min(BACKGROUND_FACTOR_MAX * of_clients + SLICES_MAX)
    }
}

pub(super) struct Sender<T: ?Sized> {
    pub run: Run<T>,
    pub log: Rc<RefCell<Log>>,
    pub requests: Requests,
    pub node: Number,
    /// The mean time between two requests, whether or not replies come. Without one, it waits for each reply.
    pub interval: Option<Duration>,
    pub until: Duration,
}

/// A connection with the requests that have no reply yet.
struct Connection {
    client: Client,
    open: VecDeque<String>,
    /// When the first of those became the first.
    first_since: Mark,
}

impl<T: Topology + ?Sized + 'static> Sender<T> {
    pub fn start(mut self) {
        self.log.borrow_mut().working_senders += 1;
        SimRuntime::spawn(async move {
            while self.run.now() < self.until {
                if let Err(error) = self.connect_and_send().await {
                    self.note_refusal("a request", &format!("the connection fails: {error}"));
                    SimRuntime::sleep(PERIOD).await;
                    self.node = self.requests.random.pick(&self.run.topology.primaries());
                }
            }
            self.log.borrow_mut().working_senders -= 1;
        });
    }

    async fn connect_and_send(&mut self) -> io::Result<()> {
        let client = Client::connect(address(self.node), TIMEOUT / 25).await?.with_patience(TIMEOUT);
        let mut connection = Connection { client, open: VecDeque::new(), first_since: self.mark() };
        if self.requests.db > 0 {
            connection.client.send(&[words(&["SELECT", &self.requests.db.to_string()])]).await?;
            connection.open.push_back("SELECT".into());
        }
        self.keep_sending(&mut connection).await.inspect_err(|_| _ = self.note_wait(&mut connection))
    }

    /// Returns early if the client has been sent to another server.
    async fn keep_sending(&mut self, connection: &mut Connection) -> io::Result<()> {
        let (node, mut next_at) = (self.node, self.run.now());
        while self.node == node && (self.run.now() < self.until || !connection.open.is_empty()) {
            let is_due = self.interval.map_or(connection.open.is_empty(), |_| self.run.now() >= next_at);
            if is_due && self.run.now() < self.until {
                next_at +=
                    self.requests.random.duration(&(Duration::ZERO..2 * self.interval.unwrap_or_default()));
                self.send(connection).await?;
            } else {
                let pause = Some(next_at.saturating_sub(self.run.now())).filter(|it| !it.is_zero());
                self.receive(connection, pause.unwrap_or(PERIOD).min(PERIOD)).await?;
            }
        }
        Ok(())
    }

    async fn send(&mut self, connection: &mut Connection) -> io::Result<()> {
        let commands = self.requests.draw();
        if connection.open.is_empty() {
            connection.first_since = self.mark();
        }
        connection.open.extend(commands.iter().map(|command| String::from_utf8_lossy(&command[0]).into()));
        connection.client.send(&commands).await
    }

    async fn receive(&mut self, connection: &mut Connection, longest: Duration) -> io::Result<()> {
        let Ok(reply) = SimRuntime::timeout(longest, connection.client.receive()).await else {
            let is_silent =
                !connection.open.is_empty() && self.run.now() > connection.first_since.at + TIMEOUT;
            let is_replaced = !self.run.topology.primaries().contains(&self.node);
            return if is_silent || is_replaced { Err(io::ErrorKind::TimedOut.into()) } else { Ok(()) };
        };
        let reply = reply?;
        let command = self.note_wait(connection).unwrap_or_default();
        self.on_reply(&command, &reply)
    }

    fn on_reply(&mut self, command: &str, reply: &Value) -> io::Result<()> {
        let error = String::from_utf8_lossy(reply.as_error().unwrap_or_default());
        match error.split([' ', ':']).collect::<Vec<_>>()[..] {
            [""] => return Ok(()),
            // With some values of `cluster-preferred-endpoint-type` a redirection names no host, so the client guesses.
            ["MOVED", _, "" | "?", ..] => {
                self.node = self.requests.random.pick(&self.run.topology.primaries());
            }
            ["MOVED", _, host, ..] => self.node = number_of(host).ok_or(io::ErrorKind::InvalidData)?,
            _ => self.note_refusal(command, &error),
        }
        let is_replaced = !self.run.topology.primaries().contains(&self.node);
        if is_replaced { Err(io::ErrorKind::ConnectionAborted.into()) } else { Ok(()) }
    }

    /// Ends the wait of the first request, and returns its command.
    fn note_wait(&self, connection: &mut Connection) -> Option<String> {
        let (command, now) = (connection.open.pop_front()?, self.mark());
        let since = std::mem::replace(&mut connection.first_since, now);
        let (time, work) = (since.at..now.at, now.work_since(since));
        let wait = Wait { node: self.node, command: command.clone(), time, work, claimed: None };
        if !wait.is_usual() {
            let claimed = progress::claimed_reason(&self.run.deployment, self.node);
            self.log.borrow_mut().waits.push(Wait { claimed, ..wait });
        }
        Some(command)
    }

    fn note_refusal(&self, command: &str, error: &str) {
        self.log.borrow_mut().refusals.push(Refusal::of_request(self.node, command, error, self.run.now()));
    }

    /// A write to a group also needs the processors of the other members.
    fn mark(&self) -> Mark {
        let deployment = &self.run.deployment;
        let is_group = deployment.inspect(self.node, Engine::has_group_log) == Some(true);
        let nodes = if is_group { 0..deployment.len() } else { self.node..self.node + 1 };
        let work = World::current().on_env(|env| {
            nodes.clone().map(|node| env.node(deployment.id(node)).cpu.work_done(env.now)).sum()
        });
        let spent = |it: &Engine| {
            Kind::ALL.iter().map(|kind| it.background.scheduler.time_spent(*kind)).sum::<Duration>()
        };
        let background = nodes.filter_map(|node| deployment.inspect(node, spent)).sum();
        Mark { at: self.run.now(), work: Duration::from_nanos(work), background }
    }
}
