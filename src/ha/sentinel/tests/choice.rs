//! Which replica is promoted.

use super::trial::{Server, Trial};

#[test]
fn the_replica_with_the_most_data_takes_over_and_the_others_follow() {
    let mut trial = Trial::new(3, "");
    trial.servers.get_mut(&7002).unwrap().offset = 101;
    trial.kill(7000);
    trial.pass(1);
    assert_eq!(trial.primary(), 7000);
    trial.pass(3);
    assert_eq!(trial.primary(), 7002);
    let follows = |port| trial.servers[&port].follows;
    assert_eq!([7001, 7002, 7003].map(follows), [Some(7002), None, Some(7002)]);
    assert!(trial.has_seen("+failover-end master main 127.0.0.1 7002"), "{:#?}", trial.events);
}

#[test]
fn a_replica_that_has_not_noticed_the_restart_of_the_primary_is_not_promoted() {
    let known = "sentinel known-replica main 127.0.0.1 7001\nsentinel known-replica main 127.0.0.1 7002";
    let mut trial = Trial::starting(2, known);
    trial.kill(7000);
    // It has followed the primary after that restarted. The other one still waits on its old connection.
    let synced = trial.servers.get_mut(&7001).unwrap();
    synced.stream = "b".repeat(40);
    synced.offset = 5;
    trial.servers.get_mut(&7002).unwrap().silence = 3;
    trial.pass(8);
    assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
}

#[test]
fn a_replica_that_noticed_the_failure_late_is_not_taken_for_the_one_with_the_last_data() {
    let mut trial = Trial::new(2, "");
    let restarted = trial.servers.get_mut(&7000).unwrap();
    restarted.stream = "b".repeat(40);
    restarted.offset = 5;
    trial.pass(12);
    trial.kill(7000);
    let synced = trial.servers.get_mut(&7001).unwrap();
    synced.stream = "b".repeat(40);
    synced.offset = 5;
    synced.link_down = Some(3);
    trial.servers.get_mut(&7002).unwrap().link_down = Some(1);
    trial.pass(5);
    assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
}

#[test]
fn a_replica_with_the_data_of_a_former_primary_is_not_taken_for_the_one_with_the_last() {
    let known = [7001, 7002, 7003].map(|port| format!("sentinel known-replica main 127.0.0.1 {port}"));
    let mut trial = Trial::starting(3, &known.join("\n"));
    trial.kill(7001);
    trial.named_elsewhere = Some((7001, 1));
    let synced = trial.servers.get_mut(&7002).unwrap();
    synced.follows = Some(7001);
    synced.stream = "b".repeat(40);
    synced.offset = 5;
    synced.link_down = Some(1);
    let late = trial.servers.get_mut(&7003).unwrap();
    late.follows = Some(7001);
    late.link_down = Some(0);
    trial.pass(8);
    assert_eq!(trial.primary(), 7002, "{:#?}", trial.events);
}

#[test]
fn a_replica_that_followed_a_former_primary_until_the_end_is_not_promoted() {
    fail_after_a_former_primary_was_followed(false);
}

#[test]
fn nor_is_it_if_another_sentinel_has_turned_that_primary_first() {
    fail_after_a_former_primary_was_followed(true);
}

fn fail_after_a_former_primary_was_followed(is_reconfigured: bool) {
    let mut trial = Trial::new(3, "");
    trial.kill(7000);
    trial.pass(5);
    let primary = trial.primary();
    let late = if primary == 7003 { 7002 } else { 7003 };
    // The former primary returns with a new replication ID, and is followed by one replica.
    let data = ("b".repeat(40), 500);
    let server = Server { stream: data.0.clone(), offset: data.1, keys: 9, ..Default::default() };
    trial.servers.insert(
        7000,
        Server {
            follows: is_reconfigured.then_some(primary),
            link_down: is_reconfigured.then_some(-1),
            ..server
        },
    );
    trial.pass_tenths(12);
    trial.kill(primary);
    let server = trial.servers.get_mut(&late).unwrap();
    server.stream = data.0;
    server.offset = data.1;
    server.follows = Some(primary);
    server.link_down = Some(0);
    for (port, server) in &mut trial.servers {
        if *port != late {
            server.link_down = Some(2);
        }
    }
    trial.pass(8);
    assert!(![late, 7000].contains(&trial.primary()), "{late}: {:#?}", trial.events);
}

