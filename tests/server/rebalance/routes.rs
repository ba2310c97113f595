//! The cluster tools and the doctor behind balancers and tunnels, and with other servers at announced addresses.

use super::{KINDS, Kind, Shard, assert_complete, tool};
use crate::copy::relay::forward;
use crate::ports::free_port;

/// An address that leads to these servers in turn.
fn balancer(shards: &[&Shard]) -> String {
    let mut ports = Vec::from_iter(shards.iter().map(|it| it.server.port)).into_iter().cycle();
    forward(move || ports.next().unwrap(), <[u8]>::to_vec)
}

fn pair(kind: Kind) -> [Shard; 2] {
    let (a, b) = (Shard::filled(kind), Shard::start(kind));
    tool(0, &format!("cluster create {a} {b}"), "of 2 shards");
    [a, b]
}

/// `entry` is an address with options.
fn assert_tools_work(kind: Kind, [a, b]: &[Shard; 2], entry: &str) {
    b.run("CONFIG SET notify-keyspace-events Ex");
    let report =
        tool(2, &format!("doctor {entry} --sample 0"), &format!("parameters-differ\n  At:    {b}\n"));
    assert!(report.contains("would succeed") && !report.contains("no-answer"), "{report}");
    let new = Shard::start(kind);
    tool(0, &format!("cluster add {entry} {new}"), "of 3 shards");
    tool(0, &format!("rebalance {entry} --drain {b} --accept-differences"), &format!("{b} 0 slots"));
    tool(0, &format!("cluster remove {entry} {b}"), "of 2 shards");
    tool(0, &format!("cluster repair {entry}"), "Nothing to do.");
    assert_complete(&[&a.server, &new.server]);
}

#[test]
fn tools_work_through_a_balancer_even_if_it_is_the_only_way() {
    for (kind, is_hidden) in KINDS.into_iter().flat_map(|it| [(it, false), (it, true)]) {
        let (shards, closed) = (pair(kind), format!("127.0.0.1:{}", free_port()));
        let ([a, b], entry) = (&shards, balancer(&shards.each_ref()));
        tool(2, &format!("rebalance {a} --drain {entry}"), "leads to several");
        tool(2, &format!("cluster create {entry} --remove-others"), "leads to several");
        let map = if is_hidden { format!("--address-map {a}={closed},{b}={closed}") } else { String::new() };
        assert_tools_work(kind, &shards, &format!("{entry} {map}"));
    }
}

#[test]
fn a_first_connection_that_hangs_is_tried_again() {
    let (shard, frozen) = (Shard::filled(Kind::Strong), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    let (mut first, port) = (Some(frozen.local_addr().unwrap().port()), shard.server.port);
    let entry = forward(move || first.take().unwrap_or(port), <[u8]>::to_vec);
    tool(2, &format!("doctor {entry} --sample 0"), "A write would succeed now.");
}

#[test]
fn tools_work_through_tunnels() {
    for kind in KINDS {
        let shards = pair(kind);
        let map = shards.each_ref().map(|it| format!("{it}={}", balancer(&[it]))).join(",");
        assert_tools_work(kind, &shards, &format!("{} --address-map {map}", shards[0]));
    }
}

#[test]
fn a_node_is_reached_by_its_host_name() {
    let [a, b] = pair(Kind::Bus);
    // The node does not listen at this IP address, so no slot could move there.
    b.run("CONFIG SET cluster-announce-hostname localhost cluster-announce-ip 127.0.0.2");
    ["127.0.0.2:", ",localhost"].iter().for_each(|it| a.wait_for("CLUSTER NODES", it));
    tool(0, &format!("rebalance {a} --drain {a} --dry-run --wait 10"), "Move 8192 slots");
    assert!(!tool(2, &format!("doctor {a} --sample 0"), "127.0.0.2:").contains("no-answer"));
}

#[test]
fn another_cluster_at_an_announced_address_is_named_and_left_alone() {
    for kind in KINDS {
        let ([a, b], stranger) = (pair(kind), Shard::filled(kind));
        let entry = format!("{a} --address-map {b}={stranger}");
        tool(2, &format!("doctor {entry} --sample 0 --json"), "another server answers there");
        tool(1, &format!("rebalance {entry} --drain {a} --wait 1"), "another server answers there");
        assert_complete(&[&stranger.server]);
        assert_complete(&[&a.server, &b.server]);
    }
}

#[test]
fn a_server_that_has_taken_the_address_of_a_replica_is_not_told_to_forget() {
    let (a, [replica, spare]) = (Shard::filled(Kind::Bus), [Kind::Bus; 2].map(Shard::start));
    tool(0, &format!("cluster add {a} {replica} --replica-of {a}"), "as a replica");
    tool(0, &format!("cluster add {a} {spare}"), "of 2 shards");
    let (port, options) =
        (replica.server.port, format!("--cluster-enabled yes --cluster-port {}", free_port()));
    replica.server.kill();
    let stranger = Shard::launch(port, crate::process::TestDir::new("stranger"), options);
    tool(0, &format!("cluster remove {a} {spare}"), "of 1 shard.");
    assert!(!stranger.text("INFO commandstats").contains("forget"));
}

#[test]
fn a_removal_goes_on_after_the_shard_has_left() {
    for is_entry in [false, true] {
        let (a, b) = (Shard::filled(Kind::Strong), Shard::start(Kind::Strong));
        tool(0, &format!("cluster add {a} {b}"), "of 2 shards");
        let (id, entry) = (b.text("CLUSTER MYSHARDID"), if is_entry { &b } else { &a });
        b.run("SHARD LEAVE");
        tool(0, &format!("cluster remove {entry} {id}"), "of 1 shard.");
    }
}
