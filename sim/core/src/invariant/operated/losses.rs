//! Invariant: nothing is lost that a reachable server had.
//!
//! When a server begins to serve as a primary, it is compared with all reachable ones. What one of them has and the
//! new primary lacks is *at stake*. The invariant is broken if that server then gives it up for the primary's data.
//!
//! The documented behaviour allows three exceptions:
//!
//! - A primary that starts with an older AOF, or a file that is not its last save, keeps its role, as in Redis.
//! - A primary that starts empty or with its last save may be replaced by a replica with more (P15). What it has
//!   accepted since its start is lost then.
//! - In a cluster, a replica that has copied the empty primary prevents that.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_checker::durability::Effect;
use seawall_checker::loss::{Kept, Write};

use super::super::waited::{Found, holds};
use super::{Record, Watched};
use crate::deployment::{Look, Number};
use crate::events::Rule;
use crate::probe::decline;

/// The rule that this invariant checks.
pub(crate) const KEPT: Rule = Rule::new(
    "reachable-kept",
    "Nothing is lost that a reachable server had, and what the operator has ordered stays.",
);

/// A server that returns has been noticed by all others after this time.
const NOTICED_AFTER: Duration = Duration::from_secs(5);
/// A primary that is away for less than this time is not missed.
const UNNOTICED: Duration = Duration::from_millis(500);
/// A write may be on its way to a replica for this time.
const LAG_MAX: Duration = Duration::from_millis(200);
/// TCP may need this time after a fault of links or processes until it has delivered everything.
const SETTLING: Duration = Duration::from_secs(15);
/// P15: a replica may refuse an empty primary if it starts within this time after it. The rule says 10 s.
const REFUSAL_BEGINS: Duration = Duration::from_secs(12);
/// P15: it may be promoted until this time after the primary's start. The rule says 60 s, and an election follows.
const REFUSAL_ENDS: Duration = Duration::from_secs(75);
/// Only this number of the latest writes is compared.
const COMPARED_MAX: usize = 1000;

/// Something that is true of the data: elements are there, or they are gone.
#[derive(Clone, Debug)]
#[doc(hidden)]
pub struct Fact {
    /// Names it in a verdict.
    pub name: String,
    pub effects: Vec<Effect>,
    pub is_there: bool,
    /// Since when it has been true.
    pub at: Duration,
}

impl Fact {
    fn of(write: &Write) -> Option<Fact> {
        let at = write.acknowledged?;
        let name = format!("the write that node {} acknowledged at {at:?}", write.node);
        Some(Fact { name, effects: write.effects.clone(), is_there: true, at })
    }
}

/// How a server has become a primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub enum Rise {
    Promoted,
    Started,
}

/// What has been seen of a server's process.
#[derive(Clone, Copy, Debug, Default)]
struct Process {
    life: u32,
    started_at: Duration,
    seen_at: Duration,
    /// Since when the server has not been missed.
    there_since: Duration,
    was_replica: bool,
    /// Whether it has received a replication stream.
    was_linked: bool,
    is_refusing: bool,
    is_primary: bool,
}

/// What a reachable server has, and a new primary lacks.
#[derive(Debug)]
struct Stake {
    fact: Fact,
    /// Both with the number of their process.
    holder: (Number, u32),
    primary: (Number, u32),
    how: Rise,
    since: Duration,
}

/// What is remembered between two looks.
#[derive(Debug, Default)]
pub(super) struct Losses {
    processes: BTreeMap<Number, Process>,
    /// When primaries have started without the data that they had.
    empty_starts: Vec<Duration>,
    stakes: Vec<Stake>,
}

impl Losses {
    pub fn check(&mut self, topology: &dyn Watched) -> Result<(), String> {
        let deployment = &topology.record().shared.deployment;
        let running =
            deployment.members().into_iter().filter_map(|node| Some((node, deployment.look(node)?)));
        let risen: Vec<_> =
            running.filter_map(|(node, look)| self.note(node, &look, deployment.now())).collect();
        for (node, how) in risen {
            topology.on_rise(node, how);
            self.compare_with_all(topology, node, how);
        }
        self.stakes.retain(|stake| stake.is_open(topology));
        self.stakes.iter().try_for_each(|stake| stake.check(topology))
    }

