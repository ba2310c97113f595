//! `seawall cluster` and `seawall rebalance` with real processes, and the other tools beside slots that move.

mod differences;
mod features;
mod goals;
mod handoffs;
mod other_tools;
mod outsiders;
mod refusals;
mod repair;
mod resizing;
mod routes;

use std::collections::BTreeSet;
use std::process::{Command, Stdio};

use seawall::protocol::client::Value;

use crate::backup::{PROMPT, address};
use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir};

const KEYS: usize = 300;
const LIBRARY: &str = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";

#[derive(Clone, Copy, PartialEq, Debug)]
enum Kind {
    Strong,
    Bus,
}

const KINDS: [Kind; 2] = [Kind::Strong, Kind::Bus];

/// A group of one member, or a node of the bus.
struct Shard {
    server: Server,
    directory: TestDir,
    address: String,
    options: String,
}

impl Shard {
    fn start(kind: Kind) -> Shard {
        let port = free_port();
        match kind {
            Kind::Strong => Shard::member(port, &[port], "yes"),
            Kind::Bus => Shard::launch(
                port,
                TestDir::new("node"),
                format!("--cluster-enabled yes --cluster-port {}", free_port()),
            ),
        }
    }

    /// A shard whose users can differ from those of the others.
    fn with_local_users(kind: Kind) -> Shard {
        Shard::start(kind).sharing("no")
    }

    fn member(port: u16, all: &[u16], is_enabled: &str) -> Shard {
        let list = String::from_iter(all.iter().map(|it| format!(" 127.0.0.1:{it}")));
        let options = format!(
            "--cluster-enabled {is_enabled} --group-sentinel-port {} --group main{list}",
            free_port()
        );
        Shard::launch(port, TestDir::new("member"), options)
    }

    fn launch(port: u16, directory: TestDir, options: String) -> Shard {
        let words =
            Vec::from_iter(PROMPT.into_iter().chain(["--appendonly", "yes"]).chain(options.split(' ')));
        let server = Server::start_at(OURS, &directory.0, port, &words);
        Shard { address: address(&server), server, directory, options }
    }

    fn crash(self) -> Shard {
        let port = self.server.port;
        self.server.kill();
        Shard::launch(port, self.directory, self.options)
    }

    /// Starts it again with this value of `acl-shared`.
    fn sharing(mut self, value: &str) -> Shard {
        self.options += &format!(" --acl-shared {value}");
        self.crash()
    }

    fn run(&self, line: &str) {
        self.server.client().run(&[line]);
    }

    fn text(&self, line: &str) -> String {
        ask_text(&mut self.server.client(), line)
    }

    fn wait_for(&self, line: &str, words: &str) {
        self.server.wait_until(words, |client| ask_text(client, line).contains(words));
    }

    /// A cluster of one shard, with keys and a function.
    fn filled(kind: Kind) -> Shard {
        Shard::start(kind).fill()
    }

    fn fill(self) -> Shard {
        tool(0, &format!("cluster create {self}"), "of 1 shard.");
        let (mut client, value) = (self.server.client(), "v".repeat(2000));
        client.run_together(&Vec::from_iter((0..KEYS).map(|it| format!("SET key:{it} {value}"))));
        client.ask(&["FUNCTION", "LOAD", LIBRARY]);
        self
    }

    /// Begins a move that sends some keys, and then stalls. Kills the tool.
    fn stall_move(&self, line: &str, target: &Shard) {
        self.run("CONFIG SET slot-migration-max-bytes-per-second 1000");
        let mut running = command(line).stdout(Stdio::null()).spawn().unwrap();
        target.wait_for("INFO keyspace", "db0:");
        running.kill().and_then(|()| running.wait()).unwrap();
    }

    fn resume_move(&self) {
        self.run("CONFIG SET slot-migration-max-bytes-per-second 0");
    }
}

impl std::fmt::Display for Shard {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(&self.address)
    }
}

fn text(reply: &Value) -> String {
    String::from_utf8_lossy(reply.as_bytes().unwrap_or_default()).into_owned()
}

fn ask_text(client: &mut Client, line: &str) -> String {
    text(&client.ask_words(&Vec::from_iter(line.split(' '))))
}

fn command(line: &str) -> Command {
    let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
    command.args(line.split_whitespace()).env_remove("REDISCLI_AUTH").stdin(Stdio::null());
    command
}

/// The tool must end with this status, and print these words.
fn tool(status: i32, line: &str, words: &str) -> String {
    let output = command(line).output().unwrap();
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(
        output.status.code() == Some(status) && printed.contains(words),
        "{line}: {}, no '{words}' in:\n{printed}",
        output.status
    );
    printed
}

fn keys(server: &Server) -> Vec<String> {
    server.client().ask(&["KEYS", "key:*"]).as_values().unwrap().iter().map(text).collect()
}

/// Each key must be at exactly one of them, and each must have the function.
fn assert_complete(servers: &[&Server]) {
    servers[0].wait_until("each key is there once", |_| {
        let all = Vec::from_iter(servers.iter().flat_map(|it| keys(it)));
        all.len() == KEYS && BTreeSet::from_iter(all).len() == KEYS
    });
    servers.iter().for_each(|it| assert_eq!(it.client().ask(&["FCALL", "one", "0"]), Value::Integer(1)));
}
