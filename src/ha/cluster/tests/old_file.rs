//! A primary that starts with a nodes.conf from its time as a replica.

use super::trial::{Trial, from, id, load};
use crate::cluster::message::{Body, Header};

/// Node 3 follows a node that has been removed.
fn with_old_file(header: &mut Header) {
    if header.sender == id(3) {
        (header.claim.primary, header.claim.epoch) = (Some(id(9)), 0);
    }
}

#[test]
fn an_owner_that_follows_a_removed_node_keeps_its_slots_and_is_told() {
    let trial = Trial::empty(2, with_old_file);
    assert!(trial.cluster.member(id(3)).unwrap().slots == load(3).myself().slots);
    assert!(trial.sent().any(|it| matches!(it.body, Body::Update { owner, .. } if owner == id(3))));
}

#[test]
fn a_replica_takes_back_slots_that_the_primary_in_its_file_never_had() {
    let (mut trial, slots) = (Trial::new(4), load(3).myself().slots.clone());
    trial.receive(&from(2, Body::Update { owner: id(4), epoch: 20, slots: slots.clone() }));
    assert!(trial.cluster.myself().is_primary() && trial.cluster.myself().slots == slots);
    let former = trial.cluster.member(id(1)).unwrap();
    assert!(former.slots == load(1).myself().slots && former.shard != trial.cluster.myself().shard);
}

#[test]
fn a_replica_that_has_synchronized_meanwhile_does_not_vouch_for_its_data() {
    let mut trial = Trial::new(4);
    trial.receive(&from(2, Body::Update { owner: id(4), epoch: 20, slots: load(1).myself().slots.clone() }));
    trial.tick(15);
    assert!(trial.cluster.myself().is_primary() && trial.cluster.awaits_successor());
    trial.tick(10);
    assert!(!trial.cluster.awaits_successor(), "no replica has appeared within the node timeout");
}