    /// Returns the server if it has just become a primary.
    fn note(&mut self, node: Number, look: &Look, now: Duration) -> Option<(Number, Rise)> {
        let process = self.processes.entry(node).or_default();
        if process.life != look.life {
            let is_unnoticed = process.is_primary && now - process.seen_at < UNNOTICED;
            let there_since = if is_unnoticed { process.there_since } else { now };
            *process = Process { life: look.life, started_at: now, there_since, ..Process::default() };
        }
        let was_primary = process.is_primary;
        process.seen_at = now;
        process.was_replica |= look.upstream.is_some();
        process.was_linked |= look.is_connected();
        process.is_refusing = look.is_refusing;
        process.is_primary = look.upstream.is_none() && look.is_settled;
        let how = if process.was_replica { Rise::Promoted } else { Rise::Started };
        (process.is_primary && !was_primary).then_some((node, how))
    }

    fn compare_with_all(&mut self, topology: &dyn Watched, primary: Number, how: Rise) {
        let (record, own) = (topology.record(), self.processes[&primary]);
        let is_allowed = match how {
            Rise::Started
                if has_earlier_save(record, primary) || has_lost_all(record, primary, own.started_at) =>
            {
                self.empty_starts.push(own.started_at);
                false
            }
            Rise::Started => true,
            Rise::Promoted => self.may_replace_empty(record, &own),
        };
        if !is_allowed {
            let stakes = self.stakes_of(topology, primary, how);
            self.stakes.extend(stakes);
        }
    }

    /// Whether the rule for empty primaries lets this replica take over with its earlier data.
    fn may_replace_empty(&self, record: &Record, replica: &Process) -> bool {
        let is_in_time = |start: &Duration| {
            replica.started_at < *start + REFUSAL_BEGINS && record.shared.now() < *start + REFUSAL_ENDS
        };
        (replica.was_linked || record.is_persistent) && self.empty_starts.iter().any(is_in_time)
    }

    fn stakes_of(&self, topology: &dyn Watched, primary: Number, how: Rise) -> Vec<Stake> {
        let (since, facts) = (topology.record().shared.now(), facts(topology.record()));
        let is_missing = |fact: &&Fact| is_true_at(topology, primary, fact) == Some(false);
        let missing: Vec<&Fact> = facts.iter().filter(is_missing).collect();
        let stake = |(node, process): (&Number, &Process)| {
            let fact = missing.iter().find(|fact| is_true_at(topology, *node, fact) == Some(true))?;
            let (holder, primary) = ((*node, process.life), (primary, self.processes[&primary].life));
            Some(Stake { fact: (*fact).clone(), holder, primary, how, since })
        };
        let counts = |it: &Process| it.is_reachable(since) && (how == Rise::Started || !it.is_refusing);
        self.processes.iter().filter(|(_, process)| counts(process)).filter_map(stake).collect()
    }
}

/// Whether a primary has loaded its own last save, and another server has the same data set.
fn has_earlier_save(record: &Record, primary: Number) -> bool {
    let deployment = &record.shared.deployment;
    let origin = |node| deployment.inspect(node, |it| it.replication.origin);
    deployment.inspect(primary, |it| it.own_start(Default::default()).has_own_file) == Some(true)
        && deployment.members().into_iter().any(|node| node != primary && origin(node) == origin(primary))
}

impl Process {
    /// A replica that has had no link since its start cannot show how new its data are.
    fn is_reachable(&self, now: Duration) -> bool {
        self.seen_at == now && now - self.there_since > NOTICED_AFTER && (self.is_primary || self.was_linked)
    }
}

