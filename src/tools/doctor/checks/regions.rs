//! Whether an active-active region exchanges writes with its peers, and would do so after a failover.

use std::collections::BTreeSet;

use crate::doctor::finding::Severity::{Danger, Warning};
use crate::doctor::finding::{Check, Finding, Severity, for_nodes};
use crate::doctor::survey::{Examined, Survey};
use crate::regions::{self, Peer};

const LAG_MAX_MS: u64 = 10_000;
const CLOCK_OFFSET_MAX_MS: u64 = 1000;
const WRITERS_MAX: u64 = 65_535;

pub const CHECKS: &[Check] = &[
    Check {
        name: "region-link-down",
        run: |survey| for_peers(survey, link_down),
        risk: "Unless a third region passes writes on, the two drift apart. A region that is lost takes its unsent writes with it.",
        fix: "Check the network, region-peer, tls-replication, masteruser and masterauth. Each end must list the other. \
              REGION FORGET removes a region that is gone.",
    },
    Check {
        name: "region-behind",
        run: |survey| for_peers(survey, behind),
        risk: "Clients read old data, and more writes conflict. A region that is lost takes its unsent writes with it.",
        fix: "A merge needs only time. Otherwise run the doctor in both regions: a pause, full memory or a full disk stops a link.",
    },
    Check {
        name: "region-clock",
        run: |survey| for_peers(survey, clock),
        risk: "The region whose clock is ahead wins conflicts against later writes, and its keys expire earlier.",
        fix: "Synchronize the clocks of all machines, as with NTP.",
    },
    Check {
        name: "region-differs",
        run: settings_differ,
        risk: "After a failover the region has other peers, or none.",
        fix: "Give all servers of a region the same region and region-peer lines. REGION PEER changes only one server.",
    },
    Check {
        name: "region-writers",
        run: |survey| for_nodes(survey, writers),
        risk: "Each start or promotion of a primary can add a writer. At the limit, new primaries refuse writes.",
        fix: "Find out why primaries restart. To reset the count, restore one region from a backup, and join the others empty.",
    },
];

fn for_peers(survey: &Survey, check: fn(&Peer) -> Option<(Severity, String)>) -> Vec<Finding> {
    let findings = survey.nodes().flat_map(|node| {
        let problems = regions::peers(&node.info).into_iter().filter_map(move |peer| check(&peer));
        problems.map(move |(severity, problem)| Finding::at([node], severity, problem))
    });
    findings.collect()
}

fn is_down(peer: &Peer) -> bool {
    peer.is_refused() || peer.state == "connecting"
}

/// Regions are made for a broken network, but a refusal does not end by itself.
fn link_down(peer: &Peer) -> Option<(Severity, String)> {
    is_down(peer).then(|| (Severity::danger_if(peer.is_refused()), peer.link_text()))
}

fn behind(peer: &Peer) -> Option<(Severity, String)> {
    let Peer { name, state, lag_ms, unconfirmed_ms, .. } = peer;
    let problem = format!(
        "The link to '{name}' is {state}. This region is {} s behind, and that one has not confirmed the writes of {} s.",
        lag_ms / 1000,
        unconfirmed_ms / 1000
    );
    (!is_down(peer) && *lag_ms.max(unconfirmed_ms) > LAG_MAX_MS).then_some((Warning, problem))
}

fn clock(peer: &Peer) -> Option<(Severity, String)> {
    let offset_ms = peer.clock_offset_ms.unsigned_abs();
    (peer.is_streaming() && offset_ms > CLOCK_OFFSET_MAX_MS)
        .then(|| (Warning, format!("Its clock and that of '{}' differ by {offset_ms} ms.", peer.name)))
}

fn settings_differ(survey: &Survey) -> Vec<Finding> {
    let shards = survey.shards().filter_map(|it| Some((survey.primary_of(it)?, survey.all_at(&it.replicas))));
    let findings = shards.flat_map(|(primary, replicas)| {
        replicas.into_iter().filter(Examined::has_data).filter_map(move |it| difference(primary, it))
    });
    findings.collect()
}

/// A replica with `region` may follow a plain primary, which is how regions are turned on.
fn difference(primary: Examined, replica: Examined) -> Option<Finding> {
    let region = regions::name(&primary.info)?;
    let problem = match regions::name(&replica.info) == Some(region) {
        false => format!("It is not in the region {region}, as its primary is."),
        true if peer_names(primary)? == peer_names(replica)? => return None,
        true => format!("Its region-peer names other regions than that of {}.", primary.address),
    };
    Some(Finding::at([replica], Severity::danger_if(!replica.info.is("slave_priority", "0")), problem))
}

fn peer_names(node: Examined<'_>) -> Option<BTreeSet<&str>> {
    Some(
        node.details
            .config
            .get("region-peer")?
            .split(',')
            .filter_map(|it| it.split_whitespace().next())
            .collect(),
    )
}

fn writers(node: Examined) -> Option<(Severity, String)> {
    let count = node.info.number::<u64>("region_writers").filter(|count| *count > WRITERS_MAX / 2)?;
    let severity = if count >= WRITERS_MAX { Danger } else { Warning };
    Some((severity, format!("The regions have had {count} of at most {WRITERS_MAX} writers.")))
}
