//! Loadable modules in the named scenarios. No library is loaded: a mock implements the engine's `Host`. The usual
//! writers send a part of their writes through its modules, so all other checks apply as they are.
//!
//! | module | job |
//! |---|---|
//! | `value` | the data type |
//! | `writes` | what a write does, in a handler or under the lock |
//! | `modules` | the commands of `mock-typed` and `mock-careless` |
//! | `mock` | the host: threads, timers and events |
//! | `child` | the child of a snapshot |
//! | `requests` | what clients send |

mod child;
mod mock;
mod modules;
mod requests;
mod value;
mod writes;

use std::cell::Cell;

use seawall_config::Config;
use seawall_engine::table::CommandTable;

use crate::deployment::config_of;
use crate::variation::Variation;
use crate::world::World;
pub(crate) use requests::{append, draw_kind, is_own_key, slow_write};
pub(crate) use value::elements_of;

const TYPED_RUNS_PERCENT: u64 = 80;
/// The beginnings of the names of the scenarios that need what a data type excludes.
const WITHOUT_TYPES: [&str; 4] = ["strong-cluster", "cluster-migrations", "flex-", "swarm"];
/// Those in which only a group takes writes.
const OF_GROUPS: [&str; 2] = ["group", "strong-cluster"];

const CARELESS: &str = "loadmodule mock-careless\n";
const TYPED: &str = "loadmodule mock-typed\ngroup-trust-module mock-typed\naof-use-rdb-preamble yes\n";

/// What a run with modules has.
#[derive(Clone, Copy)]
struct Plan {
    has_type: bool,
    /// Writes may read the clock, since only their effects are replicated.
    logs_effects: bool,
    /// The scenario expects saves to fail.
    has_dying_children: bool,
}

thread_local!(static PLAN: Cell<Option<Plan>> = const { Cell::new(None) });

/// Decides about the run of this thread. No seed turns modules on: the variation does.
pub fn begin(scenario: &str) {
    if Variation::current().and_then(|it| it.has_modules) == Some(true) {
        let is_among = |names: &[&str]| names.iter().any(|name| scenario.starts_with(name));
        let mut random = World::current().on_env(|env| env.seeds.stream("modules run", 0));
        PLAN.set(Some(Plan {
            has_type: random.percent(TYPED_RUNS_PERCENT) && !is_among(&WITHOUT_TYPES),
            logs_effects: is_among(&OF_GROUPS) && scenario != "group-replicas",
            has_dying_children: random.percent(50) && !scenario.ends_with("pairs"),
        }));
    }
}

pub fn is_on() -> bool {
    PLAN.get().is_some()
}

/// Whether the run's servers get a data type, which excludes cold values.
pub fn has_type() -> bool {
    PLAN.get().is_some_and(|plan| plan.has_type)
}

/// Whether a server's own lines load a data type, as those of a transcript may.
pub(crate) fn loads_type(config: &Config) -> bool {
    config.loadable.lines.iter().any(|line| line.path == b"mock-typed")
}

/// Adds the run's modules, as a command line would.
pub(crate) fn add_options(config: Config) -> Config {
    match is_on() && config.sentinel.is_none() && config.loadable.lines.is_empty() {
        true => config_of(config, [CARELESS, if has_type() { TYPED } else { "" }].concat().as_bytes()),
        false => config,
    }
}

/// The configuration of an engine that can apply whatever the run's servers have logged.
pub(crate) fn config_for_logs() -> Config {
    let lines = if mock::has_started() { [CARELESS, TYPED].concat() } else { String::new() };
    config_of(Config::default(), lines.as_bytes())
}

/// Gives a table the mock, if the configuration has modules.
pub(crate) fn with_host(table: CommandTable, config: &Config) -> CommandTable {
    if config.loadable.lines.is_empty() { table } else { table.with_host(mock::new_host) }
}
