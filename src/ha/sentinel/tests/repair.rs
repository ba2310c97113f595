//! Servers that have the wrong role.

use super::trial::{Server, Trial};
use crate::sentinel::stage::Request;

#[test]
fn a_primary_that_returns_becomes_a_replica() {
    let mut trial = Trial::new(2, "");
    let old = trial.kill(7000);
    trial.pass(4);
    trial.servers.insert(7000, old);
    trial.pass(5);
    assert_eq!(trial.servers[&7000].follows, Some(trial.primary()));
}

#[test]
fn a_server_that_has_been_a_replica_unnoticed_is_a_new_primary() {
    let mut trial = Trial::new(2, "");
    trial.servers.get_mut(&7001).unwrap().follows = None;
    trial.pass(13);
    let again = trial.servers.get_mut(&7001).unwrap();
    again.stream = "e".repeat(40);
    again.followed = Some(("a".repeat(40), 100));
    trial.pass(5);
    assert!(!trial.has_seen("+convert-to-slave"), "{:#?}", trial.events);
}

#[test]
fn a_former_primary_that_gets_its_role_back_after_a_restart_keeps_it() {
    let mut trial = Trial::new(2, "");
    let old = trial.kill(7000);
    trial.pass(4);
    // It was a replica for less than a second.
    let primary = trial.primary();
    let latest = trial.servers[&primary].stream.clone();
    let server = Server { stream: "e".repeat(40), followed: Some((latest, 100)), run: 1, ..old };
    trial.servers.insert(7000, server);
    trial.pass(5);
    assert!(!trial.has_seen("+convert-to-slave"), "{:#?}", trial.events);
}

#[test]
fn a_replica_that_was_away_during_a_failover_soon_follows_the_new_primary() {
    let mut trial = Trial::new(2, "");
    let away = trial.kill(7002);
    trial.kill(7000);
    trial.pass(20);
    assert_eq!(trial.primary(), 7001);
    trial.servers.insert(7002, Server { link_down: Some(20), ..away });
    trial.pass(12);
    assert_eq!(trial.servers[&7002].follows, Some(7001), "{:#?}", trial.events);
}

#[test]
fn a_primary_that_was_replaced_twice_within_a_second_keeps_its_role() {
    let mut trial = Trial::new(2, "");
    trial.servers.get_mut(&7001).expect("it runs").follows = None;
    let again = trial.servers.get_mut(&7000).expect("it runs");
    again.stream = "e".repeat(40);
    again.followed = Some(("a".repeat(40), 100));
    trial.say(26001, 7001, 1);
    trial.pass_tenths(1);
    trial.say(26002, 7001, 1);
    trial.pass(3);
    assert!(!trial.has_seen("+convert-to-slave"), "{:#?}", trial.events);
    trial.say(26001, 7000, 2);
    trial.pass(20);
    assert_eq!(trial.servers[&7000].follows, None);
}

#[test]
fn a_replica_that_someone_has_promoted_is_not_demoted_before_its_sentinel_can_say_so() {
    let mut trial = Trial::new(2, "");
    // A replica without a link is asked for its role every second.
    trial.servers.get_mut(&7001).unwrap().link_down = Some(1);
    trial.pass(11);
    trial.servers.get_mut(&7001).unwrap().follows = None;
    trial.pass(5);
    assert_eq!(trial.servers[&7001].follows, None);
    trial.pass(8);
    assert_eq!(trial.servers[&7001].follows, Some(7000));
}

#[test]
fn a_server_that_refuses_the_transaction_gets_slaveof_alone() {
    let mut trial = Trial::new(1, "");
    trial.servers.get_mut(&7001).unwrap().refuses_transactions = true;
    trial.kill(7000);
    trial.pass(4);
    assert_eq!((trial.primary(), trial.servers[&7001].follows), (7001, None));
    assert!(trial.has_seen("-slaveof-refused"));
}

#[test]
fn a_primary_that_has_become_a_replica_by_mistake_gets_its_role_back() {
    let mut trial = Trial::new(2, "");
    trial.servers.get_mut(&7000).unwrap().follows = Some(7001);
    trial.pass(22);
    assert_eq!((trial.primary(), trial.servers[&7000].follows), (7000, None));
    assert!(trial.has_seen("+restore-master master main 127.0.0.1 7000"), "{:#?}", trial.events);
}

#[test]
fn late_hello_messages_do_not_give_an_old_primary_its_role_back() {
    let mut trial = Trial::new(2, "");
    trial.named_elsewhere = Some((7001, 1));
    trial.has_late_hellos = true;
    for (port, follows) in [(7000, Some(7001)), (7001, None), (7002, Some(7001))] {
        trial.servers.get_mut(&port).unwrap().follows = follows;
    }
    trial.pass(22);
    let follows = |port| trial.servers[&port].follows;
    assert_eq!([7000, 7001, 7002].map(follows), [Some(7001), None, Some(7001)], "{:#?}", trial.events);
}

#[test]
fn a_server_of_another_group_at_the_address_of_a_replica_gets_no_order() {
    let mut trial = Trial::new(2, "");
    trial.kill(7002);
    trial.pass(5);
    let other = Server { stream: "c".repeat(40), keys: 5, offset: 900, ..Server::default() };
    trial.servers.insert(7002, Server { follows: Some(7600), ..other.clone() });
    trial.pass(5);
    trial.kill(7000);
    trial.pass(200);
    assert_eq!((trial.primary(), trial.servers[&7002].follows), (7001, Some(7600)));
    // Its data do not make its primary one of this group.
    trial.servers.insert(7600, other);
    trial.say(26009, 7600, 99);
    trial.pass(3);
    assert_eq!(trial.primary(), 7001);
}

#[test]
fn after_a_forced_failover_without_a_majority_the_old_primary_is_demoted() {
    let entry = |port: u16| format!("sentinel known-sentinel main 127.0.0.1 {port} {port:040}\n");
    let mut trial = Trial::new(1, &(26003..26006).map(entry).collect::<String>());
    let old = trial.kill(7000);
    trial.pass(4);
    trial.request(Request::Best).unwrap();
    trial.pass(4);
    trial.servers.insert(7000, old);
    trial.pass(11);
    assert_eq!(trial.primaries(), [7001], "{:#?}", trial.events);
}
