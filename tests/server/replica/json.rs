//! JSON commands whose meaning depends on the version of the server that wrote them.

use std::fs;

use super::primary::{Link, OTHER, Primary, replica, snapshot, snapshot_with, stream, text};
use crate::process::{OURS, Server, TestDir};

const CREATE: &str = r#"JSON.SET p $ {"stock":5}"#;
/// Before Redis 8.8 this takes one. The imitated primary says that it is 7.0.
const TAKE: &str = "JSON.NUMINCRBY p $.stock[?(@>0)] -1";

fn wait_for_stock(server: &Server, stock: &str) {
    server.wait_until(&format!("the stock is {stock}"), |it| text(it, &["JSON.GET", "p", ".stock"]) == stock);
}

fn shut_down(mut server: Server) {
    server.wait_until("the AOF is in force", |client| {
        client.info("aof_rewrite_in_progress") == "0" && client.info("aof_rewrite_scheduled") == "0"
    });
    server.client().send(&["SHUTDOWN", "SAVE"]);
    server.ended();
}

fn resumed(primary: &Primary, answer: &str) -> Link {
    let (mut link, _) = primary.greet();
    link.send_text(answer);
    link
}

#[test]
fn the_primarys_version_holds_after_a_restart_and_for_further_replicas() {
    for appendonly in ["no", "yes"] {
        let (directory, other, primary) =
            (TestDir::new("json-first"), TestDir::new("json-second"), Primary::new());
        let options = ["--appendonly", appendonly, "--repl-diskless-sync-delay", "0"];
        let (server, mut link) = (replica(&directory.0, &primary, &options), primary.synced(&[], 100));
        link.write(&[CREATE, TAKE]);
        wait_for_stock(&server, "4");
        shut_down(server);
        let (server, mut link) =
            (replica(&directory.0, &primary, &options), resumed(&primary, "+CONTINUE\r\n"));
        let second = Server::start(OURS, &other.0, &["--replicaof", &format!("127.0.0.1 {}", server.port)]);
        wait_for_stock(&second, "4");
        link.write(&[TAKE]);
        [&server, &second].into_iter().for_each(|it| wait_for_stock(it, "3"));
        assert_eq!(server.client().info("sync_full"), "1");
    }
}

#[test]
fn after_a_failover_a_command_of_unknown_effect_causes_a_full_resync() {
    for command in [TAKE, "JSON.NUMINCRBY n $[0] 0.1", r#"JSON.SET p $["a\\b"] 1"#] {
        let (directory, primary) = (TestDir::new("json-failover"), Primary::new());
        let server = replica(&directory.0, &primary, &[]);
        drop(primary.synced(&[], 100));
        let mut link = resumed(&primary, &format!("+CONTINUE {OTHER}\r\n"));
        link.write(&[CREATE, "JSON.SET n $ [0.5,1.5]", "JSON.NUMINCRBY p $.* 1", command]);
        server.wait_until("the command is named", |client| {
            text(client, &["INFO", "replication"]).contains(command)
        });
        wait_for_stock(&server, "6");
        assert_eq!(primary.greet().1[1], "?");
    }
}

#[test]
fn a_write_that_the_primarys_version_would_not_have_sent_causes_a_full_resync() {
    let (directory, primary) = (TestDir::new("json-other-module"), Primary::new());
    let (_server, mut link) = (replica(&directory.0, &primary, &[]), primary.synced(&[], 100));
    link.write(&["JSON.SET q $ [[1,2],3]", "JSON.DEL q $[?(@[*]==1)]"]);
    assert_eq!(primary.greet().1[1], "?");
}

#[test]
fn an_aof_is_applied_by_the_version_of_its_base_and_can_be_continued() {
    for (base, stock) in [(snapshot(&[]), "40"), (snapshot_with(&[("redis-ver", "8.8.0")], &[]), "50")] {
        let directory = TestDir::new("json-aof");
        fs::write(directory.0.join("appendonly.aof"), [base, stream(&[CREATE, TAKE])].concat()).unwrap();
        let server = Server::start(OURS, &directory.0, &["--appendonly", "yes"]);
        server.client().run(&["JSON.NUMMULTBY p $[?(@>0)] 10"]);
        shut_down(server);
        wait_for_stock(&Server::start(OURS, &directory.0, &["--appendonly", "yes"]), stock);
    }
}

#[test]
fn an_aof_without_a_version_is_refused_where_versions_disagree() {
    let directory = TestDir::new("json-unknown");
    fs::write(directory.0.join("appendonly.aof"), stream(&[CREATE, TAKE])).unwrap();
    let mut server = Server::spawn(OURS, &directory.0, &["--appendonly", "yes", "--logfile", "server.log"]);
    assert!(!server.ended().success());
    let log = fs::read_to_string(directory.0.join("server.log")).unwrap();
    assert!(log.contains(TAKE) && log.contains("BGREWRITEAOF"), "{log}");
}
