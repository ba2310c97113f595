//! A connection to a proxy. It waits for each reply without a timeout, and judges why it ends.

use std::cell::Cell;
use std::io::ErrorKind;
use std::time::Duration;

use seawall_base::protocol::client::{Value, encode};
use seawall_scenario::error_code;

use super::fleet::Proxy;
use super::load::{Kind, Load};
use crate::client::Client;
use crate::environment::Life;
use crate::events::Rule;
use crate::probe::times_met;
use crate::proxies;
use crate::session::{Words, words};

const STAYS_OPEN: Rule =
    Rule::new("stays-open", "A proxy closes a connection only for a reason that the promise names.")
        .of("P22");
const NO_ERROR: Rule = Rule::new("no-error", "No failover causes an error reply at a proxy.").of("P22");

/// This often a waiting client looks whether its proxy still runs, since a power loss closes no connection.
const PERIOD: Duration = Duration::from_millis(500);
/// A single server gives these too, for a long script, a failing disk or a lack of memory.
const REFUSALS: [&str; 3] = ["BUSY", "MISCONF", "OOM"];

/// The client gives its connection up. The outcome of its unanswered requests is unknown.
pub(super) struct Ended;

/// How often the events have happened that may end a connection.
#[derive(Clone, Copy)]
struct Counts {
    kills: u64,
    stops: u64,
    primaries: u64,
    registrations: u64,
}

impl Counts {
    fn now(load: &Load, proxy: &Proxy) -> Counts {
        let primaries = times_at_any(load, "group: primary serves");
        let [stops, registrations] =
            ["shutdown: begins", "proxy: registers again"].map(|it| times_met(proxy.machine, it));
        Counts { kills: proxies::kills(), stops, primaries, registrations }
    }
}

fn times_at_any(load: &Load, point: &'static str) -> u64 {
    load.run.deployment.ids().into_iter().map(|machine| times_met(machine, point)).sum()
}

pub(super) struct Connection<'a> {
    pub load: &'a Load,
    proxy: &'a Proxy,
    process: Life,
    client: Client,
    /// The number of the client's replies, on all its connections.
    answers: &'a Cell<u64>,
    unanswered: usize,
    /// It has had no reply.
    is_new: bool,
    /// When the present round was sent.
    sent_at: Duration,
    /// When the last answered request was sent. Before the first reply, it is that of any client of the proxy.
    answered_at: Duration,
    opened_at: Duration,
    at_opening: Counts,
    /// The numbers of primaries when the present round was sent, and when the one before it was.
    primaries_at_rounds: [u64; 2],
}

/// Requests and replies.
impl<'a> Connection<'a> {
    /// `None` if the proxy does not accept it.
    pub async fn open(load: &'a Load, proxy: &'a Proxy, answers: &'a Cell<u64>) -> Option<Connection<'a>> {
        let (process, at_opening, answered_at) =
            (proxy.process()?, Counts::now(load, proxy), proxy.answered_at.get());
        let client = Client::connect(proxy.address, PERIOD).await.ok()?;
        let primaries_at_rounds = [at_opening.primaries; 2];
        Some(Connection {
            load,
            proxy,
            process,
            client,
            answers,
            unanswered: 0,
            is_new: true,
            sent_at: answered_at,
            answered_at,
            opened_at: load.run.now(),
            at_opening,
            primaries_at_rounds,
        })
    }

    pub async fn call(&mut self, request: &[&str]) -> Result<Value, Ended> {
        self.send(&[words(request)]).await?;
        self.reply().await
    }

    pub async fn send(&mut self, requests: &[Words]) -> Result<(), Ended> {
        let bytes = self.begin_round(requests);
        self.send_bytes(&bytes).await
    }

    /// Returns the bytes that the caller has to send.
    pub fn begin_round(&mut self, requests: &[Words]) -> Vec<u8> {
        self.set_unanswered(self.unanswered + requests.len());
        self.sent_at = self.load.run.now();
        self.primaries_at_rounds =
            [Counts::now(self.load, self.proxy).primaries, self.primaries_at_rounds[0]];
        let mut bytes = Vec::new();
        requests.iter().for_each(|request| encode(&mut bytes, request));
        bytes
    }

    pub async fn send_bytes(&mut self, bytes: &[u8]) -> Result<(), Ended> {
        self.client.send_bytes(bytes).await.map_err(|error| self.on_closed(error.kind()))
    }

    /// The reply to the oldest request, which is no error.
    pub async fn reply(&mut self) -> Result<Value, Ended> {
        let reply = self.receive().await?;
        self.on_reply();
        Ok(reply)
    }

    /// The next reply or message, which is no error.
    pub async fn receive(&mut self) -> Result<Value, Ended> {
        loop {
            match self.client.receive().await {
                Ok(Value::Error(text)) => return Err(self.on_error(&text)),
                Ok(value) => return Ok(value),
                Err(error) if error.kind() != ErrorKind::TimedOut => return Err(self.on_closed(error.kind())),
                Err(_) => self.lost_proxy().map_or(Ok(()), |reason| Err(self.excuse(reason)))?,
            }
        }
    }

    /// What [`Connection::receive`] has returned was a reply.
    pub fn on_reply(&mut self) {
        self.set_unanswered(self.unanswered - 1);
        (self.answered_at, self.is_new) = (self.sent_at, false);
        self.proxy.answered_at.set(self.answered_at.max(self.proxy.answered_at.get()));
        self.answers.set(self.answers.get() + 1);
    }

    fn set_unanswered(&mut self, count: usize) {
        let total = &self.load.unanswered;
        total.set(total.get() + count - std::mem::replace(&mut self.unanswered, count));
    }
}

/// The exceptions of the promise.
impl Connection<'_> {
    fn on_error(&self, text: &[u8]) -> Ended {
        let code = error_code(text);
        if REFUSALS.contains(&code.as_str()) || code == "CLUSTERDOWN" && self.may_be_turned_away() {
            return self.excuse(&format!("the error {code}"));
        }
        let text = format!("a client of {} gets the error {}", self.proxy.address, text.escape_ascii());
        self.load.accuse(NO_ERROR.broken(text).since(self.answered_at))
    }

