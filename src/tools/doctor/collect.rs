//! Asks the nodes for what the search has not asked.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use super::survey::{Details, Examined};
use super::{indexes, probe, writes};
use crate::deployment::equality::{difference, skipped_writes};
use crate::deployment::{Denied, Deployment, Kind, Node, Role, Search, Session, in_parallel};
use crate::modules::{self, FALKORDB};
use crate::replies::{Fields, lines};
use crate::settings::{self, COMPARED};
use crate::triggers::{self, Trigger};

/// What the checks need beside [`COMPARED`].
const PARAMETERS: [&str; 17] = [
    "acl-shared",
    "save",
    "appendfsync",
    "no-appendfsync-on-rewrite",
    "stop-writes-on-bgsave-error",
    "min-replicas-max-lag",
    "replica-ignore-maxmemory",
    "bind",
    "port",
    "protected-mode",
    "masterauth",
    "masteruser",
    "tls-auth-clients",
    "tls-auth-clients-user",
    "client-output-buffer-limit",
    "cluster-node-timeout",
    "region-peer",
];

/// What sentinels send to change a role, and operators like to rename.
const SENTINEL_COMMANDS: [&str; 3] = ["slaveof", "config", "client"];
/// A replica has this long to apply what was written before the search.
const CATCH_UP: Duration = Duration::from_secs(2);
const COMPARISONS: usize = 3;
const POLL: Duration = Duration::from_millis(100);

pub struct Collector<'a> {
    pub deployment: &'a Deployment,
    pub search: &'a Search,
    pub timeout: Duration,
    /// For how long the rate of writes is measured.
    pub sample: Duration,
}

impl Collector<'_> {
    /// Asks each node that has answered.
    pub fn collect(&self) -> Vec<Details> {
        in_parallel(&self.deployment.nodes, |node| {
            if node.failure.is_some() {
                return Details::default();
            }
            match node.open(self.search, self.timeout) {
                Ok(session) => self.ask(node, session),
                Err(why) => Details {
                    denied: vec![Denied { command: "INFO".into(), error: why.to_string() }],
                    ..Details::default()
                },
            }
        })
    }

    fn ask(&self, node: &Node, mut session: Session) -> Details {
        let (began, mut details) = (Instant::now(), settings(&mut session));
        if self.deployment.kind == Kind::Sentinel && node.role() != Role::Sentinel {
            self.ask_about_sentinels(node, &mut session, &mut details);
        }
        if !self.sample.is_zero() && session.node.info.number::<u64>("connected_slaves") > Some(0) {
            details.written_bytes_per_second = write_rate(&mut session, began, self.sample);
        }
        details.behind_bytes = self.behind_bytes(&mut session);
        if node.role() == Role::Replica && !node.is_member() {
            details.other_data = self.other_counts(&mut session).or_else(|| skipped_writes(&node.info));
        }
        if (Examined { node, details: &details }).has_data() && details.behind_bytes.is_none() {
            details.indexes = indexes::ask(&mut session);
        }
        // It comes last, since a write that waits blocks the connection.
        if let Some(key) = self.key_to_probe(Examined { node, details: &details }) {
            details.probe = probe::run(&mut session, &key, self.timeout);
        }
        Details { denied: session.node.denied, ..details }
    }

    fn user(&self) -> &str {
        self.search.login.user.as_deref().unwrap_or("default")
    }

    /// `None` if the server would refuse the probe for a known reason. It would count that as an error.
    fn key_to_probe(&self, node: Examined) -> Option<String> {
        let is_needed = node.role() == Role::Primary && writes::obstacle(node).is_none();
        let key = is_needed.then(|| probe::key_at(&node))??;
        node.rights_of(self.user()).is_none_or(|rights| probe::is_allowed(&rights, &key)).then_some(key)
    }

    fn ask_about_sentinels(&self, node: &Node, session: &mut Session, details: &mut Details) {
        let rights = Examined { node, details }.rights_of(self.user());
        let may_run = |command| rights.as_ref().is_none_or(|it| it.may_run(command));
        if may_run("command|info") {
            details.missing_commands = missing_commands(session);
        }
        if may_run("client|list") && details.users.as_ref().is_some_and(|users| users.len() > 1) {
            let reply = session.ask(&["CLIENT", "LIST", "TYPE", "pubsub"]);
            details.sentinel_users = reply.as_ref().map(sentinel_users_in).unwrap_or_default();
        }
    }

    /// The offset to reach is fixed, so that a replica under load is not taken for one that is behind. A member of
    /// a group has the writes in its log, whatever it has applied.
    fn behind_bytes(&self, session: &mut Session) -> Option<u64> {
        let mut info = Some(&session.node).filter(|it| it.is_following() && !it.is_member())?.info.clone();
        let began = Instant::now();
        loop {
            let written = self.highest_offset(info.get("master_replid")?)?;
            let missing =
                written.checked_sub(info.number("slave_repl_offset")?).filter(|bytes| *bytes > 0)?;
            if began.elapsed() >= CATCH_UP {
                return Some(missing);
            }
            std::thread::sleep(POLL);
            info = text_of(session, &["INFO", "replication"]);
        }
    }

    /// Both servers are asked at nearly the same moment. A FLUSHALL can come between, so a difference must show each time.
    fn other_counts(&self, replica: &mut Session) -> Option<String> {
        let address = replica.node.primary_address().filter(|_| replica.node.is_following())?;
        let primary = &self.deployment.nodes[self.deployment.at(&address)?];
        let mut primary = primary.open(self.search, self.timeout).ok()?;
        let mut compare = || {
            let (theirs, own) = (counts(&mut primary), counts(replica));
            own.is("master_replid", theirs.get("master_replid")?).then(|| difference(&theirs, &own))?
        };
        (0..COMPARISONS).try_fold(String::new(), |_, _| compare())
    }

    fn highest_offset(&self, replication_id: &str) -> Option<u64> {
        let nodes = self.deployment.nodes.iter().filter(|it| it.info.is("master_replid", replication_id));
        nodes.filter_map(|it| it.info.number("master_repl_offset")).max()
    }
}

