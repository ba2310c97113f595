//! What lines mean to a server and to a sentinel. The server's own code reads them.

use std::time::Duration;

use seawall_base::time::Monotonic;
use seawall_config::{AppendFsync, Config, ConfigError};
use seawall_ha::sentinel::{Options, Sentinel};

use super::line::{Line, last};
use crate::{Arrangement, Persistence, Scenario};

/// Lines that are not loaded. They name files of another machine, or need others that are not loaded.
const UNCHECKED: &[&str] =
    &["aclfile", "user", "role", "include", "loadmodule", "tls-*", "cluster-bus-port-protected-mode"];
/// The name of the monitored primary if the user gives none.
pub(super) const GROUP: &str = "mymaster";
pub(super) const GROUP_SIZES: &str = "a group has one server, or three or more";
/// Sentinel's `failover-timeout` if no file is given.
const FAILOVER_TIMEOUT_MS: &str = "20000";

/// The parameters of a deployment's servers and sentinels.
pub struct Settings {
    /// Those of each server.
    pub server: Config,
    /// Those that each sentinel has for the primary.
    pub group: Options,
}

impl Settings {
    /// The settings that a scenario's options and lines come to.
    pub fn of(scenario: &Scenario) -> Result<Settings, String> {
        let (quorum, down_after) = (scenario.quorum.max(1).to_string(), scenario.down_after_ms.to_string());
        let mut sentinel = vec![
            monitor(GROUP, &quorum),
            Line::added(&["sentinel", "down-after-milliseconds", GROUP, &down_after]),
            Line::added(&["sentinel", "failover-timeout", GROUP, FAILOVER_TIMEOUT_MS]),
        ];
        sentinel.extend(parse_all(&scenario.sentinel_lines(GROUP))?);
        Settings::load(&parse_all(&scenario.server_lines())?, &sentinel, GROUP)
    }

    /// `sentinel` must have a line that monitors the group.
    pub(super) fn load(server: &[Line], sentinel: &[Line], group: &str) -> Result<Settings, String> {
        let mut config = Config::default();
        server.iter().enumerate().try_for_each(|(number, line)| load(&mut config, number, line).map(drop))?;
        Ok(Settings { server: config, group: group_options(sentinel, group)? })
    }

    /// What the servers persist.
    pub(super) fn persistence(&self, topology: Arrangement) -> Persistence {
        let server = &self.server;
        match (server.appendonly, server.appendfsync) {
            _ if topology.is_strong() => Persistence::Always,
            (true, _) if server.no_appendfsync_on_rewrite => Persistence::Default,
            (true, AppendFsync::Always) => Persistence::Always,
            (true, AppendFsync::EverySecond) => Persistence::Everysec,
            (false, _) if server.save.0.is_empty() => Persistence::None,
            _ => Persistence::Default,
        }
    }

    /// The number of servers in the `group` line. The error says why they would form no group.
    pub(super) fn member_count(&self) -> Result<usize, String> {
        let mut config = self.server.clone();
        // The lines for TLS are not loaded, and they may have the only port.
        config.port = if config.port == 0 { Config::default().port } else { config.port };
        let count = seawall_ha::group::Settings::of(&config)?.list.len();
        (count != 2).then_some(count).ok_or_else(|| format!("{GROUP_SIZES}. Does the line lack the name?"))
    }

    /// A setting with which correct servers may not fail over in time, or may never come back into order.
    pub fn hindrance(&self, scenario: &Scenario) -> Option<&'static str> {
        let has_replicas = scenario.replica_count() > 0 && !scenario.topology.is_strong();
        let of_topology = match scenario.topology {
            Arrangement::Sentinel => self.hindrance_of_sentinels(),
            Arrangement::Cluster => (scenario.node_timeout_ms < 500).then_some(SHORT_NODE_TIMEOUT),
            Arrangement::Group | Arrangement::StrongCluster => {
                (self.server.group.timeout_ms < 500).then_some(SHORT_GROUP_TIMEOUT)
            }
            Arrangement::Single | Arrangement::Replicated => None,
        };
        of_topology.or_else(|| self.hindrance_of_servers(has_replicas))
    }

    fn hindrance_of_sentinels(&self) -> Option<&'static str> {
        let (server, group) = (&self.server, &self.group);
        first_true([
            (server.replica_priority == 0, "with replica-priority 0 on all servers, sentinels promote none"),
            (group.down_after < Duration::from_millis(500), SHORT_DOWN_AFTER),
            (group.failover_timeout < Duration::from_secs(2), SHORT_FAILOVER_TIMEOUT),
            (
                group.parallel_syncs == 0,
                "with parallel-syncs 0, no replica is told of the new primary in time",
            ),
        ])
    }

    fn hindrance_of_servers(&self, has_replicas: bool) -> Option<&'static str> {
        let server = &self.server;
        let is_idle_dead = server.repl_timeout_seconds <= server.repl_ping_replica_period_seconds;
        first_true([
            (has_replicas && is_idle_dead, SHORT_REPL_TIMEOUT),
            (server.maxclients < 200, "with so few maxclients, clients may keep out replicas and sentinels"),
            (server.appendonly && !server.aof_load_truncated, TRUNCATED),
            (
                (1..4 << 20).contains(&server.maxmemory_bytes),
                "with so little maxmemory, servers may refuse all writes",
            ),
        ])
    }
}

