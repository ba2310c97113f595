//! The state of regions, proxies, triggers, shared users, audit logs and compression, for the report. The console shows
//! a part of it. What is not in use is left out.

use std::collections::BTreeSet;

use seawall_base::text::size::human;
use serde::Serialize;

use super::survey::{Examined, Survey};
use crate::deployment::Role;
use crate::regions::{self, Peer};
use crate::replies::counted;
use crate::triggers::Trigger;

/// A server without compression is named if that would save this part of its memory, and these bytes.
const SAVING_PERCENT_MIN: u64 = 20;
const SAVING_BYTES_MIN: u64 = 8 << 20;

#[derive(Serialize)]
pub struct Features {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    regions: Vec<RegionLine>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    proxies: Vec<ProxyLine>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    triggers: Vec<TriggerLine>,
    /// One entry, or under Sentinel one for each monitored primary that has them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    shared_users: Vec<SharedUsers>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    audit: Vec<AuditLine>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    compression: Vec<CompressionLine>,
}

/// The primary of an active-active region.
#[derive(Serialize)]
struct RegionLine {
    node: String,
    name: String,
    peers: Vec<Peer>,
}

/// The primary of a group that has proxies, be they members or sidecars.
#[derive(Serialize)]
struct ProxyLine {
    node: String,
    registered: u64,
    /// The connections of clients that it serves through them.
    links: u64,
    reply_bytes: u64,
    message_bytes: u64,
}

#[derive(Serialize)]
struct TriggerLine {
    node: String,
    #[serde(flatten)]
    trigger: Trigger,
}

#[derive(Serialize)]
struct SharedUsers {
    count: u64,
    /// Whether each server with data has told the same digest, and hides none of the users.
    agree: bool,
    text: String,
}

#[derive(Serialize)]
struct AuditLine {
    node: String,
    /// `ok`, `err` or `off`.
    status: String,
    records: u64,
    dropped: u64,
}

#[derive(Serialize)]
struct CompressionLine {
    node: String,
    enabled: bool,
    used_bytes: u64,
    saved_bytes: u64,
    /// What it would save if it were enabled, unless that is little.
    estimated_bytes: Option<u64>,
}

impl Features {
    pub fn of(survey: &Survey) -> Features {
        let has_audit = survey.processes().any(|it| it.audit_status().is_some());
        Features {
            regions: survey.nodes().filter_map(region_line).collect(),
            proxies: survey.nodes().filter_map(proxy_line).collect(),
            triggers: survey.nodes().flat_map(trigger_lines).collect(),
            shared_users: survey.server_sets().into_iter().filter_map(shared_users).collect(),
            audit: survey.processes().filter(|_| has_audit).map(audit_line).collect(),
            compression: survey.nodes().filter_map(compression_line).collect(),
        }
    }

    pub fn text(&self) -> String {
        let users = self.shared_users.iter().map(|it| it.text.clone());
        let regions = self.regions.iter().map(region_text);
        regions
            .chain(self.proxies.iter().map(proxy_text))
            .chain(self.triggers_text())
            .chain(users)
            .chain(self.audit_text())
            .chain(self.compression.iter().map(compression_text))
            .map(|it| it + "\n")
            .collect()
    }

    fn triggers_text(&self) -> Option<String> {
        let all = || self.triggers.iter().map(|it| &it.trigger);
        let count = BTreeSet::from_iter(all().map(|it| &it.name)).len();
        let calls = counted(all().map(|it| it.calls).fold(0, i64::saturating_add), "call");
        let failures = counted(all().map(|it| it.failures).fold(0, i64::saturating_add), "failure");
        (count > 0).then(|| format!("{}, with {calls} and {failures}.", counted(count, "trigger")))
    }

    fn audit_text(&self) -> Option<String> {
        let (working, all) = (self.audit.iter().filter(|it| it.status == "ok").count(), self.audit.len());
        (all > 0)
            .then(|| format!("An audit log is written at {working} of {}.", counted(all, "examined node")))
    }
}

fn region_line(node: Examined) -> Option<RegionLine> {
    let name = regions::name(&node.info).filter(|_| node.role() == Role::Primary)?.to_owned();
    Some(RegionLine { node: node.address.clone(), name, peers: regions::peers(&node.info) })
}

