//! Compares the names in COMMAND, CONFIG GET *, INFO and the like with those of the Redis that we report.
//!
//! `ci/record redis88-server names-of-redis` records them. The missing ones must be exactly those that the manual lists.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use seawall::protocol::client::Value;

use crate::ports::free_port;
use crate::process::{Client, Server, TestDir};

/// The version whose names are recorded.
pub const VERSION: [u32; 3] = [8, 8, 0];
const RECORDED: &str = "tests/data/names-8.8.0.txt";
const MANUAL: &str = "docs/compatibility.md";
const HEADING: &str = "### Missing names\n";

/// After these, INFO has a line of each kind.
const REQUESTS: &[&str] = &[
    "SET string 1",
    "RPUSH list 1",
    "SADD set 1",
    "ZADD zset 1 a",
    "HSET hash a 1",
    "XADD stream 1 a 1",
    "XGROUP CREATE stream g 0",
    "XREADGROUP GROUP g c STREAMS stream >",
    "HOTKEYS START METRICS 1 CPU",
    "CONFIG SET min-replicas-to-write 1",
];

/// Each is like `INFO stats: expired_keys`.
type Names = BTreeSet<String>;

pub fn record(program: &str) -> Result<(), String> {
    let lines = Vec::from_iter(names_of(program)).join("\n");
    std::fs::write(path(RECORDED), lines + "\n").map_err(|error| error.to_string())
}

pub fn compare(program: &str) -> Result<(), String> {
    let recorded: Names = read(RECORDED).lines().map(String::from).collect();
    let (missing, listed) = (&recorded - &names_of(program), listed_in_manual());
    if missing == listed {
        return Ok(());
    }
    Err(format!("missing: {:#?}\nwrongly listed in {MANUAL}: {:#?}", &missing - &listed, &listed - &missing))
}

fn path(file: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(file)
}

fn read(file: &str) -> String {
    std::fs::read_to_string(path(file)).unwrap()
}

/// A row of its table has the place, names in backticks, and the reason.
fn listed_in_manual() -> Names {
    let (manual, mut names) = (read(MANUAL), Names::new());
    let section = manual.split_once(HEADING).expect(HEADING).1;
    for row in section.lines().take_while(|line| !line.starts_with('#')) {
        if let [place, listed, _reason] = row.trim_matches(['|', ' ']).split(" | ").collect::<Vec<_>>()[..] {
            names.extend(listed.split('`').skip(1).step_by(2).map(|name| format!("{place}: {name}")));
        }
    }
    names
}

fn start(program: &str, options: &[&str]) -> Server {
    let test_dir = TestDir::new("names");
    Server::start(program, &test_dir.0, options).owning(test_dir)
}

/// The names at a primary with an AOF, at its replica with and without a link, and at a node of a cluster.
fn names_of(program: &str) -> Names {
    let options =
        ["--appendonly", "yes", "--slowlog-log-slower-than", "0", "--repl-diskless-sync-delay", "0"];
    let primary = start(program, &options);
    let replica = start(program, &["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    let mut names = of_primary(&mut primary.client());
    names.extend(of_info(&mut replica.client()));
    primary.kill();
    replica.wait_until("the link is down", |client| client.info("master_link_status") == "down");
    names.extend(of_info(&mut replica.client()));
    names.extend(of_cluster(program));
    names
}

fn of_cluster(program: &str) -> Names {
    let node = start(program, &["--cluster-enabled", "yes", "--cluster-port", &free_port().to_string()]);
    let (mut names, info) = (of_info(&mut node.client()), text(&ask(&mut node.client(), "CLUSTER INFO")));
    names.extend(info.lines().flat_map(of_line).map(|name| format!("CLUSTER INFO: {name}")));
    names
}

fn of_primary(client: &mut Client) -> Names {
    client.run(REQUESTS);
    assert!(ask(client, "INCR list").as_error().is_some());
    let mut names = of_info(client);
    let commands = ask(client, "COMMAND LIST");
    let commands =
        commands.as_values().unwrap().iter().map(|name| text(name).to_uppercase().replace('|', " "));
    names.extend(commands.map(|name| format!("COMMAND: {name}")));
    names.extend(keys(&text(&ask(client, "CLIENT INFO")), ' ').map(|name| format!("CLIENT INFO: {name}")));
    ask(client, "HELLO 3");
    let streams = [
        "XINFO STREAM stream",
        "XINFO STREAM stream FULL",
        "XINFO GROUPS stream",
        "XINFO CONSUMERS stream g",
    ];
    for request in ["CONFIG GET *", "MEMORY STATS"].into_iter().chain(streams) {
        names.extend(of_maps(&ask(client, request)).iter().map(|name| format!("{request}: {name}")));
    }
    names
}

/// The keys of all maps in a reply, each after those of the maps around it.
fn of_maps(reply: &Value) -> Vec<String> {
    let of_pair = |(key, value): &(Value, Value)| {
        let inner = of_maps(value).into_iter().map(|name| format!("{} {name}", text(key)));
        inner.chain([text(key)]).collect::<Vec<_>>()
    };
    match reply {
        Value::Map(pairs) => pairs.iter().flat_map(of_pair).collect(),
        Value::Array(values) => values.iter().flat_map(of_maps).collect(),
        _ => Vec::new(),
    }
}

fn of_info(client: &mut Client) -> Names {
    let plain = text(&ask(client, "INFO"));
    let titles = plain.lines().filter_map(|line| line.strip_prefix("# "));
    let mut names: Names = titles.map(|title| format!("INFO: {title}")).collect();
    for section in text(&ask(client, "INFO everything debug")).split("# ").skip(1) {
        let title = section.lines().next().unwrap().to_lowercase();
        names.extend(section.lines().flat_map(of_line).map(|name| format!("INFO {title}: {name}")));
    }
    names
}

/// The name of a line, and the names within its value. Which commands have lines depends on what has run.
fn of_line(line: &str) -> Vec<String> {
    let Some((name, value)) = line.split_once(':') else { return Vec::new() };
    let families = ["cmdstat", "errorstat", "latency_percentiles_usec"];
    let name = families.into_iter().find(|family| name.starts_with(family)).unwrap_or(name);
    keys(value, ',').map(|key| format!("{name} {key}")).chain([name.to_owned()]).collect()
}

fn keys(pairs: &str, separator: char) -> impl Iterator<Item = &str> {
    pairs.split(separator).filter_map(|pair| Some(pair.split_once('=')?.0))
}

fn ask(client: &mut Client, line: &str) -> Value {
    client.ask(&Vec::from_iter(line.split(' ')))
}

fn text(value: &Value) -> String {
    String::from_utf8_lossy(value.as_bytes().unwrap()).into_owned()
}