const SHORT_NODE_TIMEOUT: &str = "with a cluster-node-timeout below 500, healthy nodes may count as failed";
const SHORT_GROUP_TIMEOUT: &str = "with a group-timeout below 500, healthy members may count as failed";
const SHORT_DOWN_AFTER: &str = "with down-after-milliseconds below 500, healthy servers may count as down";
const SHORT_FAILOVER_TIMEOUT: &str = "with a failover-timeout below 2000, failovers may be given up";
const SHORT_REPL_TIMEOUT: &str =
    "repl-timeout is not above repl-ping-replica-period, so replicas drop the link to an idle primary";
const TRUNCATED: &str = "with aof-load-truncated no, a server may not start after a power loss";

fn first_true<const N: usize>(all: [(bool, &'static str); N]) -> Option<&'static str> {
    all.into_iter().find_map(|(holds, text)| holds.then_some(text))
}

impl Scenario {
    /// Lines of sentinel.conf for all sentinels, which know the primary by this name.
    pub fn sentinel_lines(&self, group: &str) -> Vec<String> {
        let lines = self.lines.iter().filter(|line| line.starts_with("sentinel "));
        let rename = |text: &String| match Line::parse(String::new(), text.as_bytes()) {
            Ok(Some(line)) => line.for_group(group).text(),
            _ => text.clone(),
        };
        lines.map(rename).collect()
    }
}

pub(super) fn monitor(group: &str, quorum: &str) -> Line {
    Line::added(&["sentinel", "monitor", group, "127.0.0.1", "6379", quorum])
}

fn parse_all(texts: &[String]) -> Result<Vec<Line>, String> {
    let texts = texts.iter().flat_map(|text| text.lines());
    texts.filter_map(|text| Line::parse("--set".into(), text.as_bytes()).transpose()).collect()
}

/// Why Seawall does not act on a line, if it does not.
pub(super) fn lack_of_effect(line: &Line) -> Option<&'static str> {
    load(&mut Config::default(), 0, line).ok().flatten()
}

/// Loads one line as a source of its own, whose name is its number. Returns the server's warning about it.
fn load(config: &mut Config, number: usize, line: &Line) -> Result<Option<&'static str>, String> {
    if line.is_among(UNCHECKED) {
        return Ok(None);
    }
    let loaded = config.load(&number.to_string(), line.text().as_bytes(), &mut |_| Ok(Vec::new()));
    Ok(loaded.map_err(|error| refusal(line, &error))?.first().map(|warning| warning.reason))
}

fn group_options(lines: &[Line], group: &str) -> Result<Options, String> {
    let mut config = Config::of_sentinel();
    // Hosts are replaced, and some charts add this line only when the sentinel starts.
    let names = Line::added(&["sentinel", "resolve-hostnames", "yes"]);
    let lines: Vec<&Line> = lines.iter().chain([&names]).collect();
    lines.iter().enumerate().try_for_each(|(number, line)| load(&mut config, number, line).map(drop))?;
    let sentinel = Sentinel::load(&config, String::new(), 0, Monotonic::default()).map_err(|error| {
        let line = error.place.source.parse().ok().and_then(|number: usize| lines.get(number));
        line.map_or(error.reason.clone(), |line| refusal(line, &error))
    })?;
    Ok(sentinel.group(group).ok_or("no primary is monitored")?.options().clone())
}

fn refusal(line: &Line, error: &ConfigError) -> String {
    match line.meant().filter(|_| line.name().is_empty()) {
        Some(meant) => line.remark(format!("there is no such directive. Did you mean '{meant}'?")),
        None => line.remark(&error.reason),
    }
}

/// The password that the last line with this name gives. `None` if it is empty, which servers take for none.
pub(super) fn password<'a>(lines: &'a [Line], name: &str) -> Option<(&'a Line, &'a [u8])> {
    let line = last(lines, name)?;
    line.words.last().filter(|word| !word.is_empty()).map(|word| (line, word.as_slice()))
}
