//! Which configuration of a group is believed.

use super::trial::{Server, Trial};

#[test]
fn another_deployment_with_the_same_group_name_is_ignored() {
    let mut trial = Trial::new(1, "");
    let foreign = Server { stream: "c".repeat(40), keys: 5, ..Server::default() };
    trial.servers.insert(7500, foreign);
    trial.say(26009, 7500, 99);
    trial.pass(3);
    assert_eq!((trial.primary(), trial.sentinel.groups["main"].members.len()), (7000, 2));
    assert!(trial.has_seen("-foreign-hello"));
}

#[test]
fn a_configuration_that_names_an_unknown_replica_of_the_group_is_accepted() {
    let mut trial = Trial::new(1, "");
    let new = trial.servers[&7001].clone();
    trial.servers.insert(7005, Server { follows: None, ..new });
    trial.say(26001, 7005, 7);
    trial.pass(1);
    assert_eq!(trial.primary(), 7005);
}

#[test]
fn a_new_primary_is_not_down_for_its_silence_as_a_replica() {
    let mut trial = Trial::new(2, "");
    trial.kill(7001);
    trial.pass(5);
    trial.say(26001, 7001, 1);
    let is_down = |trial: &Trial| trial.sentinel.groups["main"].primary().down_since.is_some();
    assert_eq!((trial.primary(), is_down(&trial)), (7001, false), "{:#?}", trial.events);
    assert!(!trial.has_seen("-sdown master main 127.0.0.1 7001"), "{:#?}", trial.events);
    trial.pass(5);
    assert!(trial.has_seen("+sdown master main 127.0.0.1 7001"), "{:#?}", trial.events);
}

#[test]
fn a_sentinel_that_knows_only_the_old_primary_accepts_the_one_that_it_follows() {
    let mut trial = Trial::starting(1, "");
    trial.servers.get_mut(&7001).unwrap().follows = None;
    let old = trial.servers.get_mut(&7000).unwrap();
    old.stream = "b".repeat(40);
    trial.others.clear();
    trial.pass(3);
    trial.say(26001, 7001, 1);
    assert_eq!(trial.primary(), 7000);
    trial.servers.get_mut(&7000).unwrap().follows = Some(7001);
    trial.pass(12);
    trial.say(26001, 7001, 1);
    assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
}

#[test]
fn a_sentinel_that_knows_no_replica_accepts_the_outcome_of_a_failover_for_which_it_has_voted() {
    for has_voted in [false, true] {
        let mut trial = Trial::starting(1, "");
        let replica = trial.servers.get_mut(&7001).unwrap();
        replica.follows = None;
        replica.stream = "b".repeat(40);
        trial.others.clear();
        trial.pass(3);
        if has_voted {
            trial.vote(2, &format!("{:040}", 26001));
        }
        trial.say(26001, 7001, 2);
        trial.pass(1);
        trial.say(26001, 7001, 2);
        assert_eq!(trial.primary(), if has_voted { 7001 } else { 7000 }, "{:#?}", trial.events);
    }
}

#[test]
fn after_a_start_another_deployment_is_ignored_too() {
    let others =
        "sentinel known-sentinel main 127.0.0.1 26001 01\nsentinel known-sentinel main 127.0.0.1 26002 02";
    let mut trial = Trial::starting(1, others);
    let foreign = Server { stream: "c".repeat(40), keys: 5, ..Server::default() };
    trial.servers.insert(7500, foreign);
    trial.say(26009, 7500, 99);
    trial.pass(3);
    trial.say(26009, 7500, 99);
    trial.pass(3);
    assert_eq!(trial.primary(), 7000);
}

#[test]
fn sentinels_do_not_go_back_to_the_address_that_a_host_name_had_before() {
    let mut trial = Trial::new(1, "");
    let group = trial.sentinel.groups.get_mut("main").unwrap();
    let address = &mut group.servers.get_mut(&group.primary).unwrap().address;
    address.host = "primary.example".to_owned();
    address.resolved("127.0.0.2".parse().unwrap());
    trial.say(26001, 7000, 0);
    trial.say(26002, 7000, 0);
    assert!(!trial.has_seen("+switch-master"), "{:#?}", trial.events);
}

#[test]
fn a_host_name_is_left_in_the_same_epoch_only_for_an_address_that_answers() {
    for answers in [false, true] {
        let mut trial = Trial::new(1, "");
        let group = trial.sentinel.groups.get_mut("main").unwrap();
        group.servers.get_mut(&group.primary).unwrap().address.host = "primary.example".to_owned();
        if answers {
            trial.servers.insert(7500, Server { stream: "a".repeat(40), ..Server::default() });
        }
        trial.named_elsewhere = Some((7500, 0));
        trial.pass(15);
        assert_eq!(trial.primary(), if answers { 7500 } else { 7000 }, "{:#?}", trial.events);
    }
}

#[test]
fn three_sentinels_that_name_three_primaries_in_one_epoch_come_to_agree() {
    let mut trial = Trial::new(2, "");
    trial.sentinel.context.id = "f".repeat(40);
    trial.named_elsewhere = Some((7001, 0));
    trial.is_quiet = true;
    for port in [7001, 7002] {
        trial.server(port).follows = None;
    }
    for _ in 0..25 {
        trial.say(26001, 7001, 0);
        trial.say(26002, 7002, 0);
        trial.pass(1);
    }
    assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
}

#[test]
fn a_primary_that_most_sentinels_name_while_it_is_being_examined_belongs_to_the_group() {
    let mut trial = Trial::new(1, "");
    // It does not answer, so it cannot show its data.
    trial.say(26001, 7500, 1);
    trial.say(26002, 7500, 1);
    assert_eq!(trial.primary(), 7500);
    trial.change(|sentinel, now| sentinel.reset(b"main", now));
    assert_eq!(trial.primary(), 7500);
}
