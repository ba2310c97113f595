//! Decisions whose situations real servers do not produce on demand. `tests/server/` has the others.

use std::time::Instant;

use seawall_base::protocol::client::Value;

use super::coverage::{Coverage, Gone, Verdict};
use super::equality::difference;
use super::identity::{Identity, identities};
use super::known::Known;
use super::{Deployment, Monitored, Node, copies, parse_cluster_nodes};
use crate::replies::{Fields, KeyCount};

fn fields(text: &str) -> Fields {
    Fields::of_lines(&Value::Bulk(text.replace(' ', "\n").into()))
}

fn node(host: &str, info: &str) -> Node {
    let info = fields(&format!("uptime_in_seconds:900 run_id:{host} {info}"));
    Node { address: format!("{host}:1"), info, ..Node::default() }
}

fn primary(host: &str, more: &str) -> Node {
    node(host, &format!("role:master {more}"))
}

fn replica(host: &str, of: &str, more: &str) -> Node {
    node(host, &format!("role:slave master_host:{of} master_port:1 master_link_status:up {more}"))
}

/// It monitors `p:1`, and knows the sentinel `t:1`.
fn sentinel(host: &str, primary: &str, replicas: &[&str]) -> Node {
    let monitored = Monitored {
        name: "main".into(),
        primary: fields(&format!("ip:p port:1 {primary}")),
        replicas: replicas.iter().map(|it| fields(&format!("ip:{it} port:1 runid:{it}"))).collect(),
        sentinels: vec![fields(&format!("ip:t port:1 runid:peer-of-{host}"))],
    };
    let sentinel_ids = vec![format!("id-of-{host}")];
    Node { monitored: vec![monitored], sentinel_ids, ..node(host, "redis_mode:sentinel") }
}

fn member(host: &str, state: &str, group: &str) -> Node {
    let group = fields(&format!("group_disk:disk-{host} member0:address=b:1,disk=disk-b {group}"));
    Node { group, ..node(host, &format!("role:slave group_state:{state}")) }
}

/// A letter for each node after the first: proven, unproven or stranger.
fn letters(nodes: &[Node]) -> String {
    let letter = |identity: &Identity| match identity {
        Identity::Proven => 'p',
        Identity::Unproven(_) => 'u',
        Identity::Stranger(_) => 's',
    };
    identities(nodes)[1..].iter().map(letter).collect()
}

#[test]
fn another_run_id_is_a_stranger_unless_a_restart_explains_it() {
    let of = |known: &str, info: &str| letters(&[sentinel("s", known, &[]), primary("p", info)]);
    assert_eq!(of("runid:p", ""), "p");
    assert_eq!(of("runid:old info-refresh:9000", ""), "s");
    assert_eq!(of("runid:old info-refresh:9000", "uptime_in_seconds:8"), "u");
    assert_eq!(of("runid:old info-refresh:1000000", ""), "u");
    assert_eq!(of("runid:", ""), "u");
}

#[test]
fn a_restarted_primary_is_proven_by_a_known_replica_that_follows_it() {
    let of = |known: &[&str], of_replica: &str| {
        let restarted = primary("p", "master_replid:new master_replid2:old uptime_in_seconds:1");
        letters(&[sentinel("s", "runid:old", known), restarted, replica("r", "p", of_replica)])
    };
    assert_eq!(of(&["r"], "master_replid:new"), "pp");
    assert_eq!(of(&["r"], "master_replid:old master_link_status:down"), "up");
    assert_eq!(of(&[], "master_replid:new"), "uu", "a stranger can have replicas of its own");
}

#[test]
fn a_sentinel_of_another_deployment_proves_nothing() {
    let with = |other: Node| letters(&[sentinel("s", "runid:far", &[]), primary("p", ""), other]);
    assert_eq!(with(sentinel("t", "runid:p", &[])), "ss");
    let peer = Node { sentinel_ids: vec!["peer-of-s".into()], ..sentinel("t", "runid:p", &[]) };
    assert_eq!(with(peer), "pp");
}

#[test]
fn a_replica_proves_only_the_primary_of_its_replication_stream() {
    let of = |link: &str, info: &str| {
        let own = format!("master_replid:x tcp_port:7 master_link_status:{link}");
        letters(&[replica("r", "p", &own), primary("p", info)])
    };
    assert_eq!(of("up", "master_replid:x"), "p");
    assert_eq!(of("up", "master_replid:y master_replid2:x"), "s", "it was started from a backup");
    assert_eq!(of("down", "master_replid:y master_replid2:x"), "p");
    assert_eq!(of("down", "master_replid:y"), "u");
    assert_eq!(of("down", "master_replid:y slave0:ip=h,port=7,state=wait_bgsave"), "p");
    assert_eq!(of("down", "master_replid:y slave0:ip=h,port=7,state=online"), "u");
}

