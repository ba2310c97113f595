//! What a sentinel does when it is stopped, locked out or told to crash, and when it runs scripts.

use std::time::Duration;

use seawall_base::process::Ended;

use super::trial::Trial;
use crate::sentinel::crash::Moment;

#[test]
fn a_sentinel_that_is_stopped_again_and_again_blames_nobody_and_does_failovers() {
    let mut trial = Trial::new(2, "");
    let stop = |trial: &mut Trial| {
        trial.now = trial.now + Duration::from_secs(3);
        trial.pass(1);
    };
    for _ in 0..3 {
        stop(&mut trial);
        trial.pass(16);
    }
    assert!(trial.has_seen("+tilt") && !trial.has_seen("+sdown"), "{:#?}", trial.events);
    // Its last stop ends when the primary has just died.
    trial.kill(7000);
    stop(&mut trial);
    trial.pass(5);
    assert_ne!(trial.primary(), 7000, "{:#?}", trial.events);
}

#[test]
fn a_refused_password_is_reported_once() {
    let mut trial = Trial::starting(1, "sentinel auth-pass main wrong");
    trial.servers.get_mut(&7000).unwrap().password = "right".to_owned();
    trial.pass(1);
    let trouble = &trial.sentinel.groups["main"].primary().contact.link.trouble;
    assert_eq!(trouble, "WRONGPASS invalid password");
    trial.pass(60);
    let about: Vec<&String> = trial.events.iter().filter(|event| event.starts_with("-auth")).collect();
    assert_eq!(about, ["-auth-refused master main 127.0.0.1 7000 WRONGPASS invalid password"]);
}

#[test]
fn scripts_learn_of_events_and_switches_and_are_killed_if_they_hang() {
    let directives = "sentinel notification-script main /notify\nsentinel client-reconfig-script main /move";
    let mut trial = Trial::new(2, directives);
    trial.kill(7000);
    trial.pass(4);
    let words: Vec<Vec<String>> = trial.scripts.iter().map(|script| script.words.clone()).collect();
    let has = |call: &[&str]| words.iter().any(|words| words == call);
    assert!(has(&["/notify", "+monitor", "master main 127.0.0.1 7000 quorum 2"]), "{words:#?}");
    assert!(has(&["/notify", "+sdown", "master main 127.0.0.1 7000"]), "{words:#?}");
    assert!(
        has(&["/move", "main", "leader", "start", "127.0.0.1", "7000", "127.0.0.1", "7001"]),
        "{words:#?}"
    );
    let first = trial.scripts.remove(0).number;
    trial.sentinel.script_ended(first, Ended::Status(3), trial.now);
    trial.pass(1);
    assert!(trial.has_seen("-script-error /notify 0 3"), "{:#?}", trial.events);
    let is_running = |trial: &Trial| trial.scripts.iter().any(|script| script.words[1] == "+sdown");
    trial.pass(62);
    assert!(!is_running(&trial) && trial.has_seen("-script-timeout /notify"), "{:#?}", trial.events);
    trial.pass(31);
    assert!(is_running(&trial), "a script that was killed runs again");
}

#[test]
fn a_sentinel_crashes_at_the_moment_for_which_it_was_told_to() {
    for (moment, before) in [(Moment::Election, "+elected-leader"), (Moment::Promotion, "+promoted-slave")] {
        let mut trial = Trial::new(1, "");
        trial.sentinel.crash_at(moment);
        trial.kill(7000);
        trial.pass(4);
        let crash = trial.events.iter().position(|event| event == "crash").expect("it crashes");
        assert!(trial.events[crash - 1].starts_with(before), "{:#?}", trial.events);
    }
}