fn region_text(RegionLine { node, name, peers }: &RegionLine) -> String {
    let lines = peers.iter().map(|Peer { name, state, lag_ms, unconfirmed_ms, .. }| {
        format!("\n  {name}: {state}, lag {lag_ms} ms, unconfirmed {unconfirmed_ms} ms")
    });
    format!(
        "{node} is in the active-active region {name}, with {}.{}",
        counted(peers.len(), "peer"),
        String::from_iter(lines)
    )
}

fn proxy_line(node: Examined) -> Option<ProxyLine> {
    let registered = node.registered_proxies().filter(|count| *count > 0 && node.role() == Role::Primary)?;
    let [links, reply_bytes, message_bytes] = ["proxy_links", "proxy_reply_bytes", "proxy_message_bytes"]
        .map(|name| node.details.safety.number::<u64>(name).unwrap_or(0));
    Some(ProxyLine { node: node.address.clone(), registered, links, reply_bytes, message_bytes })
}

fn proxy_text(ProxyLine { node, registered, links, .. }: &ProxyLine) -> String {
    let proxies = if *registered == 1 { "proxy" } else { "proxies" };
    format!("{node} serves {} through {registered} {proxies}.", counted(*links, "connection"))
}

/// A replica has calls only from its time as a primary.
fn trigger_lines(node: Examined) -> Vec<TriggerLine> {
    let shown =
        node.details.triggers.iter().flatten().filter(|it| node.role() == Role::Primary || it.calls > 0);
    shown.map(|it| TriggerLine { node: node.address.clone(), trigger: it.clone() }).collect()
}

/// Operators wait for agreement after a revocation, so a server that has not answered does not agree.
fn shared_users(mut servers: Vec<Examined>) -> Option<SharedUsers> {
    servers.retain(|it| it.role() != Role::Log);
    let first = servers.iter().find(|it| it.users_digest().is_some())?;
    let agrees = |it: &&Examined| {
        it.users_digest() == first.users_digest()
            && it.details.safety.number("shared_users_shadowed") <= Some(0)
    };
    let (count, same) = (first.details.safety.number("shared_users")?, servers.iter().filter(agrees).count());
    let agree = same == servers.len();
    let who = if agree {
        "All servers".into()
    } else {
        format!("Only {same} of {} servers are known to", servers.len())
    };
    let text = format!("{who} agree on the {} of {}.", counted(count, "shared user"), first.address);
    Some(SharedUsers { count, agree, text })
}

fn audit_line(node: Examined) -> AuditLine {
    let [records, dropped] =
        ["audit_records", "audit_dropped"].map(|it| node.details.safety.number(it).unwrap_or(0));
    AuditLine {
        node: node.address.clone(),
        status: node.audit_status().unwrap_or("off").into(),
        records,
        dropped,
    }
}

fn compression_line(node: Examined) -> Option<CompressionLine> {
    let (figures, used_bytes) = (&node.details.compression, node.info.number::<u64>("used_memory")?);
    let (enabled, saved_bytes) = (node.compresses(), figures.number("compression_saved_bytes")?);
    let estimated_bytes = figures.number::<u64>("compression_estimated_saved_bytes").filter(|bytes| {
        *bytes >= SAVING_BYTES_MIN
            && bytes.saturating_mul(100) >= used_bytes.saturating_mul(SAVING_PERCENT_MIN)
    });
    let line =
        CompressionLine { node: node.address.clone(), enabled, used_bytes, saved_bytes, estimated_bytes };
    (enabled || saved_bytes > 0 || estimated_bytes.is_some()).then_some(line)
}

fn compression_text(line: &CompressionLine) -> String {
    let CompressionLine { node, enabled, used_bytes, saved_bytes, estimated_bytes } = line;
    let (saved, plain) = (human(*saved_bytes), human(used_bytes.saturating_add(*saved_bytes)));
    match (enabled, saved_bytes, estimated_bytes) {
        (true, ..) => format!("Compression saves {saved} at {node}, which would use {plain} without it."),
        (false, 0, Some(bytes)) => {
            format!("'value-compression yes' could save about {} of the {plain} at {node}.", human(*bytes))
        }
        (false, ..) => {
            format!("Compression is off at {node}, but still saves {saved}. Its next start needs {plain}.")
        }
    }
}
