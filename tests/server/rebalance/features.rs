//! A new shard has the triggers and the shared users before it has slots.

use super::{KINDS, Kind, Shard, keys, tool};
use crate::backup::triggers::{entries_around_order, library_count, load_outbox};
use crate::backup::users::{APP, logs_in};
use crate::ports::free_port;
use crate::process::{Server, TestDir};

#[test]
fn moved_keys_fire_no_trigger_and_later_writes_do() {
    for kind in KINDS {
        let (a, b) = (Shard::filled(kind), Shard::start(kind));
        load_outbox(&a.server);
        a.run("SET {a}order:1 1");
        tool(0, &format!("cluster add {a} {b}"), "Copy the function library 'orders'");
        b.run("FUNCTION DELETE orders");
        tool(0, &format!("rebalance {a} --drain {a}"), "Copy the function library 'orders'");
        assert_eq!(entries_around_order(&b.server), [1, 2]);
    }
}

#[test]
fn a_move_key_by_key_is_refused_before_a_slot_is_opened() {
    let (a, b) = (Shard::filled(Kind::Bus), Shard::start(Kind::Bus));
    tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
    load_outbox(&a.server);
    tool(2, &format!("rebalance {a} --key-by-key"), "has the triggers of the library 'orders'");
    assert!(library_count(&b.server) == 1 && !b.text("INFO commandstats").contains("setslot"));
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn a_node_that_cannot_load_triggers_is_not_added() {
    let (a, home, bus) = (Shard::filled(Kind::Bus), TestDir::new("other"), free_port().to_string());
    let other =
        Server::start("valkey9-server", &home.0, &["--cluster-enabled", "yes", "--cluster-port", &bus]);
    load_outbox(&a.server);
    for role in [String::new(), format!("--replica-of {a}")] {
        tool(2, &format!("cluster add {a} 127.0.0.1:{} {role}", other.port), "only Seawall has triggers");
    }
    assert_eq!(a.text("CLUSTER NODES").lines().count(), 1);
}

#[test]
fn slots_wait_for_shared_users() {
    for kind in KINDS {
        let (a, b) = (Shard::filled(kind).sharing("yes"), Shard::with_local_users(kind));
        a.wait_for("CLUSTER INFO", "cluster_state:ok");
        tool(2, &format!("cluster create {a} {b}"), "acl-shared 'no' instead of 'yes'");
        let b = b.sharing("yes");
        a.run(APP);
        [&a, &b].iter().for_each(|it| it.run("ACL SETUSER default -acl|sync"));
        assert!(!tool(0, &format!("cluster add {a} {b}"), "of 2 shards").contains("differs"));
        tool(1, &format!("rebalance {a} --wait 2"), "have different shared users");
        assert!(keys(&b.server).is_empty());
        [&a, &b].iter().for_each(|it| it.run("ACL SETUSER default +@all"));
        tool(0, &format!("rebalance {a}"), "Move ");
        assert!(logs_in(&b.server, "app", "old"));
    }
}
