//! Files of an open AOF are removed or replaced.

use std::fs;
use std::path::Path;
use std::process::Command;

use seawall::protocol::client::Value;

use crate::backup::address;
use crate::process::{Client, OURS, Server, TestDir, copy_folder};

const OPTIONS: [&str; 6] = ["--appendonly", "yes", "--appendfsync", "always", "--save", ""];

fn shows(client: &mut Client, line: &str) -> bool {
    String::from_utf8_lossy(client.ask(&["INFO", "persistence"]).as_bytes().unwrap_or_default())
        .contains(line)
}

pub fn remove_and_wait(server: &Server, path: &Path) {
    if path.is_dir() { fs::remove_dir_all(path) } else { fs::remove_file(path) }.unwrap();
    server.wait_until("the AOF is written again", |it| shows(it, "aof_files_lost:0\r\naof_file_losses:1"));
}

#[test]
fn a_removed_file_or_directory_is_written_again() {
    for name in ["", "appendonly.aof.1.incr.aof", "appendonly.aof.1.base.rdb", "appendonly.aof.manifest"] {
        let test_dir = TestDir::new("removed");
        let server = Server::start(OURS, &test_dir.0, &OPTIONS);
        server.client().run(&["INCR count"]);
        remove_and_wait(&server, &test_dir.0.join("appendonlydir").join(name));
        assert!(server.log().contains("The AOF has lost its file"), "{}", server.log());
        assert!(!Server::spawn(OURS, &test_dir.0, &OPTIONS).ended().success(), "the AOF is not locked");
        server.client().run(&["INCR count"]);
        server.kill();
        let server = Server::start(OURS, &test_dir.0, &OPTIONS);
        assert_eq!(server.client().ask(&["INCR", "count"]), Value::Integer(3), "{name}");
    }
}

#[test]
fn files_that_were_put_in_its_place_are_reported_and_kept() {
    let test_dir = TestDir::new("replaced");
    let server = Server::start(OURS, &test_dir.0, &OPTIONS);
    let [aof, copy, old] = ["appendonlydir", "copy", "old"].map(|it| test_dir.0.join(it));
    copy_folder(&aof, &copy);
    server.client().run(&["INCR count"]);
    server.signal("STOP");
    fs::rename(&aof, old).and_then(|()| fs::rename(copy, &aof)).unwrap();
    server.signal("CONT");
    server.wait_until("it is noticed", |it| shows(it, "aof_files_lost:1"));
    let report = Command::new(OURS).args(["doctor", &address(&server)]).output().unwrap().stdout;
    assert!(String::from_utf8_lossy(&report).contains("up to all data"));
    assert!(server.log().contains("were replaced") && server.client().info("aof_rewrites") == "0");
    server.client().run(&["BGREWRITEAOF"]);
    server.wait_until("it is mended", |it| shows(it, "aof_files_lost:0"));
    server.kill();
    assert_eq!(
        Server::start(OURS, &test_dir.0, &OPTIONS).client().ask(&["INCR", "count"]),
        Value::Integer(2)
    );
}

#[test]
fn a_truncated_increment_is_reported_until_a_rewrite() {
    let test_dir = TestDir::new("truncated");
    let server = Server::start(OURS, &test_dir.0, &OPTIONS);
    let path = test_dir.0.join("appendonlydir/appendonly.aof.1.incr.aof");
    let file = fs::File::options().write(true).open(path).unwrap();
    server.client().run(&[&format!("SET key {}", "x".repeat(1 << 20))]);
    // The file keeps shrinking, since the test cannot know when the server has first looked at it.
    server.wait_until("it is noticed", |client| {
        file.set_len(file.metadata().unwrap().len() - 100).unwrap();
        shows(client, "aof_files_lost:1")
    });
    server.client().run(&["BGREWRITEAOF"]);
    server.wait_until("it is mended", |it| shows(it, "aof_files_lost:0"));
    server.kill();
    assert_eq!(
        Server::start(OURS, &test_dir.0, &OPTIONS).client().ask(&["STRLEN", "key"]),
        Value::Integer(1 << 20)
    );
}
