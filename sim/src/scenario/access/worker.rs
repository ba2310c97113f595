//! A client that tries what its user may or may not do, and holds each outcome against the rules.

use std::io;
use std::rc::Rc;

use seawall_base::protocol::client::Value;

use super::administrator;
use super::rules::{AREAS, Grants, Versions};
use crate::client::Client;
use crate::cluster::pass;
use crate::events::Rule;
use crate::random::Random;
use crate::scenario::few_nodes::{connect, demand};
use crate::simulation::Simulation;

const ALLOWED: Rule =
    Rule::new("access-rules", "Each outcome fits rules that were in force while its request was under way.");

const CONNECTIONS: usize = 20;
/// The longest time between the two steps of a transaction, or of a wait.
const PAUSE_MAX_MS: u64 = 80;

/// Why a connection is no longer used.
enum End {
    Closed(io::Error),
    Broken(String),
}

pub(super) struct Worker {
    sim: Simulation,
    random: Random,
    user: Rc<Versions>,
    client: Client,
    /// Provides what the client waits for, and looks at what it has done.
    admin: Client,
    /// The key or channel of the present attempt, which no other uses.
    name: String,
    area: usize,
    last_request: String,
    is_subscribed: bool,
}

impl Worker {
    pub async fn run(sim: Simulation, number: usize, user: Rc<Versions>) -> Result<(), String> {
        let (random, client, admin) =
            (sim.random("worker", number as u64), connect(1).await?, administrator(1).await?);
        let mut worker = Worker {
            sim,
            random,
            user,
            client,
            admin,
            name: String::new(),
            area: 0,
            last_request: String::new(),
            is_subscribed: false,
        };
        for _ in 0..CONNECTIONS {
            worker.use_connection().await?;
            worker.client = connect(1).await?;
            worker.is_subscribed = false;
        }
        Ok(())
    }

    async fn use_connection(&mut self) -> Result<(), String> {
        let since = self.user.confirmed.get();
        let outcome = match self.work().await {
            Err(End::Closed(e)) if e.kind() == io::ErrorKind::TimedOut => {
                Err(End::Closed(self.probe(e).await))
            }
            outcome => outcome,
        };
        let must_leave = |grants: &Grants| !grants.exists || self.is_subscribed && !grants.hears[self.area];
        match outcome {
            Err(End::Closed(e))
                if e.kind() != io::ErrorKind::TimedOut && self.user.since(since).iter().any(must_leave) =>
            {
                self.sim.count("dismissed");
                Ok(())
            }
            Err(End::Closed(e)) => {
                let clients = demand(&mut self.admin, "CLIENT LIST").await?;
                let clients = String::from_utf8_lossy(clients.as_bytes().unwrap_or_default());
                Err(format!(
                    "a client of {} is not served after {}: {e}\n{clients}",
                    self.user.name, self.last_request
                ))
            }
            Err(End::Broken(why)) => Err(why),
            Ok(()) => Ok(()),
        }
    }

    /// A close with unread bytes sends one reset, which the network may lose. The client then learns of the
    /// close only when it sends again.
    async fn probe(&mut self, timeout: io::Error) -> io::Error {
        match self.client.send(&[vec![b"PING".to_vec()]]).await {
            Ok(()) => self.client.receive().await.err().unwrap_or(timeout),
            Err(e) => e,
        }
    }

    async fn work(&mut self) -> Result<(), End> {
        let password = self.random.below(2);
        let login = format!("{} {} {password}", self.random.pick(&["AUTH", "HELLO 3 AUTH"]), self.user.name);
        if !self.attempt(&login, |grants| grants.is_on && grants.password == password).await? {
            self.attempt("PING", |_| false).await?;
            // Otherwise all connections could be used up before the rules have changed.
            pass(self.random.below(2 * PAUSE_MAX_MS)).await;
            return Ok(());
        }
        while !self.is_subscribed {
            self.area = self.random.below(AREAS as u64) as usize;
            self.name = format!("{}:{:x}", self.area, self.random.bits());
            self.step().await?;
        }
        Ok(())
    }

