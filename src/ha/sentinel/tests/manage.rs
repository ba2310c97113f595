//! What operators change: RESET, REMOVE and SET.

use std::time::Duration;

use super::trial::Trial;
use crate::sentinel::stage::Request;

/// All servers follow the one that the sentinel names.
fn assert_one_primary(trial: &Trial, when: &str) {
    let primary = trial.primary();
    for (port, server) in &trial.servers {
        let expected = Some(primary).filter(|primary| primary != port);
        assert_eq!(server.follows, expected, "{port}, {when}: {:#?}", trial.events);
    }
}

#[test]
fn a_reset_at_any_moment_of_a_failover_loses_no_server() {
    for tenths in 0..50 {
        let mut trial = Trial::new(2, "");
        let old = trial.kill(7000);
        trial.pass_tenths(tenths);
        assert_eq!(trial.change(|sentinel, now| sentinel.reset(b"m*", now)), 1);
        trial.pass(2);
        trial.servers.insert(7000, old);
        trial.pass(30);
        assert_one_primary(&trial, &format!("after {tenths} tenths"));
    }
}

#[test]
fn a_reset_at_any_moment_of_a_manual_failover_loses_no_server() {
    for tenths in 0..20 {
        let mut trial = Trial::new(2, "");
        assert_eq!(trial.request(Request::Best), Ok(()));
        trial.pass_tenths(tenths);
        trial.change(|sentinel, now| sentinel.reset(b"main", now));
        trial.pass(30);
        assert_one_primary(&trial, &format!("after {tenths} tenths"));
    }
}

#[test]
fn a_reset_forgets_a_replica_that_is_gone() {
    let mut trial = Trial::new(2, "");
    trial.kill(7002);
    trial.pass(3);
    trial.change(|sentinel, now| sentinel.reset(b"main", now));
    trial.pass(12);
    assert_eq!(trial.sentinel.groups["main"].listed().count(), 1);
}

#[test]
fn sentinels_of_a_removed_group_are_forgotten() {
    let mut trial = Trial::new(1, "");
    assert_eq!(trial.sentinel.context.peers.len(), 2);
    assert!(trial.change(|sentinel, _| sentinel.remove("main")).is_some());
    assert!(trial.sentinel.context.peers.is_empty() && trial.has_seen("-monitor master main 127.0.0.1 7000"));
}

#[test]
fn a_new_password_is_used_at_once() {
    let mut trial = Trial::new(1, "");
    trial.servers.values_mut().for_each(|server| server.password = "secret".to_owned());
    let words: [&[u8]; 2] = [b"auth-pass", b"secret"];
    assert!(trial.change(|sentinel, now| sentinel.set("main", &words, now)).unwrap().is_ok());
    trial.pass_tenths(2);
    let now = trial.sentinel.time(trial.now);
    let age = trial.sentinel.groups["main"].primary().contact.link.age(now);
    assert!(age.is_some_and(|age| age < Duration::from_secs(1)), "{age:?}");
    assert!(trial.has_seen("+set master main 127.0.0.1 7000 auth-pass ******"));
}

#[test]
fn of_several_options_none_is_set_if_one_is_refused() {
    let mut trial = Trial::new(1, "");
    let words: [&[u8]; 4] = [b"quorum", b"5", b"parallel-syncs", b"0"];
    let result = trial.change(|sentinel, now| sentinel.set("main", &words, now)).unwrap();
    assert_eq!(result, Err("Invalid argument '0' for SENTINEL SET 'parallel-syncs'".to_owned()));
    assert_eq!(trial.sentinel.groups["main"].options.quorum, 2);
}

#[test]
fn after_a_reset_a_sentinel_listens_for_the_others_before_it_elects_itself() {
    let mut trial = Trial::new(1, "");
    let words: [&[u8]; 2] = [b"quorum", b"1"];
    assert!(trial.change(|sentinel, now| sentinel.set("main", &words, now)).unwrap().is_ok());
    trial.others.clear();
    trial.kill(7000);
    trial.pass(1);
    trial.change(|sentinel, now| sentinel.reset(b"main", now));
    trial.pass(5);
    assert!(!trial.has_seen("+try-failover"), "{:#?}", trial.events);
    trial.pass(5);
    assert_eq!(trial.primary(), 7001, "{:#?}", trial.events);
}
