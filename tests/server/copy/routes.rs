//! Deployments behind balancers, tunnels and host names.

use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering::SeqCst};

use super::faults::{at_primary, group};
use super::relay::{balancer, forward, relay};
use super::{Copying, EQUAL, copy, digest, replica_of, server, text, wait_until_equal};
use crate::addresses::CERTIFICATES;
use crate::backup::cluster::{cluster, cluster_with};
use crate::backup::failovers::sentinel;
use crate::backup::{Running, address, succeed};
use crate::ports::free_port;
use crate::process::{OURS, Server, TestDir};

/// Restores into the empty deployment, backs it up, and copies from it and into it.
fn assert_tools_work(entry: &str, map: Option<&str>) {
    let (test_dir, source, target) = (TestDir::new("routes"), server(&["DEBUG POPULATE 200"]), server(&[]));
    let option = |prefix| map.map(|it| format!("--{prefix}address-map={it}"));
    let [map, of_source, of_target] = ["", "source-", "target-"].map(option);
    let run = |words: &[&str]| succeed(&test_dir, &[words, map.as_deref().as_slice()].concat());
    succeed(&test_dir, &["backup", &address(&source), "first"]);
    run(&["restore", "first", "--into", entry]);
    let said = run(&["backup", entry, "second"]);
    assert!(said.contains("complete: 200 keys") && !said.contains("Trying again"), "{said}");
    let words = [entry, &address(&target), "--follow"];
    let mut tool = Copying::of(&[&words, of_source.as_deref().as_slice()].concat(), &[]);
    tool.wait_for("by CLIENT TRACKING");
    source.client().run(&["MSET a 1 b 2 c 3", "DEL key:1"]);
    let words = [&*address(&source), entry, "--mirror"];
    Copying::of(&[&words, of_target.as_deref().as_slice()].concat(), &[]).expect(0, EQUAL);
    wait_until_equal(&source, &target);
    tool.finish();
}

/// A map by which the own addresses of these nodes lead to a closed port.
fn unreachable(nodes: &[Server]) -> String {
    let closed = free_port();
    Vec::from_iter(nodes.iter().map(|it| format!("{}=127.0.0.1:{closed}", address(it)))).join(",")
}

fn assert_balanced(start: impl Fn() -> Vec<Server>) {
    for is_hidden in [false, true] {
        let nodes = start();
        assert_tools_work(&balancer(&nodes), is_hidden.then(|| unreachable(&nodes)).as_deref());
    }
}

fn replicated() -> Vec<Server> {
    let primary = server(&[]);
    vec![replica_of(&primary), replica_of(&primary), primary]
}

#[test]
fn a_cluster_works_through_a_balancer() {
    assert_balanced(|| cluster(3));
}

#[test]
fn a_primary_with_replicas_works_through_a_balancer() {
    assert_balanced(replicated);
}

#[test]
fn a_group_works_through_a_balancer() {
    assert_balanced(|| {
        let members = group();
        at_primary(&members, "DBSIZE");
        members
            .iter()
            .for_each(|it| it.wait_until("it has joined", |_| text(it, "GROUP INFO").contains("group_id")));
        members
    });
}

#[test]
fn sentinels_work_through_a_balancer() {
    let nodes = replicated();
    let sentinels = [sentinel(OURS, &nodes[2]), sentinel(OURS, &nodes[2])];
    assert_tools_work(&balancer(&sentinels), None);
}

#[test]
fn a_balancer_may_also_lead_to_nodes_that_are_down_or_have_not_joined() {
    let mut nodes = cluster(2);
    nodes.insert(0, Server::ours(&["--cluster-enabled", "yes"]));
    nodes.push(server(&[]));
    let entry = balancer(&nodes);
    nodes.pop();
    assert_tools_work(&entry, None);
}

#[test]
fn a_balancer_over_unrelated_servers_is_refused() {
    let (test_dir, servers) = (TestDir::new("unrelated"), [server(&["SET own 1"]), server(&["SET own 1"])]);
    let (entry, source) = (balancer(&servers), server(&["SET a 1"]));
    Running::start(&test_dir, &["backup", &entry, "new"]).ends(false, "share no ID");
    Copying::of(&[&address(&source), &entry, "--mirror"], &[]).expect(1, "share no ID");
    assert!(servers.iter().all(|it| text(it, "GET own") == "1"));
}

