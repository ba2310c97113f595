//! A primary that starts without data, while its replica has keys.

use super::trial::Trial;
use crate::cluster::Cluster;
use crate::cluster::message::{Header, Status, node_flag};

fn has_keys(header: &mut Header) {
    header.status.iter_mut().for_each(|status| status.flags |= Status::HAS_KEYS);
}

#[test]
#[ignore = "slow: ci/test tests"]
fn a_replica_that_does_not_take_over_is_waited_for_one_minute() {
    let mut trial = Trial::empty(1, has_keys);
    trial.tick(550);
    assert!(trial.cluster.awaits_successor() && !trial.cluster.serves_plainly(0, trial.now.mono));
    trial.tick(50);
    assert!(trial.cluster.serves_plainly(0, trial.now.mono));
}

#[test]
fn a_replica_that_may_not_fail_over_is_not_waited_for() {
    let trial = Trial::empty(1, |header| {
        has_keys(header);
        header.node_flags |= node_flag::NO_FAILOVER;
    });
    assert!(trial.cluster.serves_plainly(0, trial.now.mono));
}

#[test]
fn an_aof_without_keys_is_no_loss() {
    let mut trial = Trial::empty(1, has_keys);
    trial.input(Cluster::note_loaded);
    trial.tick(5);
    assert!(trial.cluster.serves_plainly(0, trial.now.mono));
}
