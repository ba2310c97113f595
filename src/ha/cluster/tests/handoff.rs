//! Handoffs with a node of another kind, or with one that has just joined.

use super::trial::{Trial, id, ping};
use crate::cluster::SlotSet;
use crate::cluster::handoff::{Handoff, Stage};
use crate::cluster::message::{Body, Gossip, Message};

#[test]
fn a_slot_that_a_foreign_source_has_given_up_is_not_claimed_while_a_third_primary_is_silent() {
    let mut trial = Trial::empty(2, |header| {
        header.status = None;
        header.claim.slots.remove(0);
    });
    let (shard, slots) = (trial.cluster.members[&id(1)].shard, SlotSet::from_iter([0]));
    let record = Handoff { stage: Stage::Ready, name: id(9), partner: id(1), shard, slots };
    trial.input(|cluster| _ = cluster.observe_handoffs(&[record]));
    for (silent, is_claimed) in [(vec![3], false), (vec![], true)] {
        trial.silent = silent;
        for _ in 0..100 {
            trial.tick(1);
            trial.input(|cluster| {
                cluster.observe_data(true, true);
                cluster.advance_handoffs(true);
            });
        }
        assert_eq!(trial.cluster.myself().slots.contains(0), is_claimed);
    }
}

#[test]
fn a_made_up_shard_id_does_not_count_for_a_record() {
    let mut trial = Trial::new(2);
    assert!(!trial.cluster.ask_for_shard(id(1)));
    trial.silent = vec![1];
    trial.receive(&Message {
        body: Body::Ping(Gossip { shard: Some(id(8)), ..Gossip::default() }),
        ..ping(1)
    });
    assert!(trial.cluster.ask_for_shard(id(1)));
}
