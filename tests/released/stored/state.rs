//! The files that servers have written about themselves. `state/answers.json` has what each server replied.

use std::fs;
use std::net::TcpListener;
use std::path::Path;

use serde_json::{Value as Json, json};

use super::json::{ask, pairs, read, sorted};
use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, copy_folder};
use crate::versions_with;

/// Calls `answers` with a copy of this folder of each version.
fn compare(folder: &str, answers: fn(&Path) -> Json) {
    for state in versions_with("state").iter().map(|version| version.join("state")) {
        let test_dir = TestDir::new("released-state");
        copy_folder(&state.join(folder), &test_dir.0);
        let expected = &read(&state.join("answers.json"))[folder];
        assert_eq!(&answers(&test_dir.0), expected, "{}/{folder}", state.display());
    }
}

fn users_and_parameters(folder: &Path) -> Json {
    let server = Server::start(OURS, folder, &["node.conf"]);
    let client = &mut server.client();
    let allowed =
        ["GET cache:1", "SET cache:1 1", "SET app:1 1", "LPUSH queue:1 1", "LPUSH app:1 1", "FLUSHALL"]
            .map(|request| ask(client, &format!("ACL DRYRUN app {request}")) == "OK");
    let parameters = ["maxmemory", "maxmemory-policy", "notify-keyspace-events", "save"]
        .map(|name| ask(client, &format!("CONFIG GET {name}")));
    json!([sorted(&ask(client, "ACL USERS")), allowed, parameters, ask(client, "AUTH app a-password")])
}

#[test]
fn redis_conf_keeps_users_and_parameters() {
    compare("server", users_and_parameters);
}

#[test]
fn acl_file_keeps_users() {
    compare("users", users_and_parameters);
}

fn cluster_line(client: &mut Client, field: &str) -> String {
    let info = ask(client, "CLUSTER INFO");
    info.as_str().unwrap().lines().find(|line| line.split(':').next() == Some(field)).expect(field).into()
}

#[test]
fn nodes_conf_keeps_id_epochs_and_slots() {
    compare("cluster", |folder| {
        let server = Server::start(OURS, folder, &["node.conf", "--cluster-port", &free_port().to_string()]);
        server.wait_until("the cluster serves", |client| {
            cluster_line(client, "cluster_state").ends_with(":ok")
        });
        let client = &mut server.client();
        let info = ["cluster_current_epoch", "cluster_my_epoch", "cluster_slots_assigned"]
            .map(|field| cluster_line(client, field));
        let [id, strings, list] =
            ["CLUSTER MYID", "MGET {a}1 {a}2", "LRANGE list 0 -1"].map(|line| ask(client, line));
        json!([id, info, strings, list])
    });
}

#[test]
fn sentinel_conf_keeps_id_settings_and_vote() {
    compare("sentinel", |folder| {
        // A silent listener stands in for the primary, whose port the file names as WATCHED.
        let primary = TcpListener::bind("127.0.0.1:0").unwrap();
        let (port, file) = (primary.local_addr().unwrap().port(), folder.join("node.conf"));
        fs::write(&file, fs::read_to_string(&file).unwrap().replace("WATCHED", &port.to_string())).unwrap();
        let server = Server::start(OURS, folder, &["node.conf", "--sentinel"]);
        let client = &mut server.client();
        let fields = ask(client, "SENTINEL MASTER main");
        let settings =
            ["quorum", "down-after-milliseconds", "parallel-syncs"].map(|name| pairs(&fields)[name]);
        // It has voted for another sentinel in epoch 9.
        let candidate = "b".repeat(40);
        let vote = ask(client, &format!("SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 {port} 9 {candidate}"));
        json!([ask(client, "SENTINEL MYID"), settings, vote[1] != candidate, vote[2]])
    });
}
