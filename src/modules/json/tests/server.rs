//! An engine with the commands of this crate, and DEL.

use seawall_base::address::Address;
use seawall_base::protocol::request::{Batch, Limits, OwnedRequest, Parser};
use seawall_base::time::{Monotonic, Now, UnixTime};
use seawall_config::Config;
use seawall_data::keyspace::{ObjectRef, Value};
use seawall_data::types::module::ModuleRef;
use seawall_engine::command::{Command, Flag};
use seawall_engine::effects::{Audience, Reader};
use seawall_engine::session::{SessionHandle, User};
use seawall_engine::table::CommandTable;
use seawall_engine::{Engine, Flow, Identity};

use crate::COMMANDS;

const NOW: Now = Now { mono: Monotonic(1), wall: UnixTime(1_700_000_000_000_000) };

const DEL: Command = Command {
    name: "del",
    arity: 2,
    flags: &[Flag::Write],
    handler: |call| {
        call.remove(&call.key(1)).expect("the primary had the key");
        call.changed_quietly(&call.key(1));
        call.reply.ok();
        Ok(())
    },
    ..Command::DEFAULT
};

pub const WRITERS: &[&str] = &["7.4.1", "8.8.0", "valkey", "seawall", "unknown"];

pub struct Server {
    pub engine: Engine,
    client: SessionHandle,
}

impl Server {
    pub fn primary() -> Server {
        Server::new(1)
    }

    /// It has another hash key, and limits that would refuse everything.
    pub fn replica(writer: &str) -> Server {
        let mut server = Server::new(2);
        server.engine.config.modules.json_depth_max = 1;
        server.engine.config.modules.json_document_bytes_max = 1;
        let field = match writer {
            "valkey" => "valkey-ver",
            "seawall" => "repl-origin",
            _ => "redis-ver",
        };
        server.engine.note_loaded_writer(field.as_bytes(), writer.as_bytes());
        server.engine.begin_replay(NOW);
        server
    }

    fn new(seed: u64) -> Server {
        let table = CommandTable::new(&[COMMANDS, &[DEL]]);
        let mut engine = Engine::new(Config::default(), table, Identity::default(), seed);
        engine.effects.set_readers(Audience::ALL);
        let address = Address::Unix("client".into());
        let client = engine.sessions.open(address.clone(), address, Some(User::Default), NOW);
        Server { engine, client }
    }

    /// Runs a request, and returns whether its reply is still to come from [`Server::finish_read`].
    pub fn begin(&mut self, words: &[&str], reply: &mut Vec<u8>) -> bool {
        let owned: OwnedRequest = words.iter().collect();
        let prepared = self.engine.prepare(0, owned.request());
        let flow = self.engine.run(self.client, owned.request(), prepared, reply, NOW);
        self.engine.finish(self.client, owned.request(), prepared, Default::default(), NOW);
        flow != Flow::Continue
    }

    pub fn finish_read(&mut self, reply: &mut Vec<u8>) {
        while !self.engine.step_long_read(self.client, reply) {}
    }

    pub fn ask(&mut self, words: &[&str]) -> String {
        let mut reply = Vec::new();
        if self.begin(words, &mut reply) {
            self.finish_read(&mut reply);
        }
        String::from_utf8(reply).expect("replies are UTF-8")
    }

    /// The commands that were propagated since the last call.
    pub fn propagated(&mut self) -> Vec<OwnedRequest> {
        let (stream, mut batch) = (self.engine.effects.take(), Batch::default());
        let (bytes, limits) =
            (stream.for_reader(Reader::Log), Limits { bulk_bytes_max: 1 << 20, authenticated: true });
        Parser::default().parse(&bytes, &limits, usize::MAX, &mut batch);
        let writes = batch.iter(&bytes).filter(|it| !matches!(it.name(), b"SELECT" | b"MULTI" | b"EXEC"));
        writes.map(|request| request.to_owned()).collect()
    }

    pub fn apply(&mut self, request: &OwnedRequest) {
        self.try_apply(request).expect("the primary has run it");
    }

    pub fn try_apply(&mut self, request: &OwnedRequest) -> Result<(), String> {
        self.engine.replay(self.client, request.request(), &mut Vec::new(), NOW).map_err(|it| it.to_string())
    }

    pub fn value(&self, key: &str) -> Option<ModuleRef<'_>> {
        let keyspace = &self.engine.keyspace;
        let entry = keyspace.databases[0].get(&keyspace.hasher().key(key.as_bytes()))?;
        if let Value::Object(ObjectRef::Module(module)) = entry.value() { Some(module) } else { None }
    }

    pub fn fingerprints(&self) -> [Option<u64>; 2] {
        ["k", "other"].map(|key| self.value(key).map(ModuleRef::fingerprint))
    }
}
