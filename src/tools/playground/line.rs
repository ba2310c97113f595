//! The commands of the prompt and of scripts, and the names of nodes in them.

use std::time::Duration;

use seawall_base::text::quote::split_args;

use super::plan::{NODES_MAX, NodeId, REGIONS};
use super::view::View;

const WAIT_SECONDS_MAX: f64 = 31_536_000.0;

pub const HELP: &str = "\
kill NODES       end their processes at once, as a crash does
stop NODES       freeze their processes. `resume` lets them go on
cut NODES        cut them off from the other nodes. `heal` ends all cuts
cut NODES client also cut the writing client off with them. To see the fence: cut primary sentinel1 client
restart [NODES]  start those that are down. One that runs is shut down in order first
wipe NODES       kill them, delete their data, and start them again
add [sentinel]   add a replica, or a sentinel
wait [SECONDS]   wait until the nodes have settled, and report. A fault does that unless it ends with &
status           list the nodes with their roles and addresses
log NODE         show the end of its log
samples          list queries to try on the sample data
console          print a link that shows the data and the nodes in a browser
doctor           tell what this deployment can lose
quit             end all nodes and delete their files, as Ctrl-D does

Any other line is a Redis command for the primary: SET greeting hello
Put a name first to ask another node: replica GET greeting
Names are node1, node2, sentinel1 and so on, or primary, replica, primary2, replica2,
primaries, replicas, sentinels and all. Regions are named eu, us, ap, sa and af.";

/// The playground's own commands, for completion.
pub const COMMANDS: [&str; 16] = [
    "add", "console", "cut", "doctor", "heal", "help", "kill", "log", "quit", "restart", "resume", "samples",
    "status", "stop", "wait", "wipe",
];

/// The names that nodes can have, for completion.
pub fn names() -> Vec<String> {
    let numbered = (1..=NODES_MAX).flat_map(|it| [NodeId(it), NodeId::sentinel(it)]).map(|id| id.to_string());
    numbered
        .chain(["primary", "primaries", "replica", "replicas", "sentinels", "all"].map(String::from))
        .chain(REGIONS.map(String::from))
        .collect()
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Name {
    Node(NodeId),
    /// Counted from 1, in the order of the shards.
    Primary(u8),
    Replica(u8),
    Primaries,
    Replicas,
    Sentinels,
    All,
}

impl Name {
    pub fn parse(word: &str) -> Option<Name> {
        let (kind, digits) = word.split_at(word.find(|c: char| c.is_ascii_digit()).unwrap_or(word.len()));
        let number = if digits.is_empty() {
            1
        } else {
            digits.parse().ok().filter(|it| (1..=NODES_MAX).contains(it))?
        };
        Some(match (kind, digits) {
            ("node", "") => return None,
            ("node", _) => Name::Node(NodeId(number)),
            ("sentinel", _) => Name::Node(NodeId::sentinel(number)),
            ("primary" | "master" | "leader", _) => Name::Primary(number),
            ("replica" | "slave" | "follower", _) => Name::Replica(number),
            ("primaries", "") => Name::Primaries,
            ("replicas", "") => Name::Replicas,
            ("sentinels", "") => Name::Sentinels,
            ("all", "") => Name::All,
            _ => Name::Node(NodeId::of_region(word)?),
        })
    }

    fn nodes(self, view: &View) -> Vec<NodeId> {
        let nth = |all: Vec<NodeId>, number: u8| Vec::from_iter(all.get(usize::from(number) - 1).copied());
        match self {
            Name::Node(wanted) => view.select(|id, _| id == wanted),
            Name::Primary(number) => nth(view.primaries(), number),
            Name::Replica(number) => nth(view.replicas(), number),
            Name::Primaries => view.primaries(),
            Name::Replicas => view.replicas(),
            Name::Sentinels => view.select(|id, _| id.is_sentinel()),
            Name::All => view.select(|_, _| true),
        }
    }

    fn missing(self) -> String {
        let what = match self {
            Name::Node(id) => id.to_string(),
            Name::Primary(1) | Name::Primaries => "primary".into(),
            Name::Replica(1) | Name::Replicas => "replica".into(),
            Name::Primary(number) => format!("primary{number}"),
            Name::Replica(number) => format!("replica{number}"),
            Name::Sentinels | Name::All => "sentinel".into(),
        };
        format!("There is no {what}. `status` lists the nodes.")
    }
}

/// The nodes that have these names now, each once. Each name must fit a node.
pub fn resolve(names: &[Name], view: &View) -> Result<Vec<NodeId>, String> {
    if let Some(name) = names.iter().find(|name| name.nodes(view).is_empty()) {
        return Err(name.missing());
    }
    Ok(view.select(|id, _| names.iter().any(|name| name.nodes(view).contains(&id))))
}

/// Something that is done to the deployment, and followed by a report.
#[derive(PartialEq, Debug)]
pub enum Change {
    Kill(Vec<Name>),
    Stop(Vec<Name>),
    /// Without names: all that are stopped.
    Resume(Vec<Name>),
    /// Without names: all that are down.
    Restart(Vec<Name>),
    Wipe(Vec<Name>),
    /// With the client, the playground's own writes reach only these nodes.
    Cut {
        names: Vec<Name>,
        has_client: bool,
    },
    Heal,
    Add {
        is_sentinel: bool,
    },
}

#[derive(PartialEq, Debug)]
pub enum Command {
    Change { change: Change, reports: bool },
    Wait(Duration),
    Status,
    Samples,
    Console,
    Doctor,
    Log(Name),
    Help,
    Quit,
    Redis { to: Option<Name>, words: Vec<Vec<u8>> },
}

/// `None` for an empty line or a comment.
pub fn parse(line: &[u8]) -> Result<Option<Command>, String> {
    if line.trim_ascii_start().starts_with(b"#") {
        return Ok(None);
    }
    if line.iter().any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace()) {
        return Err("The line has a control character. In double quotes, write \\xHH for one.".into());
    }
    let words = split_args(line).map_err(|_| "A quote is not closed, or no space follows it.")?;
    let lower: Vec<String> = words.iter().map(|word| String::from_utf8_lossy(word).to_lowercase()).collect();
    let lower: Vec<&str> = lower.iter().map(String::as_str).collect();
    let Some((first, rest)) = lower.split_first() else { return Ok(None) };
    match own_command(first, rest) {
        Some(command) => command.map(Some),
        None => redis_command(first, words).map(Some),
    }
}

