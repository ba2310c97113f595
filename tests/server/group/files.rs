//! Rewrites of a member's AOF, and snapshots that do not fit.

use super::Members;
use super::steps::SHORT_TIMEOUT_MS;
use crate::process::TestDir;

/// The fields of group.state that a member must never forget.
fn ballot(members: &Members, number: usize) -> Vec<String> {
    let text = std::fs::read_to_string(members.directories[number].0.join("group.state")).unwrap();
    let is_ballot = |field: &&str| ["disk=", "epoch=", "vote="].iter().any(|name| field.starts_with(name));
    text.split(' ').filter(is_ballot).map(String::from).collect()
}

/// Removes one of four members. After `meanwhile` the primary restarts alone, and must know what it knew before.
fn assert_restart_forgets_nothing(name: &str, meanwhile: impl Fn(&Members, usize)) {
    let mut members = Members::of(name, 4);
    let (primary, followers) = members.settle();
    members.kill(followers[0]);
    members.remove(primary, followers[0]);
    let before = (members.listed_by(primary), ballot(&members, primary));
    assert_eq!((before.0.len(), before.1.len()), (3, 3));
    meanwhile(&members, primary);
    members.kill_all();
    members.launch(primary);
    members.wait_for_problem(primary, "No majority of the voters answers");
    assert_eq!((members.listed_by(primary), ballot(&members, primary)), before);
}

/// RedisRaft's bug 30: a restarted node had the members of the log's beginning, and led alone.
#[test]
fn a_change_of_the_members_survives_a_restart() {
    assert_restart_forgets_nothing("group-changed", |members, primary| {
        assert!(members.has_logged(primary, "seawall-group"), "the change is not in the log");
    });
}

/// RedisRaft's bugs 44 and 52: the second snapshot lacked members, and a rewrite lost term and vote.
#[test]
fn the_members_the_epoch_and_the_vote_survive_two_rewrites_and_a_restart() {
    assert_restart_forgets_nothing("group-rewrites", |members, primary| {
        for _ in 0..2 {
            members.server(primary).client().run(&["INCR count"]);
            members.rewrite(primary);
        }
        assert!(!members.has_logged(primary, "seawall-group"), "the change is still in the log");
    });
}

/// Begins a rewrite at the primary that takes 100 s, and counts to 2 on both sides of its beginning.
fn write_during_a_rewrite(members: &Members, primary: usize) {
    let mut client = members.server(primary).client();
    client.run_together(&(0..1000).map(|number| format!("SET key:{number} 1")).collect::<Vec<_>>());
    client.run(&["INCR count", "CONFIG SET rdb-key-save-delay 100000", "BGREWRITEAOF"]);
    let has_begun = || members.files(primary, ".incr.aof").len() == 2;
    members.server(primary).wait_until("a second increment is begun", |_| has_begun());
    client.run(&["INCR count", "SET last 1"]);
    assert_eq!(client.info("aof_rewrite_in_progress"), "1");
}

/// Restarts the primary with a follower that has missed the count. So only the primary's own files can supply it.
fn assert_count_survives(members: &mut Members, primary: usize, behind: usize) {
    members.kill_all();
    members.timeout_ms = SHORT_TIMEOUT_MS;
    [primary, behind].into_iter().for_each(|number| members.launch(number));
    for number in [primary, behind] {
        assert_eq!(members.read_at(number, "last", "count").as_deref(), Some("2"));
    }
}

/// RedisRaft's bug 42: the log's index was lost at the switch after a snapshot.
#[test]
fn the_log_is_whole_after_a_kill_during_a_rewrite() {
    let mut members = Members::start("group-mid-rewrite");
    let (primary, followers) = members.settle();
    members.kill(followers[0]);
    write_during_a_rewrite(&members, primary);
    assert_count_survives(&mut members, primary, followers[0]);
}

/// RedisRaft's bug 54: a child process rewrote the log while its parent wrote to it.
#[test]
fn writes_during_a_rewrite_are_in_the_new_files_once() {
    let mut members = Members::start("group-rewrite");
    let (primary, followers) = members.settle();
    members.kill(followers[0]);
    write_during_a_rewrite(&members, primary);
    members.server(primary).client().run(&["CONFIG SET rdb-key-save-delay 0"]);
    members.wait_for_rewrite(primary);
    assert!(!members.has_logged(primary, "key:0"), "the old increment is still there");
    assert_count_survives(&mut members, primary, followers[0]);
}

/// RedisRaft's bug 43: a node started with a gap between snapshot and log.
#[test]
fn a_member_with_a_gap_between_its_snapshot_and_its_log_copies_the_data() {
    let mut members = Members::start("group-gap");
    let (primary, followers) = members.settle();
    let follower = followers[0];
    let older = std::fs::read(&members.files(follower, ".base.rdb")[0]).unwrap();
    members.rewrite(follower);
    members.kill(follower);
    std::fs::write(&members.files(follower, ".base.rdb")[0], older).unwrap();
    members.server(primary).client().run(&["SET later 1"]);
    members.launch(follower);
    assert_eq!(members.read_at(follower, "later", "first").as_deref(), Some("1"));
}

/// RedisRaft checked a snapshot only after it had loaded it.
#[test]
fn a_damaged_snapshot_is_not_installed() {
    let mut members = Members::start("group-damaged");
    let (primary, followers) = members.settle();
    members.server(primary).client().run(&["SET key sound"]);
    members.rewrite(primary);
    let base = members.files(primary, ".base.rdb").remove(0);
    let mut bytes = std::fs::read(&base).unwrap();
    let at = bytes.windows(5).position(|window| window == b"sound").unwrap();
    bytes[at] = b'w';
    std::fs::write(base, bytes).unwrap();
    members.kill(followers[0]);
    (members.directories[followers[0]], members.timeout_ms) =
        (TestDir::new("group-damaged-new"), SHORT_TIMEOUT_MS);
    members.launch(followers[0]);
    assert_eq!(members.read_at(followers[0], "first", "key").as_deref(), Some("sound"));
    let log = std::fs::read_to_string(members.directories[followers[0]].0.join("log")).unwrap();
    assert!(log.contains("Can't copy the group's data"), "{log}");
}
