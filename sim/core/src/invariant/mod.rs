//! Invariants: what must hold in a deployment at every moment, whatever fails. Each has a file of its own.
//!
//! The [`Onlooker`] looks at all nodes between two polls, at most every few milliseconds, and whenever a scenario asks
//! for it. It keeps the first violation that it finds; the scenario then ends the run and reports it. The invariants
//! themselves are pure: they get what was seen of the nodes, not the world.
//!
//! | module | job |
//! |---|---|
//! | `data`, `prefix`, `offsets`, `resync`, `waited` | the invariants of replication |
//! | `sentinel`, `cluster` | those of epochs, votes and owners |
//! | `group`, `shards` | those of strong mode, and of a strong cluster |
//! | `handoff` | that of an atomic slot migration |
//! | `rule` | the list of the rules that `limits` and `durable` check |
//! | `limits` | how much may be lost, and how long an outage may last |
//! | `durable` | the virtual power loss |
//! | `monitor` | follows each poll for these two. It reads `subjects` and `acks`, and keeps the `scene` |

mod acks;
#[doc(hidden)]
pub mod cluster;
mod data;
mod durable;
pub(crate) mod group;
#[doc(hidden)]
pub mod handoff;
mod limits;
mod monitor;
mod offsets;
pub(crate) mod operated;
mod prefix;
mod resync;
mod rule;
mod scene;
#[doc(hidden)]
pub mod sentinel;
#[doc(hidden)]
pub mod shards;
mod subjects;
#[cfg(test)]
mod tests;
mod waited;

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use seawall_checker::durability::Effect;
use seawall_checker::loss::Ledger;
use seawall_runtime::Runtime;

use crate::deployment::{Deployment, Look, Number};
use crate::events::{Finding, Rule};
use crate::observers::Moment;
use crate::probe;
use crate::runtime::SimRuntime;
use crate::sentinels::Sentinels;
use crate::world::World;
pub(crate) use acks::AckQueue;
use acks::Acks;
#[doc(hidden)]
pub use data::SAME_DATA;
use monitor::Monitor;
#[doc(hidden)]
pub use monitor::watch_single;
use subjects::Servers;

/// Clients and checkers of restarts look for parts of batches.
#[doc(hidden)]
pub const ATOMIC: Rule =
    Rule::new("atomic", "No client, replica or restart shows a part of a transaction or script.").of("P12");

/// The state of all nodes at one moment.
pub(crate) struct View<'a> {
    now: Duration,
    /// By node number. `None` where no process runs.
    looks: &'a [Option<Look>],
}

impl View<'_> {
    /// The running nodes.
    fn nodes(&self) -> impl Iterator<Item = (Number, &Look)> {
        self.looks.iter().enumerate().filter_map(|(number, look)| Some((number, look.as_ref()?)))
    }
}

/// The shortest time between two looks.
const PERIOD: Duration = Duration::from_millis(2);
/// After this time data are compared although no offset has changed.
const DATA_PERIOD: Duration = Duration::from_millis(200);

/// Watches all nodes of a deployment, and keeps the first violation of an invariant. Cheap to clone.
#[derive(Clone)]
pub struct Onlooker {
    deployment: Deployment,
    state: Rc<RefCell<State>>,
}

impl std::fmt::Debug for Onlooker {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Onlooker").finish_non_exhaustive()
    }
}

struct State {
    before: Vec<Option<Look>>,
    /// How many full resyncs each node had completed then.
    full_resyncs: Vec<u64>,
    /// Its process, and how often it had begun and completed a load, when it was last seen between two loads.
    loads: Vec<(u32, u64, u64)>,
    /// When each node was last seen down, without settled data (as in a full resync), or with a new
    /// replication ID.
    shaken: Vec<Duration>,
    data: data::Data,
    compared: Duration,
    resync: resync::Resync,
    broken: Option<String>,
    /// The names of the rules that a transcript breaks on purpose.
    exempt: Vec<String>,
    /// The members of groups among the nodes. They have invariants of their own.
    left_out: Vec<Number>,
    /// When each node was last seen running.
    seen_up: Vec<Duration>,
    /// What the limits need besides the servers.
    sentinels: Option<Sentinels>,
    cluster: Option<Rc<RefCell<cluster::Rules>>>,
}

impl Onlooker {
    /// An onlooker that has seen nothing yet.
    pub fn new(deployment: &Deployment) -> Onlooker {
        let nodes = deployment.len();
        let state = State {
            before: vec![None; nodes],
            full_resyncs: vec![0; nodes],
            loads: vec![(0, 0, 0); nodes],
            shaken: vec![Duration::ZERO; nodes],
            data: data::Data::default(),
            compared: Duration::ZERO,
            resync: resync::Resync::new(nodes),
            broken: None,
            exempt: Vec::new(),
            left_out: Vec::new(),
            seen_up: vec![Duration::ZERO; nodes],
            sentinels: None,
            cluster: None,
        };
        Onlooker { deployment: deployment.clone(), state: Rc::new(RefCell::new(state)) }
    }