fn own_command(first: &str, rest: &[&str]) -> Option<Result<Command, String>> {
    Some(match (first, rest) {
        ("help" | "?", _) => Ok(Command::Help),
        ("status", []) => Ok(Command::Status),
        ("samples", []) => Ok(Command::Samples),
        ("console", []) => Ok(Command::Console),
        ("doctor", []) => Ok(Command::Doctor),
        ("quit" | "exit", []) => Ok(Command::Quit),
        ("status" | "samples" | "console" | "doctor" | "quit" | "exit", _) => {
            Err(format!("`{first}` takes no arguments."))
        }
        ("log", [node]) => name(node).map(Command::Log),
        ("log", _) => Err("Write: log NODE".into()),
        // With two arguments it is the WAIT of Redis.
        ("wait", []) => Ok(Command::Wait(Duration::ZERO)),
        ("wait", [seconds]) => duration(seconds).map(Command::Wait),
        (_, [rest @ .., "&"]) => {
            change(first, rest)?.map(|change| Command::Change { change, reports: false })
        }
        _ => change(first, rest)?.map(|change| Command::Change { change, reports: true }),
    })
}

fn change(first: &str, rest: &[&str]) -> Option<Result<Change, String>> {
    let names = || rest.iter().map(|word| name(word)).collect::<Result<Vec<Name>, String>>();
    Some(match (first, rest) {
        ("kill" | "stop" | "wipe" | "cut", []) => Err(format!("Which node? For example: {first} primary")),
        ("kill", _) => names().map(Change::Kill),
        ("stop", _) => names().map(Change::Stop),
        ("resume", _) => names().map(Change::Resume),
        ("restart", _) => names().map(Change::Restart),
        ("wipe", _) => names().map(Change::Wipe),
        ("cut", _) => cut(rest),
        ("heal", []) => Ok(Change::Heal),
        ("heal", _) => Err("`heal` takes no arguments: it ends all cuts.".into()),
        ("add", [] | ["replica"]) => Ok(Change::Add { is_sentinel: false }),
        ("add", ["sentinel"]) => Ok(Change::Add { is_sentinel: true }),
        ("add", _) => Err("Write `add` for a replica, or `add sentinel`.".into()),
        _ => return None,
    })
}

fn cut(words: &[&str]) -> Result<Change, String> {
    let names = words.iter().filter(|word| **word != "client").map(|word| name(word));
    match names.collect::<Result<Vec<Name>, String>>()? {
        names if names.is_empty() => Err("With which node? For example: cut primary client".into()),
        names => Ok(Change::Cut { has_client: names.len() < words.len(), names }),
    }
}

fn redis_command(first: &str, mut words: Vec<Vec<u8>>) -> Result<Command, String> {
    // SENTINEL is a command.
    let to = Name::parse(first).filter(|_| first != "sentinel");
    words.drain(..usize::from(to.is_some()));
    match words.is_empty() {
        true => Err(format!("A Redis command must follow the name. For example: {first} PING")),
        false => Ok(Command::Redis { to, words }),
    }
}

fn name(word: &str) -> Result<Name, String> {
    Name::parse(word).ok_or_else(|| format!("'{word}' is no name of a node. Try node1, primary or replica."))
}

fn duration(word: &str) -> Result<Duration, String> {
    let seconds = word.parse().ok().filter(|seconds| (0.0..=WAIT_SECONDS_MAX).contains(seconds));
    seconds
        .map(Duration::from_secs_f64)
        .ok_or_else(|| format!("'{word}' is no number of seconds up to a year."))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn redis(to: Option<Name>, line: &str) -> Option<Command> {
        Some(Command::Redis { to, words: line.split(' ').map(Vec::from).collect() })
    }

    #[test]
    fn words_that_redis_has_too_reach_it() {
        assert_eq!(parse(b"wait 0.5"), Ok(Some(Command::Wait(Duration::from_millis(500)))));
        assert_eq!(parse(b"wait 1 0"), Ok(redis(None, "wait 1 0")));
        assert_eq!(parse(b"sentinel masters"), Ok(redis(None, "sentinel masters")));
        assert_eq!(parse(b"Sentinel2 PING"), Ok(redis(Some(Name::Node(NodeId::sentinel(2))), "PING")));
        assert_eq!(parse(b"SET Kill &"), Ok(redis(None, "SET Kill &")));
    }

    #[test]
    fn wrong_lines_are_refused() {
        let lines =
            ["kill", "kill &", "kill node0", "cut sentinel200", "wait nan", "wait -1", "wait 1e99", "node1"];
        for line in
            lines.into_iter().chain(["GET \"a", "\x1b[A", "heal node1", "log", "add primary", "cut client"])
        {
            assert!(parse(line.as_bytes()).is_err(), "{line}");
        }
    }
}
