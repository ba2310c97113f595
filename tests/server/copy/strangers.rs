//! Announced addresses that lead to an unrelated server, as through a tunnel.

use super::faults::{at_primary, group};
use super::relay::relay;
use super::{Copying, EQUAL, copy, digest, follow, replica_of, server, text};
use crate::backup::cluster::cluster;
use crate::backup::failovers::sentinel;
use crate::backup::{PROMPT, Running, address, succeed};
use crate::process::{OURS, Server, TestDir};

/// An address of `named`, at which the ports of `far` lead to the servers `near`.
fn tunnel(named: &Server, far: &[Server], near: &[Server]) -> String {
    let ports = Vec::from_iter(far.iter().zip(near).map(|(far, near)| (far.port, near.port)));
    relay(named, move |reply| {
        let Ok(mut text) = String::from_utf8(reply.to_vec()) else { return reply.to_vec() };
        for (far, near) in &ports {
            for (before, after) in [("\n", "\r"), ("port:", "\r"), ("port=", ","), (":", "@"), (":", ",")] {
                text = text.replace(&format!("{before}{far}{after}"), &format!("{before}{near}{after}"));
            }
        }
        text.into_bytes()
    })
}

/// No tool may read or write `stranger` in place of the deployment, and each must name this cause.
fn assert_refused(tunnel: &str, stranger: &Server, cause: &str) {
    let (test_dir, other, before) = (TestDir::new("stranger"), server(&["SET other 1"]), digest(stranger));
    let into = Copying::of(&[&address(&other), tunnel, "--mirror", "--timeout", "2"], &[]);
    let from = Copying::of(&[tunnel, &address(&other), "--replace", "--timeout", "2"], &[]);
    Running::start(&test_dir, &["backup", tunnel, "new", "--wait", "1"]).ends(false, cause);
    for tool in [into, from] {
        let text = tool.expect(1, cause);
        assert!(text.contains("another server") && text.contains("Nothing was changed"), "{text}");
    }
    assert_eq!(digest(stranger), before);
    Running::start(&test_dir, &["doctor", tunnel, "--sample", "0"]).ends(false, "another server");
}

#[test]
fn a_stranger_at_the_address_that_a_sentinel_names_is_refused() {
    let (primary, stranger) = ([server(&["SET a 1"])], [server(&["SET own 1"])]);
    let (replica, _of_stranger) = (replica_of(&primary[0]), replica_of(&stranger[0]));
    let sentinel = sentinel(OURS, &primary[0]);
    replica.kill();
    assert_refused(&tunnel(&sentinel, &primary, &stranger), &stranger[0], "run ID");
}

#[test]
fn a_stranger_at_the_address_that_a_replica_names_is_refused() {
    let (primary, stranger) = ([server(&[])], [server(&["SET own 1"])]);
    let replica = replica_of(&primary[0]);
    let tunnel = tunnel(&replica, &primary, &stranger);
    assert_refused(&tunnel, &stranger[0], "replication ID");
    drop(primary);
    replica.wait_until("its link is down", |client| client.info("master_link_status") == "down");
    assert_refused(&tunnel, &stranger[0], "shares no ID");
}

#[test]
fn a_node_of_another_cluster_is_refused() {
    let (far, near) = (cluster(2), cluster(2));
    assert_refused(&tunnel(&far[0], &far[1..], &near[1..]), &near[1], "node ID");
}

#[test]
fn the_members_of_another_group_are_refused() {
    let (far, near) = (group(), group());
    let (follower, stranger) = ((at_primary(&far, "SET a 1") + 1) % 3, at_primary(&near, "SET own 1"));
    for member in far.iter().chain(&near) {
        member.wait_until("it has joined", |_| text(member, "GROUP INFO").contains("group_id"));
    }
    assert_refused(&tunnel(&far[follower], &far, &near), &near[stranger], "group ID");
}

#[test]
fn a_later_search_does_not_begin_at_a_stranger() {
    let (source, target, stranger) = (server(&["SET a 1"]), server(&[]), server(&["SET own 1"]));
    let replica = server(&[&format!("CONFIG SET replica-announce-port {}", stranger.port)]);
    replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", target.port)]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    let tool = follow(&source, &target, &["--mirror", "--timeout", "3"]);
    target.kill();
    tool.expect(1, "Giving up");
    assert_eq!(text(&stranger, "GET own"), "1");
}

/// A sentinel of Redis answers with the old run ID for up to ten seconds.
fn restarted_primary_is_accepted(program: &str) {
    let (home, options) = (TestDir::new("restarting"), [&PROMPT[..], &["--appendonly", "yes"]].concat());
    let mut primary = Server::start(OURS, &home.0, &options);
    primary.client().run(&["SET a 1"]);
    let replica = replica_of(&primary);
    let sentinel = sentinel(program, &primary);
    replica.kill();
    primary.signal("TERM");
    primary.ended();
    let _primary = Server::start_at(OURS, &home.0, primary.port, &options);
    let (test_dir, target) = (TestDir::new("restarted"), server(&[]));
    let tool = copy(&sentinel, &target, &[]);
    assert!(succeed(&test_dir, &["backup", &address(&sentinel), "new"]).contains("complete: 1 key"));
    tool.expect(0, EQUAL);
}

#[test]
fn a_primary_that_has_just_restarted_is_no_stranger() {
    restarted_primary_is_accepted(OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn a_primary_that_has_just_restarted_is_no_stranger_under_other_sentinels() {
    ["redis-server", "valkey9-server"].into_iter().for_each(restarted_primary_is_accepted);
}
