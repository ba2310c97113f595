//! An engine without a node. The test is its clock and its clients.

use std::time::Duration;

use seawall::commands;
use seawall::config::Config;
use seawall::engine::session::{SessionHandle, User};
use seawall::engine::table::CommandTable;
use seawall::engine::{Engine, Flow, Identity};
use seawall::protocol::request::OwnedRequest;
use seawall::runtime::{Address, Monotonic, Now, UnixTime};

pub const NOW: Now = Now { mono: Monotonic(1), wall: UnixTime(1_700_000_000_000_000) };

pub struct TestEngine {
    pub engine: Engine,
    /// The client that sends requests.
    pub client: SessionHandle,
    pub now: Now,
}

impl TestEngine {
    pub fn new(config: Config) -> TestEngine {
        TestEngine::with(config, commands::table(), 1, NOW)
    }

    pub fn with(config: Config, table: CommandTable, seed: u64, now: Now) -> TestEngine {
        seawall::types::listpack::enable_lean_form();
        let mut engine = Engine::new(config, table, Identity::default(), seed);
        let client = connect(&mut engine, now);
        TestEngine { engine, client, now }
    }

    /// Another client.
    pub fn connect(&mut self) -> SessionHandle {
        connect(&mut self.engine, self.now)
    }

    /// Runs a request, and finishes it unless it is a script that goes on.
    pub fn send<W: AsRef<[u8]>>(&mut self, words: &[W]) -> (Flow, Vec<u8>) {
        let owned: OwnedRequest = words.iter().collect();
        let prepared = self.engine.prepare(self.engine.sessions[self.client].db, owned.request());
        let mut out = Vec::new();
        let flow = self.engine.run(self.client, owned.request(), prepared, &mut out, self.now);
        if flow != Flow::Script {
            self.engine.finish(self.client, owned.request(), prepared, Duration::from_micros(1), self.now);
        }
        (flow, out)
    }

    pub fn reply<W: AsRef<[u8]>>(&mut self, words: &[W]) -> String {
        String::from_utf8_lossy(&self.send(words).1).into_owned()
    }

    /// The reply to words that are separated by spaces.
    pub fn ask(&mut self, line: &str) -> String {
        self.reply(&line.split(' ').collect::<Vec<_>>())
    }

    /// The reply to a request that must not fail.
    pub fn run(&mut self, line: &str) -> String {
        let reply = self.ask(line);
        assert!(!reply.starts_with('-'), "{line:.60}: {reply}");
        reply
    }
}

fn connect(engine: &mut Engine, now: Now) -> SessionHandle {
    let address = Address::Unix("client".into());
    engine.sessions.open(address.clone(), address, Some(User::Default), now)
}
