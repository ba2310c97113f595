//! Files with a change feed, revoked passwords and the newest types: two compressed RDB files, an AOF, and a group of one
//! that was killed while a proxy was registered. `feed.json` has their replies.

use serde_json::{Value as Json, json};

use super::json::{Answers, ask, lines, login, read};
use crate::ports::free_port;
use crate::process::{Client, OURS, Server, TestDir, copy_folder};
use crate::{AOF, RDB, assert_same, versions_with};

/// The port of the group's member, which stands in its log.
const MEMBER_PORT: u16 = 17081;
const FEATURES: &[&str] = &["--change-feed", "~*", "--acl-shared", "yes", "--bitmap-default-roaring", "yes"];

/// Half of the data stand in the base of an AOF, and half in its increment.
fn answers(client: &mut Client) -> Answers {
    // A start adds a marker, which has no key.
    let has_key = |entry: &&Json| entry[1].as_array().unwrap().contains(&json!("key"));
    let feed =
        ask(client, "XRANGE __feed__ - +").as_array().unwrap().iter().filter(has_key).cloned().collect();
    let mut found = Answers::from([("feed".into(), feed)]);
    for part in ["base", "log"] {
        let values = [
            format!("SPEXPIRETIME {part}:online MEMBERS 2 first stays"),
            format!("BITRANGEINTARRAY {part}:visitors 0 -1"),
            format!("PHPREFIXES {part}:routes /shop/cart/17"),
            format!("GET {part}:count"),
            format!("BLESS GET {part}:count"),
        ];
        found.insert(format!("{part} values"), values.iter().map(|line| ask(client, line)).collect());
        found.insert(format!("{part} pending"), ask(client, &format!("XPENDING __feed__ {part}")));
        found.insert(format!("{part} logins"), json!(["revoked", "kept"].map(|it| login(client, part, it))));
    }
    found
}

/// Starts a server on a copy of this folder of each version, and asks it at `asked_port`.
fn compare(folder: &str, (port, asked_port): (u16, u16), options: &[&str]) {
    for version in versions_with("feed") {
        let stored = version.join("feed").join(folder);
        let expected = serde_json::from_value(read(&version.join("feed.json"))[folder].clone()).unwrap();
        let test_dir = TestDir::new(&format!("released-feed-{folder}"));
        copy_folder(&stored, &test_dir.0);
        let server = Server::start_at(OURS, &test_dir.0, port, &[options, FEATURES].concat());
        let serves = |mut client: Client| ask(&mut client, "EXISTS ready") == 0;
        server.wait_until("it serves", |_| Client::open(asked_port).is_some_and(serves));
        let found = answers(&mut Client::open(asked_port).unwrap());
        assert_same(&lines(&expected), &lines(&found), &stored.display().to_string());
    }
}

#[test]
fn files_keep_the_feed_revocations_and_the_newest_types() {
    for (folder, options) in [("lz4", RDB), ("zstd", RDB), ("log", AOF)] {
        let port = free_port();
        compare(folder, (port, port), options);
    }
}

#[test]
fn group_keeps_them_behind_its_proxy() {
    let (proxy_port, sentinel_port) = (free_port(), free_port());
    let options = format!(
        "--group main 127.0.0.1:{MEMBER_PORT} --group-sentinel-port {sentinel_port} --proxy-port {proxy_port}"
    );
    compare("group", (MEMBER_PORT, proxy_port), &[AOF, &Vec::from_iter(options.split(' '))].concat());
}
