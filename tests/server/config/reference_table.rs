//! Compares names and defaults of parameters with those of real servers.
use std::collections::BTreeMap;

use seawall::config::row::Support;
use seawall::config::{Config, rows};

use super::support::value;

type Reference = BTreeMap<String, BTreeMap<String, String>>;

const REDIS7: &str = "redis-7.0.15";

fn reference() -> Reference {
    serde_json::from_str(include_str!("../../data/config.json")).expect("the reference table is valid JSON")
}

/// Parameters whose value in the reference depends on how that server was started. They are given with their
/// real default and the reason.
const EXCEPTIONS: [(&str, &str, &str); 5] = [
    ("save", "3600 1 300 100 60 10000", "the reference server was told not to save"),
    ("port", "6379", "the reference server listened elsewhere"),
    ("dir", "", "known once the node sees where it runs"),
    ("pidfile", "", "the reference server ran in the background, which gives it a default"),
    ("daemonize", "no", "the reference server ran in the background"),
];

#[test]
fn redis_7_parameters_are_known_with_their_defaults() {
    let config = Config::default();
    for (name, values) in reference() {
        let Some(expected) = values.get(REDIS7) else { continue };
        let exception = EXCEPTIONS.iter().find(|(exception, _, _)| *exception == name);
        let expected = exception.map_or(expected.as_str(), |(_, ours, _)| ours);
        assert_eq!(value(&config, &name), expected, "{name}");
    }
}

/// Parameters for tests. Redis hides those that it has too.
const HIDDEN: [&str; 4] = ["key-load-delay", "value-compression-all", "flex-all-cold", "rdb-key-save-delay"];

#[test]
fn patterns_find_the_parameters_of_redis_7_and_all_that_have_an_effect() {
    let listed = Config::default().get(&[b"*"]);
    let of_redis =
        reference().into_iter().filter(|(_, values)| values.contains_key(REDIS7)).map(|(name, _)| name);
    let in_force =
        rows::all().filter(|row| row.support() == Support::Supported).map(|row| row.name.to_owned());
    let missing =
        of_redis.chain(in_force).filter(|name| listed.iter().all(|(found, _)| found != name.as_bytes()));
    assert_eq!(missing.collect::<Vec<_>>(), HIDDEN);
}

#[test]
fn parameters_of_newer_servers_are_known_by_name() {
    let config = Config::default();
    for (name, _) in reference() {
        value(&config, &name);
    }
}
