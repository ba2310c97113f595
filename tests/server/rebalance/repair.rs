//! Shards that are lost, or have lost records.

use super::{KINDS, Kind, Shard, assert_complete, keys, tool};
use crate::ports::free_port;

#[test]
fn a_silent_shard_is_given_up_only_by_name_and_with_consent() {
    for kind in KINDS {
        let (a, b) = (Shard::filled(kind), Shard::start(kind));
        tool(0, &format!("cluster create {a} {b}"), "of 2 shards");
        let (line, moved) = (format!("cluster repair {a} --lost {b}"), keys(&b.server).len());
        tool(2, &format!("{line} --accept-loss"), "is not lost");
        a.server.wait_until("it has trimmed", |_| keys(&a.server).len() + moved == super::KEYS);
        b.server.kill();
        tool(1, &format!("cluster repair {a} --accept-loss --wait 1"), "name it with --lost");
        tool(2, &line, "the slots 8192-16383. --accept-loss");
        tool(0, &format!("{line} --accept-loss"), "16384 slots");
        tool(0, &format!("{line} --accept-loss"), "Nothing to do.");
        a.run("SET {a} again");
    }
}

#[test]
fn a_forced_group_serves_all_its_keys_after_a_repair() {
    let (a, ports) = (Shard::filled(Kind::Strong), [(); 3].map(|()| free_port()));
    let [b, lost @ ..] = ports.map(|port| Shard::member(port, &ports, "yes"));
    tool(0, &format!("cluster create {a} {b}"), "of 2 shards");
    b.wait_for("SHARD INFO", "shard_slots:8192-16383");
    lost.into_iter().for_each(|it| it.server.kill());
    b.wait_for("GROUP FORCE CONFIRM", "OK");
    tool(2, &format!("rebalance {a}"), "seawall cluster repair");
    tool(2, &format!("doctor {a} --sample 0"), "needs-repair");
    tool(0, &format!("cluster repair {a}"), &format!("Record that {b} has 8192-16383"));
    assert_complete(&[&a.server, &b.server]);
}

#[test]
fn a_forced_copy_of_a_shard_is_not_repaired() {
    let (a, ports) = (Shard::filled(Kind::Strong), [(); 3].map(|()| free_port()));
    let [b, others @ ..] = ports.map(|port| Shard::member(port, &ports, "yes"));
    tool(0, &format!("cluster create {a} {b}"), "of 2 shards");
    b.wait_for("SHARD INFO", "shard_slots:8192-16383");
    others.into_iter().for_each(|it| it.server.kill());
    b.server.kill();
    let port = free_port();
    let options =
        format!("--cluster-enabled yes --group-sentinel-port {} --group main 127.0.0.1:{port}", free_port());
    let copy = Shard::launch(port, b.directory, options);
    copy.wait_for("GROUP FORCE CONFIRM", "OK");
    copy.wait_for("SHARD INFO", "needs-repair");
    tool(1, &format!("cluster repair {copy} --wait 1"), "may be a copy");
    a.run(&format!("SHARD JOIN {}", copy.text("SHARD STATE")));
    tool(0, &format!("cluster repair {copy}"), "of 2 shards");
    assert_complete(&[&a.server, &copy.server]);
}

#[test]
fn older_files_are_noticed_and_their_last_keys_are_deleted_only_with_consent() {
    let (a, b) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong));
    tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
    let (older, port) = (crate::process::TestDir::new("older"), a.server.port);
    a.server.kill();
    let copied =
        std::process::Command::new("cp").arg("-R").args([&a.directory.0.join("."), &older.0]).status();
    assert!(copied.unwrap().success());
    let a = Shard::launch(port, a.directory, a.options);
    tool(0, &format!("rebalance {a}"), "of 2 shards");
    b.run("FLUSHALL");
    a.server.kill();
    let a = Shard::launch(port, older, a.options);
    a.wait_for("SHARD INFO", "needs-repair");
    tool(2, &format!("cluster repair {b}"), "their owner has none");
    tool(0, &format!("cluster repair {b} --accept-loss"), "it deletes");
}
