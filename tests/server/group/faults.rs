//! What clients see while members fail.

use seawall::protocol::client::Value;

use super::steps::{SHORT_TIMEOUT_MS, assert_closed, text_of};
use super::{Members, error_of};
use crate::process::ok;

/// RedisRaft's bug 13: applying a command proposed it again, without end.
#[test]
fn each_member_applies_a_write_once_and_logs_nothing_for_that() {
    let members = Members::start("group-once");
    let (primary, followers) = members.settle();
    // The primary's periodic PING is in the log too, and would move its end between two of the reads below.
    members.server(primary).client().run(&["CONFIG SET repl-ping-replica-period 2000000000"]);
    members.server(primary).client().run_together(&vec!["INCR count".to_owned(); 100]);
    members.server(primary).client().run(&["SET last 1"]);
    let end = members.field(primary, "group_log_end_offset");
    for number in followers.into_iter().chain([primary]) {
        assert_eq!(members.read_at(number, "last", "count").as_deref(), Some("100"));
        assert_eq!(members.field(number, "group_log_end_offset"), end);
    }
}

/// RedisRaft's bug 18: a restarted node answered from empty data.
#[test]
fn the_first_read_after_a_restart_of_all_members_sees_the_last_write() {
    let mut members = Members::start("group-restart");
    let (primary, _) = members.settle();
    members.server(primary).client().run(&["SET key old", "SET key new"]);
    members.kill_all();
    members.timeout_ms = SHORT_TIMEOUT_MS;
    (0..3).for_each(|number| members.launch(number));
    assert_eq!(text_of(&members.first_reply(&[0, 1, 2], &["GET", "key"])).as_deref(), Some("new"));
}

/// RedisRaft's bug 19: a new leader served stale reads.
#[test]
fn the_first_read_after_an_election_sees_the_last_write() {
    let mut members = Members::start("group-election");
    let (primary, followers) = members.settle();
    members.server(primary).client().run(&["SET key old", "SET key new"]);
    members.kill(primary);
    assert_eq!(text_of(&members.first_reply(&followers, &["GET", "key"])).as_deref(), Some("new"));
}

/// Gives the primary a transaction that no follower gets, and kills the followers. Returns what its client sees.
fn depose_during_a_write(members: &mut Members, primary: usize, followers: &[usize]) -> Value {
    let mut client = members.server(primary).client();
    client.run(&["MULTI", "SET one uncommitted", "SET two uncommitted"]);
    members.signal(followers, "STOP");
    client.send(&["EXEC"]);
    members.wait_until_logged(primary, "uncommitted");
    followers.iter().for_each(|number| members.kill(*number));
    client.receive()
}

/// RedisRaft's bug 23: a write that took effect was answered with an error.
#[test]
fn a_write_that_is_committed_later_gets_no_error_from_a_deposed_primary() {
    let mut members = Members::start("group-unknown");
    let (old, followers) = members.settle();
    assert_closed(&depose_during_a_write(&mut members, old, &followers));
    // Of these two, only the old primary has a log that can win.
    members.timeout_ms = SHORT_TIMEOUT_MS;
    members.launch(followers[0]);
    assert_eq!(members.first_reply(&[old, followers[0]], &["EXISTS", "one", "two"]), Value::Integer(2));
}

/// RedisRaft's bugs 51 and 53: the cache of entries did not match the truncated log, and the log was truncated in
/// the wrong order or by one entry too many.
#[test]
fn a_deposed_primary_drops_just_its_uncommitted_write_from_memory_and_files() {
    let mut members = Members::start("group-truncated");
    let (old, followers) = members.settle();
    assert_closed(&depose_during_a_write(&mut members, old, &followers));
    members.signal(&[old], "STOP");
    members.timeout_ms = SHORT_TIMEOUT_MS;
    followers.iter().for_each(|number| members.launch(*number));
    members.first_reply(&followers, &["SET", "later", "1"]);
    members.signal(&[old], "CONT");
    let read = |members: &Members| ["first", "one", "two"].map(|key| members.read_at(old, "later", key));
    assert_eq!(read(&members), [Some("1".into()), None, None]);
    assert!(!members.has_logged(old, "uncommitted"));
    let disk = members.field(old, "group_disk");
    members.kill(old);
    members.launch(old);
    assert_eq!(read(&members), [Some("1".into()), None, None]);
    assert_eq!(members.field(old, "group_disk"), disk, "it has found its files damaged");
}

/// RedisRaft's bug 25: MULTI failed for the state of the group, and part of the transaction ran.
#[test]
fn no_part_of_a_transaction_runs_at_a_follower_or_across_a_failover() {
    let members = Members::start("group-multi");
    let (old, followers) = members.settle();
    let mut refused = members.server(followers[0]).client();
    refused.run(&["MULTI"]);
    assert!(error_of(&refused.ask(&["SET", "one", "1"])).starts_with("READONLY"));
    let mut queued = members.server(old).client();
    queued.run(&["MULTI", "SET two 1"]);
    let port = members.ports[followers[0]].0.to_string();
    assert_eq!(members.first_reply(&[old], &["FAILOVER", "TO", "127.0.0.1", &port]), ok());
    members.first_reply(&followers[..1], &["SET", "later", "1"]);
    assert_closed(&queued.ask(&["EXEC"]));
    refused.run(&["SET three 1"]);
    assert!(error_of(&refused.ask(&["EXEC"])).starts_with("EXECABORT"));
    assert_eq!(refused.ask(&["EXISTS", "one", "two", "three"]), Value::Integer(0));
}

/// RedisRaft's bug 26: clients got the replies of others.
#[test]
fn replies_that_wait_for_one_commit_go_to_their_own_clients() {
    let members = Members::start("group-replies");
    let (primary, followers) = members.settle();
    let mut clients: Vec<_> =
        (0..20).map(|number| (format!("<{number}>"), members.server(primary).client())).collect();
    members.signal(&followers, "STOP");
    for (name, client) in &mut clients {
        client.send_all(&[vec!["SET", name, name], vec!["GET", name]]);
        members.wait_until_logged(primary, name);
    }
    // The handles of clients that have left must not lead their replies to others.
    clients.drain(..10);
    let mut newcomer = members.server(primary).client();
    newcomer.send(&["ECHO", "newcomer"]);
    members.signal(&followers, "CONT");
    assert_eq!(text_of(&newcomer.receive()).as_deref(), Some("newcomer"));
    for (name, client) in &mut clients {
        assert_eq!((client.receive(), text_of(&client.receive())), (ok(), Some(name.clone())));
    }
}
