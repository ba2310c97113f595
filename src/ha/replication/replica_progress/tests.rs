//! What a replica's progress means for the backlog, for WAIT and for `repl-timeout`.

use super::*;
use crate::replication::{Copies, having};

const SNAPSHOT: u64 = 1000;

fn at(seconds: u64) -> Monotonic {
    Monotonic(1) + Duration::from_secs(seconds)
}

fn loading() -> Replica {
    let mut replica = Replica::new(None, at(0));
    replica.begin_full_resync(at(0));
    replica.begin_snapshot(SNAPSHOT, at(0));
    replica
}

fn resynced(from: u64) -> Replica {
    let mut replica = Replica::new(None, at(0));
    replica.begin_partial_resync(from, at(0));
    replica
}

fn counts_for_wait(replica: &Replica, offset: u64) -> bool {
    having([replica], offset, Copies::Received) == 1
}

#[test]
fn the_backlog_is_needed_from_the_snapshot_on_until_it_is_sent() {
    let mut replica = Replica::new(None, at(0));
    replica.begin_full_resync(at(0));
    assert_eq!(replica.needs_from(), None);
    replica.begin_snapshot(SNAPSHOT, at(1));
    replica.on_snapshot_sent(5000, 1000, true);
    assert_eq!(replica.needs_from(), Some(SNAPSHOT), "bytes of the snapshot are not bytes of the stream");
    replica.end_snapshot(true, at(2));
    replica.on_sent(30);
    assert_eq!(replica.needs_from(), Some(SNAPSHOT + 30));
}

#[test]
fn no_writes_are_kept_for_a_backup() {
    let mut backup = Replica::new(None, at(0));
    backup.only_snapshot = true;
    backup.begin_full_resync(at(0));
    backup.begin_snapshot(SNAPSHOT, at(1));
    assert_eq!(backup.needs_from(), None);
}

#[test]
fn nothing_follows_an_end_mark_until_the_replica_acknowledges_it() {
    let mut replica = loading();
    replica.on_ack(SNAPSHOT, None, at(1));
    replica.end_snapshot(false, at(2));
    assert!(!replica.is_online(), "an acknowledgement before the mark says nothing about the mark");
    assert!(!counts_for_wait(&replica, 0));
    replica.on_ack(SNAPSHOT, None, at(3));
    assert!(replica.is_online() && counts_for_wait(&replica, SNAPSHOT));
}

#[test]
fn a_snapshot_of_known_length_is_no_copy_until_the_replica_acknowledges_it() {
    let mut replica = loading();
    replica.end_snapshot(true, at(1));
    assert!(replica.is_online() && !counts_for_wait(&replica, 0));
    replica.on_ack(SNAPSHOT, None, at(2));
    assert!(counts_for_wait(&replica, SNAPSHOT) && !counts_for_wait(&replica, SNAPSHOT + 1));
}

#[test]
fn a_partial_resync_confirms_its_offset_in_memory_but_not_on_disk() {
    let replica = resynced(50);
    assert!(counts_for_wait(&replica, 50) && !counts_for_wait(&replica, 51));
    assert_eq!(having([&replica], 50, Copies::Synced), 0);
}

#[test]
fn a_lower_acknowledgement_takes_nothing_back() {
    let mut replica = resynced(50);
    replica.on_sent(50);
    replica.on_ack(100, Some(80), at(1));
    replica.on_ack(60, None, at(2));
    assert!(counts_for_wait(&replica, 100));
    assert_eq!([80, 81].map(|offset| having([&replica], offset, Copies::Synced)), [1, 0]);
}

#[test]
fn a_wrong_acknowledgement_does_not_free_what_a_partial_resync_needs() {
    let mut replica = loading();
    replica.end_snapshot(true, at(1));
    replica.on_sent(30);
    let kept_from = [0, SNAPSHOT + 10, u64::MAX].map(|acked| {
        replica.on_ack(acked, None, at(2));
        replica.has_at_least()
    });
    assert_eq!(kept_from, [SNAPSHOT, SNAPSHOT + 10, SNAPSHOT + 30]);
}

#[test]
fn silence_counts_only_while_the_replica_has_something_to_do() {
    let silent_seconds = |replica: &mut Replica, now| {
        replica.on_tick(SNAPSHOT, at(now));
        replica.silent_for(at(now)).as_secs()
    };
    let mut replica = Replica::new(None, at(0));
    replica.begin_full_resync(at(0));
    assert_eq!(silent_seconds(&mut replica, 100), 0, "it waits for the primary");
    replica.begin_snapshot(SNAPSHOT, at(100));
    assert_eq!(silent_seconds(&mut replica, 200), 0, "the snapshot is not made yet");
    replica.on_snapshot_sent(0, 0, false);
    assert_eq!(silent_seconds(&mut replica, 210), 10, "its socket is full");
    replica.end_snapshot(false, at(220));
    replica.on_input(at(230));
    assert_eq!(silent_seconds(&mut replica, 233), 3);
    replica.is_old = true;
    assert_eq!(silent_seconds(&mut replica, 999), 0, "a replica that uses SYNC never sends anything");
}
