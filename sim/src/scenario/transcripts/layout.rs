//! The deployment that the first lines of a transcript describe. Pure.

use std::time::Duration;

use seawall_transcript::{Script, Variables, substitute};

use crate::deployment::{self, Number};
use crate::sentinels::{self, GROUP};
use crate::topology::regions::{self, Shape};

const USAGE: &str = "the topology is `servers N`, `replicated N`, `sentinel SERVERS SENTINELS`, `cluster SHARDS NODES` \
    or `group N`, with numbers from 1 to 16. `spare N` or a group's `sidecars N`, and then `without RULE...` may follow. `regions N` gives 2 to 5 \
    regions of one server, or of the replicated, sentinel or group topology behind it";
const COUNT_MAX: usize = 16;
/// Each server has these lines before those of the transcript.
const CONFIG: &str = "save ''\nenable-debug-command yes\nrepl-diskless-sync-delay 0\n";
/// `down-after-milliseconds` and `cluster-node-timeout`, unless the transcript sets them.
const TIMEOUT: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Servers,
    Replicated,
    Sentinel { sentinels: usize },
    Cluster { shards: usize },
    Group,
}

#[derive(Debug)]
pub(super) struct Layout {
    /// That of each region, if there are regions.
    pub kind: Kind,
    pub regions: Option<regions::Layout>,
    /// The number of servers that are joined at the start. The others are spare.
    pub members: usize,
    /// The redis.conf of each server, without `replicaof`.
    pub servers: Vec<String>,
    /// The sentinel.conf of each sentinel.
    pub sentinels: Vec<String>,
    pub has_invariants: bool,
    /// The names of the rules that the transcript breaks on purpose.
    pub exempt: Vec<String>,
    /// `down-after-milliseconds` or `cluster-node-timeout`
    pub timeout: Duration,
}

/// A server or a sentinel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Member {
    Server(Number),
    Sentinel(usize),
}

impl Member {
    /// `n0` is the first server, and `s0` the first sentinel. Letters may follow, to name further clients of it.
    pub fn parse(name: &str) -> Option<Member> {
        let number =
            name.get(1..)?.trim_end_matches(|letter: char| letter.is_ascii_lowercase()).parse().ok()?;
        match name.get(..1)? {
            "n" => Some(Member::Server(number)),
            "s" => Some(Member::Sentinel(number)),
            _ => None,
        }
    }
}

impl Layout {
    /// `None` if the transcript has no `topology` line.
    pub fn of(script: &Script) -> Result<Option<Layout>, String> {
        let Some(line) = &script.topology else { return Ok(None) };
        let mut layout = Layout::parse(line).ok_or(USAGE)?;
        if script.sentinel.is_some() && layout.sentinels.is_empty() {
            return Err("there are `sentinel` lines, but the topology has no sentinels".into());
        }
        layout.add_lines(script)?;
        Ok(Some(layout))
    }

    fn parse(line: &str) -> Option<Layout> {
        let (line, exempt) = line.split_once(" without ").unwrap_or((line, ""));
        let exempt = exempt.split_whitespace().map(String::from).collect();
        let (line, has_invariants) =
            line.trim().strip_suffix(" without-invariants").map_or((line, true), |it| (it, false));
        let (line, sidecars) = split_count(line, " sidecars ")?;
        let (line, spare) = split_count(line, " spare ")?;
        let joined = match line.trim().strip_prefix("regions ") {
            Some(rest) => Layout::of_regions(rest.trim(), spare)?,
            None => Layout::of_kind(kind_of(line)?, spare),
        };
        Some(Layout { has_invariants, exempt, ..joined.with_sidecars(sidecars)? })
    }

    /// Sidecars follow the spare servers, and take clients at the port of a server.
    fn with_sidecars(mut self, count: usize) -> Option<Layout> {
        let members: String =
            (0..self.members).map(|node| format!(" {}", deployment::address(node))).collect();
        self.servers.extend(vec![format!("proxy-port 6379\nproxy-to{members}\n"); count]);
        (count == 0 || self.kind == Kind::Group && self.regions.is_none()).then_some(self)
    }

    fn of_kind((kind, members): (Kind, usize), spare: usize) -> Layout {
        let servers = (0..members + spare).map(|own| first_lines(kind, members, own)).collect();
        let sentinels = sentinel_files(kind);
        let (regions, exempt) = (None, Vec::new());
        Layout { kind, regions, members, servers, sentinels, has_invariants: true, exempt, timeout: TIMEOUT }
    }

    /// Spare servers are in no region.
    fn of_regions(line: &str, spare: usize) -> Option<Layout> {
        let (number, of_each) = line.split_once(' ').unwrap_or((line, "replicated 1"));
        let number = count(number).filter(|it| (2..=regions::NAMES.len()).contains(it))?;
        let one = Layout::of_kind(kind_of(of_each)?, 0);
        let all = regions::Layout(vec![one.shape()?; number]);
        let lines = all.servers().into_iter().map(|(lines, _)| lines).chain(vec![String::new(); spare]);
        let primaries = all.regions().map(|region| all.nodes(region).start);
        let files =
            primaries.flat_map(|node| one.sentinels.iter().map(move |it| sentinels::with_primary(it, node)));
        let (servers, sentinels) = (lines.map(|it| format!("{CONFIG}{it}")).collect(), files.collect());
        Some(Layout { regions: Some(all), members: number * one.members, servers, sentinels, ..one })
    }