    async fn step(&mut self) -> Result<(), End> {
        let (area, name) = (self.area, self.name.clone());
        let may_push = move |grants: &Grants| grants.has_lists && grants.writes[area];
        let has_written = match self.random.below(7) {
            0 => return self.attempt(&format!("GET {name}"), |grants| grants.reads[area]).await.map(drop),
            1 => {
                return self
                    .attempt(&format!("PUBLISH {name} x"), |grants| grants.hears[area])
                    .await
                    .map(drop);
            }
            2 => return self.wait_for_element().await,
            3 => return self.wait_for_message().await,
            4 => self.attempt(&format!("RPUSH {name} x"), may_push).await?,
            5 => self.attempt(&format!("EVAL return(redis.call('rpush','{name}','x')) 0"), may_push).await?,
            _ => self.transact(&format!("RPUSH {name} x"), may_push).await?,
        };
        self.check_key(has_written).await
    }

    async fn transact(&mut self, line: &str, may: impl Fn(&Grants) -> bool) -> Result<bool, End> {
        self.attempt("MULTI", |grants| grants.exists).await?;
        let is_queued = self.attempt(line, &may).await?;
        pass(self.random.below(PAUSE_MAX_MS)).await;
        self.attempt("EXEC", |grants| is_queued && may(grants)).await
    }

    async fn wait_for_element(&mut self) -> Result<(), End> {
        let (area, line) = (self.area, format!("BLPOP {} 0", self.name));
        let sent = self.send(&line).await?;
        let provided = self.provide("RPUSH").await?;
        let is_allowed = self.receive().await?;
        let may_pop = |grants: &Grants| grants.has_lists && grants.reads[area] && grants.writes[area];
        self.judge(&line, is_allowed, if is_allowed { provided } else { sent }, may_pop)?;
        self.check_key(!is_allowed).await
    }

    /// This ends the use of the connection.
    async fn wait_for_message(&mut self) -> Result<(), End> {
        let (area, line) = (self.area, format!("SUBSCRIBE {}", self.name));
        self.is_subscribed = true;
        if self.attempt(&line, |grants| grants.hears[area]).await? {
            let provided = self.provide("PUBLISH").await?;
            let is_allowed = self.receive().await?;
            self.judge(&format!("a message after {line}"), is_allowed, provided, |grants| {
                grants.hears[area]
            })?;
        }
        Ok(())
    }

    /// Returns the version of the rules from just before.
    async fn provide(&mut self, command: &str) -> Result<usize, End> {
        pass(self.random.below(PAUSE_MAX_MS)).await;
        let since = self.user.confirmed.get();
        demand(&mut self.admin, &format!("{command} {} x", self.name))
            .await
            .map(|_| since)
            .map_err(End::Broken)
    }

    async fn check_key(&mut self, exists: bool) -> Result<(), End> {
        match demand(&mut self.admin, &format!("EXISTS {}", self.name)).await.map_err(End::Broken)? {
            Value::Integer(count) if count == i64::from(exists) => Ok(()),
            _ => Err(End::Broken(
                ALLOWED
                    .broken(format!("the key {} contradicts the reply to the client", self.name))
                    .servers([1])
                    .key(&self.name)
                    .into(),
            )),
        }
    }

    /// Returns whether the request was allowed.
    async fn attempt(&mut self, line: &str, may: impl Fn(&Grants) -> bool) -> Result<bool, End> {
        let since = self.send(line).await?;
        let is_allowed = self.receive().await?;
        self.judge(line, is_allowed, since, may).map(|()| is_allowed)
    }

    /// Returns the version of the rules from just before.
    async fn send(&mut self, line: &str) -> Result<usize, End> {
        let since = self.user.confirmed.get();
        line.clone_into(&mut self.last_request);
        self.client
            .send(&[line.split(' ').map(Vec::from).collect()])
            .await
            .map(|()| since)
            .map_err(End::Closed)
    }

    /// Whether the next reply has no error.
    async fn receive(&mut self) -> Result<bool, End> {
        let reply = self.client.receive().await.map_err(End::Closed)?;
        Ok(reply.as_values().and_then(<[Value]>::first).unwrap_or(&reply).as_error().is_none())
    }

    fn judge(
        &self,
        what: &str,
        is_allowed: bool,
        since: usize,
        may: impl Fn(&Grants) -> bool,
    ) -> Result<(), End> {
        let (outcome, versions) = (if is_allowed { "allowed" } else { "denied" }, self.user.since(since));
        self.sim.count(outcome);
        match versions.iter().any(|grants| may(grants) == is_allowed) {
            true => Ok(()),
            false => {
                let user = &self.user.name;
                let finding = ALLOWED.broken(format!("{what} was {outcome}, and {user} had {versions:?}"));
                let step = format!("has {outcome} {what} for {user}, against the rules in force");
                Err(End::Broken(finding.servers([1]).key(&self.name).step(step).into()))
            }
        }
    }
}
