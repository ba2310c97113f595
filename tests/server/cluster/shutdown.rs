//! SHUTDOWN FAILOVER in a cluster, when the replica is late.

use seawall::protocol::client::Value;

use super::files::start;
use super::open_slot::{id, meet, text};
use crate::process::{Server, TestDir, ok};

fn follow(primary: &Server, replica: &Server) {
    meet(primary, replica);
    replica.client().run(&["CONFIG SET cluster-manual-failover-timeout 500"]);
    replica.wait_until("it follows", |client| client.ask(&["CLUSTER", "REPLICATE", &id(primary)]) == ok());
    primary.wait_until("it knows the replica", |client| {
        let nodes = text(client, &["CLUSTER", "NODES"]);
        nodes.lines().any(|line| line.starts_with(&id(replica)) && line.contains("slave"))
    });
}

fn has_tried_failover(replica: &Server) -> bool {
    text(&mut replica.client(), &["CLUSTER", "INFO"]).contains("cluster_last_failover:")
}

/// The replicas read the order to take over only after the primary has refused the shutdown and accepted a write.
fn obey_late(count: usize) {
    let test_dirs: Vec<_> = (0..=count).map(|_| TestDir::new("late-order")).collect();
    let nodes: Vec<_> = test_dirs.iter().map(start).collect();
    let (primary, replicas) = nodes.split_first().unwrap();
    let mut client = primary.client();
    client.run(&["CLUSTER ADDSLOTSRANGE 0 16383", "CONFIG SET cluster-manual-failover-timeout 500"]);
    // The monotonic clock may count from the boot, and no PING must be due however long ago that was.
    client.run(&["CONFIG SET repl-diskless-sync-delay 0 repl-ping-replica-period 2000000000"]);
    client.run(&["CONFIG SET cluster-node-timeout 600000"]);
    replicas.iter().for_each(|replica| follow(primary, replica));
    primary.wait_until("it serves", |_| client.ask(&["SET", "a", "1"]) == ok());
    assert_eq!(client.ask(&["WAIT", &count.to_string(), "0"]), Value::Integer(count as i64));
    // The tick after a write adds REPLCONF GETACK to the stream, unless writes are paused. A replica that was
    // stopped before that would not be in sync, and would get no order.
    client.run(&["CLIENT PAUSE 600000 WRITE"]);
    primary.wait_until("the replicas have the whole stream", |client| {
        let end = format!("offset={},", client.info("master_repl_offset"));
        (0..count).all(|n| client.info(&format!("slave{n}")).contains(&end))
    });

    replicas.iter().for_each(|replica| replica.signal("STOP"));
    assert!(client.ask(&["SHUTDOWN", "NOSAVE", "FAILOVER", "SAFE"]).as_error().is_some());
    client.run(&["CLIENT UNPAUSE"]);
    // The replicas cannot get the next write until the password is removed.
    client.run(&["CONFIG SET requirepass secret", "CLIENT KILL TYPE replica", "SET a 2"]);
    replicas.iter().for_each(|replica| replica.signal("CONT"));
    replicas[0].wait_until("a replica has obeyed", |_| replicas.iter().any(has_tried_failover));

    assert_eq!(client.ask(&["CONFIG", "SET", "requirepass", ""]), ok());
    for replica in replicas {
        assert_eq!(replica.client().info("role"), "slave");
    }
    assert_eq!(text(&mut client, &["GET", "a"]), "2");
}

#[test]
fn the_only_replica_does_not_take_over_without_later_writes() {
    obey_late(1);
}

#[test]
fn a_named_replica_does_not_take_over_without_later_writes() {
    obey_late(2);
}
