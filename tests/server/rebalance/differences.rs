//! Slots do not move to servers with other users or parameters.

use super::{KINDS, Kind, Shard, assert_complete, keys, tool};
use crate::ports::free_port;

#[test]
fn each_difference_that_clients_would_meet_is_refused_by_name() {
    for kind in KINDS {
        let (a, b) = (Shard::with_local_users(kind).fill(), Shard::with_local_users(kind));
        tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
        for (change, name) in [
            ("ACL SETUSER app on >hunter2 ~* +@all", ": app."),
            ("ACL SETUSER app >second", ": app."),
            ("ACL SETUSER app -del", ": app."),
            (
                "CONFIG SET maxmemory-policy allkeys-lru",
                "maxmemory-policy 'noeviction' instead of 'allkeys-lru'",
            ),
            ("CONFIG SET notify-keyspace-events Ex", "notify-keyspace-events '' instead of"),
            ("CONFIG SET proto-max-bulk-len 1gb", "proto-max-bulk-len"),
        ] {
            a.run(change);
            for line in [
                format!("rebalance {a}"),
                format!("rebalance {b} --drain {a}"),
                format!("cluster create {a} {b}"),
            ] {
                let printed = tool(2, &line, name);
                assert!(printed.contains("--accept-differences") && !printed.contains('#'), "{printed}");
            }
            tool(0, &format!("cluster add {a} {b}"), name);
            tool(2, &format!("doctor {a} --sample 0 --json"), name);
            b.run(change);
        }
        assert!(keys(&b.server).is_empty());
        b.run("CONFIG SET maxmemory 1gb");
        tool(0, &format!("rebalance {a}"), "maxmemory '1073741824' instead of '0'");
        b.run("ACL DELUSER app");
        tool(0, &format!("rebalance {a}"), "Nothing to do.");
        tool(0, &format!("rebalance {a} --drain {a} --accept-differences"), ": app.");
        assert_complete(&[&b.server]);
    }
}

#[test]
fn followers_of_the_target_are_compared_unless_they_are_down() {
    let (a, ports) = (Shard::filled(Kind::Strong), [(); 3].map(|()| free_port()));
    let mut members = ports.map(|port| Shard::member(port, &ports, "yes"));
    tool(0, &format!("cluster add {a} {}", members[0]), "of 2 shards");
    members.sort_by_cached_key(|it| it.server.client().info("role"));
    let [_primary, _other, follower] = members;
    follower.run("CONFIG SET maxmemory-policy allkeys-lru");
    tool(2, &format!("rebalance {a}"), &format!("{follower} differs from {a}"));
    follower.server.kill();
    tool(0, &format!("rebalance {a}"), &format!("not compared at {}", follower.address));
}

#[test]
fn a_user_that_may_not_read_settings_is_told_so_and_still_compares_the_policy() {
    let (a, b) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong));
    [&a, &b]
        .iter()
        .for_each(|it| it.run("ACL SETUSER admin on >secret +info +cluster +function +shard +group|info"));
    let line = format!("cluster create {a} {b} --user admin -a secret");
    b.run("CONFIG SET maxmemory-policy allkeys-lru");
    tool(2, &line, "the same maxmemory-policy");
    b.run("CONFIG SET maxmemory-policy noeviction");
    tool(0, &line, &format!("Not compared: ACL LIST at {b}"));
}
