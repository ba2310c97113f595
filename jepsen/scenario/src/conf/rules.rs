//! Which lines a run cannot use, and why.

use super::Program;
use super::line::Line;
use super::settings::lack_of_effect;

/// What becomes of a line that is not used as it stands, with the reason.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Skip {
    /// The run has another value.
    Replaced(String),
    /// The run has nothing in its place.
    Ignored(String),
}

const ADDRESSES: &[&str] = &[
    "bind*",
    "cluster-announce-*",
    "cluster-bus-port-protected-mode",
    "cluster-port",
    "cluster-preferred-endpoint-type",
    "group-sentinel-port",
    "port",
    "protected-mode",
    "rdma-*",
    "replica-announce-*",
    "sentinel announce-*",
    "sentinel resolve-hostnames",
    "unixsocket*",
];
const FILES: &[&str] = &[
    "appenddirname",
    "appendfilename",
    "cluster-config-file",
    "dbfilename",
    "dir",
    "logfile",
    "pidfile",
    "sentinel state-config-file",
    "syslog-*",
];
const STATE: &[&str] =
    &["sentinel myid", "sentinel current-epoch", "sentinel config-epoch", "sentinel leader-epoch"];
/// Lines that give users other than the default one, or that log in as one.
pub(super) const USERS: &[&str] =
    &["aclfile", "masteruser", "role", "sentinel auth-user", "sentinel sentinel-user", "user"];
const PASSWORDS: &[&str] =
    &["group-sentinel-pass", "masterauth", "requirepass", "sentinel auth-pass", "sentinel sentinel-pass"];
const SCRIPTS: &[&str] = &["sentinel client-reconfig-script", "sentinel notification-script"];

const REPLACED: &[(&[&str], &str)] = &[
    (ADDRESSES, "each node gets an address of its own, and the usual ports"),
    (FILES, "each node gets a directory and files of its own"),
    (&["daemonize", "supervised"], "the run starts and ends the processes"),
    (&["group"], "the servers are counted, and get other addresses"),
    (&["region", "region-peer"], "the regions are counted, and get other names and addresses"),
    (&["replicaof"], "the first node is the primary, and the others follow it"),
    (&["sentinel monitor"], "the quorum is used, and the first node is the primary"),
    (&["sentinel known-*"], "it is counted, and gets another address"),
];
const IGNORED: &[(&[&str], &str)] = &[
    (STATE, "sentinels start without a past"),
    (SCRIPTS, "scripts are not run"),
    (&["tls-*"], "nodes talk without TLS"),
    (&["include"], "no file matches"),
];

/// The names with which the parameters of Redis's usual modules begin. Those of others have a dot.
const MODULES: [&str; 5] = ["bf-", "cf-", "json-", "search-", "ts-"];

/// What decides about a line, apart from the line itself.
pub(super) struct Rules {
    pub program: Program,
    /// Whether any line is about users.
    pub has_users: bool,
}

impl Rules {
    /// `None` if the run uses the line as it stands.
    pub fn skip(&self, line: &Line) -> Option<Skip> {
        let find = |table: &[(&[&str], &'static str)]| {
            table.iter().find(|(names, _)| line.is_among(names)).map(|it| it.1)
        };
        let ignored = || find(IGNORED).map(str::to_owned).or_else(|| self.ignores(line)).map(Skip::Ignored);
        find(REPLACED).map(|why| Skip::Replaced(why.into())).or_else(ignored)
    }

    fn ignores(&self, line: &Line) -> Option<String> {
        let is_login = line.is_among(USERS) || line.is_among(PASSWORDS);
        let is_rename = line.name().ends_with("rename-command");
        let why = match self.program {
            Program::Harness if is_login && self.has_users => "the harness cannot log in as a user",
            Program::Harness if is_rename => "the harness needs the usual names of commands",
            Program::Harness => return None,
            Program::Simulator if is_login => "simulated nodes and clients do not log in",
            Program::Simulator if is_rename && renamed(line) != "config" => "only CONFIG keeps another name",
            Program::Simulator => return not_simulated(line),
        };
        Some(why.into())
    }
}

fn not_simulated(line: &Line) -> Option<String> {
    let why = match (line.name(), &*line.word(1)) {
        ("loadmodule", _) => "the simulated clients use no modules",
        ("maxmemory-policy", policy) if policy.starts_with("allkeys") => {
            "an evicted key would count as a lost write"
        }
        ("replica-read-only", "no") => "writes to replicas are not simulated; each of them would be lost",
        ("databases", count) if count != "16" => "simulated servers have 16",
        ("key-load-delay" | "rdb-key-save-delay", _) => "it is for tests of the server",
        _ => return lack_of_effect(line).map(|why| format!("it {why}")),
    };
    Some(why.into())
}

/// The usual name of the command that a `rename-command` line is about, in lower case.
pub(super) fn renamed(line: &Line) -> String {
    line.word(if line.is_for_sentinels() { 3 } else { 1 })
}

/// Whether an unknown directive is a parameter of a module.
pub(super) fn is_of_module(line: &Line) -> bool {
    let name = line.word(0);
    line.name().is_empty() && (name.contains('.') || MODULES.iter().any(|start| name.starts_with(start)))
}
