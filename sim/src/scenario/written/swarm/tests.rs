use std::collections::BTreeSet;
use std::time::Duration;

use seawall_config::row::Support;
use seawall_config::rows;

use super::draw::Drawn;
use super::promise::Promise;
use crate::parameters::{PARAMETERS, Use, draw_lines_of};
use crate::random::Seeds;
use crate::scenario::proxy::fleet::Plan;
use crate::variation::Feature;

/// A scenario file sets these through its topology.
const OF_TOPOLOGIES: [&str; 4] = ["replicaof", "cluster-enabled", "cluster-node-timeout", "group"];

fn with_effect() -> BTreeSet<&'static str> {
    rows::all().filter(|row| row.support() == Support::Supported).map(|row| row.name).collect()
}

#[test]
fn each_parameter_with_an_effect_has_values_or_a_reason() {
    let listed: BTreeSet<&str> = PARAMETERS.iter().map(|(name, _)| *name).collect();
    assert_eq!(listed.len(), PARAMETERS.len(), "a parameter is listed twice");
    let odd: Vec<_> = listed.symmetric_difference(&with_effect()).copied().collect();
    assert!(odd.is_empty(), "the table of swarm lacks these, or they have no effect: {odd:?}");
}

#[test]
fn nine_of_ten_parameters_get_another_value_than_their_default() {
    let mut varied = BTreeSet::from(OF_TOPOLOGIES);
    for seed in 0..500 {
        let mut random = Seeds(seed).stream("swarm", 0);
        let drawn = if seed < 450 {
            Drawn::new(&mut random)
        } else {
            Drawn::of(["group", "strong-cluster"][seed as usize % 2], &mut random)
        };
        assert_eq!(super::super::check(&super::parse(&drawn.file())), Ok(()), "{}", drawn.file());
        let of_features = Feature::ALL.map(|it| draw_lines_of(it, &mut random)).concat();
        let of_sidecar = Plan::draw(&mut random).with_other_group(&mut random).sidecar_lines(1);
        let lines = drawn
            .lines
            .iter()
            .map(String::as_str)
            .chain(of_features.lines())
            .chain(of_sidecar.lines())
            .filter_map(|line| line.split_once(' '));
        for (name, value) in lines.chain(drawn.changes.iter().map(|change| (change.name, change.value))) {
            let row = rows::find(name.as_bytes()).filter(|(row, _)| row.default != value.trim_matches('\''));
            varied.extend(row.map(|(row, _)| row.name));
        }
    }
    for (name, usage) in PARAMETERS {
        let is_excused = matches!(usage, Use::Not(reason) if !reason.is_empty());
        assert_ne!(varied.contains(name), is_excused, "{name}: {usage:?}");
    }
    assert!(10 * varied.len() >= 9 * with_effect().len(), "{} of {}", varied.len(), with_effect().len());
    println!("{} of {} vary", varied.len(), with_effect().len());
}

#[test]
fn the_promise_follows_from_the_configuration() {
    let of =
        |text: &str| Promise::of(&text.split(", ").map(String::from).collect::<Vec<_>>(), "replicated", 2);
    assert_eq!(of("appendfsync always").persistence, "default");
    assert_eq!(of("appendonly yes, appendfsync always").persistence, "always");
    assert_eq!(
        of("appendonly yes, appendfsync always, no-appendfsync-on-rewrite yes").persistence,
        "everysec"
    );
    assert_eq!(of("min-replicas-to-write 1").window_max, None);
    assert_eq!(
        of("min-replicas-to-write 2, min-replicas-max-lag 2").window_max,
        Some(Duration::from_millis(3200))
    );
}
