//! Acknowledgements of replicas: WAIT, WAITAOF, `min-replicas-to-write`. Also links on which nothing arrives.

use std::time::Duration;

use seawall::dump::{VERSION_8_6, footer};
use seawall::protocol::client::Value;

use super::fake::Fake;
use crate::process::{Client, OURS, Server, TestDir, ok};

const OPTIONS: &[&str] = &["--save", "", "--repl-diskless-sync-delay", "0"];

/// A replica of Redis reports by itself only once a second.
#[test]
fn replica_that_is_behind_after_a_partial_resync_is_asked_if_writes_need_it() {
    let test_dir = TestDir::new("asked-after-resync");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let (fake, id, offset) = Fake::synced(&server);
    drop(fake);
    let mut client = server.client();
    client.run(&["SET a 1", "CONFIG SET min-replicas-to-write 1"]);
    let mut fake = Fake::greet(&server);
    fake.psync(Some((&id, offset)));
    let (commands, bytes) = fake.commands_until("replconf");
    assert_eq!(commands, ["SELECT 0", "SET a 1", "REPLCONF GETACK *"]);
    fake.ack(offset + bytes);
    assert_eq!(client.ask(&["WAIT", "1", "0"]).as_integer(), Some(1));
    assert_eq!(client.ask(&["SET", "b", "1"]), ok());
}

#[test]
fn wait_asks_the_replicas_and_counts_what_they_say() {
    let test_dir = TestDir::new("wait");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let (mut fake, _, offset) = Fake::synced(&server);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let (_, written) = fake.commands_until("set");
    client.send(&["WAIT", "1", "0"]);
    let (commands, asked) = fake.commands_until("replconf");
    assert_eq!(commands, ["REPLCONF GETACK *"]);
    // An offset before the end of the write does not count.
    fake.ack(offset + written - 1);
    let mut other = server.client();
    other.run(&["PING"]);
    assert_eq!(other.ask(&["WAIT", "1", "0"]).as_integer(), Some(1), "this one has written nothing");
    fake.ack(offset + written + asked);
    assert_eq!(client.receive().as_integer(), Some(1));
    assert_eq!(client.ask(&["WAIT", "1", "0"]).as_integer(), Some(1), "known already");
    assert_eq!(client.ask(&["WAIT", "2", "50"]).as_integer(), Some(1), "one is all there is");
}

#[test]
fn all_that_a_transaction_or_a_script_did_is_waited_for() {
    let test_dir = TestDir::new("wait-batches");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let (mut fake, _, offset) = Fake::synced(&server);
    let mut client = server.client();
    client.run(&["MULTI", "SET a 1", "SET b 1", "EXEC"]);
    let (_, batch) = fake.commands_until("exec");
    fake.ack(offset + batch - 1);
    assert_eq!(client.ask(&["WAIT", "1", "50"]).as_integer(), Some(0));
    let (_, asked) = fake.commands_until("replconf");
    fake.ack(offset + batch);
    client.ask(&["EVAL", "redis.call('set', 'c', 1) return redis.call('incr', 'd')", "0"]);
    assert_eq!(client.ask(&["WAIT", "1", "50"]).as_integer(), Some(0));
    let (_, script) = fake.commands_until("exec");
    fake.ack(offset + batch + asked + script);
    server.wait_until("the copy is known", |_| client.ask(&["WAIT", "1", "50"]).as_integer() == Some(1));
}

#[test]
fn an_entry_that_is_there_already_is_waited_for() {
    let test_dir = TestDir::new("wait-again");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let mut fake = Fake::greet(&server);
    // A replica of another server would not get the producer's ID, and would not count.
    fake.send(&["REPLCONF", "capa", "feed"]);
    assert_eq!(fake.line(), "+OK");
    let (mut fake, _, _) = fake.sync();
    let add = ["XADD", "s", "IDMP", "producer", "1", "*", "a", "b"];
    let id = server.client().ask(&add);
    fake.commands_until("exec");
    let mut again = server.client();
    assert_eq!(again.ask(&add), id);
    assert_eq!(again.ask(&["WAIT", "1", "50"]).as_integer(), Some(0), "no replica has said that it has it");
    // The client waits for the end of the stream, to which a tick may have added REPLCONF GETACK.
    fake.ack(again.info("master_repl_offset").parse().unwrap());
    server.wait_until("the copy is known", |_| again.ask(&["WAIT", "1", "50"]).as_integer() == Some(1));
}

