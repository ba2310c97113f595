//! What a user's files and options come to, and its text.

use std::collections::BTreeSet;
use std::fmt;

use super::line::Line;
use super::rules::Skip;
use super::settings::Settings;
use crate::{Arrangement, Scenario};

/// Up to this number, each skipped line is listed by itself.
const SINGLE_REMARKS_MAX: usize = 20;

/// A scenario that a user's files are folded into. `Display` says how they were understood, and is empty if there
/// is nothing to say.
pub struct Setup {
    /// The scenario to run.
    pub scenario: Scenario,
    /// The name under which the sentinels monitor the primary.
    pub group: String,
    /// The lines of sentinel.conf that do not begin with `sentinel`. Only real sentinels get them.
    pub sentinel_process: Vec<String>,
    /// What may go wrong in the real deployment, or makes the run differ from it.
    pub warnings: Vec<String>,
    /// What the files do not show.
    pub(super) assumed: Vec<String>,
    summary: Vec<(&'static str, String)>,
    /// The places of all lines, in the order in which they are listed.
    places: Vec<String>,
    skipped: Vec<(Line, Skip)>,
}

impl Setup {
    pub(super) fn new<'a>(asked: &Scenario, lines: impl Iterator<Item = &'a Line>) -> Setup {
        Setup {
            scenario: asked.clone(),
            group: String::new(),
            sentinel_process: Vec::new(),
            warnings: Vec::new(),
            assumed: Vec::new(),
            summary: Vec::new(),
            places: lines.map(|line| line.place.clone()).collect(),
            skipped: Vec::new(),
        }
    }

    /// Lists the lines that have a reason to be skipped, and returns the others.
    pub(super) fn note(&mut self, lines: Vec<(Line, Option<Skip>)>) -> Vec<Line> {
        let mut kept = Vec::new();
        for (line, skip) in lines {
            match skip {
                None => kept.push(line),
                Some(_) if line.place.is_empty() => {}
                Some(skip) => self.skipped.push((line, skip)),
            }
        }
        kept
    }

    pub(super) fn describe(&mut self, settings: &Settings, has_files: bool, group: String) {
        let places = std::mem::take(&mut self.places);
        self.skipped.sort_by_cached_key(|(line, _)| places.iter().position(|place| *place == line.place));
        if has_files {
            self.summary = vec![
                ("deployment", deployment(&self.scenario, settings)),
                ("persistence", persistence(&self.scenario, settings)),
            ];
        }
        self.group = group;
    }

    /// Why the run does not use a line of `--versus`, if it does not. A comparison would show nothing then.
    pub fn unused_versus(&self) -> Option<String> {
        let is_used = |line: &Line| line.name() == "sentinel monitor";
        let mut unused = self.skipped.iter().filter(|(line, _)| line.place == "--versus" && !is_used(line));
        unused.next().map(|(line, Skip::Replaced(why) | Skip::Ignored(why))| {
            line.remark(format!("the line would change nothing: {why}"))
        })
    }

    /// Whether the run ignores this text of `--set` altogether. Passwords are among those in the simulator.
    pub fn ignores(&self, text: &str) -> bool {
        let is_ignored = |line: Line| {
            self.skipped
                .iter()
                .any(|(other, skip)| other.words == line.words && matches!(skip, Skip::Ignored(_)))
        };
        text.lines().filter_map(|text| Line::parse(String::new(), text.as_bytes()).ok()?).all(is_ignored)
    }
}