    /// Looks at the nodes whenever they may have changed, until an invariant is broken.
    pub async fn watch(self) {
        let (onlooker, servers) = (self.clone(), self.deployment.ids());
        let (mut looked_at, mut has_changed) = (Duration::ZERO, true);
        World::current().observers.add(move |Moment { now, polled, .. }| {
            has_changed |= servers.contains(&polled);
            if now >= looked_at + if has_changed { PERIOD } else { DATA_PERIOD } && !onlooker.is_broken() {
                (looked_at, has_changed) = (now, false);
                onlooker.look();
            }
        });
        while !self.is_broken() {
            SimRuntime::sleep(Duration::from_secs(1)).await;
        }
    }

    /// The limits of these sentinels are to be watched too.
    pub(crate) fn add_sentinels(&self, sentinels: &Sentinels) {
        self.state.borrow_mut().sentinels = Some(sentinels.clone());
    }

    /// Checks the limits and the claims about disks from now on. The ledger tells which writes are acknowledged.
    pub(crate) fn watch_limits(&self, ledger: &Rc<RefCell<Ledger>>) {
        let (onlooker, state) = (self.clone(), self.state.borrow());
        let (servers, cluster) = (Servers::Deployment(self.deployment.clone()), state.cluster.clone());
        let is_forced = move || cluster.as_ref().is_some_and(|rules| rules.borrow().is_forced);
        Monitor::new(servers, state.sentinels.clone(), Acks::of(ledger))
            .watch(is_forced, move |why| onlooker.accuse(why));
    }

    pub(crate) fn is_broken(&self) -> bool {
        self.state.borrow().broken.is_some()
    }

    /// The first violation, if there was one.
    pub fn broken(&self) -> Option<String> {
        self.state.borrow().broken.clone().or_else(crate::replies::broken)
    }

    /// The invariants of replication do not apply to these nodes.
    pub(crate) fn leave_out(&self, nodes: impl Iterator<Item = Number>) {
        self.state.borrow_mut().left_out.extend(nodes);
    }

    #[doc(hidden)]
    pub fn exempt(&self, rules: &[String]) {
        self.state.borrow_mut().exempt = rules.to_vec();
    }

    /// Reports a violation that other code has found. Only the first one is kept.
    pub fn accuse(&self, what: String) {
        if crate::overrides::skips_invariants() {
            return;
        }
        if let Some(rule) =
            Rule::take_last().filter(|rule| self.state.borrow().exempt.iter().any(|it| it == rule.name))
        {
            return probe::decline(rule.name, "broken on purpose");
        }
        crate::replies::end();
        let (at, nodes, differences) =
            (self.deployment.now(), self.deployment.describe_all(), self.differences());
        self.state
            .borrow_mut()
            .broken
            .get_or_insert_with(|| format!("at {at:?}: {what}\n{nodes}{differences}"));
    }

    /// Describes how the data differ between nodes that are at the same offset of the same replication
    /// stream.
    fn differences(&self) -> String {
        let deployment = &self.deployment;
        let place = |node| deployment.look(node).map(|look| (look.id(), look.offset));
        let mut text = String::new();
        for other in 1..deployment.len() {
            let same = (0..other).find(|one| place(*one).is_some() && place(*one) == place(other));
            if let Some(one) =
                same.filter(|one| deployment.fingerprint(*one) != deployment.fingerprint(other))
            {
                text += &format!("  nodes {one} and {other}: {}\n", deployment.difference(one, other));
            }
        }
        text
    }

    /// Looks at all nodes once, and checks all invariants.
    pub fn look(&self) {
        if let Err(what) = self.judge() {
            self.accuse(what);
        }
    }

    fn judge(&self) -> Result<(), String> {
        let deployment = &self.deployment;
        let state = &mut *self.state.borrow_mut();
        let look = |node| deployment.look(node).filter(|_| !state.left_out.contains(&node));
        let looks: Vec<Option<Look>> = (0..deployment.len()).map(look).collect();
        if looks == state.before && deployment.now() - state.compared < DATA_PERIOD {
            return Ok(());
        }
        let view = View { now: deployment.now(), looks: &looks };
        self.note_changes(state, &view);
        let resets = |id| World::current().on_env(|env| env.node(id).resets);
        state.resync.note_resets(deployment.ids().into_iter().map(resets));
        let repeated_at = |id| World::current().on_env(|env| env.node(id).repeated_at);
        state.resync.note_repetitions(deployment.ids().into_iter().map(repeated_at));
        state.resync.note_modules(deployment);
        let all = view.now - state.compared >= DATA_PERIOD;
        if all {
            state.compared = view.now;
        }
        let count = |id| probe::times_met(id, "replica: full resync done");
        let full_resyncs: Vec<u64> = deployment.ids().into_iter().map(count).collect();
        let judged = state
            .data
            .check(&view, &state.before, all, |node| deployment.fingerprint(node))
            .and_then(|()| {
                offsets::check(&view, &state.before, |node| full_resyncs[node] > state.full_resyncs[node])
            })
            .and_then(|()| prefix::check(&view))
            .and_then(|()| {
                view.nodes().try_for_each(|(it, look)| self.check_load(it, look, &mut state.loads[it]))
            })
            .and_then(|()| state.resync.check(&view, &state.before));
        (state.before, state.full_resyncs) = (looks, full_resyncs);
        judged
    }

