//! Whether an active-active region exchanges writes with its peers, and would do so after a failover.

use std::collections::BTreeSet;

use crate::deployment::Role;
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
              If a region is gone for good, send REGION FORGET with its name to one primary.",
    },
    Check {
        name: "region-unlinked",
        run: |survey| for_peers(survey, unlinked),
        risk: "The two regions exchange writes only while a third passes them on, and exchange no Pub/Sub messages.",
        fix: "Give each server a region-peer line for every other region. If that region is gone for good, send \
              REGION FORGET with its name to one primary.",
    },
    Check {
        name: "region-removed",
        run: |survey| for_peers(survey, removed),
        risk: "If the removed region still runs, the writes of its clients reach no other region.",
        fix: "Remove the line from each server of this region. To admit that region again, send REGION PEER to a primary.",
    },
    Check {
        name: "region-format",
        run: |survey| for_nodes(survey, old_format),
        risk: "Streams are refused. Concurrent changes of bits, best scores and TTLs of fields overwrite each other.",
        fix: "Upgrade every server of every region, also replicas and the members of groups. The format then changes by itself.",
    },
    Check {
        name: "region-problem",
        run: |survey| for_nodes(survey, problem),
        risk: "The server may exchange no writes with the other regions, although it is configured to.",
        fix: "The text names the cause, and the server's log has more.",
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
        risk: "After a failover the region links to other peers, or to none.",
        fix: "Give all servers of a region the same region and region-peer lines. REGION PEER and REGION FORGET \
              change the lines of only one server.",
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

fn unlinked(peer: &Peer) -> Option<(Severity, String)> {
    peer.is_unlinked().then(|| (Warning, peer.state_text() + "."))
}

fn removed(peer: &Peer) -> Option<(Severity, String)> {
    peer.is_removed().then(|| (Warning, peer.state_text() + "."))
}

/// The format cannot change while a link is down, and that has its own finding.
fn old_format(node: Examined) -> Option<(Severity, String)> {
    let is_linked = !regions::peers(&node.info).iter().any(is_down) && !regions::is_catching_up(&node.info);
    let is_old = node.role() == Role::Primary && node.info.is("region_format", "1");
    // A server that could not become a region has no members, and no format.
    let has_members = !node.info.is("region_members", "0");
    (is_old && is_linked && has_members).then(|| (Warning, "The regions still use format 1.".into()))
}

fn problem(node: Examined) -> Option<(Severity, String)> {
    let text = node.info.get("region_problem").filter(|text| !text.is_empty())?;
    Some((Danger, format!("It reports: {}.", text.trim_end_matches('.'))))
}

fn behind(peer: &Peer) -> Option<(Severity, String)> {
    let problem = format!(
        "{}. This region is {} s behind, and that one has not confirmed the writes of {} s.",
        peer.state_text(),
        peer.lag_ms / 1000,
        peer.unconfirmed_ms / 1000
    );
    let is_late = peer.lag_ms.max(peer.unconfirmed_ms) > LAG_MAX_MS;
    (is_late && !is_down(peer) && !peer.is_removed()).then_some((Warning, problem))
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
    let severity = Severity::danger_if(!replica.info.is("slave_priority", "0"));
    if regions::name(&replica.info) != Some(region) {
        let problem = format!("It is not in the region {region}, as its primary is.");
        return Some(Finding::at([replica], severity, problem));
    }
    let (wanted, listed) = (peer_names(primary)?, peer_names(replica)?);
    // A line too many, as after REGION FORGET at the primary, costs no link.
    let severity = if listed.is_superset(&wanted) { Warning } else { severity };
    let problem = format!("Its region-peer names other regions than that of {}.", primary.address);
    (listed != wanted).then(|| Finding::at([replica], severity, problem))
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