/// The listing of skipped lines.
impl Setup {
    /// Each remark with its label. In a long list, the lines of a file that have the same reason share one.
    fn remarks(&self) -> Vec<(&'static str, String)> {
        let mut groups: Vec<(&'static str, &str, Vec<&Line>)> = Vec::new();
        for (line, skip) in &self.skipped {
            let (label, why) = match skip {
                Skip::Replaced(why) => ("replaced", why.as_str()),
                Skip::Ignored(why) => ("ignored", why.as_str()),
            };
            let is_alike =
                |group: &&mut (_, &str, Vec<&Line>)| group.1 == why && file_of(group.2[0]) == file_of(line);
            match groups.iter_mut().find(is_alike).filter(|_| self.skipped.len() > SINGLE_REMARKS_MAX) {
                Some((.., lines)) => lines.push(line),
                None => groups.push((label, why, vec![line])),
            }
        }
        groups.into_iter().map(|(label, why, lines)| (label, shared_remark(&lines, why))).collect()
    }
}

fn file_of(line: &Line) -> &str {
    line.place.rsplit_once(':').map_or(&line.place, |(file, _)| file)
}

/// `redis.conf:3,8: port, bind: why`
fn shared_remark(lines: &[&Line], why: &str) -> String {
    let [first, _, ..] = lines else { return lines[0].remark(why) };
    let numbers =
        lines[1..].iter().filter_map(|line| line.place.rsplit_once(':')).map(|(_, it)| format!(",{it}"));
    let mut seen = BTreeSet::new();
    let names: Vec<&str> = lines.iter().map(|line| line.name()).filter(|name| seen.insert(*name)).collect();
    format!("{}{}: {}: {why}", first.place, numbers.collect::<String>(), names.join(", "))
}

fn deployment(scenario: &Scenario, settings: &Settings) -> String {
    let regions = scenario.has_regions().then(|| format!("{} regions, each with ", scenario.region_count()));
    regions.unwrap_or_default() + &servers(scenario, settings)
}

fn servers(scenario: &Scenario, settings: &Settings) -> String {
    let Scenario { nodes, quorum, down_after_ms, primaries, replicas, node_timeout_ms, .. } = scenario;
    match scenario.topology {
        Arrangement::Single if scenario.node_count() > scenario.region_count() => {
            format!("{nodes} independent servers")
        }
        Arrangement::Single => "one server".into(),
        Arrangement::Replicated => {
            format!("{}; an operator promotes after {down_after_ms} ms", counted(*nodes, "server"))
        }
        Arrangement::Sentinel => format!(
            "{}, {}, quorum {quorum}, down-after-milliseconds {down_after_ms}",
            counted(*nodes, "server"),
            counted(scenario.sentinels(), "sentinel")
        ),
        Arrangement::Group => format!(
            "a group of {}, group-timeout {}",
            counted(*nodes, "member"),
            settings.server.group.timeout_ms
        ),
        Arrangement::StrongCluster => format!(
            "a strong cluster of {} with {} each, group-timeout {}",
            counted(*primaries, "shard"),
            counted(1 + replicas, "member"),
            settings.server.group.timeout_ms
        ),
        Arrangement::Cluster => format!(
            "a cluster of {} with {} each, cluster-node-timeout {node_timeout_ms}",
            counted(*primaries, "shard"),
            counted(*replicas, "replica")
        ),
    }
}

fn persistence(scenario: &Scenario, settings: &Settings) -> String {
    let server = &settings.server;
    let fsync = server.get(&[b"appendfsync"]).pop().map(|(_, value)| value).unwrap_or_default();
    match (server.appendonly, server.save.0.is_empty()) {
        _ if scenario.topology.is_strong() => "AOF; members sync each write".into(),
        (true, _) => format!("AOF, appendfsync {}", String::from_utf8_lossy(&fsync)),
        (false, false) => "snapshots, no AOF".into(),
        (false, true) => "none".into(),
    }
}

fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

impl fmt::Display for Setup {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let skipped = self.remarks().into_iter();
        let assumed = self.assumed.iter().map(|text| ("assumed", text.clone()));
        let warnings = self.warnings.iter().map(|text| ("warning", text.clone()));
        let mut all = skipped.chain(self.summary.iter().cloned()).chain(assumed).chain(warnings);
        all.try_for_each(|(label, text)| writeln!(f, "{label:<14}{text}"))
    }
}
