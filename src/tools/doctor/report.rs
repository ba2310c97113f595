//! The result, as text and as JSON.

use std::cmp::Reverse;

use serde::Serialize;

use super::checks;
use super::features::Features;
use super::finding::{Check, Finding, Severity, merged, some_of};
use super::gaps::{self, Gap};
use super::losses::{self, Loss, Losses};
use super::survey::{Examined, Survey};
use super::writes::{self, Answer, ShardAnswer};
use crate::deployment::{Kind, Role, Shard, slots_text};
use crate::replies::counted;

/// The width at which text is wrapped.
const COLUMNS: usize = 100;

#[derive(Serialize)]
pub struct Report {
    /// The exit status.
    status: u8,
    write: Write,
    losses: Losses,
    kind: Kind,
    /// Whether the shards are groups.
    strong: bool,
    nodes: Vec<NodeLine>,
    shards: Vec<ShardLine>,
    #[serde(flatten)]
    features: Features,
    pub findings: Vec<Entry>,
    pub not_checked: Vec<Gap>,
}

/// Whether a write would succeed now.
#[derive(Serialize)]
struct Write {
    /// The worst of the shards.
    answer: Answer,
    shards: Vec<ShardAnswer>,
}

#[derive(Serialize)]
struct NodeLine {
    address: String,
    role: Role,
    version: Option<String>,
    error: Option<String>,
}

#[derive(Serialize)]
struct ShardLine {
    name: String,
    slots: String,
    primary: Option<String>,
    replicas: Vec<String>,
    sentinels: Vec<String>,
}

#[derive(Serialize)]
pub struct Entry {
    pub check: &'static str,
    #[serde(flatten)]
    pub finding: Finding,
    risk: &'static str,
    fix: &'static str,
}

impl Report {
    /// Runs all checks but those that are named.
    pub fn of(survey: &Survey, ignored: &[String]) -> Report {
        let wanted = checks::all().filter(|check| !ignored.iter().any(|name| name == check.name));
        let mut findings: Vec<Entry> = wanted.flat_map(|check| entries(check, survey)).collect();
        findings.sort_by_key(|entry| Reverse(entry.finding.severity));
        Report {
            status: findings.first().map_or(0, |entry| entry.finding.severity as u8),
            write: Write::of(survey),
            losses: losses::of(survey),
            kind: survey.deployment.kind,
            strong: survey.has_groups(),
            nodes: survey.nodes().map(node_line).collect(),
            shards: survey.deployment.shards.iter().map(|shard| shard_line(survey, shard)).collect(),
            features: Features::of(survey),
            findings,
            not_checked: merged(gaps::of(survey), |it| (it.what.clone(), it.why.clone()), |it| &mut it.nodes),
        }
    }

    pub fn status(&self) -> u8 {
        self.status
    }

    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).unwrap_or_else(|e| json_error(&e.to_string())) + "\n"
    }

    pub fn text(&self) -> String {
        let findings = self.findings.iter().map(Entry::text);
        let parts = [self.write.text() + &losses_text(&self.losses), self.overview() + &self.features.text()]
            .into_iter()
            .chain(findings)
            .chain(self.not_checked.iter().map(gap_text));
        parts.chain([self.summary()]).collect::<Vec<_>>().join("\n")
    }

    fn overview(&self) -> String {
        let width = self.nodes.iter().map(|node| node.address.len()).max().unwrap_or(0);
        let line = |node: &NodeLine| {
            let (role, state) =
                (format!("{:?}", node.role).to_lowercase(), node.version.as_ref().or(node.error.as_ref()));
            let line = format!(
                "  {:width$}  {role:8}  {}  {}",
                node.address,
                state.map_or("", |it| it),
                self.place_of(node)
            );
            line.trim_end().to_owned() + "\n"
        };
        let mut nodes: Vec<&NodeLine> = self.nodes.iter().collect();
        nodes.sort_by_cached_key(|node| {
            (self.shard_of(node).unwrap_or(usize::MAX), node.role as u8, &node.address)
        });
        format!(
            "{}, {}:\n{}",
            title(self.kind, self.strong),
            counted(nodes.len(), "node"),
            String::from_iter(nodes.into_iter().map(line))
        )
    }

    /// The place of a server's shard.
    fn shard_of(&self, node: &NodeLine) -> Option<usize> {
        self.shards
            .iter()
            .position(|it| it.primary.as_ref() == Some(&node.address) || it.replicas.contains(&node.address))
    }

    /// At a primary: its slots or its name.
    fn place_of(&self, node: &NodeLine) -> String {
        match self.shards.iter().find(|shard| shard.primary.as_ref() == Some(&node.address)) {
            Some(shard) if self.kind != Kind::Cluster => shard.name.clone(),
            Some(shard) if shard.slots.is_empty() => "no slots".into(),
            Some(shard) => {
                format!("slots {}", some_of(&Vec::from_iter(shard.slots.split(' ').map(String::from))))
            }
            None => String::new(),
        }
    }

    fn summary(&self) -> String {
        let dangers = self.findings.iter().filter(|it| it.finding.severity == Severity::Danger).count();
        match self.findings.len() {
            0 if self.not_checked.is_empty() => "No findings.\n".into(),
            0 => "No findings in what was checked.\n".into(),
            all => format!("{}, {}.\n", counted(dangers, "danger"), counted(all - dangers, "warning")),
        }
    }
}

