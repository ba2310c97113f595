//! Groups and names that are in no cluster.

use super::{Kind, Shard, tool};
use crate::process::TestDir;

#[test]
fn an_empty_group_outside_a_cluster_is_no_source_and_no_target() {
    let (a, b, files) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong), TestDir::new("backup"));
    b.wait_for("GROUP INFO", "group_state:primary");
    let assert_refused = |why: &str| {
        tool(1, &format!("backup {b} {}/b", files.0.display()), why);
        tool(1, &format!("copy {b} {a} --replace"), why);
        tool(1, &format!("copy {a} {b}"), why);
    };
    assert_refused("is in no cluster");
    tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
    tool(0, &format!("cluster remove {a} {b}"), "of 1 shard");
    assert_refused(&format!("removed from the cluster of {a}"));
}

#[test]
fn the_keys_of_a_shard_that_was_given_up_can_be_backed_up() {
    let (a, b, files) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong), TestDir::new("backup"));
    tool(0, &format!("cluster create {a} {b}"), "of 2 shards");
    let (port, count) = (b.server.port, super::keys(&b.server).len());
    b.server.kill();
    tool(0, &format!("cluster repair {a} --lost {} --accept-loss", b.address), "16384 slots");
    let b = Shard::launch(port, b.directory, b.options);
    b.wait_for("SHARD INFO", "shard_state:removed");
    let printed = tool(0, &format!("backup {b} {}/b", files.0.display()), "only its own keys");
    assert!(printed.contains(&format!("complete: {count} keys")), "{printed}");
}

#[test]
fn a_stopped_shard_counts_as_removed_but_a_name_without_a_host_does_not() {
    let (a, b) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong));
    tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
    // A name with an empty label fails without a question to a name server.
    tool(2, &format!("cluster remove {a} main..invalid"), "no host has that name");
    let line = format!("cluster remove {a} {b}");
    tool(0, &line, "of 1 shard");
    b.server.kill();
    tool(0, &line, "Nothing to do.");
}
