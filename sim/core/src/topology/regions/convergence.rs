//! Checks that regions are linked, and that they hold the same data.

use seawall_engine::{Engine, regions};

use crate::deployment::{Deployment, Number};
use crate::events::Rule;

const REGIONS_EQUAL: Rule =
    Rule::new("regions-equal", "When faults and writes have ended, all regions come to hold the same data.");

/// Checks that each of these primaries serves, and reads the stream of each other region.
pub(super) fn check_links(deployment: &Deployment, primaries: &[(&str, Number)]) -> Result<(), String> {
    primaries.iter().try_for_each(|(own, node)| {
        if deployment.inspect(*node, |engine| regions::Figures::of(engine).is_catching_up()) == Some(true) {
            return Err(format!("node {node} is catching up"));
        }
        let reads = |name| {
            deployment.inspect(*node, |engine| regions::Figures::of(engine).is_streaming(name)) == Some(true)
        };
        let missing = primaries.iter().find(|(name, _)| name != own && !reads(name));
        missing.map_or(Ok(()), |(name, _)| Err(format!("node {node} does not read from region {name}")))
    })
}

/// Checks that no server still has to update keys after a merge.
pub(super) fn check_updated(deployment: &Deployment, nodes: &[Number]) -> Result<(), String> {
    let busy = nodes.iter().find(|node| {
        deployment.inspect(**node, |engine| regions::Figures::of(engine).has_pending_keys()) == Some(true)
    });
    busy.map_or(Ok(()), |node| Err(format!("node {node} has not updated all keys")))
}

/// Checks that these servers have the same writes, cells and keys. Functions, users and indexes stay in their region.
pub(super) fn check_data(deployment: &Deployment, nodes: &[Number]) -> Result<(), String> {
    let vector = |node| deployment.inspect(node, sorted_vector);
    let data = |node| {
        deployment.inspect(node, |it| (regions::Figures::of(it).fingerprint(), it.keyspace.fingerprint()))
    };
    if let Some(other) = nodes.iter().find(|node| vector(**node) != vector(nodes[0])) {
        return Err(format!("nodes {} and {other} have different version vectors", nodes[0]));
    }
    nodes.iter().find(|node| data(**node) != data(nodes[0])).map_or(Ok(()), |other| {
        let difference = deployment.difference(nodes[0], *other);
        let text = format!(
            "nodes {} and {other} have the same writes, and other keys or cells: {difference}",
            nodes[0]
        );
        Err(REGIONS_EQUAL.broken(text).servers([*other, nodes[0]]).into())
    })
}

fn sorted_vector(engine: &Engine) -> Vec<regions::Dot> {
    let mut vector = regions::Figures::of(engine).vector().unwrap_or_default();
    vector.sort_by_key(|dot| dot.writer);
    vector
}

/// Describes a server's members, merges and version vector.
pub(super) fn describe(deployment: &Deployment, node: Number) -> String {
    let describe = |engine: &Engine| {
        let dots =
            sorted_vector(engine).into_iter().map(|it| format!(" {:04x}@{}", it.writer >> 48, it.time));
        let figures = regions::Figures::of(engine);
        let (format, members, id) = (figures.format(), figures.members().join(" "), figures.deployment());
        let (merges, dots) = (figures.merges(), String::from_iter(dots));
        format!("format {format}, deployment {id:x?} of [{members}], {merges} merges; vector{dots}")
    };
    deployment.inspect(node, describe).unwrap_or_else(|| "does not run".into())
}
