//! A wrong request names its cause, and changes nothing.

use super::{KINDS, Kind, LIBRARY, Shard, assert_complete, tool};
use crate::ports::free_port;

#[test]
fn wrong_requests_are_refused_by_name() {
    for (kind, other_kind) in KINDS.into_iter().zip([Kind::Bus, Kind::Strong]) {
        let ([a, foreign], [new, mixed]) =
            ([kind; 2].map(Shard::filled), [kind, other_kind].map(Shard::start));
        let refused = |line: String, why: String| assert!(!tool(2, &line, &why).contains("Plan:"));
        refused(format!("cluster add {a} {new} {foreign}"), format!("{foreign} belongs to another cluster"));
        refused(format!("cluster create {new} {foreign}"), format!("{foreign} belongs to another cluster"));
        refused(format!("cluster remove {a} {foreign}"), format!("{foreign} belongs to another cluster"));
        refused(format!("cluster add {a} {mixed}"), format!("{mixed} is set up for"));
        refused(format!("cluster create {a} {new} localhost:{}", new.server.port), "the same".into());
        refused(format!("cluster remove {a} {a}"), format!("{a} has 16384 slots"));
        refused(format!("rebalance {a} --drain {a}"), "All shards".into());
        refused(format!("rebalance {a} --drain {new}"), format!("{new} is not in this cluster"));
        refused(format!("rebalance {a} --by cpu"), "cluster-slot-stats-enabled".into());
        new.run("CONFIG SET maxmemory 100000");
        refused(format!("cluster create {a} {new}"), format!("{new} is too small"));
        tool(0, &format!("cluster create {a}"), "of 1 shard.");
        assert_complete(&[&a.server]);
    }
}

#[test]
fn only_the_first_group_may_have_data() {
    let (port, empty) = (free_port(), Shard::start(Kind::Strong));
    let mut group = Shard::member(port, &[port], "no");
    group.wait_for("SET key value", "OK");
    group.server.client().ask(&["FUNCTION", "LOAD", LIBRARY]);
    tool(2, &format!("cluster create {group} {empty}"), &format!("{group} runs without cluster-enabled"));
    group.options = group.options.replace("enabled no", "enabled yes");
    let group = group.crash();
    tool(2, &format!("cluster create {empty} {group}"), &format!("{group} has 1 key"));
    tool(2, &format!("doctor {group} --sample 0"), "no-shard");
    tool(0, &format!("cluster create {group} {empty}"), "8192 slots 8192-16383");
    assert_eq!(empty.text("GET key"), "value");
}

#[test]
fn each_member_needs_cluster_enabled() {
    let ports = [(); 3].map(|()| free_port());
    let [with, _other, without] =
        ports.map(|it| Shard::member(it, &ports, if it == ports[2] { "no" } else { "yes" }));
    tool(2, &format!("cluster create {with}"), &format!("{without} runs without cluster-enabled"));
}

#[test]
fn a_password_in_a_url_serves_all_shards_and_is_not_printed() {
    let [a, b] = [Kind::Strong; 2].map(Shard::start);
    [&a, &b].iter().for_each(|it| it.run("CONFIG SET masterauth hunter2 requirepass hunter2"));
    tool(2, &format!("cluster create {a} {b}"), "REDISCLI_AUTH");
    assert!(!tool(0, &format!("cluster create {a} redis://:hunter2@{b}"), "of 2 shards").contains("hunter2"));
}

#[test]
fn a_shard_that_the_others_may_not_watch_is_not_reported_as_added() {
    let (a, b) = (Shard::with_local_users(Kind::Strong).fill(), Shard::with_local_users(Kind::Strong));
    b.run("ACL SETUSER peer on >secret +@all -shard");
    a.run("CONFIG SET masteruser peer masterauth secret");
    tool(1, &format!("cluster add {a} {b} --wait 3"), &format!("{a} does not hear the shard of {b}"));
    b.run("ACL SETUSER peer +shard");
    tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
}
