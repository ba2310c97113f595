//! Messages that come late, twice, or in the wrong order.

use super::trial::{Trial, from, id, ping};
use crate::cluster::handoff::{Handoff, Stage};
use crate::cluster::message::{Body, Message, Published, Status, flag};
use crate::cluster::{Cluster, FailoverMode, SlotChange};

fn in_epoch(epoch: u64, mut message: Message<'static>) -> Message<'static> {
    message.header.current_epoch = epoch;
    message
}

/// A PING of a node that is a primary with this epoch.
fn claim(node: u8, epoch: u64) -> Message<'static> {
    let mut message = in_epoch(epoch, ping(node));
    (message.header.claim.primary, message.header.claim.epoch) = (None, epoch);
    message
}

/// Node 1 has been silent for longer than the node timeout, and is marked FAIL.
fn after_failure(node: u8) -> Trial {
    let mut trial = Trial::new(node);
    trial.silent.push(1);
    trial.tick(30);
    trial.receive(&from(3, Body::Fail(id(1))));
    trial
}

fn votes(trial: &Trial) -> usize {
    trial.sent().filter(|message| message.body == Body::Vote).count()
}

#[test]
fn messages_from_before_a_failover_do_not_undo_it() {
    let mut trial = Trial::new(2);
    for message in [claim(4, 4), in_epoch(4, ping(4)), ping(1)] {
        trial.receive(&message);
        assert_eq!(trial.cluster.owner(0).map(|owner| owner.id), Some(id(4)));
    }
    assert!(
        trial
            .sent()
            .any(|message| matches!(message.body, Body::Update { owner, epoch: 4, .. } if owner == id(4)))
    );
}

#[test]
fn a_replaced_primary_stays_in_its_shard_if_its_last_slot_goes_elsewhere() {
    let (mut trial, mut successor, mut importer) = (Trial::new(1), claim(4, 5), claim(2, 4));
    let moved = [0].into_iter().collect();
    successor.header.claim.slots = successor.header.claim.slots.without(&moved);
    importer.header.claim.slots = importer.header.claim.slots.or(&moved);
    [successor, importer].iter().for_each(|message| trial.receive(message));
    assert_eq!(trial.cluster.myself().primary(), Some(id(4)));
}

#[test]
fn votes_count_once_and_only_in_their_epoch() {
    let mut trial = after_failure(4);
    trial.tick(55);
    assert_eq!(trial.cluster.votes().map(|(epoch, _)| epoch), Some(7), "the first election has timed out");
    for (voter, epoch) in [(2, 5), (3, 5), (2, 7), (2, 7), (3, 7)] {
        assert!(!trial.cluster.myself().is_primary());
        trial.receive(&in_epoch(epoch, from(voter, Body::Vote)));
    }
    assert!(trial.cluster.serves_plainly(0, trial.now.mono));
}

#[test]
fn a_voter_that_hears_the_primary_refuses_and_says_why() {
    let mut trial = after_failure(2);
    trial.receive(&ping(1));
    trial.receive(&in_epoch(4, from(4, Body::VoteRequest)));
    assert_eq!(votes(&trial), 0);
    assert!(trial.cluster.report.refused_vote.ends_with("was heard within the node timeout"));
}

#[test]
fn a_voter_does_not_renew_the_lease_of_a_primary_that_it_has_voted_out() {
    let mut trial = after_failure(2);
    trial.receive(&in_epoch(4, from(4, Body::VoteRequest)));
    trial.receive(&ping(1));
    let answer = trial.sent().rfind(|message| matches!(message.body, Body::Pong(_))).unwrap();
    assert_ne!(answer.header.status.unwrap().flags & Status::WITHHOLDS_LEASE, 0);
}

#[test]
fn with_a_full_disk_a_node_answers_but_promises_nothing() {
    let mut trial = after_failure(2);
    trial.is_disk_full = true;
    trial.receive(&in_epoch(4, from(4, Body::VoteRequest)));
    trial.input(|cluster| assert!(cluster.bump_epoch()));
    trial.receive(&ping(3));
    let promised = |trial: &Trial| (votes(trial), trial.sent().next_back().unwrap().header.claim.epoch);
    assert_eq!(promised(&trial), (0, 2));
    trial.is_disk_full = false;
    trial.tick(30);
    assert_eq!(promised(&trial), (1, 5));
}

