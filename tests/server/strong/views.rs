//! CLUSTER, scripts, databases, health checks and the status. The slot of `a` is 15495, and that of `b` 3300.

use std::io::{Read, Write};
use std::net::TcpStream;

use super::shards::{Shard, cluster, expect, shown, text};

#[track_caller]
fn expect_page(shard: &Shard, path: &str, part: &str) {
    let port = shown(&shard.client().ask(&["CONFIG", "GET", "http-port"]).as_values().unwrap()[1]);
    let (mut stream, mut page) = (TcpStream::connect(format!("127.0.0.1:{port}")).unwrap(), String::new());
    write!(stream, "GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    stream.read_to_string(&mut page).unwrap();
    assert!(page.contains(part), "{page} lacks {part}");
}

#[test]
fn all_members_show_the_same_slots_and_know_themselves() {
    let [first, second] = cluster("strong-views", 3);
    first.begin_move("0 7999", &second);
    first.wait_for_move();
    let (id, port) = (text(&mut second.client(), "CLUSTER MYID"), second.members[0].port);
    let slots = text(&mut first.client(), "CLUSTER SLOTS");
    assert!(
        slots.starts_with(&format!(r#"[[0, 7999, ["127.0.0.1", {port}, "{id}", []]], [8000, 16383"#)),
        "{slots}"
    );
    for member in first.members.iter().chain(&second.members) {
        member.wait_until("it agrees", |client| text(client, "CLUSTER SLOTS") == slots);
        let client = &mut member.client();
        let own = format!("{} 127.0.0.1:{}@0 myself,", text(client, "CLUSTER MYID"), member.port);
        expect(client, "CLUSTER NODES", &own);
        expect(
            client,
            "CLUSTER INFO",
            "cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384",
        );
        expect(client, "CLUSTER SHARDS", r#""slots", [0, 7999]"#);
        expect(client, "INFO", "cluster_enabled:1");
    }
    let primary = text(&mut first.client(), "CLUSTER MYID");
    assert_eq!(
        text(&mut second.client(), &format!("CLUSTER REPLICAS {primary}")).matches(&primary).count(),
        2
    );
    expect_page(&second, "/metrics", "redis_cluster_known_nodes 4");
    expect_page(&second, "/status.json", r#""slots":"8000-16383""#);
}

#[test]
fn the_epochs_of_both_shards_grow_when_slots_move() {
    let shards = cluster("strong-epochs", 1);
    let epoch = |shard: &Shard| {
        let info = text(&mut shard.client(), "CLUSTER INFO");
        info.lines().find_map(|line| line.strip_prefix("cluster_my_epoch:")).unwrap().parse::<u64>().unwrap()
    };
    let before = shards.each_ref().map(epoch);
    shards[0].begin_move("0 7999", &shards[1]);
    shards[0].wait_for_move();
    assert!(epoch(&shards[0]) > before[0] && epoch(&shards[1]) > before[1]);
}

#[test]
fn scripts_and_scans_stay_within_the_slots_of_their_shard() {
    let [first, second] = cluster("strong-scripts", 1);
    let client = &mut first.client();
    client.run(&["SET a 1", "SET b 2"]);
    first.begin_move("0 7999", &second);
    first.wait_for_move();
    expect(client, "EVAL return(redis.call('get','a')) 0", "1");
    expect(client, "EVAL return(redis.call('set','b',3)) 0", "non local key");
    expect(client, "EVAL #!lua\nreturn(redis.call('get','d')) 1 a", "same slot");
    let mut cursor = shown(&client.ask(&["CLUSTERSCAN", "0"]).as_values().unwrap()[0]);
    for (owner, other, keys) in [(&second, &first, r#"["b"]"#), (&first, &second, r#"["a"]"#)] {
        expect(&mut other.client(), &format!("CLUSTERSCAN {cursor}"), "MOVED");
        let page = owner.client().ask(&["CLUSTERSCAN", &cursor]);
        assert_eq!(shown(&page.as_values().unwrap()[1]), keys);
        cursor = shown(&page.as_values().unwrap()[0]);
    }
    assert_eq!(cursor, "0");
}

#[test]
fn a_group_outside_a_cluster_is_ready_and_names_the_right_commands() {
    let shard = Shard::start("strong-outside", 1, "yes");
    for (line, advice) in [
        ("CLUSTER INFO", "in no cluster"),
        ("CLUSTER MEET 127.0.0.1 1", "seawall cluster add"),
        ("CLUSTER ADDSLOTS 1", "seawall cluster create"),
        ("CLUSTER SETSLOT 1 STABLE", "MIGRATESLOTS"),
        ("CLUSTER REPLICATE x", "GROUP JOIN"),
        ("CLUSTER FORGET x", "GROUP REMOVE"),
        ("CLUSTER RESET", "seawall cluster remove"),
        ("CLUSTER FAILOVER", "Use FAILOVER"),
    ] {
        expect(&mut shard.client(), line, advice);
    }
    expect_page(&shard, "/readyz", "200 OK");
    expect_page(&shard, "/primary", "no slots");
    shard.client().run(&["SHARD CREATE"]);
    expect_page(&shard, "/primary", "200 OK");
    expect(&mut shard.client(), "MIGRATE 127.0.0.1 1 a 0 1", "MIGRATESLOTS");
}

#[test]
fn a_group_with_keys_in_another_database_keeps_them_and_is_no_shard_until_they_are_moved() {
    let mut shard = Shard::start("strong-databases", 1, "no");
    shard.client().run(&["SET a kept", "SWAPDB 0 3"]);
    shard.restart("yes");
    expect(&mut shard.client(), "SHARD CREATE", "database 3");
    expect(&mut shard.client(), "SELECT 3", "not allowed in cluster mode");
    shard.restart("no");
    shard.client().run(&["SELECT 3", "MOVE a 0"]);
    shard.restart("yes");
    shard.client().run(&["SHARD CREATE"]);
    expect(&mut shard.client(), "GET a", "kept");
}

#[test]
fn the_status_shows_a_move_that_runs() {
    let [first, second] = cluster("strong-status", 1);
    first.client().run(&[
        "SETRANGE b 900000 x",
        "SETRANGE {b}2 900000 x",
        "CONFIG SET slot-migration-max-bytes-per-second 1",
    ]);
    first.begin_move("0 7999", &second);
    second.members[0].wait_until("it imports", |it| text(it, "INFO safety").contains("slot_migrations:1"));
    second.members[0].wait_until("a key arrives", |it| text(it, "CLUSTER COUNTKEYSINSLOT 3300") != "0");
    expect(&mut second.client(), "CLUSTER GETKEYSINSLOT 3300 9", "[]");
    let peer = second.members[0].port;
    expect_page(&first, "/status.json", r#""last":7999"#);
    expect_page(&first, "/status.json", &format!(r#""peer":"127.0.0.1:{peer}""#));
}