#[test]
fn a_member_proves_only_its_own_group() {
    let of = |state: &str, other: &str| letters(&[member("a", state, "group_id:g"), member("b", "", other)]);
    assert_eq!(of("follower", "group_id:g"), "p");
    assert_eq!(of("follower", "group_id:forced"), "s");
    assert_eq!(of("replaced", "group_id:forced"), "p");
    assert_eq!(of("follower", ""), "u", "it joins with an empty disk");
}

#[test]
fn a_copy_shows_by_its_id_or_its_address_unless_all_shards_have_moved() {
    let shard = |own: &str, host: &str, other: &str, at: &str| {
        let lines =
            format!("{own:0>40} {host}:1@0 myself - 0 0 1 up 1\n{other:0>40} {at}:1@0 master - 0 0 1 up 2");
        let cluster = parse_cluster_nodes(&Value::Bulk(lines.into()), "");
        Node { cluster, group: fields(&format!("group_id:{own}")), ..primary(host, "group_state:primary") }
    };
    let of =
        |nodes: [Node; 2]| String::from_iter(copies::suspects(&nodes).iter().map(|it| &it.0.address[..1]));
    assert_eq!(of([shard("a", "p", "b", "q"), shard("b", "q", "a", "p")]), "");
    assert_eq!(of([shard("a", "p", "b", "q"), shard("b", "y", "a", "p")]), "y");
    assert_eq!(of([shard("b", "q", "a", "p"), shard("b", "y", "a", "p")]), "qy");
    assert_eq!(of([shard("a", "x", "b", "q"), shard("b", "y", "a", "p")]), "");
}

#[test]
fn nodes_without_ids_are_not_compared() {
    assert_eq!(letters(&[replica("r", "p", "run_id:0000"), primary("p", "")]), "p");
}

#[test]
fn a_later_search_needs_a_known_id_or_a_restart_at_the_named_address() {
    let is_recognized = |later: Node| {
        let first =
            Deployment::of(vec![primary("p", "master_replid:x"), replica("r", "p", "master_replid:x")]);
        Known::of(&first, Instant::now()).recognize(Deployment::of(vec![later]), Instant::now()).is_ok()
    };
    assert!(is_recognized(primary("r", "master_replid:y")));
    for (info, is_successor) in [("uptime_in_seconds:0", true), ("master_replid2:x", true), ("", false)] {
        assert_eq!(is_recognized(primary("p", &format!("run_id:new {info}"))), is_successor);
        assert!(!is_recognized(primary("r", &format!("run_id:new {info}"))));
    }
}

#[test]
fn a_replica_differs_by_more_than_its_lag_explains() {
    let usual = "redis_version:8.8.0 master_repl_offset:600 db0:keys=100,expires=10";
    let differs = |more: &str| difference(&fields(usual), &fields(&format!("{usual} {more}"))).is_some();
    assert!(!differs("unexpected_error_replies:0 slave_read_only:1"));
    assert!(!differs("master_repl_offset:660 db0:keys=110,expires=10"));
    assert!(differs("master_repl_offset:660 db0:keys=111,expires=10"));
    let others = ["unexpected_error_replies:1", "slave_read_only:0", "redis_version:7.0.15", "db3:keys=1"];
    assert!(others.into_iter().chain(["db0:keys=100,expires=9"]).all(differs));
}

#[test]
fn a_scan_may_lack_only_keys_that_can_have_gone() {
    let with_expired = |scanned, after, deleted, expired| {
        let count = |all| KeyCount { all, without_ttl: 500 };
        let mut coverage = Coverage::new(count(3000));
        coverage.on_page(scanned, count(after), Gone { expired, deleted, evicted: 0 });
        coverage.verdict()
    };
    assert_eq!(with_expired(2000, 3000, 0, 1000), Verdict::Unclear);
    assert_eq!(with_expired(1999, 2000, 0, 1000), Verdict::ShortUnlessPaused);
    let verdict = |scanned, after, deleted| with_expired(scanned, after, deleted, 0);
    assert_eq!(verdict(3000, 3000, 0), Verdict::Complete);
    assert_eq!(verdict(2999, 3000, 0), Verdict::ShortUnlessPaused);
    assert_eq!(verdict(499, 3000, 0), Verdict::Short);
    assert_eq!(verdict(1000, 1000, 2000), Verdict::Unclear);
    assert_eq!(verdict(3000, 9000, 0), Verdict::Unclear);
    assert_eq!(verdict(2900, 3000, u64::MAX), Verdict::Unclear);
    assert_eq!(verdict(2700, 3000, u64::MAX), Verdict::ShortUnlessPaused);
}

#[test]
fn a_scan_of_a_full_cache_may_lack_each_evicted_key() {
    let verdict = |scanned| {
        let count = KeyCount { all: 18_000, without_ttl: 18_000 };
        let mut coverage = Coverage::new(count);
        coverage.on_page(scanned, count, Gone { evicted: 2000, ..Gone::default() });
        coverage.verdict()
    };
    assert_eq!([16_000, 15_999].map(verdict), [Verdict::Unclear, Verdict::Short]);
}