#[test]
fn data_of_a_primary_that_was_replaced_long_ago_do_not_count() {
    let mut trial = Trial::starting(2, "sentinel known-replica main 127.0.0.1 7001");
    trial.kill(7001);
    trial.named_elsewhere = Some((7001, 1));
    for server in trial.servers.values_mut() {
        server.keys = 0;
        server.stream = "b".repeat(40);
    }
    trial.pass(10);
    assert_eq!(trial.primary(), 7001, "the others are empty, so it is awaited: {:#?}", trial.events);
}

#[test]
fn a_primary_that_has_lost_its_data_is_replaced_by_a_replica_that_has_them() {
    let mut trial = Trial::new(2, "");
    let primary = trial.servers.get_mut(&7000).unwrap();
    primary.stream = "b".repeat(40);
    primary.keys = 0;
    primary.offset = 0;
    for port in [7001, 7002] {
        let replica = trial.servers.get_mut(&port).unwrap();
        replica.link_down = Some(1);
        replica.is_refusing = true;
    }
    trial.pass(15);
    assert_ne!(trial.primary(), 7000);
    assert_eq!(trial.servers[&7000].follows, Some(trial.primary()));
}

#[test]
fn a_refused_primary_is_not_down_while_most_sentinels_are_gone() {
    let mut trial = Trial::new(1, "");
    trial.cut_off.extend([26001, 26002]);
    trial.pass(20);
    trial.server(7000).stream = "b".repeat(40);
    let refusing = trial.server(7001);
    (refusing.link_down, refusing.is_refusing) = (Some(1), true);
    trial.pass(20);
    assert!(trial.has_seen("+resync-refused") && !trial.has_seen("+sdown master"), "{:#?}", trial.events);
}

#[test]
fn what_a_new_primary_has_said_before_it_was_known_as_one_counts() {
    let mut trial = Trial::new(3, "");
    let promoted = trial.servers.get_mut(&7001).unwrap();
    promoted.follows = None;
    promoted.stream = "b".repeat(40);
    promoted.offset = 5;
    while !trial.has_seen("-role-change slave 127.0.0.1:7001") {
        trial.pass_tenths(1);
    }
    trial.say(26001, 7001, 1);
    trial.kill(7001);
    let synced = trial.servers.get_mut(&7002).unwrap();
    synced.follows = Some(7001);
    synced.stream = "b".repeat(40);
    synced.offset = 5;
    synced.silence = 3;
    let late = trial.servers.get_mut(&7003).unwrap();
    late.follows = Some(7001);
    late.link_down = Some(0);
    trial.pass(8);
    assert_eq!(trial.primary(), 7002, "{:#?}", trial.events);
}

/// The primary is down, and its replica 7001 has restarted as a primary, with its data.
fn with_restarted_primary(replicas: u16) -> Trial {
    let mut trial = Trial::new(replicas, "");
    trial.kill(7000);
    let restarted = Server { follows: None, stream: "b".repeat(40), run: 9, ..trial.kill(7001) };
    trial.servers.insert(7001, restarted);
    trial
}

#[test]
fn a_server_that_has_restarted_as_a_primary_is_promoted_only_as_a_last_resort() {
    for (replicas, promoted) in [(1, 7001), (2, 7002)] {
        let mut trial = with_restarted_primary(replicas);
        trial.pass(40);
        assert_eq!(trial.primary(), promoted, "{:#?}", trial.events);
    }
}

#[test]
fn a_primary_with_replicas_of_another_group_is_no_last_resort() {
    let mut trial = with_restarted_primary(1);
    trial.servers.insert(7500, Server { follows: Some(7001), ..Server::default() });
    trial.pass(40);
    assert_eq!(trial.primary(), 7000, "{:#?}", trial.events);
}

