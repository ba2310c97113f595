//! Backups of a group. The simulator has those that must not be sealed.

use seawall::protocol::client::Value;

use super::Members;
use crate::aof::lost::remove_and_wait;
use crate::backup::gaps::{assert_gap, assert_keys, wait_until_current, write_keys};
use crate::backup::{Running, address, begin_backup, restored, succeed};

#[test]
fn a_member_is_backed_up_and_a_flushall_is_undone() {
    let members = Members::start("group-backup");
    let (primary, followers) = members.settle();
    (0..3).for_each(|it| members.server(it).client().run(&["CONFIG SET repl-diskless-sync-delay 0"]));
    begin_backup(members.server(followers[0]));
    members.server(primary).client().run(&["INCR first", "SET last 1"]);
    members.wait_for_follower(followers[0], "last");
    members.server(followers[0]).client().run(&["BACKUP SEAL"]);
    let (directory, target) = (&members.directories[followers[0]], address(members.server(followers[1])));
    succeed(directory, &["backup", &target, "copy"]);
    for source in ["backupdir", "copy"] {
        assert_eq!(restored(directory, &[source]).client().ask(&["INCR", "first"]), Value::Integer(3));
    }
    members.server(primary).client().run(&["FLUSHALL"]);
    succeed(&members.directories[primary], &["restore", ".", "--before-last", "FLUSHALL", "--into", &target]);
    assert_eq!(members.server(primary).client().ask(&["INCR", "first"]), Value::Integer(3));
}

#[test]
fn without_a_majority_a_backup_waits_or_takes_a_stale_copy() {
    let mut members = Members::start("group-wait");
    let (primary, followers) = members.settle();
    members.wait_for_follower(followers[0], "first");
    [primary, followers[1]].into_iter().for_each(|it| members.kill(it));
    let (directory, last) = (&members.directories[followers[0]], address(members.server(followers[0])));
    assert!(
        succeed(directory, &["backup", &last, "stale", "--allow-stale"]).contains("may lack writes: 1 key")
    );
    let mut backup = Running::start(directory, &["backup", &last, "whole", "--wait", "120"]);
    backup.wait_for("Waiting");
    members.timeout_ms = 2000;
    members.launch(followers[1]);
    backup.ends(true, "complete: 1 key");
}

#[test]
fn a_follower_does_not_restore_a_time_at_which_it_was_away() {
    let mut members = Members::with("group-gap", 3, &["--aof-history-seconds", "3600"]);
    let (primary, followers) = members.settle();
    let away = followers[0];
    let before = wait_until_current(&members.directories[away], members.server(primary));
    members.kill(away);
    let stopped = write_keys(members.server(primary), "a");
    members.launch(away);
    let between = wait_until_current(&members.directories[away], members.server(primary));
    members.server(away).signal("STOP");
    let paused = write_keys(members.server(primary), "b");
    members.server(away).signal("CONT");
    wait_until_current(&members.directories[away], members.server(primary));
    for (second, keys) in [(stopped, 101), (paused, 201)] {
        assert_gap(&members.directories[away], &second);
        assert_keys(&members.directories[primary], &second, keys);
    }
    assert_keys(&members.directories[away], &before, 1);
    assert_keys(&members.directories[away], &between, 101);
}

#[test]
fn members_write_a_removed_aof_again() {
    let mut members = Members::start("group-removed");
    let (primary, _) = members.settle();
    (0..3)
        .for_each(|it| remove_and_wait(members.server(it), &members.directories[it].0.join("appendonlydir")));
    members.server(primary).client().run(&["SET last 1"]);
    (0..3).for_each(|it| members.kill(it));
    members.timeout_ms = 2000;
    (0..3).for_each(|it| members.launch(it));
    members.server(0).wait_until("it has the keys", |client| {
        client.ask(&["READONLY"]);
        client.ask(&["EXISTS", "first", "last"]) == Value::Integer(2)
    });
}
