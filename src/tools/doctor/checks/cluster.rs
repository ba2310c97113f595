//! Whether the nodes of a cluster with the bus agree, and serve all slots.

use std::collections::{BTreeMap, BTreeSet};

use crate::deployment::{ClusterNode, Slots, slots_text};
use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, for_nodes, some_of};
use crate::doctor::survey::Survey;
use crate::replies::counted;

const SLOTS: u16 = 16384;

pub const CHECKS: &[Check] = &[
    Check {
        name: "cluster-down",
        run: cluster_down,
        risk: "It refuses all requests for keys.",
        fix: "Start the primaries that are down, open the bus ports between all nodes, and give each slot an owner.",
    },
    Check {
        name: "unowned-slots",
        run: unowned_slots,
        risk: "Keys of these slots can be neither read nor written.",
        fix: "Give them to a primary with CLUSTER ADDSLOTSRANGE, or run 'redis-cli --cluster fix'.",
    },
    Check {
        name: "owners-differ",
        run: owners_differ,
        risk: "Clients write the same key at two primaries, and the writes at one are lost.",
        fix: "Wait for a running failover or migration. If it lasts, open the bus ports between all nodes, and run \
              'redis-cli --cluster fix'.",
    },
    Check {
        name: "open-slots",
        run: open_slots,
        risk: "Requests with several keys of such a slot fail, and a failover can strand the keys that have moved.",
        fix: "If no migration runs, finish it with 'seawall cluster repair' or 'redis-cli --cluster fix'.",
    },
    Check {
        name: "failed-node",
        run: failed_nodes,
        risk: "Such a node does not vote, and does not take over from a primary.",
        fix: "Start it, or open its bus port (port + 10000). If it is gone for good, send CLUSTER FORGET to all nodes.",
    },
    Check {
        name: "wrong-address",
        run: wrong_addresses,
        risk: "Clients that follow a redirection reach the wrong node, and their requests fail.",
        fix: "Set cluster-announce-ip and cluster-announce-port to where clients reach the node.",
    },
];

fn cluster_down(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        (!node.is_member() && node.details.cluster_info.is("cluster_state", "fail"))
            .then(|| (Danger, "Its cluster_state is 'fail'.".into()))
    })
}

/// The ID of the owner of each slot.
fn owners(view: &[ClusterNode]) -> Vec<Option<&str>> {
    let mut owners = vec![None; SLOTS.into()];
    for line in view {
        line.slots.iter().cloned().flatten().for_each(|slot| owners[usize::from(slot)] = Some(&*line.id));
    }
    owners
}

/// As in `3 slots (0-1, 7)`. `None` if no slot passes the test.
fn slots_where(test: impl Fn(usize) -> bool) -> Option<String> {
    let mut ranges = Slots::new();
    for slot in (0..SLOTS).filter(|slot| test((*slot).into())) {
        match ranges.last_mut() {
            Some(last) if *last.end() + 1 == slot => *last = *last.start()..=slot,
            _ => ranges.push(slot..=slot),
        }
    }
    let (count, texts) =
        (ranges.iter().map(|it| it.len()).sum::<usize>(), Vec::from_iter(ranges.chunks(1).map(slots_text)));
    (count > 0).then(|| format!("{} ({})", counted(count, "slot"), some_of(&texts)))
}

pub fn unowned_text(survey: &Survey) -> Option<String> {
    let view = survey.deployment.cluster_view();
    let owners = owners(view);
    slots_where(|slot| !view.is_empty() && owners[slot].is_none())
}

fn unowned_slots(survey: &Survey) -> Vec<Finding> {
    let slots = unowned_text(survey).filter(|_| !survey.has_groups());
    Vec::from_iter(slots.map(|slots| Finding::at([], Danger, format!("No primary owns {slots}."))))
}

fn owners_differ(survey: &Survey) -> Vec<Finding> {
    let latest = owners(survey.deployment.cluster_view());
    for_nodes(survey, |node| {
        let own = Some(&node.node.cluster)
            .filter(|view| !view.is_empty() && !node.is_member())
            .map(|view| owners(view))?;
        let slots = slots_where(|slot| own[slot] != latest[slot])?;
        Some((
            Danger,
            format!("It disagrees with the node with the highest epoch about the owner of {slots}."),
        ))
    })
}

fn open_slots(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let open: BTreeSet<usize> = node.myself()?.open_slots.iter().map(|slot| usize::from(*slot)).collect();
        Some((
            Warning,
            format!("A migration of {} is not finished.", slots_where(|slot| open.contains(&slot))?),
        ))
    })
}

pub fn failed_names<'a>(lines: impl Iterator<Item = &'a ClusterNode>) -> Option<String> {
    let failed = lines.filter(|line| ["fail", "fail?", "noaddr"].iter().any(|flag| line.has(flag)));
    let names = BTreeSet::from_iter(failed.map(|line| line.address.clone().unwrap_or(line.id.clone())));
    (!names.is_empty()).then(|| some_of(&Vec::from_iter(names)))
}

fn failed_nodes(survey: &Survey) -> Vec<Finding> {
    for_nodes(survey, |node| {
        let names = failed_names(node.cluster.iter().filter(|_| !node.is_member()))?;
        Some((Warning, format!("It has no contact with {names}.")))
    })
}

fn wrong_addresses(survey: &Survey) -> Vec<Finding> {
    let addresses = survey
        .nodes()
        .flat_map(|it| it.node.aliases.iter().chain([&it.node.address]).map(move |at| (at, it)));
    let by_address: BTreeMap<_, _> = addresses.collect();
    let finding = |line: &ClusterNode| {
        let (address, found) = by_address.get_key_value(line.address.as_ref()?)?;
        let is_other =
            found.myself().map_or(found.failure.is_none() && !found.is_in_cluster(), |own| own.id != line.id);
        let problem =
            format!("The node {} is announced at {address}, but another server answers there.", line.id);
        is_other.then(|| Finding::at([*found], Danger, problem))
    };
    survey.deployment.cluster_view().iter().filter(|_| !survey.has_groups()).filter_map(finding).collect()
}