pub fn json_error(why: &str) -> String {
    format!("{:#}\n", serde_json::json!({ "status": super::CANNOT_EXAMINE, "error": why }))
}

pub fn title(kind: Kind, is_strong: bool) -> &'static str {
    match kind {
        Kind::Single => "A single server",
        Kind::Replicas => "A primary with replicas",
        Kind::Sentinel => "Sentinel",
        Kind::Cluster if is_strong => "A strong cluster",
        Kind::Cluster => "A cluster",
        Kind::Group => "A group in strong mode",
    }
}

fn entries(check: &Check, survey: &Survey) -> impl Iterator<Item = Entry> {
    let findings = merged((check.run)(survey), |it| (it.severity, it.problem.clone()), |it| &mut it.nodes);
    findings.into_iter().map(|finding| Entry { check: check.name, finding, risk: check.risk, fix: check.fix })
}

fn node_line(node: Examined) -> NodeLine {
    let error = node.failure.as_ref().map(ToString::to_string);
    NodeLine { address: node.address.clone(), role: node.role(), version: node.product(), error }
}

fn shard_line(survey: &Survey, shard: &Shard) -> ShardLine {
    let address = |place: &usize| survey.at(*place).address.clone();
    ShardLine {
        name: shard.name.clone(),
        slots: slots_text(&shard.slots),
        primary: shard.primary.as_ref().map(address),
        replicas: shard.replicas.iter().map(address).collect(),
        sentinels: shard.sentinels.iter().map(address).collect(),
    }
}

impl Write {
    fn of(survey: &Survey) -> Write {
        let mut shards = merged(writes::of(survey), |it| it.why.clone(), |it| &mut it.nodes);
        shards.sort_by_key(|it| Reverse(it.answer));
        Write { answer: shards.first().map_or(Answer::Unknown, |it| it.answer), shards }
    }

    fn text(&self) -> String {
        let head = match self.answer {
            Answer::Yes => return "A write would succeed now.\n".into(),
            Answer::Unknown => "It is not known whether a write would succeed now:",
            Answer::No if self.shards.iter().all(|it| it.answer == Answer::No) => "A write would FAIL now:",
            Answer::No => "A write would FAIL now, for some keys:",
        };
        format!("{head}\n{}", String::from_iter(self.shards.iter().map(|it| item(&it.nodes, &it.why))))
    }
}

fn losses_text(Losses { crash, power_loss, partition, unsaved_changes }: &Losses) -> String {
    let unsaved =
        format!("In no snapshot and no AOF of a primary now: {}.", counted(unsaved_changes, "change"));
    let unsaved = if *unsaved_changes > 0 { item(&[], &unsaved) } else { String::new() };
    loss_text("A crash", crash)
        + &unsaved
        + &loss_text("A power loss", power_loss)
        + &loss_text("A partition", partition)
}

/// The primaries are named only if they differ.
fn loss_text(failure: &str, losses: &[Loss]) -> String {
    let differ = losses.windows(2).any(|two| two[0].nodes != two[1].nodes);
    let items = losses.iter().map(|it| item(if differ { &it.nodes } else { &[] }, &it.text));
    format!("{failure} would lose:\n{}", String::from_iter(items))
}

fn item(nodes: &[String], text: &str) -> String {
    let place = if nodes.is_empty() { String::new() } else { format!("{}: ", some_of(nodes)) };
    wrapped("  - ", &(place + text))
}

impl Entry {
    fn text(&self) -> String {
        let Finding { severity, nodes, problem } = &self.finding;
        let head = format!("{} {}\n", format!("{severity:?}").to_uppercase(), self.check);
        let parts = [("At", &*some_of(nodes)), ("Found", problem), ("Risk", self.risk), ("Fix", self.fix)];
        head + &String::from_iter(parts.map(|(label, text)| labelled(label, text)))
    }
}

fn gap_text(gap: &Gap) -> String {
    let parts = [("At", &*some_of(&gap.nodes)), ("What", &gap.what), ("Why", &gap.why)];
    format!("NOT CHECKED\n{}", String::from_iter(parts.map(|(label, text)| labelled(label, text))))
}

fn labelled(label: &str, text: &str) -> String {
    wrapped(&format!("  {:7}", format!("{label}:")), text)
}

/// The text, wrapped, beside the start of its first line. Nothing for an empty text.
fn wrapped(start: &str, text: &str) -> String {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split_whitespace() {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < COLUMNS => line.extend([" ", word]),
            Some(_) => lines.push(" ".repeat(start.len()) + word),
            None => lines.push(format!("{start}{word}")),
        }
    }
    lines.into_iter().map(|line| line + "\n").collect()
}
