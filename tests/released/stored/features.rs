//! An RDB file and an AOF that each have a trigger, a shared user, and an index of text and shapes. `features.json` has
//! their replies.

use serde_json::{Value as Json, json};

use super::json::{Answers, ask, ask_bytes, lines, login, read};
use crate::process::{Client, OURS, Server, TestDir, copy_folder};
use crate::{AOF, RDB, assert_same, versions_with};

/// Of the stored squares, those from 10 to 19 lie within it.
const RECTANGLE: &str = "POLYGON((9.5 -1,20.5 -1,20.5 2,9.5 2,9.5 -1))";

/// The keys that the stored trigger has collected. It must also run for a write after the restart.
fn outbox(client: &mut Client) -> Json {
    client.run(&["SET order:later paid"]);
    ask(client, "LRANGE outbox 0 -1")
}

fn search(client: &mut Client, query: &[&str]) -> Json {
    let options = "NOCONTENT SORTBY n LIMIT 0 60 DIALECT 3".split(' ');
    let words = ["FT.SEARCH", "places"].into_iter().chain(query.iter().copied()).chain(options);
    ask_bytes(client, &words.map(Vec::from).collect::<Vec<_>>())
}

fn answers(server: &Server) -> Answers {
    let client = &mut server.client();
    Answers::from([
        ("outbox".into(), outbox(client)),
        ("words".into(), search(client, &["zürich end"])),
        ("shapes".into(), search(client, &["@area:[WITHIN $s]", "PARAMS", "2", "s", RECTANGLE])),
        // The user was given both passwords, and then the first was removed.
        (
            "logins".into(),
            json!(["first", "second"].map(|password| login(&mut server.client(), "app", password))),
        ),
    ])
}

/// Starts a server on a copy of this folder of each version.
fn compare(folder: &str, options: &[&str]) {
    for version in versions_with("features") {
        let stored = version.join("features").join(folder);
        let expected = serde_json::from_value(read(&version.join("features.json"))[folder].clone()).unwrap();
        let test_dir = TestDir::new("released-features");
        copy_folder(&stored, &test_dir.0);
        let server = Server::start(OURS, &test_dir.0, &[options, &["--acl-shared", "yes"]].concat());
        assert_same(&lines(&expected), &lines(&answers(&server)), &stored.display().to_string());
    }
}

#[test]
fn rdb_file_keeps_triggers_shared_users_and_indexes() {
    compare("dump", RDB);
}

#[test]
fn aof_keeps_triggers_shared_users_and_indexes() {
    compare("log", AOF);
}
