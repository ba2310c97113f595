//! CLUSTER MIGRATESLOTS between two nodes. The key `a` is in slot 15495.

use seawall::protocol::client::Value;

use super::files::start;
use super::open_slot::{id, meet, text};
use crate::process::{Server, TestDir, ok};

/// A source with all slots and the key `a`, and a target with none.
fn pair() -> [Server; 2] {
    let nodes = ["atomic-source", "atomic-target"].map(TestDir::new).map(|it| start(&it).owning(it));
    nodes[0].client().run(&["CLUSTER ADDSLOTSRANGE 0 16383", "SET a 1"]);
    meet(&nodes[0], &nodes[1]);
    for (node, other) in nodes.iter().zip(nodes.iter().rev()) {
        node.wait_until("it knows the other", |client| {
            text(client, &["CLUSTER", "NODES"]).contains(&id(other))
                && text(client, &["CLUSTER", "INFO"]).contains("state:ok")
        });
    }
    nodes
}

fn migrate(source: &Server, range: &str, target: &Server) {
    source.client().run(&[&format!("CLUSTER MIGRATESLOTS SLOTSRANGE {range} NODE {}", id(target))]);
}

/// A field of the newest job.
fn field(node: &Server, name: &str) -> Option<String> {
    let jobs = node.client().ask(&["CLUSTER", "GETSLOTMIGRATIONS"]);
    let job = jobs.as_values().expect("the command is served").first()?.as_values()?;
    let pair = job.chunks(2).find(|pair| pair[0].as_bytes() == Some(name.as_bytes()))?;
    Some(String::from_utf8_lossy(pair[1].as_bytes()?).into_owned())
}

/// Waits for a state of the newest job, and returns its message.
fn reach(node: &Server, state: &str) -> String {
    node.wait_until(state, |_| field(node, "state").is_some_and(|it| it == state || it == "failed"));
    let message = field(node, "message").unwrap();
    assert_eq!(field(node, "state").unwrap(), state, "{message}");
    message
}

fn keys_in_slot(node: &Server) -> Value {
    node.client().ask(&["CLUSTER", "COUNTKEYSINSLOT", "15495"])
}

#[test]
fn changes_follow_the_snapshot_and_blocked_clients_are_redirected() {
    let [source, target] = pair();
    let (mut client, mut blocked) = (source.client(), source.client());
    blocked.send(&["BLPOP", "{a}list", "0"]);
    client.run(&["DEBUG SLOTMIGRATION PREVENT-PAUSE 1"]);
    migrate(&source, "15000 15999", &target);
    reach(&source, "waiting-to-pause");
    assert_eq!(
        (keys_in_slot(&target), target.client().ask(&["DBSIZE"])),
        (Value::Integer(1), Value::Integer(0))
    );

    client.run(&["INCR a", "SET b stays", "DEBUG SLOTMIGRATION PREVENT-PAUSE 0"]);
    reach(&source, "success");
    assert_eq!(
        (text(&mut target.client(), &["GET", "a"]), keys_in_slot(&source)),
        ("2".into(), Value::Integer(0))
    );
    assert_eq!(target.client().ask(&["DBSIZE"]), Value::Integer(1));
    assert!(blocked.receive().as_error().is_some_and(|error| error.starts_with(b"MOVED 15495")));
}

#[test]
fn the_request_of_valkey_cli_drains_a_source_which_then_follows_the_target() {
    let [source, target] = pair();
    let request = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE\0", "0", "16383", "NODE", &id(&target)];
    assert_eq!(source.client().ask(&request), ok());
    reach(&source, "success");
    reach(&target, "success");
    assert_eq!(
        (source.client().info("role"), text(&mut target.client(), &["GET", "a"])),
        ("slave".into(), "1".into())
    );
}

#[test]
fn an_interrupted_job_leaves_the_keys_at_the_source_only() {
    let [source, target] = pair();
    source.client().run(&["DEBUG SLOTMIGRATION PREVENT-PAUSE 1"]);
    for (node, request, state, cause) in [
        (&source, "CLUSTER CANCELSLOTMIGRATIONS", "cancelled", "Connection lost to source"),
        (&target, "FLUSHALL", "failed", "Data was flushed"),
        (&target, "CLUSTER FLUSHSLOT 15495", "failed", "Data was flushed"),
        (&target, "DEBUG RELOAD", "failed", "Data was flushed"),
        (&target, "CLIENT KILL TYPE normal", "failed", "Connection lost to source"),
        (&target, "CONFIG SET maxmemory 1", "failed", "OOM"),
    ] {
        migrate(&source, "15495 15495", &target);
        reach(&source, "waiting-to-pause");
        node.client().run(&[request]);
        reach(&source, state);
        let message = reach(&target, "failed");
        assert!(message.contains(cause), "{request}: {message}");
        assert_eq!([&source, &target].map(keys_in_slot), [1, 0].map(Value::Integer), "{request}");
    }
}

#[test]
fn the_source_logs_in_as_a_replica_would() {
    let [source, target] = pair();
    target.client().run(&["ACL SETUSER mover on >secret +cluster|syncslots"]);
    source.client().run(&["CONFIG SET masteruser mover masterauth wrong"]);
    migrate(&source, "15495 15495", &target);
    assert!(reach(&source, "failed").starts_with("Failed to AUTH to target node"));
    source.client().run(&["CONFIG SET masterauth secret"]);
    migrate(&source, "15495 15495", &target);
    reach(&source, "success");
}

#[test]
fn a_wrong_part_of_a_request_starts_none_of_its_jobs() {
    let [source, target] = pair();
    for (rest, error) in [
        ("SLOTSRANGE 9".into(), "No end slot for final slot range"),
        ("SLOTSRANGE 9 8".into(), "Start slot number 9 is greater than end slot number 8."),
        ("SLOTSRANGE 5 8 7 9".into(), "Slot range 7-9 overlaps with previous range 5-8."),
        ("SLOTSRANGE 1 2".into(), "Slot ranges in migrations overlap"),
        ("SLOTSRANGE 5 5 NODE x".into(), "Invalid node name: x"),
        (format!("SLOTSRANGE 5 5 NODE {}", id(&source)), "Target node can not be this node."),
    ] {
        let request = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 NODE {} {rest}", id(&target));
        assert_eq!(
            text(&mut source.client(), &request.split(' ').collect::<Vec<_>>()),
            format!("ERR {error}")
        );
    }
    assert_eq!(field(&source, "state"), None);
}

#[test]
fn a_shutdown_during_the_snapshot_saves_all_keys() {
    let [mut source, target] = pair();
    let mut client = source.client();
    let writes = Vec::from_iter((0..500).map(|number| format!("SET {{a}}{number} 1")));
    client.run_together(&writes);
    client.run(&["CONFIG SET slot-migration-max-bytes-per-second 1"]);
    migrate(&source, "15495 15495", &target);
    target.wait_until("keys arrive", |_| keys_in_slot(&target) != Value::Integer(0));
    client.run_together(&writes);
    let directory =
        client.ask(&["CONFIG", "GET", "dir"]).as_values().unwrap()[1].as_bytes().unwrap().to_vec();
    client.send(&["SHUTDOWN", "SAVE"]);
    assert!(source.ended().success());
    let restarted = Server::start(crate::process::OURS, String::from_utf8(directory).unwrap().as_ref(), &[]);
    assert_eq!(restarted.client().ask(&["DBSIZE"]), Value::Integer(501));
}
