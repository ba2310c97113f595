//! Proven connections to any number of servers, and which of their errors may pass.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use seawall_base::protocol::client::{Value, encode};

use super::nodes::Nodes;
use crate::connection::{Connection, Login};
pub use crate::deployment::failover::Obstacle::{self, Final, Transient};
use crate::deployment::tracker::Tracker;
use crate::deployment::{self, Failure, SEARCH_TIMEOUT, Search, Session};
use crate::replies::{Fields, printable};
use crate::storage::terminal::note;

pub type Result<T> = std::result::Result<T, Obstacle>;

const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(500);
/// A shorter wait is usual, and is not mentioned.
const QUIET_WAIT: Duration = Duration::from_secs(2);
/// Errors that neither time nor a failover mends.
const LASTING: [&str; 6] = ["NOPERM", "NOAUTH", "WRONGPASS", "OOM", "ERR unknown", "ERR Unknown subcommand"];

pub struct Servers {
    search: Search,
    nodes: Mutex<Nodes>,
    wait: Duration,
    idle: Mutex<BTreeMap<String, Connection>>,
}

impl Servers {
    pub fn new(login: Login, wait: Duration) -> Servers {
        let search = Search { login, ..Search::default() };
        Servers { search, nodes: Mutex::default(), wait, idle: Mutex::default() }
    }

    pub fn login(&self) -> &Login {
        &self.search.login
    }

    /// Trusts the server that the operator has named, and the nodes that are proven to belong to its deployment.
    pub fn admit(&self, name: &str) -> Result<()> {
        if self.open_found(name, SEARCH_TIMEOUT).is_err() {
            Session::open(name, false, &self.search, SEARCH_TIMEOUT).map_err(|it| self.obstacle(name, it))?;
            self.nodes().track(Tracker::new(name, &self.search, SEARCH_TIMEOUT).map_err(Transient)?);
        }
        Ok(())
    }

    /// [`Servers::admit`] for a name that must stand for one group, or one node of the bus.
    pub fn admit_shard(&self, name: &str) -> Result<()> {
        self.admit(name)?;
        let why = format!("{name} leads to several shards or nodes. Name one by its own address.");
        if self.nodes().is_ambiguous(name) { Err(Final(why)) } else { Ok(()) }
    }

    /// A connection of its own. `timeout` limits each wait for the server.
    pub fn open(&self, address: &str, timeout: Duration) -> Result<Session> {
        self.open_found(address, timeout).or_else(|_| {
            self.nodes().search_for(address);
            self.open_found(address, timeout)
        })
    }

    fn open_found(&self, address: &str, timeout: Duration) -> Result<Session> {
        let node = self.nodes().by_address.get(address).cloned();
        let node =
            node.ok_or_else(|| Transient(format!("{address}: no node of the cluster is found there.")))?;
        node.doubt.as_ref().map_or(Ok(()), |why| Err(Transient(format!("{address}: {why}."))))?;
        node.open(&self.search, timeout).map_err(|it| self.obstacle(address, it))
    }

    fn obstacle(&self, address: &str, failure: Failure) -> Obstacle {
        let why = format!("{address}: {}", deployment::with_hint(&failure, &self.search));
        let lasts =
            matches!(failure, Failure::Refused(it) if !it.starts_with("BUSY") && !it.contains("max number"));
        if lasts { Final(why) } else { Transient(why) }
    }

    pub fn nodes(&self) -> MutexGuard<'_, Nodes> {
        self.nodes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn idle(&self) -> MutexGuard<'_, BTreeMap<String, Connection>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends `count` encoded requests. The replies may be errors.
    pub fn exchange(&self, address: &str, requests: &[u8], count: usize) -> Result<Vec<Value>> {
        let idle = self.idle().remove(address);
        let mut connection =
            idle.map_or_else(|| self.open(address, SEARCH_TIMEOUT).map(|it| it.connection), Ok)?;
        let replies =
            connection.send(requests).and_then(|()| (0..count).map(|_| connection.receive()).collect());
        let replies = replies.map_err(|e| Transient(format!("{address}: {e}.")))?;
        self.idle().insert(address.into(), connection);
        Ok(replies)
    }

    /// The reply may be an error.
    pub fn reply<A: AsRef<[u8]>>(&self, address: &str, words: &[A]) -> Result<Value> {
        let mut request = Vec::new();
        encode(&mut request, words);
        Ok(self.exchange(address, &request, 1)?.pop().unwrap_or(Value::Null))
    }

    pub fn ask<A: AsRef<[u8]>>(&self, address: &str, words: &[A]) -> Result<Value> {
        checked(address, words, self.reply(address, words)?)
    }

    pub fn tell<A: AsRef<[u8]>>(&self, address: &str, words: &[A]) -> Result<()> {
        self.ask(address, words).map(drop)
    }

    /// `None` if the server does not have the command.
    pub fn ask_if_known(&self, address: &str, words: &[&str]) -> Result<Option<Value>> {
        match self.reply(address, words)? {
            Value::Error(text) if text.to_ascii_lowercase().starts_with(b"err unknown") => Ok(None),
            reply => checked(address, words, reply).map(Some),
        }
    }

    /// A reply of lines, as that of INFO.
    pub fn fields(&self, address: &str, words: &[&str]) -> Result<Fields> {
        self.ask(address, words).map(|reply| Fields::of_lines(&reply))
    }

    pub fn waiting(&self) -> Waiting {
        Waiting {
            limit: self.wait,
            spent: Duration::ZERO,
            since: Instant::now(),
            pause: PAUSE_MIN,
            told: Vec::new(),
        }
    }

    /// Repeats an attempt while its obstacle may pass, for the time of `--wait`.
    pub fn retry<T>(&self, mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
        let mut waiting = self.waiting();
        loop {
            match attempt() {
                Err(obstacle) => waiting.on_obstacle(obstacle)?,
                done => return done,
            }
        }
    }
}

/// Most refusals come from a failover, or from news that has not spread yet. They have no code of their own.
pub fn checked<A: AsRef<[u8]>>(address: &str, words: &[A], reply: Value) -> Result<Value> {
    let Some(error) = reply.as_error().map(printable) else { return Ok(reply) };
    let command = Vec::from_iter(words.iter().take(2).map(|it| printable(it.as_ref()))).join(" ");
    let why = format!("{address} refuses {command}: {}.", error.trim_end_matches('.'));
    Err(if LASTING.iter().any(|it| error.starts_with(it)) { Final(why) } else { Transient(why) })
}

/// Paces the attempts at one step, and adds up the time without progress.
pub struct Waiting {
    limit: Duration,
    spent: Duration,
    since: Instant,
    pause: Duration,
    told: Vec<String>,
}

impl Waiting {
    pub fn on_progress(&mut self) {
        self.sleep();
        self.since = Instant::now();
    }

    /// Fails if waiting does not help, or has lasted too long.
    pub fn on_obstacle(&mut self, obstacle: Obstacle) -> Result<()> {
        self.spent += std::mem::replace(&mut self.since, Instant::now()).elapsed();
        let Transient(why) = obstacle else { return Err(obstacle) };
        if self.spent >= self.limit {
            return Err(Transient(format!(
                "{why}\nGiving up after {} s. --wait sets that time.",
                self.limit.as_secs()
            )));
        } else if self.spent >= QUIET_WAIT && !self.told.contains(&why) {
            note(&format!("Waiting: {why}"));
            self.told.push(why);
        }
        self.sleep();
        Ok(())
    }

    fn sleep(&mut self) {
        std::thread::sleep(self.pause);
        self.pause = (self.pause * 3 / 2).min(PAUSE_MAX);
    }
}