#[test]
fn waitaof_counts_disks() {
    let test_dir = TestDir::new("waitaof");
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--appendonly", "yes"]].concat());
    let (mut fake, _, offset) = Fake::synced(&server);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let (_, written) = fake.commands_until("set");
    let end = (offset + written).to_string();
    client.send(&["WAITAOF", "1", "1", "0"]);
    fake.ack(offset + written);
    // This acknowledges data in memory, not on disk.
    assert!(fake.commands_until("replconf").0.contains(&"REPLCONF GETACK *".to_owned()));
    fake.send(&["REPLCONF", "ACK", &end, "FACK", &end]);
    assert_eq!(client.receive(), Value::Array(vec![Value::Integer(1), Value::Integer(1)]));
}

#[test]
fn writes_need_as_many_replicas_as_wanted() {
    let test_dir = TestDir::new("min");
    let options = ["--min-replicas-to-write", "1", "--min-replicas-max-lag", "2"];
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &options].concat());
    let mut client = server.client();
    let refused = Value::Error(b"NOREPLICAS Not enough good replicas to write.".to_vec());
    assert_eq!(client.ask(&["SET", "a", "1"]), refused);
    let (fake, _, _) = Fake::synced(&server);
    server.wait_until("it is good", |client| client.ask(&["SET", "a", "1"]) == ok());
    // From now on the replica is silent.
    server.wait_until("it is not good any more", |client| client.ask(&["SET", "a", "1"]) == refused);
    drop(fake);
}

#[test]
fn a_replica_that_is_heard_of_and_gets_nothing_does_not_count() {
    let test_dir = TestDir::new("min-one-way");
    let options = ["--min-replicas-to-write", "1", "--min-replicas-max-lag", "1"];
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &options].concat());
    let refused = Value::Error(b"NOREPLICAS Not enough good replicas to write.".to_vec());
    let (mut fake, _, offset) = Fake::synced(&server);
    server.wait_until("it is good", |client| client.ask(&["SET", "a", "1"]) == ok());
    server.wait_until("what it lacks is too old", |client| {
        fake.ack(offset);
        client.ask(&["SET", "a", "2"]) == refused
    });
}

#[test]
fn a_silent_replica_is_dropped() {
    let test_dir = TestDir::new("silent");
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--repl-timeout", "1"]].concat());
    let (mut fake, _, _) = Fake::synced(&server);
    fake.ends();
}

#[test]
fn one_that_asks_for_something_else_is_dropped() {
    let test_dir = TestDir::new("rogue");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let (mut fake, _, offset) = Fake::synced(&server);
    fake.ack(offset);
    fake.send(&["GET", "a"]);
    fake.ends();
}

#[test]
fn replicas_hear_of_a_primary_that_has_nothing_to_say() {
    let test_dir = TestDir::new("ping");
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--repl-ping-replica-period", "1"]].concat());
    let (mut fake, _, _) = Fake::synced(&server);
    fake.commands_until("ping");
    fake.commands_until("ping");
    assert!(!fake.is_silent(Duration::from_secs(5)));
}

#[test]
fn a_replica_is_heard_while_a_script_runs_for_long() {
    let test_dir = TestDir::new("busy");
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--busy-reply-threshold", "10"]].concat());
    let (mut fake, _, offset) = Fake::synced(&server);
    let mut busy = server.client();
    busy.send(&["EVAL", "while true do end", "0"]);
    let is_busy =
        |client: &mut Client| matches!(client.ask(&["PING"]), Value::Error(why) if why.starts_with(b"BUSY"));
    server.wait_until("the script has run for too long", is_busy);
    fake.ack(offset);
    // When these requests have been answered, the server has also read the replica's message.
    (0..100).for_each(|_| assert!(is_busy(&mut server.client())));
    let mut client = server.client();
    client.run(&["SCRIPT KILL"]);
    assert!(matches!(busy.receive(), Value::Error(_)));
    client.run(&["SET a 1"]);
    assert!(fake.commands_until("set").0.contains(&"SET a 1".to_owned()), "the link has lasted");
}