#[test]
fn the_first_replica_that_comes_back_is_not_promoted_before_the_others_had_a_chance() {
    let mut trial = Trial::new(2, "");
    let [_, first, better] = [7000, 7001, 7002].map(|port| trial.kill(port));
    trial.pass(4);
    trial.servers.insert(7001, Server { link_down: Some(4), ..first });
    while !trial.has_seen("-sdown slave 127.0.0.1:7001") {
        trial.pass_tenths(1);
    }
    trial.pass_tenths(2);
    trial.servers.insert(7002, Server { offset: 101, link_down: Some(4), ..better });
    trial.pass(4);
    assert_eq!(trial.primary(), 7002, "{:#?}", trial.events);
}

#[test]
fn the_replica_of_a_replica_is_preferred_to_one_that_has_restarted() {
    let mut trial = Trial::new(2, "");
    trial.kill(7000);
    let restarted = Server { stream: "b".repeat(40), run: 9, link_down: Some(-1), ..trial.kill(7001) };
    let chained = Server { follows: Some(7001), stream: "c".repeat(40), link_down: None, ..trial.kill(7002) };
    trial.servers.extend([(7001, restarted), (7002, chained)]);
    trial.pass(20);
    assert_eq!(trial.primary(), 7002, "{:#?}", trial.events);
}

/// The primary dies. So many seconds later 7002 falls silent, with more data than the sentinel knows of, and 7001
/// is replaced by this server. The selection has lasted for a second then, and 7002 does not count as down yet.
fn select_beside_a_silent_replica(seconds: u64, other: impl FnOnce(Server) -> Server) -> Trial {
    let mut trial = Trial::new(2, "sentinel down-after-milliseconds main 20000");
    trial.kill(7000);
    trial.pass(seconds);
    trial.cut_off.insert(7002);
    trial.server(7002).offset = 120;
    let other = other(Server { offset: 110, ..trial.kill(7001) });
    trial.servers.insert(7001, other);
    for _ in 0..100 {
        if !trial.has_seen("+failover-state-select-slave") {
            trial.pass_tenths(1);
        }
    }
    trial.pass(1);
    assert!(trial.has_seen("+failover-state-select-slave"), "{:#?}", trial.events);
    assert!(!trial.has_seen("+sdown slave"), "{:#?}", trial.events);
    trial
}

fn restart_as_replica(server: Server) -> Server {
    Server { run: 9, link_down: Some(-1), ..server }
}

fn restart_as_primary(server: Server) -> Server {
    let followed = Some((server.stream.clone(), server.offset));
    Server { run: 9, follows: None, followed, stream: "b".repeat(40), ..server }
}

#[test]
fn a_restarted_replica_is_not_promoted_before_a_silent_one_has_answered() {
    // After 13 s, the last INFO of the silent one is too old to count. After 17 s it counts, with too low an offset.
    let cases = [restart_as_replica, restart_as_primary].map(|restart| [(13, restart), (17, restart)]);
    let promoted = cases.as_flattened().iter().map(|(seconds, restart)| {
        let mut trial = select_beside_a_silent_replica(*seconds, restart);
        trial.heal();
        trial.pass(2);
        trial.primary()
    });
    assert_eq!(promoted.collect::<Vec<_>>(), [7002; 4]);
}

#[test]
fn a_restarted_replica_is_promoted_if_a_silent_one_stays_away() {
    for restart in [restart_as_replica, restart_as_primary] {
        let mut trial = select_beside_a_silent_replica(13, restart);
        trial.pass(10);
        assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
    }
}

#[test]
fn a_silent_replica_delays_no_replica_that_has_not_restarted() {
    for link_down in [None, Some(100)] {
        let trial = select_beside_a_silent_replica(13, |server| Server { link_down, ..server });
        assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
    }
}

#[test]
fn a_late_replica_is_not_promoted_when_it_finds_the_primary_before_the_sentinel_does() {
    let mut trial = Trial::new(1, "");
    let [primary, replica] = [7000, 7001].map(|port| trial.kill(port));
    trial.pass(8);
    trial.servers.insert(7001, restart_as_replica(replica));
    trial.pass(15);
    trial.server(7001).link_down = None;
    trial.pass(3);
    trial.servers.insert(7000, primary);
    trial.pass(5);
    assert_eq!(trial.primaries(), [7000], "{:#?}", trial.events);
    assert_eq!(trial.primary(), 7000);
}