#[test]
fn the_pause_of_an_earlier_handover_starts_no_election() {
    let (mut trial, mut paused) = (Trial::new(4), ping(1));
    paused.header.flags |= flag::PAUSED;
    trial.input(|cluster| cluster.fail_over(FailoverMode::Coordinated).unwrap());
    trial.receive(&paused);
    trial.tick(51);
    assert!(trial.sent().all(|message| message.body != Body::VoteRequest));
    assert!(trial.cluster.report.last_failover.ends_with("did not pause its writes"));
}

#[test]
fn an_imported_slot_is_not_lost_to_a_source_that_raises_its_epoch() {
    let mut trial = Trial::new(2);
    for change in [SlotChange::Importing(id(1).as_bytes()), SlotChange::Node(id(2).as_bytes())] {
        trial.input(|cluster| cluster.set_slot(0, change, true).unwrap());
    }
    trial.receive(&claim(1, 9));
    assert!(trial.cluster.serves_plainly(0, trial.now.mono));
    assert_eq!(trial.cluster.myself().config_epoch, 10);
}

#[test]
fn of_two_nodes_that_exchange_slots_only_one_answers_a_collision_of_their_epochs() {
    for (given, taken, is_raised) in [(5, 6, false), (6, 5, true)] {
        let mut trial = Trial::new(1);
        let (partner, shard) = (id(2), trial.cluster.members[&id(2)].shard);
        let record = |stage, name, slot: u16| Handoff {
            stage,
            name: id(name),
            partner,
            shard,
            slots: [slot].into_iter().collect(),
        };
        let records = [record(Stage::Given, given, 0), record(Stage::Ready, taken, 150)];
        trial.input(|cluster| {
            cluster.observe_handoffs(&records);
            cluster.claim_handoff(&records[1]);
        });
        let epoch = trial.cluster.myself().config_epoch;
        trial.receive(&claim(2, epoch));
        assert_eq!(trial.cluster.myself().config_epoch > epoch, is_raised);
    }
}

#[test]
fn a_stranger_changes_nothing() {
    let (mut trial, mut message) = (Trial::new(1), claim(1, 9));
    message.header.sender = id(9);
    let before = trial.cluster.nodes_conf();
    trial.receive(&message);
    assert_eq!(trial.cluster.nodes_conf(), before);
}

#[test]
fn a_ping_overtakes_published_messages_which_keep_their_order() {
    let mut trial = Trial::new(1);
    let before = trial.sent().count();
    let messages = [b"1", b"2", b"3"].map(|text| Published { is_sharded: true, channel: b"a", text });
    trial.input(|cluster| {
        messages.into_iter().for_each(|message| cluster.publish(message));
        cluster.ping(id(4));
    });
    let mut sent: Vec<Body<'_>> = trial.sent().skip(before).map(|message| message.body).collect();
    assert!(matches!(sent.remove(1), Body::Ping(_)));
    assert_eq!(sent, messages.map(Body::Publish));
}

#[test]
fn a_replaced_primary_does_not_return_by_an_epoch_that_it_took_unheard() {
    let mut trial = after_failure(4);
    let unheard = 4;
    trial.tick(10);
    let (epoch, _) = trial.cluster.votes().expect("the replica stands");
    [2, 3].into_iter().for_each(|voter| trial.receive(&in_epoch(epoch, from(voter, Body::Vote))));
    trial.receive(&claim(1, unheard));
    assert!(epoch > unheard && trial.cluster.serves_plainly(0, trial.now.mono));
}

#[test]
fn a_node_that_has_missed_a_move_does_not_undo_it_after_a_restart() {
    let (mut source, mut target) = (claim(1, 9), claim(2, 5));
    let moved = [0].into_iter().collect();
    source.header.claim.slots = source.header.claim.slots.without(&moved);
    target.header.claim.slots = target.header.claim.slots.or(&moved);
    let update = Body::Update { owner: id(1), epoch: 9, slots: source.header.claim.slots.clone() };
    for news in [source, in_epoch(9, from(4, update))] {
        let mut trial = Trial::new(3);
        trial.receive(&news);
        trial.cluster = Cluster::load(trial.cluster.nodes_conf().as_bytes(), 1, trial.now).unwrap();
        trial.silent = vec![1, 2, 4];
        trial.receive(&target);
        assert_eq!(trial.cluster.owner(0).map(|owner| owner.id), Some(id(2)));
    }
}
