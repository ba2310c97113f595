//! The built-in client. It writes to one shard all the time, and notes which writes were acknowledged.
//!
//! Write number N is `SETBIT key N 1`. So one GET reads all writes back, and an hour of them takes 45 KB.
//!
//! Through a sidecar it has one connection and no timeout. A write that finds its bit set has run twice.
//!
//! In a region a write adds its bit to a field of a hash, since increments merge whatever format the region has.

use std::io;
use std::ops::RangeInclusive;
use std::thread;
use std::time::{Duration, Instant};

use seawall_base::hash_slot::hash_slot;
use seawall_base::protocol::client::Value;

use super::addresses::Port;
use super::config::Settings;
use super::links::{Links, reason};
use super::plan::{NodeId, Plan, Topology};
use super::settling::Unsettled;
use super::view::{Shared, State, View};
use crate::replies::Fields;

const INTERVAL: Duration = Duration::from_millis(10);
/// A write that waits for longer counts as failing, as it would in an application with this timeout.
const SLOW: Duration = Duration::from_secs(1);
/// Through a sidecar, a write that waits for longer is reported as a pause.
const PAUSE: Duration = Duration::from_millis(250);
const FIELD_BITS: usize = u32::BITS as usize;
/// Errors that end without a command.
const PASSING: [&str; 7] = ["CLUSTERDOWN", "READONLY", "LOADING", "MOVED", "ASK", "UNBLOCKED", "TRYAGAIN"];

/// A time in which no write succeeded.
#[derive(Clone)]
pub struct Outage {
    pub duration: Duration,
    /// The first error. `None` if writes have only waited at the sidecar.
    pub error: Option<String>,
}

struct Failure {
    since: Instant,
    first_error: Option<String>,
    last_error: Option<String>,
}

#[derive(Default)]
struct Ledger {
    /// In the order of SETBIT.
    acknowledged: Vec<u8>,
    /// When the last acknowledged write was sent, and to which node or sidecar.
    last: Option<(Instant, NodeId)>,
    failure: Option<Failure>,
    /// The sum of those that have ended since the last report.
    outage: Option<Outage>,
}

impl Ledger {
    fn on_success(&mut self, number: usize, node: NodeId, sent_at: Instant) {
        self.acknowledged.resize(number / 8 + 1, 0);
        self.acknowledged[number / 8] |= 0x80 >> (number % 8);
        self.last = Some((sent_at, node));
        if let Some(Failure { since, first_error: error, .. }) = self.failure.take() {
            let outage = self.outage.get_or_insert(Outage { duration: Duration::ZERO, error: None });
            outage.duration += since.elapsed();
            outage.error = outage.error.take().or(error);
        }
    }

    fn on_pause(&mut self, since: Instant) -> &mut Failure {
        self.failure.get_or_insert(Failure { since, first_error: None, last_error: None })
    }

    fn on_failure(&mut self, error: &str, since: Instant) {
        let failure = self.on_pause(since);
        failure.first_error.get_or_insert_with(|| error.into());
        failure.last_error = Some(error.into());
    }
}

#[derive(Clone)]
pub struct Writer {
    key: String,
    slot: u16,
    /// The active-active region in which it stays.
    pub region: Option<NodeId>,
    ledger: Shared<Ledger>,
}

impl Writer {
    /// Starts a thread for each shard, or for each region.
    pub fn start_all(plan: &Plan, settings: &Settings, view: &Shared<View>) -> io::Result<Vec<Writer>> {
        let (addresses, has_sidecar) = (settings.addresses, settings.has_sidecar());
        let all: Vec<Writer> = match plan.topology {
            Topology::Regions => {
                plan.servers().map(|id| Writer::new(format!("playground:writes:{id}"), Some(id))).collect()
            }
            _ => plan.slots().map(|slots| Writer::new(key_in(&slots), None)).collect(),
        };
        for (writer, view) in all.iter().map(|it| (it.clone(), view.clone())) {
            thread::Builder::new()
                .spawn(move || writer.write_for_ever(Links::new(addresses), &view, has_sidecar))?;
        }
        Ok(all)
    }

    fn new(key: String, region: Option<NodeId>) -> Writer {
        Writer { slot: hash_slot(key.as_bytes()), key, region, ledger: Shared::new(Ledger::default()) }
    }

    pub fn primary(&self, view: &View) -> Option<NodeId> {
        self.region.or_else(|| view.primary_of(self.slot))
    }

    fn request(&self, number: usize) -> [String; 4] {
        let (command, place, value) = match self.region {
            Some(_) => ("HINCRBY", number / FIELD_BITS, 1u32 << (FIELD_BITS - 1 - number % FIELD_BITS)),
            None => ("SETBIT", number, 1),
        };
        [command.into(), self.key.clone(), place.to_string(), value.to_string()]
    }

    /// A bit for each write that this node has, as in [`Writer::acknowledged`].
    pub fn read_back(&self, node: NodeId, links: &mut Links) -> io::Result<Vec<u8>> {
        if self.region.is_none() {
            return Ok(links.ask(node, &["GET", &self.key])?.as_bytes().unwrap_or_default().to_vec());
        }
        let fields = Fields::of_pairs(&links.ask(node, &["HGETALL", &self.key])?);
        let count = self.ledger.lock().acknowledged.len().div_ceil(FIELD_BITS / 8);
        Ok((0..count)
            .flat_map(|at| fields.number::<u32>(&at.to_string()).unwrap_or(0).to_be_bytes())
            .collect())
    }