    /// `None` if such a deployment cannot be a region.
    fn shape(&self) -> Option<Shape> {
        match self.kind {
            Kind::Replicated => Some(Shape::Replicated(self.members)),
            Kind::Sentinel { sentinels } => Some(Shape::Sentinel { servers: self.members, sentinels }),
            Kind::Group => Some(Shape::Group(self.members)),
            Kind::Servers | Kind::Cluster { .. } => None,
        }
    }

    /// The number of servers of each region, or of all that are joined.
    pub fn region_size(&self) -> usize {
        self.regions.as_ref().map_or(self.members, |regions| regions.nodes(0).len())
    }

    /// Whether the deployment has this server or sentinel.
    pub fn has(&self, member: Member) -> bool {
        match member {
            Member::Server(number) => number < self.servers.len(),
            Member::Sentinel(number) => number < self.sentinels.len(),
        }
    }

    /// The IP address of each server and sentinel.
    pub fn variables(&self) -> Variables {
        let servers = (0..self.servers.len()).map(|it| (format!("n{it}"), deployment::address(it)));
        let sentinels = (0..self.sentinels.len()).map(|it| (format!("s{it}"), sentinels::address(it)));
        servers.chain(sentinels).map(|(name, address)| (name, address.ip().to_string())).collect()
    }

    fn add_lines(&mut self, script: &Script) -> Result<(), String> {
        let variables = self.variables();
        let text_of = |lines: &[String]| substitute(&(lines.join("\n") + "\n"), &variables);
        let (of_servers, of_sentinels) =
            (text_of(&script.options)?, text_of(script.sentinel.as_deref().unwrap_or(&[]))?);
        self.servers.iter_mut().for_each(|file| *file += &of_servers);
        self.sentinels.iter_mut().for_each(|file| *file += &of_sentinels);
        self.timeout = timeout_in(&(of_servers + &of_sentinels)).unwrap_or(TIMEOUT);
        for (name, line) in &script.others {
            *self.file_of(name).ok_or(format!("there is no {name}"))? +=
                &text_of(std::slice::from_ref(line))?;
        }
        Ok(())
    }

    fn file_of(&mut self, name: &str) -> Option<&mut String> {
        match Member::parse(name)? {
            Member::Server(number) => self.servers.get_mut(number),
            Member::Sentinel(number) => self.sentinels.get_mut(number),
        }
    }
}

fn count(word: &str) -> Option<usize> {
    word.trim().parse().ok().filter(|count| (1..=COUNT_MAX).contains(count))
}

/// The line before a word, and the number behind it. That is 0 if the line lacks the word.
fn split_count<'a>(line: &'a str, word: &str) -> Option<(&'a str, usize)> {
    line.split_once(word).map_or(Some((line, 0)), |(before, number)| Some((before, count(number)?)))
}

/// The kind of a deployment, and the number of its servers.
fn kind_of(line: &str) -> Option<(Kind, usize)> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["servers", servers] => Some((Kind::Servers, count(servers)?)),
        ["replicated", servers] => Some((Kind::Replicated, count(servers)?)),
        ["group", servers] => Some((Kind::Group, count(servers)?)),
        ["sentinel", servers, sentinels] => {
            Some((Kind::Sentinel { sentinels: count(sentinels)? }, count(servers)?))
        }
        ["cluster", shards, nodes] if count(shards) <= count(nodes) => {
            Some((Kind::Cluster { shards: count(shards)? }, count(nodes)?))
        }
        _ => None,
    }
}

fn first_lines(kind: Kind, members: usize, own: Number) -> String {
    match kind {
        Kind::Group => {
            let listed = (0..members).chain((own >= members).then_some(own));
            let hosts: String = listed.map(|node| format!(" {}", deployment::address(node).ip())).collect();
            format!("{CONFIG}appendonly yes\ngroup {GROUP}{hosts}\n")
        }
        Kind::Cluster { .. } => {
            format!("{CONFIG}cluster-enabled yes\ncluster-node-timeout {}\n", TIMEOUT.as_millis())
        }
        _ => CONFIG.into(),
    }
}

fn sentinel_files(kind: Kind) -> Vec<String> {
    let Kind::Sentinel { sentinels } = kind else { return Vec::new() };
    let options = sentinels::Options {
        quorum: sentinels / 2 + 1,
        down_after_ms: TIMEOUT.as_millis() as u64,
        failover_timeout_ms: 10_000,
        parallel_syncs: 1,
        has_names: false,
    };
    vec![options.text(); sentinels]
}

fn timeout_in(lines: &str) -> Option<Duration> {
    lines.lines().rev().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["cluster-node-timeout", millis] | ["sentinel", "down-after-milliseconds", GROUP, millis] => {
            millis.parse().ok().map(Duration::from_millis)
        }
        _ => None,
    })
}
