//! The directories of a strong cluster, and an RDB file with the same keys and search indexes. `shards.json` has their
//! replies.
//!
//! The second shard got its slots by a migration. The first has its state in the base of the AOF, and the second in the
//! increment.

use std::net::{TcpStream, UdpSocket};
use std::path::Path;
use std::time::{Duration, Instant};

use serde_json::{Value as Json, json};

use super::json::{Answers, ask, ask_bytes, lines, read};
use crate::ports::free_port;
use crate::process::{Client, OURS, PATIENCE, Server, TestDir, copy_folder};
use crate::{assert_same, versions_with};

/// The ports that the shards had, which are also the names of their directories. They stand in compressed values of the
/// files, so a copy cannot get others.
const RECORDED_PORTS: [u16; 2] = [17051, 17052];
const ITEMS: usize = 240;
const FIRST_BY_PRICE: &str = "NOCONTENT LIMIT 0 20 DIALECT 2 SORTBY price";

fn words(line: &str) -> Vec<Vec<u8>> {
    line.split(' ').map(Vec::from).collect()
}

/// The query that has this name in `shards.json`. Most names are the query itself, with commas for blanks within a word.
fn query(name: &str) -> Vec<Vec<u8>> {
    let of_items = |text: &str| [words("FT.SEARCH items"), vec![text.into()], words(FIRST_BY_PRICE)].concat();
    let vector_of_item_77 = [77.0, 0.0, 0.0, 1.0].into_iter().flat_map(f32::to_le_bytes).collect();
    match name {
        "near" => of_items("@place:[5 50 20 km]"),
        "nearest" => [of_items("*=>[KNN 3 @v $v]"), words("PARAMS 2 v"), vec![vector_of_item_77]].concat(),
        _ => name.split(' ').map(|word| word.replace(',', " ").into()).collect(),
    }
}

/// The reply of the first server that does not redirect the request.
fn ask_owner(clients: &mut [Client], request: &[Vec<u8>]) -> Json {
    let is_moved = |reply: &Json| reply["error"].as_str().is_some_and(|error| error.starts_with("MOVED"));
    let mut replies = clients.iter_mut().map(|client| ask_bytes(client, request));
    replies.find(|reply| !is_moved(reply)).unwrap_or(json!({ "error": "each server redirects" }))
}

fn answers(clients: &mut [Client], expected: &Answers) -> Answers {
    let mut answer = |name: &str| match name {
        "keys" => (0..ITEMS)
            .map(|at| [format!("HGET item:{at} name"), format!("JSON.GET doc:{at}")])
            .map(|requests| json!(requests.map(|request| ask_owner(clients, &words(&request)))))
            .collect(),
        _ => ask_owner(clients, &query(name)),
    };
    expected.keys().map(|name| (name.clone(), answer(name))).collect()
}

/// Waits until no other run of this test uses the recorded ports. The socket keeps further runs out.
fn claim_ports() -> UdpSocket {
    let deadline = Instant::now() + PATIENCE;
    loop {
        match UdpSocket::bind(("127.0.0.1", RECORDED_PORTS[0])) {
            Ok(claim) => return claim,
            Err(error) => assert!(Instant::now() < deadline, "port {}: {error}", RECORDED_PORTS[0]),
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn start_shard(shards: &Path, port: u16) -> Server {
    let group = format!("--group s{port} 127.0.0.1:{port} --group-sentinel-port {}", free_port());
    let options = format!("--appendonly yes --cluster-enabled yes {group}");
    Server::start_at(OURS, &shards.join(port.to_string()), port, &options.split(' ').collect::<Vec<_>>())
}

/// What the shards reply once each has elected itself, and the first reaches the second.
fn answers_of_shards(shards: &[Server; 2], expected: &Answers) -> Answers {
    let mut found = Answers::new();
    shards[0].wait_until("the shards reply without errors", |_| {
        found = answers(&mut shards.each_ref().map(Server::client), expected);
        !lines(&found).contains(r#"{"error":"#)
    });
    found
}

#[test]
fn stored_strong_cluster_keeps_slots_data_and_indexes() {
    let _claim = claim_ports();
    for version in versions_with("shards") {
        for port in RECORDED_PORTS {
            assert!(TcpStream::connect(("127.0.0.1", port)).is_err(), "another program has port {port}");
        }
        let (expected, stored) = (read(&version.join("shards.json")), version.join("shards"));
        let test_dir = TestDir::new("released-shards");
        copy_folder(&stored, &test_dir.0);
        let shards = RECORDED_PORTS.map(|port| start_shard(&test_dir.0, port));
        let found = answers_of_shards(&shards, &expected);
        assert_same(&lines(&expected), &lines(&found), &stored.display().to_string());
        // Each half of the slots has one owner, which accepts writes.
        for key in ["a", "b"] {
            let replies =
                shards.each_ref().map(|shard| ask(&mut shard.client(), &format!("SET {key} later")));
            assert_eq!(replies.iter().filter(|reply| *reply == "OK").count(), 1, "{key}: {replies:?}");
        }
    }
}

#[test]
fn stored_indexes_give_the_same_answers() {
    for version in versions_with("indexes") {
        let (expected, stored) = (read(&version.join("shards.json")), version.join("indexes"));
        let test_dir = TestDir::new("released-indexes");
        copy_folder(&stored, &test_dir.0);
        let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
        let found = answers(&mut [server.client()], &expected);
        assert_same(&lines(&expected), &lines(&found), &stored.display().to_string());
    }
}
