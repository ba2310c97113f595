//! A group of three in strong mode, against whose primary a transcript is played.

use std::time::{Duration, Instant};

use seawall::protocol::client::Value;
use seawall_transcript::Script;

use crate::ports::free_port;
use crate::process::{Client, Server};
use crate::target::{Target, options_of, server_arguments};

const MEMBERS: usize = 3;
/// The timeout for forming the group, and for the followers to apply a transcript's writes.
const PATIENCE: Duration = Duration::from_secs(30);

/// The beginnings of the names of transcripts that cannot apply to a group.
const LEFT_OUT: &[&str] = &[
    // A member is no sentinel, and no node of a cluster.
    "cluster/",
    "sentinel/",
    // A member refuses REPLICAOF.
    "replication/on-replica",
    "server/replica-refusals",
    "server/replicaof",
    "transactions/stale",
    // These are about a primary without replicas. Followers count as replicas.
    "connection/client-eviction",
    "connection/client-filters",
    "connection/client-kill",
    "connection/client-name",
    "replication/failover",
    "replication/min-replicas",
    "replication/wait",
    // These rest on DEBUG RELOAD or POPULATE, which a member refuses.
    "maxmemory/crowd",
    "server/debug-reload",
    "server/save-delay-rest",
    // It sets `maxmemory` to `used_memory`. That includes the log's cache, which does not count for eviction.
    "maxmemory/lfu-order",
    // A member accepts connections beyond `maxclients`, for other members.
    "connection/maxclients",
];

/// The transcripts after which the data of the members cannot be compared.
const NOT_COMPARED: &[&str] = &[
    // They end the primary, or change its password.
    "acl/login",
    "server/shutdown",
    // They change the limit of an encoding at the primary alone. Other bytes result, as at a replica of Redis.
    "hyperloglog/pfadd",
    "sorted_set/encoding",
];

/// They run without shared users, which add the field `kind` to ACL GETUSER, and one change to the count of a new group.
const WITHOUT_SHARED_USERS: &[&str] = &["acl/databases", "acl/rules", "server/acl", "server/changes"];

/// The line that the transcript with this name needs in a group, beside its own.
pub fn further_option(name: &str) -> Option<String> {
    WITHOUT_SHARED_USERS.contains(&name).then(|| "acl-shared no".into())
}

/// Whether the transcript with this name cannot apply to a group.
pub fn is_left_out(name: &str) -> bool {
    LEFT_OUT.iter().any(|start| name.starts_with(start))
}

/// The members. They end when it is dropped.
pub struct Group {
    members: Vec<Server>,
    primary: usize,
    password: Option<String>,
    allows_debug: bool,
}

impl Group {
    /// Starts members that all have the transcript's options, and waits until two follow the third.
    pub fn start(target: &Target, script: &Script) -> Result<Group, String> {
        let password =
            script.options.iter().find_map(|line| line.strip_prefix("requirepass ")).map(String::from);
        let allows_debug = !script.lines.iter().any(|line| line.contains("DEBUG command not allowed"));
        let mut group = Group { members: Vec::new(), primary: 0, password, allows_debug };
        let ports = [(); MEMBERS].map(|()| free_port());
        let lines = [group.lines(&ports), script.options.clone()].concat();
        let sentinel_ports = ports.map(|_| free_port());
        for (port, sentinel_port) in ports.into_iter().zip(sentinel_ports) {
            group.members.push(start_member(target, port, sentinel_port, &lines)?);
        }
        group.primary = wait_for(|| group.named_primary(&sentinel_ports))?;
        wait_for(|| group.check_followers())?;
        Ok(group)
    }

    pub fn primary_port(&self) -> u16 {
        self.members[self.primary].port
    }

    /// Waits until all members have the same data. That takes DEBUG DIGEST, which a few transcripts must not have.
    pub fn compare_data(&self, transcript: &str) -> Result<(), String> {
        if !self.allows_debug || NOT_COMPARED.contains(&transcript) {
            return Ok(());
        }
        wait_for(|| {
            let digests = self.members.iter().map(|member| self.ask(member, &["DEBUG", "DIGEST"]));
            let digests = digests.collect::<Result<Vec<_>, _>>()?;
            let are_equal = digests.iter().all(|digest| *digest == digests[0]);
            are_equal.then_some(()).ok_or(format!("the members have different data: {digests:?}"))
        })
    }

    /// The timeout is long, so that neither a busy machine nor a slow command causes an election.
    fn lines(&self, ports: &[u16]) -> Vec<String> {
        let list: String = ports.iter().map(|port| format!(" 127.0.0.1:{port}")).collect();
        let mut lines =
            vec![format!("group main{list}"), "group-timeout 60000".into(), "appendonly yes".into()];
        lines.extend(self.password.iter().map(|password| format!("masterauth {password}")));
        lines.extend(self.allows_debug.then(|| "enable-debug-command yes".into()));
        lines
    }

    /// Asks the members as sentinels, so that the primary's statistics do not count the requests.
    fn named_primary(&self, sentinel_ports: &[u16]) -> Result<usize, String> {
        let names_itself =
            |(member, sentinel_port): (&Server, &u16)| named_port(*sentinel_port) == Some(member.port);
        self.members
            .iter()
            .zip(sentinel_ports)
            .position(names_itself)
            .ok_or("no member is the primary".into())
    }

    fn check_followers(&self) -> Result<(), String> {
        let mut followers = self.members.iter().filter(|member| member.port != self.primary_port());
        followers.try_for_each(|member| {
            let report = self.ask(member, &["GROUP", "INFO"])?;
            report
                .contains("group_state:follower")
                .then_some(())
                .ok_or(format!("a member does not follow: {report}"))
        })
    }

    /// The text of a reply, on a new connection that may read at a follower.
    fn ask(&self, member: &Server, words: &[&str]) -> Result<String, String> {
        let mut client = Client::open(member.port).ok_or("a member refuses connections")?;
        if let Some(password) = &self.password {
            client.ask(&["AUTH", password]);
        }
        client.ask(&["READONLY"]);
        match client.ask(words) {
            Value::Simple(text) | Value::Bulk(text) => Ok(String::from_utf8_lossy(&text).into_owned()),
            Value::Error(text) => Err(format!("{}: {}", words.join(" "), String::from_utf8_lossy(&text))),
            other => Err(format!("{}: {other:?}", words.join(" "))),
        }
    }
}

fn start_member(target: &Target, port: u16, sentinel_port: u16, lines: &[String]) -> Result<Server, String> {
    let options = options_of(&[lines, &[format!("group-sentinel-port {sentinel_port}")]].concat())?;
    let started = target.spawn(port, |port, _| Ok(server_arguments(port, &options)));
    started.map_err(|error| format!("a member does not start: {error}"))
}

/// The port of the primary, as a sentinel names it.
fn named_port(sentinel_port: u16) -> Option<u16> {
    let reply = Client::open(sentinel_port)?.ask(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]);
    str::from_utf8(reply.as_values()?.get(1)?.as_bytes()?).ok()?.parse().ok()
}

/// Repeats an attempt until it succeeds, less often the longer it takes. Returns the last error after the timeout.
fn wait_for<T>(attempt: impl Fn() -> Result<T, String>) -> Result<T, String> {
    let start = Instant::now();
    loop {
        match attempt() {
            Err(_) if start.elapsed() < PATIENCE => {
                std::thread::sleep(Duration::from_millis(5).max(start.elapsed() / 8))
            }
            result => return result,
        }
    }
}
