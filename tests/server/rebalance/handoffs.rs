//! Slots that are down although their shards have primaries.

use super::{Kind, Shard, assert_complete, tool};
use crate::ports::free_port;
use crate::process::TestDir;

#[test]
fn a_handoff_that_does_not_end_is_named_by_the_doctor_and_by_repair() {
    let (a, b) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong));
    tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
    b.run("ACL SETUSER default -shard|take");
    a.run(&format!("CLUSTER MIGRATESLOTS SLOTSRANGE 15000 16000 NODE {}", b.text("CLUSTER MYID")));
    a.wait_for("SHARD INFO", "shard_job:given");
    a.server.wait_until("the handoff is late", |_| {
        let info = a.text("INFO safety");
        info.lines().find_map(|it| it.strip_prefix("slot_handoff_seconds:")?.parse().ok()) > Some(2.0)
    });
    for shard in [&a, &b] {
        let report = tool(2, &format!("doctor {shard} --sample 0"), "DANGER stuck-move");
        assert!(!report.contains("would succeed") && !report.contains("needs-repair"), "{report}");
    }
    let printed = tool(1, &format!("cluster repair {a} --wait 1"), "handoff of the slots 15000-16000");
    assert!(!printed.contains("Nothing to do") && !printed.contains("cluster repair"), "{printed}");
    b.run("ACL SETUSER default +@all");
    tool(0, &format!("cluster repair {a}"), "1001 slots");
    tool(2, &format!("doctor {a} --sample 0"), "A write would succeed now.");
    assert_complete(&[&a.server, &b.server]);
}

/// A shard, one that has moved, and the old machine of that one, which returns once the first has this ACL rule.
fn with_old_copy(rule: &str) -> [Shard; 3] {
    let (a, b) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong));
    tool(0, &format!("cluster create {a} {b}"), "of 2 shards");
    let (files, old_port, port) = (TestDir::new("moved"), b.server.port, free_port());
    b.server.kill();
    let copied =
        std::process::Command::new("cp").arg("-R").args([&b.directory.0.join("."), &files.0]).status();
    assert!(copied.unwrap().success());
    let options =
        format!("--cluster-enabled yes --group-sentinel-port {} --group main 127.0.0.1:{port}", free_port());
    let living = Shard::launch(port, files, options);
    a.wait_for("SHARD STATE", &living.address);
    a.run(&format!("ACL SETUSER default {rule}"));
    let old = Shard::launch(old_port, b.directory, b.options);
    [a, living, old]
}

#[test]
fn no_tool_uses_a_copy_that_is_cut_off() {
    let [a, living, old] = with_old_copy("-shard|watch");
    old.wait_for("SET {a} lost", "OK");
    let (files, plain) = (
        TestDir::new("backup"),
        Shard::launch(free_port(), TestDir::new("plain"), "--dbfilename a.rdb".into()),
    );
    let (path, why) = (files.0.join("b"), format!("{old} may be a copy"));
    let assert_refused = || {
        tool(1, &format!("backup {old} {} --wait 0", path.display()), &why);
        tool(1, &format!("copy {old} {plain} --timeout 2"), &why);
        tool(1, &format!("copy {plain} {old} --replace --timeout 2"), &why);
        tool(1, &format!("rebalance {old} --drain {a} --wait 1"), &why);
        tool(2, &format!("doctor {old} --sample 0"), "DANGER two-primaries");
    };
    assert_refused();
    tool(0, &format!("copy {living} {plain} --timeout 20"), "300 keys");
    plain.run("FLUSHALL");
    living.server.kill();
    assert_refused();
}

#[test]
fn a_superseded_copy_is_a_danger_and_no_plan_is_made_from_it() {
    let [a, living, old] = with_old_copy("+@all");
    old.wait_for("SHARD INFO", "shard_state:superseded");
    let report =
        tool(2, &format!("doctor {old} --sample 0"), &format!("DANGER superseded\n  At:    {old}\n"));
    assert!(!report.contains("would succeed") && !report.contains("needs-repair"), "{report}");
    for line in [format!("cluster repair {old}"), format!("rebalance {a} --drain {old}")] {
        tool(2, &line, &format!("{old} is a superseded copy"));
    }
    tool(0, &format!("rebalance {a} --drain {a}"), &format!("{living} 16384 slots"));
    assert_complete(&[&living.server]);
}
