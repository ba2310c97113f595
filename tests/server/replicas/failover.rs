//! FAILOVER: nothing is written while the replica that takes over catches up.

use seawall::protocol::client::Value;

use super::fake::Fake;
use crate::process::{Client, OURS, Server, TestDir};

const OPTIONS: &[&str] = &["--save", "", "--repl-diskless-sync-delay", "0"];

/// Requests that write although their commands are not marked as writing. Each is given with the beginning of
/// what replicas get.
const WRITERS: &[(&[&str], &str)] = &[
    (&["EVAL", "return redis.call('incr', 'script')", "0"], "incr script"),
    (&["FCALL", "count", "1", "function"], "incr function"),
    (&["PUBLISH", "channel", "message"], "PUBLISH channel message"),
    (&["EVAL", "return redis.call('publish', 'channel', 'script')", "0"], "publish channel script"),
];

fn waiting(client: &mut Client) -> usize {
    let list = client.ask(&["CLIENT", "LIST"]);
    let text = String::from_utf8_lossy(list.as_bytes().unwrap()).into_owned();
    text.lines().filter(|line| line.contains(" flags=b ")).count()
}

#[test]
fn nothing_is_written_while_a_replica_catches_up() {
    let test_dir = TestDir::new("failover-writes");
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    let mut client = server.client();
    let library = "#!lua name=lib\nredis.register_function('count', function(keys) return redis.call('incr', keys[1]) end)";
    client.ask(&["FUNCTION", "LOAD", library]);
    let (mut fake, _, _) = Fake::synced(&server);
    server.wait_until("the replica is online", |client| client.info("slave0").contains("state=online"));
    client.run(&["SET a 1", "FAILOVER"]);
    // Without REPLCONF GETACK the replica would report its offset only once a second.
    let (commands, _) = fake.commands_until("replconf");
    assert_eq!(commands.last().map(String::as_str), Some("REPLCONF GETACK *"));

    let mut writers: Vec<Client> = WRITERS.iter().map(|_| server.client()).collect();
    for (writer, (request, _)) in writers.iter_mut().zip(WRITERS) {
        writer.send(request);
    }
    server.wait_until("all wait", |client| waiting(client) == WRITERS.len());
    // This ends only the pause of CLIENT PAUSE. A failover has its own pause, as an orderly shutdown does.
    client.run(&["CLIENT UNPAUSE"]);
    assert_eq!(client.ask(&["EXISTS", "script", "function"]), Value::Integer(0));
    client.run(&["FAILOVER ABORT"]);
    for writer in &mut writers {
        assert!(writer.receive().as_integer().is_some());
    }
    client.run(&["DEL a"]);
    let (all, _) = fake.commands_until("del");
    for (_, written) in WRITERS {
        assert!(all.iter().any(|command| command == written), "{written} is missing in {all:?}");
    }
}

#[test]
fn after_a_failover_writes_wait_until_the_end_of_a_client_pause() {
    let test_dirs = ["failover-pause", "failover-pause-replica"].map(TestDir::new);
    let server = Server::start(OURS, &test_dirs[0].0, OPTIONS);
    let replica = Server::start(OURS, &test_dirs[1].0, OPTIONS);
    let port = server.port.to_string();
    replica.client().ask(&["REPLICAOF", "127.0.0.1", &port]);
    server.wait_until("the replica is online", |client| {
        client.info("connected_slaves") == "1" && client.info("slave0").contains("state=online")
    });
    let (mut client, mut writer) = (server.client(), server.client());
    client.run(&["CLIENT PAUSE 600000 WRITE"]);
    writer.send(&["SET", "a", "1"]);
    server.wait_until("the write waits", |client| waiting(client) == 1);
    client.run(&["FAILOVER"]);
    server.wait_until("it is a replica", |client| {
        client.info("role") == "slave" && client.info("master_failover_state") == "no-failover"
    });
    assert_eq!(waiting(&mut client), 1, "the sentinel that paused it closes the connection soon");
    client.run(&["CLIENT UNPAUSE"]);
    assert!(format!("{:?}", writer.receive()).contains("READONLY"));
}
