//! Replicas of Redis and Valkey skip a command that they lack. They never count for it.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex};

use seawall::protocol::client::{Value, encode};

use super::fake::{Fake, Told};
use crate::process::{Client, Server};

const OPTIONS: &[&str] = &["--save", "", "--repl-diskless-sync-delay", "0"];
const BASIC: [&str; 8] = ["select", "ping", "replconf", "multi", "exec", "incrby", "set", "restore"];

/// The port of a replica, which answers COMMAND LIST.
struct Port {
    number: u16,
    commands: Arc<Mutex<Vec<&'static str>>>,
}

impl Port {
    fn open() -> Port {
        let (listener, commands) =
            (TcpListener::bind("127.0.0.1:0").unwrap(), Arc::new(Mutex::new(BASIC.to_vec())));
        let port = Port { number: listener.local_addr().unwrap().port(), commands: commands.clone() };
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let mut reply = Vec::new();
                encode(&mut reply, &commands.lock().unwrap());
                let _ = stream.read(&mut [0; 100]).and_then(|_| stream.write_all(&reply));
            }
        });
        port
    }

    fn greet(&self, server: &Server) -> Fake {
        let mut fake = Fake::greet(server);
        fake.send(&["REPLCONF", "listening-port", &self.number.to_string()]);
        assert_eq!(fake.line(), "+OK");
        fake
    }

    fn synced(&self, server: &Server) -> (Fake, String, u64) {
        self.greet(server).sync()
    }
}

/// Acknowledges the whole stream, as a replica does that has skipped a command. Returns what WAIT then counts.
fn counted(fake: &mut Fake, client: &mut Client) -> Option<i64> {
    fake.ack(client.info("master_repl_offset").parse().unwrap());
    client.ask(&["WAIT", "1", "2000"]).as_integer()
}

#[test]
fn link_ends_before_a_command_that_the_replica_lacks_and_continues_when_it_has_it() {
    let (server, port) = (Server::ours(OPTIONS), Port::open());
    let (mut fake, id, offset) = port.synced(&server);
    let mut client = server.client();
    client.run(&["MULTI", "INCRBY n 5", "JSON.SET j $ 1", "EXEC"]);
    fake.ends();
    let sent = String::from_utf8_lossy(&fake.input).to_lowercase();
    assert!(!sent.contains("json.set") && !sent.contains("exec"), "{sent}");

    let refusal = Told::Other("-NOMASTERLINK This replica lacks the command 'json.set'".into());
    assert_eq!(port.greet(&server).psync(Some((&id, offset))), refusal);

    port.commands.lock().unwrap().push("json.set");
    server.wait_until("the replica may continue", |_| {
        fake = port.greet(&server);
        fake.psync(Some((&id, offset))) != refusal
    });
    assert!(fake.commands_until("exec").0.iter().any(|command| command.starts_with("JSON.SET")));
    assert_eq!(counted(&mut fake, &mut client), Some(1));
}

#[test]
fn link_ends_before_a_payload_of_a_type_that_the_replica_lacks() {
    for write in ["JSON.SET k $ 1", "BF.ADD k a", "ARSET k 0 a", "PHMSET k /a FIELDS 1 f v"] {
        let (source, server, port) = (Server::ours(OPTIONS), Server::ours(OPTIONS), Port::open());
        source.client().run(&[write]);
        let payload = source.client().ask(&["DUMP", "k"]);
        let (mut fake, ..) = port.synced(&server);
        server.client().ask_words(&[b"RESTORE", &b"k"[..], b"0", payload.as_bytes().unwrap()]);
        fake.ends();
        assert!(!String::from_utf8_lossy(&fake.input).to_lowercase().contains("restore"), "{write}");
    }
}

#[test]
fn replica_that_lacks_a_ttl_of_a_field_follows_but_does_not_count() {
    let (server, port) = (Server::ours(OPTIONS), Port::open());
    port.commands.lock().unwrap().extend(["hset", "eval"]);
    let (mut fake, ..) = port.synced(&server);
    let mut client = server.client();
    client.run(&["HSET h f v"]);
    fake.commands_until("hset");
    assert_eq!(counted(&mut fake, &mut client), Some(1));
    client.run(&["HEXPIRE h 100 FIELDS 1 f", "SET later 1"]);
    fake.commands_until("set");
    assert_eq!(counted(&mut fake, &mut client), Some(0));
    let refusal =
        "ERR FAILOVER target replica is not known to have the command 'hpexpireat', and may lack writes.";
    assert_eq!(client.ask(&["FAILOVER"]), Value::Error(refusal.into()));
}

#[test]
fn replica_that_cannot_be_asked_counts_only_for_the_commands_of_redis_7() {
    let server = Server::ours(OPTIONS);
    let (mut fake, id, _) = Fake::synced(&server);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    fake.commands_until("set");
    assert_eq!(counted(&mut fake, &mut client), Some(1));
    client.run(&["JSON.SET j $ 1"]);
    fake.commands_until("json.set");
    assert_eq!(counted(&mut fake, &mut client), Some(0));

    // A new link does not make up for what it may have skipped.
    drop(fake);
    let mut fake = Fake::greet(&server);
    let offset = client.info("master_repl_offset").parse().unwrap();
    assert!(matches!(fake.psync(Some((&id, offset))), Told::Continue(_)));
    assert_eq!(counted(&mut fake, &mut client), Some(0));
}
