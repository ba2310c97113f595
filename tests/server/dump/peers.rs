//! The servers that are compared: our engine, and real servers.

use std::process::Command;

use seawall::config::Config;
use seawall::persistence::aof::{Next, Reader};
use seawall::protocol::client::{DecodeLimits, Decoder, Value};

use super::cases::Case;
use crate::ports::free_port;
use crate::process::{self, Client, TestDir};
use crate::test_engine::TestEngine;

/// Real servers, with the versions of the RDB format that they read.
pub const SERVERS: &[(&str, &[u16])] = &[
    ("redis-server", &[10]),
    ("redis8-server", &[10, 11, 12]),
    ("redis86-server", &[10, 11, 12, 13]),
    ("redis88-server", &[10, 11, 12, 13, 14]),
    ("valkey9-server", &[10, 11, 80]),
];

/// Low limits for small encodings.
pub const LIMITS: &str = "list-max-listpack-size 4; set-max-intset-entries 4; set-max-listpack-entries 4; \
                      hash-max-listpack-entries 4; zset-max-listpack-entries 4";

pub type Words = Vec<Vec<u8>>;

pub fn words(command: &str) -> Words {
    let word = |word: &str| match word.split_once('^') {
        Some((part, times)) => part.repeat(times.parse().expect("a number of times")).into_bytes(),
        None if word == "\"\"" => Vec::new(),
        None => word.as_bytes().to_vec(),
    };
    command.split_whitespace().map(word).collect()
}

/// A server that can be tested: our engine or a real one.
pub trait Server {
    fn run(&mut self, words: &[Vec<u8>]) -> Value;

    fn run_all(&mut self, commands: &str) -> Vec<Value> {
        commands.split(';').map(|command| self.run(&words(command))).collect()
    }

    /// Creates the value and returns the replies that verify it. `None` if the server does not support such
    /// values.
    fn make(&mut self, case: &Case) -> Option<Vec<Value>> {
        self.run(&words("DEL k"));
        let known = self.run_all(case.made_by).iter().all(|reply| reply.as_error().is_none());
        known.then(|| self.run_all(case.asked))
    }

    fn dump(&mut self) -> Vec<u8> {
        self.run(&words("DUMP k")).as_bytes().expect("the key is there").to_vec()
    }

    /// Restores a payload. Returns the replies that verify it, or the error.
    fn restore(&mut self, payload: &[u8], asked: &str) -> Result<Vec<Value>, Value> {
        let mut words = words("RESTORE k 0 PAYLOAD REPLACE");
        words[3] = payload.to_vec();
        let reply = self.run(&words);
        if reply.is_ok() { Ok(self.run_all(asked)) } else { Err(reply) }
    }

    /// Sets the limits that the server has.
    fn limit(&mut self) {
        for limit in LIMITS.split(';') {
            self.run(&words(&format!("CONFIG SET {limit}")));
        }
    }
}

/// Our engine, without a node.
pub struct Ours(TestEngine);

impl Ours {
    pub fn new() -> Ours {
        let mut ours = Ours(TestEngine::new(Config::default()));
        ours.limit();
        ours
    }

    /// Executes commands in the way an AOF is loaded. None may be refused.
    pub fn load(&mut self, log: &[u8]) {
        let TestEngine { engine, client, now } = &mut self.0;
        let mut reader = Reader::new(0, log.len() as u64);
        reader.feed(log);
        reader.end();
        engine.begin_replay(*now);
        loop {
            match reader.next().expect("a log") {
                Next::Batch(batch) => batch.commands().for_each(|command| {
                    let mut reply = Vec::new();
                    let known = engine.replay(*client, command, &mut reply, *now).is_ok();
                    assert!(known && !reply.starts_with(b"-"), "{:?}", reply.escape_ascii().to_string());
                }),
                Next::End => break,
                other => panic!("{other:?}"),
            }
        }
        engine.end_load(*now);
    }
}

impl Server for Ours {
    fn run(&mut self, words: &[Vec<u8>]) -> Value {
        let (_, out) = self.0.send(words);
        let mut decoder = Decoder::new(DecodeLimits::default());
        decoder.feed(&out);
        decoder.next().expect("a reply").expect("a whole one")
    }
}

/// A real server. The process ends when this is dropped.
pub struct Theirs {
    _process: process::Server,
    client: Client,
}

impl Theirs {
    /// Starts the program.
    pub fn start(program: &str) -> Theirs {
        Theirs::start_with(program, &[])
    }

    /// Starts the program with the files of a directory.
    pub fn start_in(test_dir: &TestDir, program: &str, further: &[&str]) -> Theirs {
        let folder = test_dir.0.to_str().expect("a name in Unicode");
        Theirs::start_with(program, &[&["--dir", folder, "--dbfilename", "dump.rdb"], further].concat())
    }

    /// Starts the program with additional arguments.
    pub fn start_with(program: &str, further: &[&str]) -> Theirs {
        let port = free_port();
        let mut command = Command::new(program);
        command.args(["--port", &port.to_string(), "--bind", "127.0.0.1"]);
        command.args(["--save", "", "--maxmemory", "100mb"]).args(further);
        let process = process::Server::of(&mut command, port).expect(program);
        process.wait_until("it listens", |_| true);
        let mut theirs = Theirs { client: process.client(), _process: process };
        theirs.limit();
        theirs
    }
}

impl Server for Theirs {
    fn run(&mut self, words: &[Vec<u8>]) -> Value {
        let reply = self.client.ask_words(words);
        let has_ended = reply.as_error().is_some_and(|error| error.starts_with(b"the connection has ended"));
        assert!(!has_ended, "{reply:?}");
        reply
    }
}
