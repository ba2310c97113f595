//! Triggers, shared users, the audit log and the change feed in the named scenarios. The seed turns them on for some runs, and each brings
//! its clients and checks. All other checks apply as they are.
//!
//! | module | what it checks |
//! |---|---|
//! | `outbox` | each write has one entry in the outbox |
//! | `users` | logins in a group, revocations, and the exchange of users between nodes |
//! | `audit` | each audited command has one record |
//! | `feed` | a reader of the change feed misses no write |
//! | `passwords` | servers write no password anywhere |

mod audit;
mod clients;
pub(crate) mod feed;
pub(crate) mod outbox;
pub mod passwords;
pub mod users;

use std::cell::Cell;

use seawall_config::Config;
use seawall_engine::Call;
use seawall_engine::command::Command;

use crate::bugs::AnyBug;
use crate::deployment::config_of;
use crate::parameters;
use crate::variation::{Feature, Variation};
use crate::world::World;
pub use clients::Clients;

const RUNS_PERCENT: u64 = 25;
/// Such a run has each feature with this chance.
const FEATURE_PERCENT: u64 = 80;
/// The beginnings of the names of the scenarios that start [`Clients`], and the exceptions.
const SCENARIOS: [&str; 9] = [
    "durability-",
    "replication-",
    "sentinel-",
    "cluster-",
    "group",
    "strong-cluster",
    "proxy",
    "pairs",
    "swarm",
];
const WITHOUT_CLIENTS: [&str; 9] = [
    "durability-flush",
    "durability-backup",
    "replication-loading",
    "sentinel-limits",
    "sentinel-groups",
    "cluster-size",
    "group-operations",
    "strong-cluster-resources",
    "strong-cluster-100",
];

thread_local!(static ARE_ON: Cell<[bool; Feature::ALL.len()]> = Cell::default());

/// Decides about the run of this thread. A run with an injected bug has only the feature that the bug is in.
pub fn begin(scenario: &str, bug: Option<AnyBug>) {
    let is_among = |names: &[&str]| names.iter().any(|name| scenario.starts_with(name));
    let has_clients = is_among(&SCENARIOS) && !is_among(&WITHOUT_CLIENTS);
    let mut random = World::current().on_env(|env| env.seeds.stream("features run", 0));
    let has_any = random.percent(RUNS_PERCENT);
    ARE_ON.set(Feature::ALL.map(|feature| {
        let is_drawn = random.percent(FEATURE_PERCENT) && has_any;
        let is_wanted = bug.map_or(is_drawn, |bug| bug.feature() == Some(feature));
        has_clients && Variation::current().and_then(|it| it.features[feature as usize]).unwrap_or(is_wanted)
    }));
    active().for_each(watch);
}

fn watch(feature: Feature) {
    count(&format!("runs with {}", feature.name()));
    match feature {
        Feature::Triggers => outbox::watch(),
        Feature::Feed => feed::watch(),
        Feature::Users => {
            passwords::watch();
            users::revocations::watch();
        }
        Feature::Audit => {
            audit::watch();
            passwords::watch();
        }
    }
}

pub fn is_on(feature: Feature) -> bool {
    ARE_ON.get()[feature as usize]
}

/// The features of this run.
pub(crate) fn active() -> impl Iterator<Item = Feature> {
    Feature::ALL.into_iter().filter(|feature| is_on(*feature))
}

/// Adds the parameters of the run's features and modules, as a command line would. All servers get the same values.
pub(crate) fn add_options(config: Config) -> Config {
    // A sidecar refuses the lines that only members can enforce.
    let is_sidecar = config.proxy.is_sidecar();
    active().filter(|_| !is_sidecar).fold(crate::loadable::add_options(config), |config, feature| {
        let mut random = World::current().on_env(|env| env.seeds.stream("feature", feature as u64)).fixed();
        match config.sentinel.is_none() || feature == Feature::Audit {
            true => with_user(
                config_of(config, parameters::draw_lines_of(feature, &mut random).as_bytes()),
                feature,
            ),
            false => config,
        }
    })
}

/// A rewritten file has the user already.
fn with_user(config: Config, feature: Feature) -> Config {
    let name = users::revocations::CONFIGURED;
    match feature == Feature::Users && !config.has_user(name.as_bytes()) {
        true => config_of(config, format!("user {name} on >first +ping\n").as_bytes()),
        false => config,
    }
}

/// Call it after each handler of a server, also for commands that it applies.
pub(crate) fn after_command(command: &Command, call: &Call<'_>) {
    if is_on(Feature::Triggers) {
        outbox::after_command(command, call);
    }
    if is_on(Feature::Users) {
        users::after_command(command.name, call);
    }
}

/// Counts an event for the coverage, and nowhere else.
fn count(name: &str) {
    World::current().on_env(|env| env.coverage.count_named(name));
}
