//! CONFIG SET of directories and file names while these files are being written.
use std::path::Path;

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, Server, TestDir, ok};

const OPTIONS: &[&str] = &["--save", "3600 1", "--enable-protected-configs", "yes"];

fn set(client: &mut Client, name: &str, value: &str) -> Value {
    client.ask(&["CONFIG", "SET", name, value])
}

fn other_directory(test_dir: &TestDir) -> String {
    let path = test_dir.0.join("other");
    std::fs::create_dir_all(&path).unwrap();
    path.to_str().unwrap().to_owned()
}

fn holds_aof(directory: &Path) -> bool {
    directory.join("appendonlydir/appendonly.aof.manifest").exists()
}

#[test]
fn a_save_under_way_goes_where_it_was_begun() {
    let test_dir = TestDir::new("save-moved");
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--appendonly", "yes"]].concat());
    let mut client = server.client();
    client.run(&["DEBUG POPULATE 1000 key 8", "CONFIG SET rdb-key-save-delay 100000", "BGSAVE"]);
    assert_eq!(set(&mut client, "dir", &other_directory(&test_dir)), ok());
    assert_eq!(set(&mut client, "dbfilename", "other.rdb"), ok());
    assert_eq!(client.info("rdb_bgsave_in_progress"), "1");
    client.run(&["CONFIG SET rdb-key-save-delay 0"]);
    server.wait_until("the save has ended", |client| client.info("rdb_bgsave_in_progress") == "0");
    assert_eq!(client.info("rdb_last_bgsave_status"), "ok");
    assert!(test_dir.dump().exists());
    client.run(&["SAVE"]);
    assert!(test_dir.0.join("other/other.rdb").exists());
    // The server still knows that the first file is its own.
    assert_eq!(set(&mut client, "dir", test_dir.0.to_str().unwrap()), ok());
    assert_eq!(set(&mut client, "dbfilename", "dump.rdb"), ok());
    client.run(&["SAVE"]);
}

#[test]
fn an_aof_stays_where_it_was_begun() {
    let test_dir = TestDir::new("aof-moved");
    let other = other_directory(&test_dir);
    let options = [OPTIONS, &["--appendonly", "yes", "--appendfsync", "always"]].concat();
    let server = Server::start(OURS, &test_dir.0, &options);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    assert_eq!(set(&mut client, "dir", &other), ok());
    client.run(&["SET b 1", "BGREWRITEAOF"]);
    server.wait_until("it is rewritten", |client| client.info("aof_rewrite_in_progress") == "0");
    assert_eq!(client.info("aof_last_bgrewrite_status"), "ok");
    client.run(&["SET c 1"]);
    server.kill();
    assert!(!holds_aof(Path::new(&other)));
    let server = Server::start(OURS, &test_dir.0, &options);
    let mut client = server.client();
    assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(3));
    // When the AOF is turned off and on again, it begins in the new directory, which then also belongs to
    // this server.
    client.run(&["CONFIG SET appendonly no"]);
    assert_eq!(set(&mut client, "dir", &other), ok());
    client.run(&["CONFIG SET appendonly yes"]);
    server.wait_until("it has begun", |_| holds_aof(Path::new(&other)));
    let mut second = Server::spawn(OURS, Path::new(&other), &options);
    assert!(!second.ended().success(), "two servers write to one AOF");
}

#[test]
fn an_aof_of_another_server_is_not_turned_on() {
    let test_dir = TestDir::new("aof-taken");
    let first = Server::start(OURS, &test_dir.0, &["--appendonly", "yes"]);
    let second = Server::start(OURS, &test_dir.0, &[]);
    let mut client = second.client();
    let refused = set(&mut client, "appendonly", "yes");
    assert!(
        matches!(&refused, Value::Error(text) if text.starts_with(b"ERR CONFIG SET failed")),
        "{refused:?}"
    );
    assert_eq!(client.info("aof_enabled"), "0");
    first.client().run(&["CONFIG SET appendonly no"]);
    client.run(&["CONFIG SET appendonly yes"]);
}

/// If an operator moves a directory, or mounts something over its path, the server must keep using the
/// directory that it was started in.
#[test]
fn a_directory_may_be_moved_under_a_server() {
    let test_dir = TestDir::new("moved");
    let (before, after) = (test_dir.0.join("before"), test_dir.0.join("after"));
    std::fs::create_dir(&before).unwrap();
    let server = Server::start(OURS, &before, &["--appendonly", "yes"]);
    std::fs::rename(&before, &after).unwrap();
    server.client().run(&["SET a 1", "SAVE", "BGREWRITEAOF"]);
    server.wait_until("it is rewritten", |client| client.info("aof_rewrite_in_progress") == "0");
    assert_eq!(server.client().info("aof_last_bgrewrite_status"), "ok");
    assert!(after.join("dump.rdb").exists() && !before.exists());
}
