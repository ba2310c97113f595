//! What a sentinel does about failures, seen from outside: its orders to servers, and its events.

mod choice;
mod configuration;
mod demoted;
mod fence;
mod limits;
mod manage;
mod manual;
mod mixed;
mod repair;
mod reports;
mod states;
mod stops;
pub mod trial;
mod warnings;

use std::time::Duration;

use trial::Trial;

#[test]
fn a_new_primary_that_fails_before_all_follow_it_is_replaced_like_any_other() {
    let mut trial = Trial::new(3, "");
    trial.servers.get_mut(&7002).unwrap().offset = 101;
    trial.kill(7000);
    while trial.primary() == 7000 {
        trial.pass_tenths(1);
    }
    trial.kill(7002);
    assert!(!trial.has_seen("+failover-end"), "{:#?}", trial.events);
    trial.pass(4);
    assert_eq!(trial.servers[&trial.primary()].follows, None);
}

#[test]
fn clients_may_use_a_new_primary_while_replicas_are_reconfigured() {
    let mut trial = Trial::new(3, "");
    trial.kill(7000);
    while trial.primary() == 7000 {
        trial.pass_tenths(1);
    }
    let group = trial.sentinel.group("main").unwrap();
    assert!(group.failover().is_some());
    assert_eq!(group.flags(group.primary_id(), group.primary()), ["master"]);
}

#[test]
fn a_primary_that_answers_just_before_the_votes_arrive_is_not_replaced() {
    let mut trial = Trial::new(2, "");
    trial.change(|sentinel, _| sentinel.groups.get_mut("main").expect("the group").options.quorum = 1);
    trial.cut_off.insert(7000);
    // The questions to the other sentinels are on their way when it answers.
    let silence = |trial: &Trial| {
        let pulse = &trial.sentinel.groups["main"].primary().contact.pulse;
        pulse.silent_since().map_or(Duration::ZERO, |since| trial.now - since)
    };
    while silence(&trial) < Duration::from_millis(1900) {
        trial.pass_tenths(1);
    }
    trial.cut_off.extend([26001, 26002]);
    trial.pass(1);
    assert!(trial.has_seen("+try-failover"), "{:#?}", trial.events);
    trial.heal();
    trial.pass(2);
    assert_eq!(trial.primary(), 7000, "{:#?}", trial.events);
}

#[test]
#[ignore = "slow: ci/test tests"]
fn a_replica_that_is_gone_for_a_day_is_forgotten() {
    let mut trial = Trial::new(2, "");
    trial.kill(7002);
    trial.pass(3);
    trial.pass_hours(23);
    assert_eq!(trial.sentinel.groups["main"].replicas().count(), 2);
    trial.pass_hours(2);
    assert_eq!(trial.sentinel.groups["main"].replicas().count(), 1);
}

#[test]
fn a_sentinel_votes_once_in_each_epoch_whatever_other_groups_do() {
    let mut trial = Trial::new(1, "");
    assert_eq!(trial.vote(5, "x"), Some("x".to_owned()));
    assert_eq!(trial.vote(5, "y"), Some("x".to_owned()));
    // An election of another group.
    trial.sentinel.context.raise_epoch(9);
    assert_eq!(trial.vote(7, "y"), Some("y".to_owned()));
    assert_eq!(trial.vote(6, "z"), Some("y".to_owned()));
}

#[test]
fn groups_that_fail_together_soon_after_a_start_all_get_votes_in_the_same_epoch() {
    let mut trial = Trial::new(1, "");
    // Another group has had its election.
    trial.sentinel.context.raise_epoch(5);
    assert_eq!(trial.vote(5, "x"), Some("x".to_owned()));
}

#[test]
fn a_sentinel_whose_failovers_fail_does_not_keep_others_from_trying() {
    let mut trial = Trial::new(1, "");
    trial.kill(7000);
    let mut ports = [0; 4];
    for port in &mut ports {
        trial.vote(trial.sentinel.context.epoch() + 1, "x");
        trial.pass(4);
        *port = trial.primary();
    }
    assert_eq!((ports[0], ports[3]), (7000, 7001));
}

#[test]
fn after_a_start_with_an_old_file_no_vote_is_given_twice() {
    // It had voted in epoch 5. The file that was restored knows only epoch 3.
    let file = "sentinel current-epoch 3\nsentinel leader-epoch main 3\nsentinel known-sentinel main 127.0.0.1 26001 01\n\
                sentinel known-sentinel main 127.0.0.1 26002 02";
    let mut trial = Trial::starting(1, file);
    assert_eq!(trial.vote(4, "x"), None);
    trial.sentinel.context.raise_epoch(5);
    trial.pass(6);
    assert_eq!([5, 6].map(|epoch| trial.vote(epoch, "y")), [None, Some("y".to_owned())]);
}

#[test]
fn a_sentinel_whose_id_another_one_uses_leads_no_failover() {
    let mut trial = Trial::new(1, "");
    let other = format!("127.0.0.1,26005,{},0,main,127.0.0.1,7000,0", trial::ID);
    trial.sentinel.on_hello(other.as_bytes(), trial.now);
    trial.kill(7000);
    trial.pass(8);
    assert_eq!(trial.primary(), 7000);
    trial.pass(8);
    assert_eq!(trial.primary(), 7001);
}

#[test]
fn elections_of_other_groups_take_no_vote_after_the_careful_start() {
    let mut trial = Trial::new(1, "");
    trial.sentinel.context.raise_epoch(7);
    assert_eq!(trial.vote(5, "x"), Some("x".to_owned()));
}

#[test]
fn a_primary_whose_script_can_be_ended_is_not_replaced() {
    for (has_written, primary) in [(false, 7000), (true, 7001)] {
        let mut trial = Trial::new(1, "");
        let server = trial.servers.get_mut(&7000).unwrap();
        server.is_busy = true;
        server.forbidden.extend(has_written.then_some("SCRIPT"));
        trial.pass(5);
        assert!(trial.has_seen("+odown"));
        assert_eq!((trial.primary(), trial.servers[&7000].is_busy), (primary, has_written));
    }
}