impl Stake {
    /// Whether both still run, and nothing has happened that would excuse the loss.
    fn is_open(&self, topology: &dyn Watched) -> bool {
        let record = topology.record();
        let look = |(node, life)| record.shared.deployment.look(node).filter(|look| look.life == life);
        let is_undelayed = |since: Duration| since.is_zero() || since + SETTLING < self.fact.at;
        let excuse = || match self.how {
            _ if !record.delays.none_since().is_some_and(is_undelayed) => Some("messages were delayed"),
            Rise::Started if !topology.can_replace(self.primary.0) => Some("no failover is possible"),
            Rise::Started if self.is_unwatched(record) => Some("no sentinel has found the replica yet"),
            Rise::Started if self.is_copied(record) => Some("another replica has copied the empty primary"),
            _ => None,
        };
        look(self.holder).is_some()
            && look(self.primary).is_some_and(|look| look.upstream.is_none())
            && excuse().inspect(|reason| decline(KEPT.name, reason)).is_none()
    }

    fn is_unwatched(&self, record: &Record) -> bool {
        record.shared.deployment.inspect(self.holder.0, |it| it.cluster.is_none() && !it.has_sentinel())
            == Some(true)
    }

    /// Whether, in a cluster, a replica other than the holder has the primary's data.
    fn is_copied(&self, record: &Record) -> bool {
        let deployment = &record.shared.deployment;
        let stream = |node| deployment.look(node).map(|look| look.id());
        let mut others =
            deployment.members().into_iter().filter(|node| ![self.holder.0, self.primary.0].contains(node));
        deployment.inspect(self.primary.0, |engine| engine.cluster.is_some()) == Some(true)
            && others.any(|node| stream(node) == stream(self.primary.0))
    }

    fn check(&self, topology: &dyn Watched) -> Result<(), String> {
        let Stake { fact, holder: (holder, _), primary: (primary, _), how, since } = self;
        let deployment = &topology.record().shared.deployment;
        let stream = |node| deployment.look(node).filter(|look| look.is_settled).map(|look| look.id());
        if stream(*holder) != stream(*primary) || is_true_at(topology, *holder, fact) != Some(false) {
            return Ok(());
        }
        let how = if *how == Rise::Promoted { "was promoted" } else { "started as a primary" };
        let text = format!(
            "node {primary} {how} at {since:?} without {}. A reachable server had it: node {holder}, which has now \
             given it up",
            fact.name
        );
        Err(KEPT.broken(text).servers([*primary, *holder]).key(fact.effects[0].key()).since(fact.at).into())
    }
}

/// The operator's orders, and the acknowledged writes that all replicas have had time to get. The latest come first.
fn facts(record: &Record) -> Vec<Fact> {
    let (ledger, now) = (record.shared.ledger.borrow(), record.shared.now());
    let writes = ledger.writes().iter().rev().filter_map(Fact::of).take(COMPARED_MAX);
    record.orders.borrow().iter().cloned().chain(writes).filter(|fact| fact.at + LAG_MAX < now).collect()
}

/// `None` if that cannot be known, or the key belongs to another shard.
fn is_true_at(topology: &dyn Watched, node: Number, fact: &Fact) -> Option<bool> {
    let is_asked = topology.is_responsible(node, fact.effects.first()?.key());
    match is_asked.then(|| find(topology.record(), node, &fact.effects))? {
        Found::Unknown => None,
        found => Some((found == Found::There) == fact.is_there),
    }
}

fn find(record: &Record, node: Number, effects: &[Effect]) -> Found {
    record.shared.deployment.inspect(node, |engine| holds(engine, 0, effects)).unwrap_or(Found::Unknown)
}

/// Whether a server that has started at this time has nothing from before. An empty AOF has lost nothing.
fn has_lost_all(record: &Record, node: Number, start: Duration) -> bool {
    let (ledger, orders) = (record.shared.ledger.borrow(), record.orders.borrow());
    let is_earlier = |write: &&Write| write.acknowledged.is_some_and(|at| at + super::PERIOD < start);
    let earlier = ledger.writes().iter().filter(is_earlier).map(|write| &write.effects);
    let mut earlier = earlier.chain(orders.iter().map(|order| &order.effects));
    // At the first start there is nothing to lose.
    !ledger.writes().is_empty()
        && record.shared.kept(node) == Kept::Nothing
        && earlier.all(|effects| find(record, node, effects) != Found::There)
}
