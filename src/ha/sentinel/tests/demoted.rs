//! The group's primary says that it is a replica, or is refused by its replicas.

use super::trial::{Server, Trial};

/// The primary restarts at once from its files, as a replica of itself.
fn restarted_as_replica(stream: &str, offset: u64) -> Trial {
    let mut trial = Trial::new(2, "");
    let old = trial.kill(7000);
    let stream = stream.repeat(40);
    trial
        .servers
        .insert(7000, Server { follows: Some(7000), link_down: Some(-1), run: 1, stream, offset, ..old });
    for port in [7001, 7002] {
        trial.server(port).link_down = Some(1);
    }
    trial
}

#[test]
fn a_primary_that_restarts_as_a_replica_gets_its_role_back_only_with_all_data() {
    for (stream, offset, keeps_role) in
        [("a", 100, true), ("a", 60, false), ("b", 0, false), ("b", 500, false)]
    {
        let mut trial = restarted_as_replica(stream, offset);
        trial.pass(14);
        assert_eq!(trial.primaries(), [trial.primary()], "{stream} {offset}: {:#?}", trial.events);
        assert_eq!(trial.primary() == 7000, keeps_role, "{stream} {offset}: {:#?}", trial.events);
    }
}

#[test]
fn a_restarted_primary_waits_for_replicas_that_cannot_be_asked() {
    let mut trial = restarted_as_replica("a", 60);
    trial.cut_off.extend([7001, 7002]);
    trial.pass(16);
    trial.heal();
    trial.pass(15);
    assert!(trial.primary() != 7000 && !trial.has_seen("+restore-master"), "{:#?}", trial.events);
}

#[test]
fn a_primary_that_follows_one_outside_the_group_stays_its_replica_and_so_do_its_replicas() {
    for replicas in [0, 2] {
        let mut trial = Trial::new(replicas, "");
        trial.servers.insert(7600, Server::default());
        trial.server(7000).follows = Some(7600);
        trial.pass(90);
        assert_eq!(trial.primaries(), [7600], "{:#?}", trial.events);
        assert!(trial.has_seen("+master-is-slave master main 127.0.0.1 7000 #it follows 127.0.0.1 7600"));
    }
}

#[test]
fn roles_that_were_swapped_by_hand_are_adopted() {
    // The primary is asked for INFO every ten seconds.
    for phase in 0..10 {
        let mut trial = Trial::new(2, "");
        trial.pass(phase);
        let promoted = trial.server(7002);
        promoted.follows = None;
        promoted.stream = "e".repeat(40);
        promoted.followed = Some(("a".repeat(40), 100));
        trial.server(7000).follows = Some(7002);
        for _ in 0..25 {
            trial.pass(1);
            assert_eq!(trial.primaries(), [7002], "{:#?}", trial.events);
        }
        assert_eq!((trial.primary(), trial.servers[&7001].follows), (7002, Some(7002)));
    }
}

/// The primary restarts at once without its data. Its first replica refuses it.
fn refused(replicas: u16) -> Trial {
    let mut trial = Trial::new(replicas, "");
    let old = trial.kill(7000);
    trial.servers.insert(7000, Server { run: 1, stream: "b".repeat(40), keys: 1, ..old });
    let replica = trial.server(7001);
    replica.is_refusing = true;
    replica.link_down = Some(1);
    trial
}

#[test]
fn a_primary_that_answers_is_not_down_if_the_replica_that_refuses_it_would_not_be_promoted() {
    let mut trial = refused(1);
    trial.server(7001).priority = Some(0);
    trial.pass(30);
    assert!(!trial.has_seen("+sdown master") && trial.has_seen("+resync-refused"), "{:#?}", trial.events);
}

#[test]
fn a_group_without_keys_fails_over_after_its_sentinels_have_restarted() {
    let mut trial = Trial::starting(1, "sentinel known-replica main 127.0.0.1 7001");
    trial.kill(7000);
    let replica = trial.server(7001);
    replica.keys = 0;
    replica.link_down = Some(1);
    trial.pass(15);
    assert_eq!(trial.primaries(), [7001], "{:#?}", trial.events);
}

#[test]
fn a_swap_by_hand_is_adopted_if_the_operator_has_used_another_address() {
    let mut trial = Trial::new(1, "");
    let promoted = trial.server(7001);
    promoted.follows = None;
    promoted.stream = "e".repeat(40);
    let former = trial.server(7000);
    former.follows = Some(17001);
    former.stream = "e".repeat(40);
    trial.pass(25);
    assert_eq!((trial.primary(), trial.primaries()), (7001, vec![7001]), "{:#?}", trial.events);
}

#[test]
fn a_silent_link_to_a_server_that_is_down_does_not_prevent_a_failover() {
    let mut trial = Trial::new(2, "");
    trial.cut_off.insert(7002);
    let former = trial.server(7000);
    former.follows = Some(7002);
    former.silence = 20;
    trial.pass(40);
    assert_eq!(trial.primaries(), [7001], "{:#?}", trial.events);
}

#[test]
fn a_promotion_whose_sentinel_has_stopped_before_it_could_tell_is_kept() {
    let mut trial = Trial::new(2, "");
    trial.kill(7000);
    let promoted = trial.server(7002);
    promoted.follows = None;
    promoted.stream = "e".repeat(40);
    promoted.offset = 180;
    promoted.followed = Some(("a".repeat(40), 100));
    trial.pass(5);
    assert_eq!((trial.primary(), trial.primaries()), (7002, vec![7002]), "{:#?}", trial.events);
}

#[test]
fn a_stray_replica_is_not_told_to_follow_a_primary_that_has_just_restarted() {
    let mut trial = Trial::new(2, "sentinel failover-timeout main 20000");
    trial.server(7002).follows = Some(7001);
    // It is seen with the next INFO, and is left alone for the time of a failover.
    while !trial.sentinel.groups["main"]
        .replicas()
        .any(|(_, it)| it.info.follows.as_ref().is_some_and(|it| it.1 == 7001))
    {
        trial.pass_tenths(1);
    }
    trial.pass(18);
    let old = trial.kill(7000);
    trial.servers.insert(7000, Server { run: 1, stream: "b".repeat(40), keys: 1, ..old });
    trial.server(7001).link_down = Some(1);
    trial.pass(3);
    assert!(!trial.has_seen("+fix-slave-config"), "{:#?}", trial.events);
    trial.pass(12);
    assert_eq!(trial.servers[&7002].follows, Some(7000), "nobody has refused it: {:#?}", trial.events);
}

#[test]
fn a_refusal_of_another_replica_counts_only_if_it_names_the_replication_id_of_the_primary() {
    for (stream, is_refused) in [("c", false), ("b", true)] {
        let mut trial = refused(2);
        trial.server(7001).refused_stream = stream.repeat(40);
        (trial.server(7001).follows, trial.server(7002).stream) = (Some(7002), "b".repeat(40));
        trial.pass(15);
        assert_eq!(trial.has_seen("+sdown master"), is_refused, "{:#?}", trial.events);
    }
}