    /// A load that has dropped the old data and then breaks off must leave nothing.
    fn check_load(&self, node: Number, look: &Look, before: &mut (u32, u64, u64)) -> Result<(), String> {
        let count = |point| probe::times_met(self.deployment.id(node), point);
        let now = (look.life, count("replica: old data are dropped"), count("replica: full resync done"));
        if now == *before
            || self.deployment.inspect(node, |it| it.persistence.loading().is_some()) != Some(false)
        {
            return Ok(());
        }
        let (life, _, done) = std::mem::replace(before, now);
        match (life, done) == (now.0, now.2) && look.keys > 0 && look.upstream.is_some() && !look.is_settled {
            true => {
                Err(ATOMIC.broken(format!("node {node} keeps a part of a snapshot")).servers([node]).into())
            }
            false => Ok(()),
        }
    }

    /// Counts events on the nodes, and updates `shaken`.
    fn note_changes(&self, state: &mut State, view: &View<'_>) {
        for (node, look) in view.looks.iter().enumerate() {
            let before = state.before[node].as_ref();
            let is_same = match (look, before) {
                (Some(look), Some(before)) => {
                    look.is_settled && look.life == before.life && look.id() == before.id()
                }
                _ => false,
            };
            if !is_same {
                state.shaken[node] = view.now;
            }
            if let Some(look) = look {
                state.seen_up[node] = view.now;
                self.count(before, look);
            }
        }
    }

    fn count(&self, before: Option<&Look>, look: &Look) {
        let sim = self.deployment.sim();
        let before = before.filter(|before| before.life == look.life);
        let earlier = before.map(|before| before.answered).unwrap_or_default();
        (earlier.full..look.answered.full).for_each(|_| sim.count("full syncs"));
        (earlier.partial..look.answered.partial).for_each(|_| sim.count("partial resyncs"));
        (earlier.refused..look.answered.refused).for_each(|_| sim.count("partial resyncs refused"));
        if look.is_refusing && !before.is_some_and(|before| before.is_refusing) {
            sim.count("refused an empty primary");
        }
    }

    /// Checks a reply of WAIT: it counted this many replicas of `primary` that have a write which was sent at
    /// `invoked`.
    pub fn check_wait(
        &self,
        primary: Number,
        effects: &[Effect],
        db: usize,
        invoked: Duration,
        counted: i64,
    ) {
        self.look();
        let (deployment, shaken) = (&self.deployment, self.state.borrow().shaken.clone());
        let others = (0..deployment.len()).filter(|node| *node != primary);
        // A deletion may have found nothing to delete.
        let has_changed = effects.iter().any(|effect| matches!(effect, Effect::Append { .. }));
        let found = others.map(|node| match shaken[node] >= invoked {
            // It has been down since before the write.
            _ if has_changed && self.state.borrow().seen_up[node] + DATA_PERIOD < invoked => {
                waited::Found::Missing
            }
            true => {
                probe::decline("wait-count", "a replica has restarted or resynced meanwhile");
                waited::Found::Unknown
            }
            false => {
                let held = deployment.inspect(node, |engine| waited::holds(engine, db, effects));
                held.unwrap_or(waited::Found::Unknown)
            }
        });
        if let Err(what) = waited::check(&found.collect::<Vec<_>>(), counted) {
            let text = format!("{what}: {effects:?}, sent to node {primary} at {invoked:?}");
            let finding =
                waited::WAIT_COUNT.broken(text).servers([primary]).step(format!("replies too early: {what}"));
            let keys = effects.iter().filter(|effect| matches!(effect, Effect::Append { .. })).take(1);
            self.accuse(keys.map(Effect::key).fold(finding, Finding::key).since(invoked).into());
        }
    }

    /// Whether a node has been up since then, with settled data and the same replication ID.
    pub fn is_steady_since(&self, node: Number, since: Duration) -> bool {
        self.look();
        self.state.borrow().shaken[node] < since
    }
}
