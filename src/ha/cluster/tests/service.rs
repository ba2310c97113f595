//! When a primary serves: at its start, after a handover that has timed out, and as one of two.

use super::trial::{Trial, from, id, load, ping};
use crate::cluster::message::{Body, Message, Published};
use crate::cluster::{Access, OpenSlot, Presence, Redirect};

fn serves(trial: &Trial) -> bool {
    trial.cluster.serves_plainly(0, trial.now.mono) && !trial.cluster.is_handing_over()
}

fn in_epoch_4(mut message: Message<'static>) -> Message<'static> {
    message.header.current_epoch = 4;
    message
}

/// Node 4 has asked node 1 for its role, and has fallen silent. The pause ends in half a second.
fn abandoned_handover(has_asked_for_votes: bool) -> Trial {
    let mut trial = Trial::new(1);
    trial.receive(&from(4, Body::HandoverRequest));
    if has_asked_for_votes {
        trial.receive(&in_epoch_4(from(4, Body::VoteRequest)));
    }
    trial.silent.push(4);
    trial.tick(55);
    assert!(trial.cluster.is_handing_over());
    trial
}

/// The claim of node 4 after it has won.
fn claim_of_winner() -> Message<'static> {
    let mut message = in_epoch_4(ping(4));
    (message.header.claim.primary, message.header.claim.epoch) = (None, 4);
    message
}

#[test]
fn before_its_first_input_a_node_redirects_nothing() {
    let mut cluster = load(1);
    cluster.open.insert(0, OpenSlot::Migrating(id(2)));
    for slot in [0, 100] {
        let missing = || Presence { lacks_some: true, ..Presence::default() };
        let access = Access { slot, writes: true, ..Access::default() };
        assert_eq!(cluster.route(access, missing, Default::default()), Err(Redirect::Down));
    }
}

#[test]
fn a_winner_that_returns_after_the_pause_does_not_take_the_slots() {
    let mut trial = abandoned_handover(true);
    trial.tick(8);
    assert!(serves(&trial));
    trial.receive(&claim_of_winner());
    assert!(serves(&trial));
}

#[test]
fn a_primary_waits_for_the_voter_that_may_have_heard_the_winner() {
    let mut trial = abandoned_handover(true);
    trial.silent.push(3);
    trial.tick(15);
    assert!(!serves(&trial));
    let slots = claim_of_winner().header.claim.slots;
    trial.receive(&from(3, Body::Update { owner: id(4), epoch: 4, slots }));
    assert_eq!(trial.cluster.myself().primary(), Some(id(4)));
}

#[test]
fn a_voter_that_stays_silent_delays_writes_for_one_node_timeout() {
    let mut trial = abandoned_handover(true);
    trial.silent.push(3);
    trial.tick(30);
    assert_eq!((serves(&trial), trial.cluster.myself().config_epoch), (true, 1));
}

#[test]
fn without_an_election_a_majority_ends_the_wait() {
    let mut trial = abandoned_handover(false);
    trial.silent.push(3);
    trial.tick(8);
    assert_eq!((serves(&trial), trial.cluster.myself().config_epoch), (true, 1));
}

#[test]
fn one_of_two_primaries_serves_until_it_suspects_the_other() {
    let mut trial = Trial::new(1);
    trial.input(|cluster| {
        cluster.forget(id(3).as_bytes()).unwrap();
        cluster.add_slots(200..16384).unwrap();
    });
    trial.silent.push(2);
    while trial.cluster.voters().all(|voter| voter.health == crate::cluster::Health::Up) {
        assert!(serves(&trial));
        trial.tick(1);
    }
    assert!(!serves(&trial));
}

#[test]
fn a_replica_that_has_gone_is_no_reason_for_the_fence() {
    let mut trial = Trial::new(1);
    trial.silent.push(4);
    trial.tick(15);
    assert_eq!(trial.cluster.electable_replicas(), 1);
    trial.tick(15);
    assert_eq!(trial.cluster.electable_replicas(), 0);
}

#[test]
fn a_published_message_takes_the_other_link_while_one_is_down() {
    let mut trial = Trial::new(1);
    let message = Published { is_sharded: true, channel: b"a", text: b"1" };
    trial.receive(&ping(4));
    trial.input(|cluster| {
        cluster.close(cluster.link_to(id(4)).unwrap());
        cluster.publish(message);
    });
    assert!(trial.sent().any(|sent| sent.body == Body::Publish(message)));
}
