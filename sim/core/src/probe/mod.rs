//! The simulator's side of the server's `sometimes!`, `tuned!` and `buggify!` (`seawall_base::probe`).
//!
//! A point has an effect only while a task of a living server runs. So an observer that reads an engine, or loads a
//! second one, neither adds to the coverage nor changes the run.

mod points;
pub mod write_counts;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::time::Duration;

use seawall_base::probe::Probe;
use tokio::sync::oneshot;

use crate::bugs::{AnyBug, Bug};
use crate::cpu::Work;
use crate::environment::NodeId;
use crate::events;
use crate::random::Seeds;
use crate::world::World;
use points::Points;

/// In a run's coverage, the names of the server's points begin with this.
pub const PREFIX: &str = "point ";
/// In a run's coverage, the constants that were small begin with this. Their values stand in the place of counts.
const TUNED_PREFIX: &str = "tuned ";

/// In a run's coverage, two actions that have overlapped begin with this.
pub(crate) const PAIR_PREFIX: &str = "pair ";

/// A server has reached a named point.
#[derive(Clone, Copy, Debug)]
pub struct Met {
    /// The name of the point.
    pub name: &'static str,
    /// The server's machine.
    pub node: NodeId,
    /// How often any server has reached it in this run, including now.
    pub times: u64,
}

/// A task that waits for a point.
struct Waiter {
    wants: Box<dyn FnMut(&Met) -> bool>,
    sender: oneshot::Sender<Met>,
}

// Each run has a thread of its own.
thread_local! {
    static POINTS: RefCell<Option<Points>> = const { RefCell::new(None) };
    static WAITERS: RefCell<Vec<Waiter>> = const { RefCell::new(Vec::new()) };
    static BUG: Cell<Option<AnyBug>> = const { Cell::new(None) };
    static IS_OBSERVING: Cell<bool> = const { Cell::new(false) };
}

struct SimProbe;

impl Probe for SimProbe {
    fn meet(&self, name: &'static str) {
        let Some(node) = running_server() else { return };
        let times = on_points(|points| points.meet(node, name)).unwrap_or_default();
        events::met(name);
        crate::variation::note_point(name, node);
        wake_waiters(Met { name, node, times });
    }

    fn tune(&self, name: &'static str, small: RangeInclusive<u64>) -> Option<u64> {
        on_points(|points| points.is_tuned || points.is_always_small(name)).filter(|is_tuned| *is_tuned)?;
        // The process may have ended in this poll. Its constants must not change while its code still runs.
        let (node, _) = World::running_node().filter(|_| !is_observing())?;
        on_points(|points| points.is_server(node).then(|| points.tune(name, small)))??
    }

    fn buggify(&self, name: &'static str) -> bool {
        if on_points(|points| points.allows_branches()) != Some(true) || running_server().is_none() {
            return false;
        }
        let now = World::current().on_env(|env| env.now);
        let is_taken = on_points(|points| points.takes_branch(name, now)) == Some(true);
        if is_taken {
            self.meet(name);
        }
        is_taken
    }

    fn is_injected(&self, name: &'static str) -> bool {
        let is_like_redis =
            AnyBug::of(Bug::StalledPrimaryAcknowledges).has_line(name) && crate::overrides::is_like_redis();
        (is_like_redis || BUG.get().is_some_and(|bug| bug.has_line(name))) && running_server().is_some()
    }

    fn bound(&self, name: &'static str, amount: usize, bound: usize) {
        if amount > 0
            && let Some(node) = running_server()
        {
            crate::resources::on_slice(node, name, amount, bound);
        }
    }

    fn work(&self, elements: usize) {
        if elements > 0 && running_server().is_some() {
            crate::runtime::work(Work::Elements(elements));
        }
    }
}

/// Turns on the `injected!` line of a bug, for the run of this thread.
pub(crate) fn inject(bug: AnyBug) {
    BUG.set(Some(bug));
}

/// `None` outside a run.
fn on_points<T>(action: impl FnOnce(&mut Points) -> T) -> Option<T> {
    POINTS.try_with(|points| points.borrow_mut().as_mut().map(action)).ok()?
}

/// The node whose code runs, if that is a living server's own.
fn running_server() -> Option<NodeId> {
    let (node, _) = World::running_node().filter(|(_, is_alive)| *is_alive && !is_observing())?;
    on_points(|points| points.is_server(node))?.then_some(node)
}

fn wake_waiters(met: Met) {
    WAITERS.with_borrow_mut(|waiters| {
        for waiter in waiters.extract_if(.., |waiter| waiter.sender.is_closed() || (waiter.wants)(&met)) {
            if waiter.sender.send(met).is_ok() {
                World::current().on_env(|env| env.hold(met.node));
            }
        }
    });
}

/// Begins the run of this thread.
pub(crate) fn begin(seed: u64) {
    seawall_base::probe::install(&SimProbe);
    POINTS.set(Some(Points::new(Seeds(seed))));
}

/// Ends the run of this thread. Returns what belongs into its coverage.
pub(crate) fn end() -> BTreeMap<String, u64> {
    WAITERS.take();
    let Some(points) = POINTS.take() else { return BTreeMap::new() };
    let met = points.met.iter().map(|(name, times)| (format!("{PREFIX}{name}"), *times));
    met.chain(points.small_constants().map(|(name, value)| (format!("{TUNED_PREFIX}{name}"), value)))
        .collect()
}

