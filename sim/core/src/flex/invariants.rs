//! What must hold at each server with cold values, in any scenario.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::time::Duration;

use seawall_engine::Engine;

use super::on_ssd;
use crate::environment::NodeId;
use crate::events::{Finding, Rule};
use crate::observers::Moment;
use crate::server::Process;
use crate::world::World;
use crate::{probe, replies};

const RECORDS: Rule = Rule::new(
    "flex-records",
    "Each cold entry has a valid record of its key, and live bytes equal a recount.",
);
const READABLE: Rule = Rule::new("flex-readable", "A sound SSD gives each read the record that it expects.");
const PINS: Rule = Rule::new("flex-pins", "Only connected clients have pins.");

/// The point at which a server exits, since it cannot read a value.
pub const EXITS: &str = "flex: lost value ends the process";
/// The time between two recounts. Each reads the whole file.
const RECOUNT_PERIOD: Duration = Duration::from_millis(250);

struct Server {
    process: Process,
    recount_at: Duration,
    /// Those of earlier processes.
    exits: u64,
}

thread_local!(static SERVERS: RefCell<BTreeMap<NodeId, Server>> = RefCell::default());

/// Notes that the machine whose code runs has started a server.
pub fn add_server(process: &Process) {
    if process.inspect(|engine| engine.flex.is_some()) == Some(true) {
        let node = World::current().life().node;
        let server = Server {
            process: process.clone(),
            recount_at: Duration::ZERO,
            exits: probe::times_met(node, EXITS),
        };
        SERVERS.with_borrow_mut(|all| all.insert(node, server));
        World::current().on_env(|env| env.coverage.count_named("starts with flex"));
    }
}

/// Whether this machine runs a member of a group or a cluster that has cold values.
pub(super) fn is_member(node: NodeId) -> bool {
    let is_member = |engine: &Engine| engine.config.group.is_enabled() || engine.config.has_bus();
    SERVERS.with_borrow(|all| all.get(&node)?.process.inspect(is_member)) == Some(true)
}

/// Checks each such server after each of its polls, until one has failed.
pub(super) fn watch() {
    World::current().observers.add(|Moment { now, polled, .. }| {
        if let Some(finding) = SERVERS.with_borrow_mut(|all| all.get_mut(&polled)?.check(polled, now)) {
            SERVERS.take();
            replies::accuse(polled, finding);
        }
    });
}

impl Server {
    fn check(&mut self, node: NodeId, now: Duration) -> Option<Finding> {
        self.check_reads(node).or_else(|| self.process.inspect(check_pins)?).or_else(|| self.recount(now))
    }

    fn check_reads(&self, node: NodeId) -> Option<Finding> {
        let (race, has_failed) = on_ssd(node, |ssd| (ssd.race.take(), ssd.has_failed));
        let errors = self
            .process
            .inspect(|it| it.flex.as_ref().map_or(0, |it| it.tiering.store.counters.borrow().errors));
        let errors = errors.unwrap_or_else(|| probe::times_met(node, EXITS) - self.exits);
        let unexplained =
            || (errors > 0 && !has_failed).then(|| "a record cannot be read from a sound SSD".into());
        race.or_else(unexplained).map(|text| READABLE.broken(text))
    }

    fn recount(&mut self, now: Duration) -> Option<Finding> {
        (now >= self.recount_at).then(|| self.recount_at = now + RECOUNT_PERIOD)?;
        self.process.inspect(Engine::check_flex)?.err().map(|text| RECORDS.broken(text))
    }
}

/// The waiters of modules have numbers that no session can have.
fn check_pins(engine: &Engine) -> Option<Finding> {
    let is_gone =
        |id: &usize| u32::try_from(*id).is_ok() && engine.sessions.iter().all(|(it, _)| it.index() != *id);
    let gone = engine.flex.as_ref()?.tiering.waiters.ids().find(is_gone)?;
    Some(PINS.broken(format!("session {gone} is closed, and still has pins")))
}