#[test]
fn an_address_that_passes_to_another_server_at_any_connection_does_not_lead_a_copy_there() {
    let (source, stranger) = (server(&["SET a 1"]), server(&["SET own 1"]));
    // A server that has only just started would pass for a restart of the target.
    stranger.wait_until("it is old", |it| it.info("uptime_in_seconds").parse::<u64>().unwrap() > 3);
    let (target, before) = (server(&[]), digest(&stranger));
    for turn in 1.. {
        let (count, ports) = (Arc::new(AtomicU16::new(0)), [target.port, stranger.port]);
        let counted = count.clone();
        let entry = forward(move || ports[usize::from(counted.fetch_add(1, SeqCst) >= turn)], <[u8]>::to_vec);
        let status = Copying::of(&[&address(&source), &entry, "--mirror", "--timeout", "1"], &[]).0.ended();
        assert_eq!(digest(&stranger), before, "from connection {turn} on");
        if count.load(SeqCst) <= turn && status.success() {
            return;
        }
        assert!(turn < 100, "no copy has succeeded");
    }
}

/// An address of the node, at which its cluster announces IP addresses where nothing listens.
fn with_private_addresses(node: &Server) -> String {
    relay(node, |reply| match std::str::from_utf8(reply) {
        Ok(text) => text.replace(" 127.0.0.1:", " 127.0.0.9:").into_bytes(),
        Err(_) => reply.to_vec(),
    })
}

#[test]
fn a_map_of_addresses_leads_through_tunnels() {
    let (test_dir, nodes) = (TestDir::new("tunnels"), cluster(2));
    let entry = with_private_addresses(&nodes[0]);
    Running::start(&test_dir, &["backup", &entry, "new", "--wait", "0"]).ends(false, "--address-map");
    Running::start(&test_dir, &["backup", &entry, "new", "--address-map", "a:1=b"]).ends(false, "HOST=HOST");
    assert_tools_work(&entry, Some("127.0.0.9=127.0.0.1"));
    let words = ["cli", "-c", "--address-map", "127.0.0.9=127.0.0.1", "-u", &entry, "GET", "a"];
    assert_eq!(succeed(&test_dir, &words).trim(), "1");
}

fn cluster_with_names(options: impl Fn() -> Vec<String>) -> Vec<Server> {
    let nodes = cluster_with(2, || {
        [options(), vec!["--cluster-announce-hostname".into(), "localhost".into()]].concat()
    });
    for node in &nodes {
        node.wait_until("it knows the names", |_| {
            text(node, "CLUSTER NODES").matches(",localhost").count() == 2
        });
    }
    nodes
}

#[test]
fn a_cluster_is_reached_by_its_host_names() {
    let nodes = cluster_with_names(Vec::new);
    assert_tools_work(&with_private_addresses(&nodes[0]), None);
}

#[test]
fn a_host_name_that_leads_elsewhere_is_passed_over_for_the_ip_address() {
    let (nodes, stranger) = (cluster_with_names(Vec::new), server(&[]));
    let map = format!("localhost:{}={}", nodes[1].port, address(&stranger));
    assert_tools_work(&address(&nodes[0]), Some(&map));
}

#[test]
fn certificates_are_checked_against_the_host_names() {
    let nodes = cluster_with_names(|| {
        let (port, pem) = (free_port().to_string(), format!("{CERTIFICATES}/localhost.pem"));
        let words = [
            "--tls-port",
            &port,
            "--tls-cert-file",
            &pem,
            "--tls-key-file",
            &pem,
            "--tls-auth-clients",
            "no",
        ];
        words.map(String::from).into()
    });
    let port = nodes[0].client().ask(&["CONFIG", "GET", "tls-port"]);
    let port = String::from_utf8_lossy(port.as_values().unwrap()[1].as_bytes().unwrap());
    let (source, authority) = (server(&["MSET a 1 b 2"]), format!("{CERTIFICATES}/localhost-authority.pem"));
    let words = [&*address(&source), &format!("rediss://localhost:{port}"), "--timeout", "10"];
    Copying::of(&words, &[("SSL_CERT_FILE", &authority)]).expect(0, EQUAL);
}

#[test]
fn a_replica_is_no_target_for_a_copy_that_overwrites() {
    let (source, staging) = (server(&["SET a new"]), server(&["MSET a old own 1"]));
    let (replica, before) = (replica_of(&staging), digest(&staging));
    for option in ["--mirror", "--replace"] {
        copy(&source, &replica, &[option]).expect(1, &format!("is a replica of {}", address(&staging)));
    }
    assert_eq!(digest(&staging), before);
}
