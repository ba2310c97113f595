//! Asks the nodes for what the search has not asked.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use seawall_base::protocol::client::Value;

use super::survey::{Details, Examined, Users};
use super::{indexes, probe, writes};
use crate::deployment::{Denied, Deployment, Kind, Node, Role, Search, Session, in_parallel};
use crate::replies::{Fields, lines, printable};

/// They are asked for one by one: patterns do not find all, and would return every secret.
const PARAMETERS: [&str; 17] = [
    "save",
    "appendfsync",
    "no-appendfsync-on-rewrite",
    "stop-writes-on-bgsave-error",
    "min-replicas-to-write",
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
    "group-timeout",
];

/// What sentinels send to change a role, and operators like to rename.
const SENTINEL_COMMANDS: [&str; 3] = ["slaveof", "config", "client"];
/// A replica has this long to apply what was written before the search.
const CATCH_UP: Duration = Duration::from_secs(2);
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
            match Session::open(&node.address, node.role() == Role::Sentinel, self.search, self.timeout) {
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

    fn highest_offset(&self, replication_id: &str) -> Option<u64> {
        let nodes = self.deployment.nodes.iter().filter(|it| it.info.is("master_replid", replication_id));
        nodes.filter_map(|it| it.info.number("master_repl_offset")).max()
    }
}

fn settings(session: &mut Session) -> Details {
    let mut details = Details { tls: text_of(session, &["INFO", "tls"]), ..Details::default() };
    if session.node.role() != Role::Sentinel {
        details.safety = text_of(session, &["INFO", "safety"]);
        details.config = parameters(session);
        details.users = session.ask(&["ACL", "LIST"]).map(|reply| users_in(&reply));
    }
    if session.node.is_in_cluster() {
        details.cluster_info = text_of(session, &["CLUSTER", "INFO"]);
    }
    details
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

fn parameters(session: &mut Session) -> Fields {
    let replies = PARAMETERS.iter().map_while(|name| session.ask(&["CONFIG", "GET", name]));
    Fields(replies.flat_map(|reply| Fields::of_pairs(&reply).0).collect())
}

/// From the reply of ACL LIST.
pub fn users_in(reply: &Value) -> Users {
    let user = |line: &Value| {
        let text = printable(line.as_bytes()?);
        let mut words = text.strip_prefix("user ")?.split(' ').map(String::from);
        Some((words.next()?, words.collect()))
    };
    reply.as_values().unwrap_or_default().iter().filter_map(user).collect()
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
