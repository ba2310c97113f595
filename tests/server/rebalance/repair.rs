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
