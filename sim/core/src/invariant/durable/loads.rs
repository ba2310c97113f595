//! Loads copies of disks. A load costs as much as some hundred polls, so the run has to earn each one.

use seawall_config::Config;
use seawall_engine::Engine;

use super::twin;
use crate::deployment::Number;
use crate::invariant::rule::{Broken, Checked, Rule};
use crate::invariant::scene::Scene;
use crate::invariant::subjects::Subjects;

/// A load takes about as long as this many polls, and one more for each [`BYTES_PER_POLL`].
const POLLS_PER_LOAD: i64 = 150;
const BYTES_PER_POLL: i64 = 100;
/// Loads get one part in this many of a run's time.
const SHARE: i64 = 10;
/// A doubt may use this many polls in advance.
const DEBT_MAX: i64 = 10 * POLLS_PER_LOAD;

/// How much a load is wanted.
#[derive(Clone, Copy, Debug)]
pub(super) enum Need {
    /// A claim could not be confirmed in a cheaper way.
    Doubt,
    /// Something rare has happened, such as a save.
    Event,
    Sample,
}

/// What a twin starts with.
pub(super) struct Start {
    pub node: Number,
    pub config: Config,
    /// Whether the power loss keeps the unsynced changes of names.
    pub keeps_names: bool,
}

/// The time that is left for loads.
#[derive(Debug, Default)]
pub(in crate::invariant) struct Loads {
    polls: i64,
    spent: i64,
    last_cost: i64,
}

impl Loads {
    pub fn on_poll(&mut self) {
        self.polls += 1;
    }

    /// Samples leave enough for the next event.
    pub(super) fn allows(&self, need: Need) -> bool {
        let least = match need {
            Need::Doubt => -DEBT_MAX,
            Need::Event => 0,
            Need::Sample => self.last_cost.max(POLLS_PER_LOAD),
        };
        self.polls / SHARE - self.spent >= least
    }

    /// Starts a twin after a power loss. `lacks` says what is wrong with its data.
    pub(super) fn demand(
        &mut self,
        (scene, subjects): (&Scene, &Subjects),
        rule: Rule,
        Start { node, config, keeps_names }: Start,
        lacks: impl FnOnce(&Engine) -> Option<String>,
    ) -> Checked {
        let is_needed = |name: &str| config.appendonly || name.ends_with(&config.dbfilename);
        let mut files = subjects.disk(node, |disk| disk.remains(keeps_names));
        files.retain(|(path, _)| is_needed(&path.to_string_lossy()));
        let bytes: usize = files.iter().map(|(_, bytes)| bytes.len()).sum();
        self.last_cost = POLLS_PER_LOAD + bytes as i64 / BYTES_PER_POLL;
        self.spent += self.last_cost;
        subjects.count("virtual power losses");
        scene.applies(rule);
        let wrong =
            twin::load(&files, config, lacks).unwrap_or_else(|why| Some(format!("would not start: {why}")));
        let names = if keeps_names { "all" } else { "no" };
        wrong.map_or(Ok(()), |wrong| {
            let what = format!("after a power loss that keeps {names} unsynced names, node {node} {wrong}");
            Err(Broken { rule, machine: node, what })
        })
    }
}

impl Start {
    /// The start of a running server from its AOF, or from its RDB file.
    pub fn of(subjects: &Subjects, node: Number, has_aof: bool) -> Option<Start> {
        let config = subjects.engine(node, |engine| twin::config_like(&engine.config, has_aof))?;
        Some(Start { node, config, keeps_names: false })
    }
}
