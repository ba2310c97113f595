//! Which parts of the recorded transcripts the proxy port of a group must pass. Pure.
//!
//! It must pass all of them, apart from what [`LEFT_OUT`] and [`PARTS`] name with a reason. An operator sends the
//! requests that the proxy port refuses to the data port. A paragraph that queues such a request is left out.

use seawall_transcript::{Script, Step};

/// The proxy port.
pub(super) const PORT: u16 = 6390;
/// The client that uses the data port.
pub(super) const OPERATOR: &str = "operator of the proxy";

/// The beginnings of the requests that the proxy port refuses, with commas between them.
const REFUSED: &str = "acl deluser,acl load,acl save,acl setuser,acl sync,bgrewriteaof,bgsave,client pause,\
    client unpause,commandlog reset,config resetstat,config rewrite,config set,debug,ft.config set,hotkeys reset,\
    hotkeys start,hotkeys stop,latency reset,pfdebug,save,slowlog reset";

/// The beginnings of paths below `tests/transcripts/`.
const LEFT_OUT: &[&str] = &[
    // A member is no sentinel, and no node of a cluster. The proxy port refuses replication.
    "cluster/",
    "replication/",
    "sentinel/",
    "server/replica",
    "transactions/stale",
    // They rest on MONITOR or MIGRATE, which need the client's own session.
    "blocking/monitor",
    "generic/migrate",
    "maxmemory/monitor",
    "scripting/monitor",
    "server/monitor",
    "transactions/monitor",
    // They rest on DEBUG RELOAD or POPULATE, which a member refuses.
    "maxmemory/crowd",
    "server/debug-reload",
    "server/save-delay-rest",
    // It sets `maxmemory` to `used_memory`. That includes the log's cache, which does not count for eviction.
    "maxmemory/lfu-order",
    // They count all connections, among which are the proxy's own, or expect small IDs.
    "connection/client-eviction",
    "connection/client-filters",
    "connection/client-kill",
    "connection/client-name",
    "connection/maxclients",
    // They send administration within a transaction, a pipeline or CLIENT REPLY OFF, and need its effect later.
    "connection/client-reply-jobs",
    "sorted_set/hidden-source",
    "tracking/eviction",
    // A script that is new waits for the end of a pause even if it only reads, since the log has to take it.
    "connection/client-pause-scripts",
];

/// They run without shared users, which add the field `kind` to ACL GETUSER, and one change to the count of a new group.
const WITHOUT_SHARED_USERS: &[&str] =
    &["acl/databases.txt", "acl/rules.txt", "server/acl.txt", "server/changes.txt"];

/// What is left out around a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// It is sent, and may get any reply.
    Reply,
    Request,
    Paragraph,
}

/// Each has a transcript, and a text in the request.
const PARTS: &[(Part, &str, &str)] = &[
    // They show the proxy's own connections and requests, the bytes of frames, or a client's large ID.
    (Part::Reply, "acl/login.txt", "SLOWLOG GET"),
    (Part::Reply, "protocol/resp3.txt", "HELLO 3"),
    (Part::Reply, "pubsub/inspect.txt", "CLIENT LIST TYPE normal"),
    (Part::Reply, "server/figures.txt", "c> CLIENT INFO"),
    (Part::Reply, "server/info.txt", "INFO clients"),
    // The proxy port refuses them, and they need the state of the client's own session.
    (Part::Paragraph, "connection/client-pause.txt", "GET large"),
    (Part::Request, "scripting/trigger-loading.txt", "PSYNC"),
    (Part::Request, "server/acl.txt", "ACL LOAD"),
    (Part::Request, "server/acl.txt", "ACL SAVE"),
    (Part::Reply, "server/debug-digest.txt", "DIGEST-VALUE text missing"),
    (Part::Reply, "server/hotkeys.txt", "HOTKEYS STOP"),
    (Part::Request, "server/no-cluster.txt", "READONLY"),
    (Part::Request, "server/no-cluster.txt", "READWRITE"),
    // They change the password with which the proxy and the operator log in, or rest on that change.
    (Part::Paragraph, "acl/login.txt", "SETUSER default off"),
    (Part::Paragraph, "acl/login.txt", "auth-timeout"),
    (Part::Paragraph, "protocol/unauthenticated.txt", "requirepass other"),
    // A proxy learns only from the primary's first frame that a client has to log in.
    (Part::Request, "protocol/unauthenticated.txt", "*11"),
    (Part::Request, "protocol/unauthenticated.txt", "$16385"),
    (Part::Request, "protocol/unauthenticated.txt", "*1000000"),
];

/// The configuration of the group's only member.
pub(super) fn lines(port: u16, own: &[String]) -> String {
    let password = own.iter().filter_map(|line| line.strip_prefix("requirepass "));
    let login = String::from_iter(password.map(|password| format!("masterauth {password}\n")));
    let group = format!("group main 127.0.0.1:{port}\nappendonly yes\n");
    format!("{group}proxy-port {PORT}\n{login}{}", own.join("\n"))
}

/// The script without what a proxy port cannot pass. `None` if nothing is left.
pub(super) fn permitted(path: &str, script: &Script) -> Option<Script> {
    let name = path.strip_prefix("tests/transcripts/").unwrap_or(path);
    if script.topology.is_some() || LEFT_OUT.iter().any(|start| name.starts_with(start)) {
        return None;
    }
    let mut rest = Script::parse(&script.lines.join("\n")).ok()?;
    rest.options.extend(WITHOUT_SHARED_USERS.contains(&name).then(|| "acl-shared no".into()));
    let paragraphs = left_out_paragraphs(name, script);
    rest.steps.retain(|step| !paragraphs.contains(&paragraph(step, script)));
    rest.steps.retain(|step| !lacks(Part::Request, name, &script.lines[step.line]));
    rest.steps.iter_mut().for_each(|step| adapt(step, name, script));
    (!rest.steps.is_empty()).then_some(rest)
}

fn lacks(part: Part, name: &str, line: &str) -> bool {
    PARTS.iter().any(|(it, file, text)| (*it, *file) == (part, name) && line.contains(text))
}

fn paragraph(step: &Step, script: &Script) -> Option<usize> {
    script.lines[..step.line].iter().rposition(String::is_empty)
}

fn left_out_paragraphs(name: &str, script: &Script) -> Vec<Option<usize>> {
    let is_queued = |step: &Step| script.lines.get(step.line + 1).is_some_and(|line| line == "+QUEUED");
    let is_left_out = |step: &&Step| {
        lacks(Part::Paragraph, name, &script.lines[step.line]) || is_queued(step) && is_refused(step, script)
    };
    script.steps.iter().filter(is_left_out).map(|step| paragraph(step, script)).collect()
}

fn adapt(step: &mut Step, name: &str, script: &Script) {
    if lacks(Part::Reply, name, &script.lines[step.line]) {
        step.expectations.iter_mut().for_each(|it| it.replies = "~any".into());
    }
    if is_refused(step, script) {
        step.client = OPERATOR.into();
    }
}

/// The clients of other servers keep their requests.
fn is_refused(step: &Step, script: &Script) -> bool {
    let Some((_, request)) = script.lines[step.line].split_once("> ") else { return false };
    let is_of_main = script.others.iter().all(|(name, _)| *name != step.client);
    is_of_main && REFUSED.split(',').any(|start| request.to_lowercase().starts_with(start))
}
