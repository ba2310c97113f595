//! SENTINEL FAILOVER.

use super::trial::Trial;
use crate::sentinel::stage::Request;

#[test]
fn the_primary_hands_its_role_over_and_both_servers_are_ready_for_clients() {
    let mut trial = Trial::new(2, "");
    assert_eq!(trial.request(Request::Best), Ok(()));
    assert_eq!(trial.request(Request::Best), Err("INPROG Failover already in progress"));
    trial.pass(3);
    let new = trial.primary();
    assert!(new != 7000 && !trial.has_seen("+failover-state-send-slaveof-noone"));
    let roles = [7000, 7001, 7002].map(|port| trial.servers[&port].follows);
    assert!(roles.iter().filter(|follows| **follows == Some(new)).count() == 2, "{roles:?}");
    assert!(!trial.servers[&7000].is_paused);
}

#[test]
fn if_the_primary_refuses_the_replica_is_promoted_and_an_event_says_so() {
    let mut trial = Trial::new(1, "");
    trial.servers.get_mut(&7000).unwrap().forbidden.push("FAILOVER");
    assert_eq!(trial.request(Request::Best), Ok(()));
    trial.pass(3);
    assert_eq!((trial.primary(), trial.servers[&7000].follows), (7001, Some(7001)));
    assert!(trial.has_seen("-coordinated-failover"));
}

#[test]
fn a_coordinated_failover_changes_nothing_if_the_primary_refuses() {
    let mut trial = Trial::new(1, "");
    trial.servers.get_mut(&7000).unwrap().forbidden.push("FAILOVER");
    assert_eq!(trial.request(Request::Coordinated), Ok(()));
    trial.pass(3);
    assert_eq!((trial.primary(), trial.servers[&7001].follows), (7000, Some(7000)));
    assert!(trial.has_seen("-failover-abort-master-timeout") && !trial.servers[&7000].is_paused);
}

#[test]
fn two_sentinels_do_not_promote_two_replicas_at_the_same_time() {
    let mut trial = Trial::new(2, "");
    trial.servers.get_mut(&7000).unwrap().is_handing_over = true;
    assert_eq!(trial.request(Request::Best), Ok(()));
    trial.pass(3);
    assert_eq!([7000, 7001, 7002].map(|port| trial.servers[&port].follows), [None, Some(7000), Some(7000)]);
    assert!(trial.has_seen("-failover-abort-in-progress"));
}

#[test]
fn a_replica_without_data_is_promoted_only_if_the_operator_names_it() {
    let mut trial = Trial::new(1, "");
    let replica = trial.servers.get_mut(&7001).unwrap();
    replica.stream = "b".repeat(40);
    replica.keys = 0;
    replica.link_down = Some(-1);
    trial.pass(11);
    assert_eq!(trial.request(Request::Best), Err("NOGOODSLAVE No suitable replica to promote"));
    let id = trial.sentinel.groups["main"].replica_ids()[0];
    assert_eq!(trial.request(Request::Given(id)), Ok(()));
    trial.pass(2);
    assert_eq!(trial.primary(), 7001);
}

#[test]
fn a_replica_that_the_last_leader_has_yet_to_reconfigure_is_promoted_only_afterwards() {
    let mut trial = Trial::new(2, "");
    trial.kill(7000);
    trial.servers.get_mut(&7001).unwrap().follows = None;
    trial.say(26001, 7001, 1);
    trial.pass_tenths(3);
    trial.request(Request::Best).unwrap();
    trial.pass(2);
    assert_eq!(trial.servers[&7002].follows, Some(7000), "{:#?}", trial.events);
    trial.servers.get_mut(&7002).unwrap().follows = Some(7001);
    trial.pass(3);
    assert_eq!(trial.primary(), 7002, "{:#?}", trial.events);
}

#[test]
fn a_pause_that_a_script_has_begun_does_not_delay_the_handover() {
    let mut trial = Trial::new(2, "sentinel down-after-milliseconds main 20000");
    trial.paused_by_client = Some(7000);
    trial.pass(3);
    trial.request(Request::Best).unwrap();
    trial.pass(1);
    assert!(trial.primary() != 7000 && !trial.has_seen("-coordinated-failover"), "{:#?}", trial.events);
}

#[test]
fn a_handover_that_the_primary_has_given_up_is_not_waited_for() {
    let mut trial = Trial::new(1, "sentinel down-after-milliseconds main 20000");
    trial.server(7000).gives_up_handover = true;
    trial.request(Request::Best).unwrap();
    trial.pass(1);
    assert_eq!(trial.primaries(), [7001], "{:#?}", trial.events);
}

#[test]
fn a_primary_that_is_about_to_shut_down_hands_its_role_over() {
    let mut trial = Trial::new(1, "");
    trial.server(7000).is_shutting_down = true;
    trial.pass(11);
    assert_eq!((trial.primary(), trial.primaries()), (7001, vec![7001]), "{:#?}", trial.events);
    assert!(trial.has_seen("+vote-for-leader") && !trial.has_seen("+failover-state-send-slaveof-noone"));
}

#[test]
fn a_coordinated_failover_does_not_abort_the_handover_of_another_sentinel() {
    let mut trial = Trial::new(2, "");
    // The primary has changed its role since this sentinel last asked it.
    let primary = trial.server(7000);
    primary.follows = Some(7001);
    primary.is_paused = true;
    assert_eq!(trial.request(Request::Coordinated), Ok(()));
    trial.pass(2);
    assert!(trial.has_seen("-failover-abort-in-progress"), "{:#?}", trial.events);
    assert!(trial.servers[&7000].is_paused && !trial.has_seen("-coordinated-failover"));
}
