//! What loadable modules take away, and whether all servers have the same.

use std::collections::BTreeMap;

use crate::doctor::finding::Severity::{self, Danger, Warning};
use crate::doctor::finding::{Check, Finding, for_nodes};
use crate::doctor::survey::Examined;
use crate::modules::{FALKORDB, loaded, version};

/// The oldest FalkorDB that is known to replicate correct effects after a query has failed. 4.16 does not.
const FALKORDB_MIN: u32 = 42200;

pub const CHECKS: &[Check] = &[
    Check {
        name: "loaded-modules",
        run: |survey| for_nodes(survey, |node| costs(node).map(|it| (Warning, it))),
        risk: "A module can crash or stall the server. The limits of a request bound neither its memory nor its time, and the simulator does not run it.",
        fix: "Remove modules that are not needed. Otherwise accept this with --ignore loaded-modules.",
    },
    Check {
        name: "modules-differ",
        run: |survey| survey.server_sets().into_iter().flat_map(differences).collect(),
        risk: "A server cannot take over the commands and values of a module that it lacks. Another version may not read them.",
        fix: "Give all servers the same loadmodule lines and the same files.",
    },
    Check {
        name: "falkordb-in-group",
        run: |survey| [falkordb_version, falkordb_settings].map(|check| for_nodes(survey, check)).concat(),
        risk: "With other settings, members can come to have different data. With version 4.16, a failed query can put effects into the log that crash each member, also at its restart.",
        fix: "Load FalkorDB 4.22 or later with EFFECTS_THRESHOLD 0 CMD_INFO no at each member, and restart them in turn.",
    },
];

fn costs(node: Examined) -> Option<String> {
    let names = |field| node.info.get(field).filter(|it| !it.is_empty()).map(|it| it.replace(',', ", "));
    let more = match () {
        () if node.is_member() => {
            " The group cannot compare such values, and keeps only what the module replicates."
        }
        () if node.is_in_cluster() => " Slots move only key by key.",
        () => "",
    };
    let typed = names("loaded_modules_with_types").map(|names| {
        format!(" The data types of {names} make snapshots fork, which can double the memory in use.{more}")
    });
    Some(format!("It has loaded: {}.{}", names("loaded_modules")?, typed.unwrap_or_default()))
}

fn differences(mut servers: Vec<Examined>) -> Vec<Finding> {
    servers.retain(|it| it.failure.is_none() && it.has_data());
    // The first server that has a module is the one to compare with.
    let holders = servers.iter().rev().flat_map(|it| loaded(&it.node.info).map(move |name| (name, *it)));
    let pairs =
        BTreeMap::from_iter(holders).into_iter().flat_map(|it| servers.iter().map(move |node| (it, *node)));
    pairs.filter_map(|((name, holder), node)| difference(name, holder, node)).collect()
}

fn difference(name: &str, holder: Examined, node: Examined) -> Option<Finding> {
    let (theirs, own, other) = (version(&holder.info, name)?, version(&node.info, name), &holder.address);
    let problem = match own {
        Some(own) if own == theirs => return None,
        Some(own) => format!("It has version {own} of the module {name}, and {other} has {theirs}."),
        None => format!("It lacks the module {name}, which {other} has."),
    };
    Some(Finding::at([node], Severity::danger_if(own.is_none()), problem))
}

fn falkordb_version(node: Examined) -> Option<(Severity, String)> {
    let number: u32 = version(&node.info, FALKORDB).filter(|_| node.is_member())?.parse().ok()?;
    (number < FALKORDB_MIN)
        .then(|| (Danger, format!("It has FalkorDB {}.{}.", number / 10_000, number / 100 % 100)))
}

fn falkordb_settings(node: Examined) -> Option<(Severity, String)> {
    let wrong = node.details.falkordb.0.iter().filter(|(_, value)| *value != "0");
    let wrong = Vec::from_iter(wrong.map(|(name, value)| format!("{name} {value}")));
    (!wrong.is_empty()).then(|| (Danger, format!("FalkorDB runs with {}.", wrong.join(" and "))))
}