/// See [`Simulation::stress`](crate::Simulation::stress).
pub(crate) fn stress() {
    on_points(Points::stress);
}

/// No limit is small in this run. No server may have started yet.
#[doc(hidden)]
pub fn keep_limits() {
    on_points(|points| points.is_tuned = false);
}

/// Segments of cold values are small in this run, and tiny values are spilled. No server may have started yet.
#[doc(hidden)]
pub fn shrink_flex_sizes() {
    on_points(|points| points.has_small_flex = true);
}

/// Notes that the node whose code runs starts a server.
pub(crate) fn add_server() {
    let world = World::current();
    let node = world.life().node;
    on_points(|points| points.add_server(node));
    world.on_env(|env| env.node_mut(node).is_server = true);
    if is_stressed() {
        world.on_env(|env| {
            let mut random = env.seeds.stream("cpu", node.0.into()).fixed();
            env.node_mut(node).cpu.start_charging(&mut random);
        });
    }
}

/// Whether the scenario has called [`Simulation::stress`](crate::Simulation::stress).
pub(crate) fn is_stressed() -> bool {
    on_points(|points| points.is_stressed) == Some(true)
}

/// Runs an observer's code within a task of a server. Its points have no effect, and it takes no time.
pub fn unobserved<T>(action: impl FnOnce() -> T) -> T {
    let before = IS_OBSERVING.replace(true);
    let result = action();
    IS_OBSERVING.set(before);
    result
}

/// Whether [`unobserved`] runs.
pub(crate) fn is_observing() -> bool {
    IS_OBSERVING.get()
}

/// See [`Simulation::next_event`](crate::Simulation::next_event).
pub(crate) fn next_event(wants: impl FnMut(&Met) -> bool + 'static) -> impl Future<Output = Met> {
    let (sender, receiver) = oneshot::channel();
    WAITERS.with_borrow_mut(|waiters| waiters.push(Waiter { wants: Box::new(wants), sender }));
    async move {
        match receiver.await {
            Ok(met) => met,
            // The run is over.
            Err(_) => std::future::pending().await,
        }
    }
}

/// While one of these exists, the servers of a stressed run take rare branches.
#[derive(Debug)]
pub(crate) struct Buggifier(());

impl Buggifier {
    pub fn new() -> Buggifier {
        on_points(|points| points.buggifiers += 1);
        Buggifier(())
    }
}

impl Drop for Buggifier {
    fn drop(&mut self) {
        on_points(|points| points.buggifiers -= 1);
    }
}

/// Counts that a check has not judged, for this reason.
pub(crate) fn decline(check: &str, reason: &str) {
    World::current().on_env(|env| env.coverage.count_named(&format!("{check} not judged ({reason})")));
}

/// Whether the next round of the client whose code runs takes place.
#[doc(hidden)]
pub fn has_round() -> bool {
    let (client, now) = (World::current().life().node, World::current().on_env(|env| env.now));
    on_points(|points| points.is_resting(client, now)) != Some(true) && crate::variation::keeps_round()
}

/// How often a node has met a point in this run.
#[doc(hidden)]
pub fn times_met(node: NodeId, name: &'static str) -> u64 {
    on_points(|points| points.met_by.get(&(node, name)).copied()).flatten().unwrap_or(0)
}

/// Whether a server has taken the rare branch of this name at this true time or later.
pub(crate) fn is_taken_since(name: &str, since: Duration) -> bool {
    on_points(|points| points.taken_at(name)).flatten().is_some_and(|at| Duration::from_nanos(at) >= since)
}

/// The names of all `sometimes!` and `buggify!` points in the server's sources, sorted.
pub fn names() -> impl Iterator<Item = &'static str> {
    include_str!(concat!(env!("OUT_DIR"), "/points.txt")).lines()
}

/// The pairs of the actions in a coverage that have not overlapped.
#[doc(hidden)]
pub fn unmet_pairs(coverage: &BTreeMap<String, u64>) -> Vec<String> {
    let pairs = coverage.keys().filter_map(|name| name.strip_prefix(PAIR_PREFIX));
    let actions: std::collections::BTreeSet<&str> = pairs.flat_map(|pair| pair.split(" + ")).collect();
    let all = actions
        .iter()
        .flat_map(|one| actions.range(*one..).skip(1).map(move |other| format!("{one} + {other}")));
    all.filter(|pair| !coverage.contains_key(&format!("{PAIR_PREFIX}{pair}"))).collect()
}

/// Describes a coverage in one line. The server's points and its small constants are only counted, since they are many.
pub fn summary(coverage: &BTreeMap<String, u64>) -> String {
    let coverage = write_counts::folded(coverage);
    let count = |prefix| coverage.keys().filter(|name| name.starts_with(prefix)).count();
    let is_shown =
        |name: &str| ![PREFIX, TUNED_PREFIX, PAIR_PREFIX].iter().any(|prefix| name.starts_with(prefix));
    let shown = coverage.iter().filter(|(name, times)| **times > 0 && is_shown(name));
    let mut parts: Vec<String> = shown.map(|(name, times)| format!("{name} {times}")).collect();
    let counts = [
        ("points of the server", count(PREFIX)),
        ("small limits", count(TUNED_PREFIX)),
        ("pairs of actions", count(PAIR_PREFIX)),
    ];
    parts
        .extend(counts.iter().filter(|(_, count)| *count > 0).map(|(what, count)| format!("{what} {count}")));
    parts.join(", ")
}