    fn on_closed(&self, error: ErrorKind) -> Ended {
        let Some(reason) = self.lost_proxy().or_else(|| self.reason_to_close()) else {
            let (address, count) = (self.proxy.address, self.unanswered);
            let text = format!("{address} closes a connection with {count} unanswered requests: {error}");
            return self.load.accuse(STAYS_OPEN.broken(text).since(self.answered_at));
        };
        self.excuse(reason)
    }

    fn lost_proxy(&self) -> Option<&'static str> {
        let has_left = self.proxy.member.is_some_and(|node| !self.load.run.deployment.is_member(node));
        let has_ended = self.proxy.process() != Some(self.process);
        has_ended.then_some("the end of its proxy").or(has_left.then_some("a member that has left"))
    }

    fn reason_to_close(&self) -> Option<&'static str> {
        let (now, before) = (Counts::now(self.load, self.proxy), self.at_opening);
        let reasons = [
            ("an orderly stop", self.is_stopping()),
            ("CLIENT KILL", now.kills > before.kills),
            ("GROUP FORCE", proxies::is_forced()),
            ("proxy-timeout", self.has_timed_out()),
            (
                "a shard that has forgotten its proxy",
                now.registrations > before.registrations && self.may_be_forgotten(),
            ),
            ("three primaries", now.primaries >= self.primaries_at_rounds[1] + 2),
        ];
        reasons.into_iter().find_map(|(reason, holds)| holds.then_some(reason))
    }

    /// A proxy counts an outage from its last renewal, and renews four times within its timeout.
    fn may_be_turned_away(&self) -> bool {
        let is_down = self.load.run.now() - self.answered_at >= self.load.plan.timeout / 100 * 73;
        self.is_new && (is_down || self.is_stopping())
    }

    fn is_stopping(&self) -> bool {
        Counts::now(self.load, self.proxy).stops > self.at_opening.stops
            || proxies::is_stopping(self.proxy.machine)
    }

    /// Other shards may answer a connection while one has not heard its proxy for twice the timeout. A request that then
    /// takes the old link to that shard is in doubt.
    fn may_be_forgotten(&self) -> bool {
        let has_outlasted = self.load.run.now() - self.opened_at >= self.load.plan.timeout / 100 * 196;
        self.load.kind == Kind::Cluster && self.unanswered > 0 && has_outlasted
    }

    /// A clock may run fast by one percent.
    fn has_timed_out(&self) -> bool {
        self.load.run.now() - self.answered_at >= self.load.plan.timeout / 100 * 98
    }

    fn excuse(&self, reason: &str) -> Ended {
        self.load.run.sim.count(&format!("connection ended by {reason}"));
        Ended
    }
}

impl Drop for Connection<'_> {
    fn drop(&mut self) {
        self.set_unanswered(0);
    }
}
