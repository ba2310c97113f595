//! The limits of save points, and of the wait before a shutdown.

use std::collections::BTreeMap;
use std::time::Duration;

use seawall_engine::persistence::Purpose;
use seawall_runtime::Monotonic;

use super::{millis, seconds};
use crate::deployment::Number;
use crate::invariant::rule::{Checked, Rule};
use crate::invariant::scene::{Role, Scene};

/// A save point counts whole seconds, and more than it names must have passed. Then a tick has to come.
const SAVE_SLACK: Duration = millis(2500);
/// The wait after a save that has failed.
const RETRY: Duration = millis(5000);
/// The time for the steps of a shutdown that need no save, such as the last sync.
const STOP_SLACK: Duration = millis(2000);

/// What a server has not saved.
#[derive(Clone, Copy, Debug)]
struct Unsaved {
    /// The number of its changes when its last save began.
    saved: u64,
    /// Since when it has had enough changes for its save point.
    due_since: Option<Duration>,
    /// The script that was suspended when the time for the save ran out.
    script: Option<Monotonic>,
}

impl Unsaved {
    fn after(saved: u64) -> Unsaved {
        Unsaved { saved, due_since: None, script: None }
    }

    /// As in Redis, a save waits for the script that is running, but for no later one.
    fn may_wait(&mut self, has_time: bool, script: Option<Monotonic>) -> bool {
        if has_time {
            self.script = script;
        }
        has_time || script.is_some() && script == self.script
    }
}

#[derive(Debug, Default)]
pub(super) struct Saving {
    unsaved: BTreeMap<Number, Unsaved>,
    /// When each server last had an AOF. It then leaves an RDB file alone that it has not read.
    has_had_aof: BTreeMap<Number, u32>,
}

impl Saving {
    pub fn on_role(&mut self, scene: &Scene, node: Number, before: &Role, role: &Role) {
        let begins = role.saving == Some(Purpose::Dump) && before.saving != role.saving;
        if begins || role.life != before.life || role.is_settled != before.is_settled {
            self.unsaved.insert(node, Unsaved::after(scene.servers[node].changes));
        }
        if role.parameters.has_aof {
            self.has_had_aof.insert(node, role.life);
        }
    }

    pub fn on_tick(&mut self, scene: &Scene) -> Checked {
        scene.running().try_for_each(|(node, _, role)| match role.is_stopping {
            true => check_shutdown(scene, node, role),
            false => self.check_save_point(scene, node, role),
        })
    }

    fn check_save_point(&mut self, scene: &Scene, node: Number, role: &Role) -> Checked {
        let (server, conditions) = (&scene.servers[node], &scene.conditions);
        let Some((time, changes)) = role.parameters.save_point else { return Ok(()) };
        let unsaved = self.unsaved.entry(node).or_insert(Unsaved::after(server.changes));
        let has_aof = role.parameters.has_aof || self.has_had_aof.get(&node) == Some(&role.life);
        // Save points go by the wall clock, which may have jumped back.
        let has_jumped = conditions.clock_jumped_at > server.since.life;
        if has_aof || has_jumped || !role.is_settled || server.changes < unsaved.saved + changes.max(1) {
            return Ok(());
        }
        let since = [
            server.since.saving,
            server.since.parameters,
            server.since.stopping,
            conditions.works_since(node),
        ];
        let idle =
            scene.ago(since.into_iter().fold(*unsaved.due_since.get_or_insert(scene.now), Duration::max));
        let limit = seconds(time) + SAVE_SLACK + if role.has_failed_save { RETRY } else { Duration::ZERO };
        let may_wait = unsaved.may_wait(idle <= conditions.at_most(limit), server.script);
        scene.demand(Rule::SavePoints, node, role.saving.is_some() || may_wait, || {
            format!(
                "node {node} has had {changes} unsaved changes for {idle:?}, and its save point is {time} s"
            )
        })
    }
}

/// SHUTDOWN FAILOVER may wait twice: for a successor, and for the replicas.
fn check_shutdown(scene: &Scene, node: Number, role: &Role) -> Checked {
    let (since, conditions) = (&scene.servers[node].since, &scene.conditions);
    let from = [
        since.saving,
        since.scripts,
        since.stream,
        since.fsync,
        since.parameters,
        conditions.works_since(node),
    ];
    let waited = scene.ago(from.into_iter().fold(since.stopping, Duration::max));
    let waits = if role.shard.is_some() || !scene.sentinels.is_empty() { 2 } else { 1 };
    let limit = conditions.at_most(seconds(role.parameters.shutdown_timeout_seconds) * waits + STOP_SLACK);
    scene.demand(
        Rule::ShutdownTimeout,
        node,
        role.saving.is_some() || !role.is_settled || waited <= limit,
        || format!("node {node} has been shutting down for {waited:?}, and saves nothing"),
    )
}
