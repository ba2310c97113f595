//! Early warnings: one event when a condition begins that would prevent a failover, and one at its end.

use super::trial::{ID, Trial};

fn count(trial: &Trial, event: &str) -> usize {
    trial.events.iter().filter(|seen| seen.starts_with(event)).count()
}

#[test]
fn a_group_that_is_sound_gives_no_warning() {
    let mut trial = Trial::new(2, "");
    trial.events.clear();
    trial.pass(30);
    assert_eq!(trial.events, [""; 0]);
}

#[test]
fn a_quorum_below_a_majority_is_reported_once() {
    let mut trial = Trial::new(1, "");
    trial.sentinel.groups.get_mut("main").unwrap().options.quorum = 1;
    trial.pass(30);
    assert_eq!(count(&trial, "+low-quorum master main 127.0.0.1 7000 #quorum 1 of 3 sentinels"), 1);
    trial.sentinel.groups.get_mut("main").unwrap().options.quorum = 2;
    trial.pass(2);
    assert_eq!(count(&trial, "-low-quorum"), 1);
}

#[test]
fn a_quorum_that_all_sentinels_together_cannot_reach_is_reported_once() {
    let mut trial = Trial::new(1, "");
    trial.sentinel.groups.get_mut("main").unwrap().options.quorum = 4;
    trial.pass(30);
    assert_eq!(count(&trial, "+high-quorum master main 127.0.0.1 7000 #quorum 4 of 3 sentinels"), 1);
    trial.sentinel.groups.get_mut("main").unwrap().options.quorum = 3;
    trial.pass(2);
    assert_eq!(count(&trial, "-high-quorum"), 1);
}

#[test]
fn a_sentinel_in_place_of_the_primary_is_reported() {
    let mut trial = Trial::starting(0, "");
    trial.servers.get_mut(&7000).unwrap().is_sentinel = true;
    trial.pass(30);
    let event = "+not-a-server master main 127.0.0.1 7000 #a sentinel listens at this port";
    assert_eq!(count(&trial, event), 1);
}

#[test]
fn the_loss_of_all_replicas_or_of_most_sentinels_is_reported() {
    let mut trial = Trial::new(1, "");
    let replica = trial.kill(7001);
    let others = std::mem::take(&mut trial.others);
    others.iter().for_each(|port| trial.drop_connections(*port));
    trial.pass(20);
    assert_eq!(["+no-good-slave", "+no-majority"].map(|event| count(&trial, event)), [1, 1]);
    trial.servers.insert(7001, replica);
    trial.others = others;
    trial.pass(5);
    assert_eq!(["-no-good-slave", "-no-majority"].map(|event| count(&trial, event)), [1, 1]);
}

#[test]
fn another_sentinel_with_the_same_id_is_reported() {
    let mut trial = Trial::new(1, "");
    for (port, reports) in [(26379, 0), (26005, 1)] {
        let message = format!("127.0.0.1,{port},{ID},0,main,127.0.0.1,7000,0");
        for _ in 0..15 {
            trial.sentinel.on_hello(message.as_bytes(), trial.now);
            trial.pass(1);
        }
        assert_eq!(count(&trial, "+shared-id"), reports, "port {port}");
    }
}
