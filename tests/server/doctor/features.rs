//! The doctor reads regions, triggers, shared users and the audit log from the replies of real servers.

use serde_json::json;

use super::{address, server, wait_for};
use crate::backup::regions::{add_peer, link, region};
use crate::backup::triggers::load_outbox;
use crate::backup::users::{APP, sharing_cluster};
use crate::process::{OURS, Server, TestDir};

const SMALL: &str = "--ignore no-replica,few-voters,no-maxmemory,no-persistence";

#[test]
fn shards_agree_on_users_only_while_they_may_exchange_them() {
    let nodes = sharing_cluster();
    let users = |findings: &[&str]| wait_for(nodes[0].port, SMALL, 2, findings)["shared_users"][0].clone();
    nodes.iter().for_each(|it| it.client().run(&["ACL SETUSER default -acl|sync"]));
    nodes[0].client().run(&[APP]);
    assert_eq!(users(&["shared-users-differ", "acl-sync-rights", "acl-sync-rights"])["agree"], false);
    nodes.iter().for_each(|it| it.client().run(&["ACL SETUSER default +@all"]));
    let agreed = users(&[]);
    assert_eq!(json!([agreed["agree"], agreed["count"]]), json!([true, 1]));
    load_outbox(&nodes[1]);
    users(&["triggers-differ"]);
}

#[test]
fn replicas_that_do_not_let_shared_users_in_are_found() {
    for (options, findings) in [
        ("", &["users-differ", "acl-shared-differs"][..]),
        ("--acl-shared yes --user old on", &["users-differ", "shadowed-users"]),
        ("--acl-shared yes --masteruser app --masterauth pw", &["shared-link-user"]),
    ] {
        let primary = server("--acl-shared yes");
        primary.client().run(&["ACL SETUSER app on >pw +@all"]);
        // Only the user of an older version is hidden by a local one.
        assert!(primary.client().ask(&["ACL", "SYNC", "MERGE", "shared-user:5-5 old off"]).is_ok());
        let _replica = server(&format!("--replicaof 127.0.0.1 {} {options}", primary.port));
        wait_for(primary.port, "", 2, findings);
    }
}

#[test]
fn a_failing_trigger_is_named_with_its_error() {
    let primary = server("--maxmemory-policy allkeys-lru");
    load_outbox(&primary);
    primary.client().run(&["SET {a}order:1 1", "SET {a}outbox text", "SET {a}order:2 1"]);
    let report = wait_for(primary.port, SMALL, 1, &["trigger-failures", "triggers-with-eviction"]);
    let trigger = &report["triggers"][0];
    assert_eq!(json!([trigger["name"], trigger["calls"], trigger["failures"]]), json!(["outbox", 2, 1]));
    assert!(report["findings"][0]["problem"].as_str().unwrap().contains("WRONGTYPE"), "{report:#}");
}

#[test]
fn only_the_node_without_an_audit_log_is_named() {
    let (primary, home) = (server(""), TestDir::new("doctor"));
    let text = format!("audit-log audit.jsonl\nsentinel monitor main 127.0.0.1 {} 1\n", primary.port);
    std::fs::write(home.0.join("sentinel.conf"), text).unwrap();
    let sentinel = Server::start(OURS, &home.0, &["sentinel.conf", "--sentinel"]);
    let report = wait_for(sentinel.port, &format!("{SMALL},quorum"), 2, &["audit-missing"]);
    assert_eq!(report["findings"][0]["nodes"], json!([address(&primary)]));
}

#[test]
fn a_region_is_sound_once_its_peer_and_its_replica_have_the_right_lines() {
    let [eu, us] = ["eu", "us"].map(region);
    add_peer(&eu, &us);
    eu.wait_until("the link is refused", |client| client.info("peer0").contains("state=refused"));
    wait_for(eu.port, SMALL, 1, &["region-link-down"]);
    link(&eu, &us);
    let replica = server(&format!("--region eu --replicaof 127.0.0.1 {}", eu.port));
    wait_for(eu.port, SMALL, 2, &["region-differs"]);
    add_peer(&replica, &us);
    let report = wait_for(eu.port, SMALL, 2, &[]);
    assert_eq!(report["regions"][0]["peers"][0]["name"], "us");
    assert_eq!(report["losses"]["partition"][1]["loses"], "conflicts");
}