    fn write_for_ever(&self, mut links: Links, view: &Shared<View>, has_sidecar: bool) {
        for number in 0..=usize::MAX {
            let sent_at = Instant::now();
            let written = match has_sidecar {
                true => self.write_through_sidecar(number, &mut links, sent_at),
                false => self.write(number, &mut links, view, sent_at),
            };
            match written {
                Ok(node) => self.ledger.lock().on_success(number, node, sent_at),
                Err(error) => self.ledger.lock().on_failure(&error, sent_at),
            }
            thread::sleep(INTERVAL.saturating_sub(sent_at.elapsed()));
        }
    }

    /// A connection that was closed between two writes counts as a failure too, since a plain client would get an error.
    fn write_through_sidecar(
        &self,
        number: usize,
        links: &mut Links,
        sent_at: Instant,
    ) -> Result<NodeId, String> {
        let to = (NodeId::SIDECAR, Port::Client);
        if links.is_closed(to) {
            self.ledger.lock().on_failure("the sidecar has closed the connection", sent_at);
        }
        let keeps_waiting = &mut |waited: Duration| {
            if waited > PAUSE {
                self.ledger.lock().on_pause(sent_at);
            }
            true
        };
        match links.ask_at(to, &self.request(number), keeps_waiting).map_err(|e| reason(&e))? {
            Value::Integer(1) => Err("a write has run twice".into()),
            reply => acknowledgement(reply).map(|()| NodeId::SIDECAR),
        }
    }

    /// Waits for the reply until another node is the primary. Returns the node that has acknowledged the write.
    fn write(
        &self,
        number: usize,
        links: &mut Links,
        view: &Shared<View>,
        sent_at: Instant,
    ) -> Result<NodeId, String> {
        let primary = self.target(&view.lock())?;
        let words = self.request(number);
        let patience = &mut |waited| {
            if waited > SLOW {
                self.ledger.lock().on_failure("no reply", sent_at);
            }
            self.target(&view.lock()) == Ok(primary)
        };
        let reply = links.ask_at((primary, Port::Client), &words, patience).map_err(|e| reason(&e))?;
        let follows_redirects = view.lock().client_side.is_none();
        match follows_redirects.then(|| links.follow(&reply, &words, patience)).flatten() {
            Some((redirect, reply)) => acknowledgement(reply.map_err(|e| reason(&e))?).map(|()| redirect.to),
            None => acknowledgement(reply).map(|()| primary),
        }
    }

    /// A client that is cut off cannot change to a primary on another side, so it stays with the old one.
    fn target(&self, view: &View) -> Result<NodeId, &'static str> {
        let primary = self.primary(view).ok_or("no primary")?;
        let last = self.ledger.lock().last.map(|(_, node)| node);
        [primary].into_iter().chain(last).find(|it| view.client_reaches(*it)).ok_or("no primary in reach")
    }

    /// Whether the primary has acknowledged a write that was sent after `since`. One that the client cannot
    /// reach is not waited for.
    pub fn check(&self, view: &View, since: Instant) -> Result<(), Unsettled> {
        let ledger = self.ledger.lock();
        let is_recent = |(at, node): (Instant, NodeId)| {
            at >= since && (node == NodeId::SIDECAR || Some(node) == self.primary(view))
        };
        match &ledger.failure {
            _ if self.region.is_some_and(|id| view.state(id) != State::Running) => Ok(()),
            _ if self.primary(view).is_some_and(|primary| !view.client_reaches(primary)) => Ok(()),
            None if ledger.last.is_some_and(is_recent) => Ok(()),
            Some(Failure { last_error: Some(last_error), .. }) if is_lasting(last_error) => {
                Err(Unsettled::Stuck(format!("The primary refuses writes: {last_error}")))
            }
            _ => Err(Unsettled::Pending("a write to succeed".into())),
        }
    }

    /// The outage that lasts, with its latest error.
    pub fn present_outage(&self) -> Option<Outage> {
        let ledger = self.ledger.lock();
        ledger
            .failure
            .as_ref()
            .map(|it| Outage { duration: it.since.elapsed(), error: it.last_error.clone() })
    }

    pub fn take_past_outage(&self) -> Option<Outage> {
        self.ledger.lock().outage.take()
    }

    /// A bit for each write, in the order of SETBIT.
    pub fn acknowledged(&self) -> Vec<u8> {
        self.ledger.lock().acknowledged.clone()
    }
}

fn key_in(slots: &RangeInclusive<u16>) -> String {
    let mut keys = (1..).map(|number: u32| format!("playground:writes:{number}"));
    keys.find(|key| slots.contains(&hash_slot(key.as_bytes()))).unwrap_or_default()
}

fn acknowledgement(reply: Value) -> Result<(), String> {
    match reply {
        Value::Integer(_) => Ok(()),
        Value::Error(text) => Err(String::from_utf8_lossy(&text).into_owned()),
        other => Err(format!("the reply {other:?}")),
    }
}

/// Error replies begin with a code in capitals, unlike errors of the connection.
fn is_lasting(error: &str) -> bool {
    let code = error.split(' ').next().unwrap_or_default();
    code.bytes().all(|byte| byte.is_ascii_uppercase()) && !PASSING.contains(&code)
}