/// Redis 7.0 has no expiry of hash fields. It refuses a transaction that contains an unknown command, and
/// does not report that.
#[test]
#[ignore = "needs Redis: ci/test servers"]
fn an_older_replica_has_what_is_written_beside_ttls_of_fields() {
    let test_dirs = [TestDir::new("older-primary"), TestDir::new("older-replica")];
    let server = Server::start(OURS, &test_dirs[0].0, OPTIONS);
    let follow = format!("127.0.0.1 {}", server.port);
    let replica = Server::start("redis-server", &test_dirs[1].0, &["--save", "", "--replicaof", &follow]);
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    server.wait_until("it is online", |client| client.info("slave0").contains("state=online"));
    let mut client = server.client();
    client.run(&["HSET cart item 1", "MULTI", "SET order paid", "HEXPIRE cart 1000 FIELDS 1 item", "EXEC"]);
    client.run(&["HSETEX session EX 1000 FIELDS 1 token abc", "HPERSIST cart FIELDS 1 item", "SET last 1"]);
    replica.wait_until("the last one is there", |client| {
        client.ask(&["EXISTS", "last"]).as_integer() == Some(1)
    });
    assert_eq!(replica.client().ask(&["EXISTS", "cart", "order", "session"]).as_integer(), Some(3));
}

/// A payload of DUMP with the format version of a newer server.
fn newer(payload: &Value) -> Vec<u8> {
    let mut payload = payload.as_bytes().expect("a payload").to_vec();
    payload.truncate(payload.len() - footer::FOOTER_BYTES);
    footer::seal(&mut payload, VERSION_8_6);
    payload
}

/// Redis 7.0 refuses payloads of newer versions.
#[test]
#[ignore = "needs Redis: ci/test servers"]
fn an_older_replica_has_what_was_restored_from_a_newer_server() {
    let test_dirs = [TestDir::new("restored-primary"), TestDir::new("restored-replica")];
    let server = Server::start(OURS, &test_dirs[0].0, OPTIONS);
    let follow = format!("127.0.0.1 {}", server.port);
    let replica = Server::start("redis-server", &test_dirs[1].0, &["--save", "", "--replicaof", &follow]);
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    server.wait_until("it is online", |client| client.info("slave0").contains("state=online"));
    let mut client = server.client();
    client.run(&["HSET cart item 1 other 2", "HEXPIRE cart 1000 FIELDS 1 item", "SET text abc"]);
    let library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
    assert!(client.ask(&["FUNCTION", "LOAD", library]).as_error().is_none());
    for key in ["cart", "text"] {
        let payload = newer(&client.ask(&["DUMP", key]));
        let copy = format!("{key}:copy");
        let restore: [&[u8]; 4] = [b"RESTORE", copy.as_bytes(), b"100000", &payload];
        assert_eq!(client.ask_words(&restore), ok());
    }
    let functions = newer(&client.ask(&["FUNCTION", "DUMP"]));
    client.run(&["FUNCTION FLUSH"]);
    let restore: [&[u8]; 3] = [b"FUNCTION", b"RESTORE", &functions];
    assert_eq!(client.ask_words(&restore), ok());
    client.run(&["SET last 1"]);
    replica.wait_until("the last one is there", |client| {
        client.ask(&["EXISTS", "last"]).as_integer() == Some(1)
    });
    let mut client = replica.client();
    assert_eq!(client.ask(&["HLEN", "cart:copy"]), Value::Integer(2));
    assert_eq!(client.ask(&["GET", "text:copy"]).as_bytes(), Some(&b"abc"[..]));
    assert!(client.ask(&["PTTL", "cart:copy"]).as_integer().is_some_and(|ms| ms > 0));
    let libraries = format!("{:?}", client.ask(&["FUNCTION", "LIST"]));
    assert!(libraries.contains("lib"), "{libraries}");
}

/// Replicas that support expiry of hash fields get it.
#[test]
fn a_replica_has_the_ttls_of_fields_that_were_restored() {
    let test_dirs = [TestDir::new("fields-primary"), TestDir::new("fields-replica")];
    let server = Server::start(OURS, &test_dirs[0].0, OPTIONS);
    let follow = format!("127.0.0.1 {}", server.port);
    let replica = Server::start(OURS, &test_dirs[1].0, &["--save", "", "--replicaof", &follow]);
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    let mut client = server.client();
    client.run(&["HSET cart item 1 other 2", "HPEXPIREAT cart 9999999999999 FIELDS 1 item"]);
    let payload = client.ask(&["DUMP", "cart"]);
    let restore: [&[u8]; 4] = [b"RESTORE", b"copy", b"0", payload.as_bytes().unwrap()];
    assert_eq!(client.ask_words(&restore), ok());
    client.run(&["SET last 1"]);
    replica.wait_until("the last one is there", |client| {
        client.ask(&["EXISTS", "last"]).as_integer() == Some(1)
    });
    let asked = ["HPEXPIRETIME", "copy", "FIELDS", "2", "item", "other"];
    let expiries = Value::Array(vec![Value::Integer(9_999_999_999_999), Value::Integer(-1)]);
    assert_eq!(replica.client().ask(&asked), expiries);
}