fn settings(session: &mut Session) -> Details {
    let mut details = Details { tls: text_of(session, &["INFO", "tls"]), ..Details::default() };
    if session.node.role() != Role::Sentinel {
        details.safety = text_of(session, &["INFO", "safety"]);
        (details.config, details.users) = settings::ask(session, &[&PARAMETERS[..], &COMPARED].concat());
        details.shared_users = settings::ask_shared(session, &details.safety);
        details.triggers = ask_triggers(session, &details.safety);
        if session.node.info.get("seawall_version").is_some() {
            details.compression = text_of(session, &["INFO", "compression"]);
        }
    } else if session.node.info.get("seawall_version").is_some() {
        details.safety = text_of(session, &["INFO", "safety"]);
    }
    if session.node.is_member() && modules::version(&session.node.info, FALKORDB).is_some() {
        details.falkordb = ask_falkordb(session);
    }
    if session.node.is_in_cluster() {
        details.cluster_info = text_of(session, &["CLUSTER", "INFO"]);
    }
    details
}

fn ask_falkordb(session: &mut Session) -> Fields {
    let ask = |name: &str| {
        let value = session.ask(&["GRAPH.CONFIG", "GET", name])?.as_values()?.get(1)?.as_integer()?;
        Some((name.into(), value.to_string()))
    };
    Fields(["EFFECTS_THRESHOLD", "CMD_INFO"].into_iter().map_while(ask).collect())
}

/// A server without triggers is not asked, so the doctor's user needs no further right there.
fn ask_triggers(session: &mut Session, safety: &Fields) -> Option<Vec<Trigger>> {
    match safety.number("triggers") {
        Some(1u64..) => session.ask(&["FUNCTION", "LIST", "WITHCODE"]).as_ref().map(triggers::listed),
        _ => Some(Vec::new()),
    }
}

/// The keys and the position in the replication stream. Another version, say, does not show that data differ.
fn counts(session: &mut Session) -> Fields {
    let mut info = text_of(session, &["INFO"]);
    info.0.retain(|name, _| name.starts_with("db") || name.starts_with("master_repl"));
    info
}

fn missing_commands(session: &mut Session) -> Vec<&'static str> {
    let reply = session.ask(&[&["COMMAND", "INFO"][..], &SENTINEL_COMMANDS].concat());
    let entries = reply.as_ref().and_then(Value::as_values).unwrap_or_default();
    SENTINEL_COMMANDS
        .into_iter()
        .zip(entries)
        .filter(|it| it.1.as_values().is_none())
        .map(|it| it.0)
        .collect()
}

/// From the reply of CLIENT LIST.
pub fn sentinel_users_in(reply: &Value) -> BTreeSet<String> {
    let user = |line: String| {
        let field = |name: &str| line.split(' ').find_map(|word| word.strip_prefix(name));
        field("name=sentinel-").filter(|name| name.ends_with("-pubsub")).and(field("user=")).map(String::from)
    };
    lines(reply).filter_map(user).collect()
}

fn text_of(session: &mut Session, words: &[&str]) -> Fields {
    session.ask(words).map(|reply| Fields::of_lines(&reply)).unwrap_or_default()
}

/// `began` is when the session has read INFO.
fn write_rate(session: &mut Session, began: Instant, sample: Duration) -> Option<u64> {
    let before = session
        .node
        .info
        .number::<u64>("master_repl_offset")
        .filter(|_| session.node.role() == Role::Primary)?;
    std::thread::sleep(sample.saturating_sub(began.elapsed()));
    let after: u64 = text_of(session, &["INFO", "replication"]).number("master_repl_offset")?;
    Some((after.checked_sub(before)? as f64 / began.elapsed().as_secs_f64()) as u64)
}
