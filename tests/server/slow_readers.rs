//! Replies that their clients have not read yet cost a cache no keys.

use seawall::protocol::client::Value;

use crate::process::{Client, Server};

const KEYS: i64 = 20_000;
const READERS: usize = 30;

/// A cache that is half full, with 100 further values of this size.
fn cache(value_bytes: usize) -> Server {
    let server = Server::ours(&["--maxmemory", "40mb", "--maxmemory-policy", "allkeys-lru", "--save", ""]);
    server.client().run(&[&format!("DEBUG POPULATE {KEYS} key 700")]);
    let sets: Vec<String> =
        (0..100).map(|key| format!("SET large:{key} {}", value(key, value_bytes))).collect();
    server.client().run_together(&sets);
    server
}

/// No two parts of these values are alike, so a byte in the wrong place shows.
fn value(key: usize, bytes: usize) -> String {
    (0..).flat_map(|part| format!("{key}.{part},").into_bytes()).take(bytes).map(char::from).collect()
}

/// Each reader sends these requests. It returns when the server has run them all, and has then made room for a write.
fn send_without_reading(server: &Server, requests: &[Vec<&str>]) -> Vec<Client> {
    let mut readers: Vec<Client> = (0..READERS).map(|_| server.client()).collect();
    readers.iter_mut().for_each(|reader| reader.send_all(requests));
    let lookups = READERS * requests.iter().map(|words| words.len() - 1).sum::<usize>();
    server.wait_until("all keys were read", |client| client.info("keyspace_hits") == lookups.to_string());
    server.client().run(&["SET key:0 other"]);
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(KEYS + 100));
    readers
}

fn assert_peak_below(server: &Server, megabytes: u64) {
    let kilobytes = server.kilobytes("VmHWM:");
    assert!(kilobytes < megabytes << 10, "the process has taken {kilobytes} KB");
}

#[test]
fn pipelines_of_copied_values_evict_nothing() {
    let server = cache(8000);
    send_without_reading(&server, &vec![vec!["GET", "large:7"]; 1000]);
}

#[test]
fn pipelines_share_their_values() {
    let server = cache(20_000);
    let readers = send_without_reading(&server, &vec![vec!["GET", "large:7"]; 800]);
    assert_peak_below(&server, 150);
    let expected = value(7, 20_000);
    for mut reader in readers.into_iter().take(3) {
        assert!((0..800).all(|_| reader.receive().as_bytes() == Some(expected.as_bytes())));
    }
}

#[test]
fn long_replies_share_their_values_and_keep_them_through_a_change() {
    let server = cache(100_000);
    let keys: Vec<String> = (0..100).map(|key| format!("large:{key}")).collect();
    let request = ["MGET"].into_iter().chain(keys.iter().map(String::as_str)).collect();
    let readers = send_without_reading(&server, &[request]);
    assert_peak_below(&server, 150);
    server.client().run(&["SETRANGE large:98 5 changed", "DEL large:99"]);
    let expected = Value::Array((0..100).map(|key| Value::Bulk(value(key, 100_000).into_bytes())).collect());
    for mut reader in readers.into_iter().take(3) {
        assert!(reader.receive() == expected);
    }
}

#[test]
fn a_small_part_does_not_keep_its_whole_string() {
    let server = cache(10_000);
    server.client().run(&["SETRANGE bits 10000000 x"]);
    let mut reader = server.client();
    reader.send_all(&vec![vec!["GET", "large:7"]; 1000]);
    for last in ["19999", "299999"] {
        for bit in ["0", "1"].into_iter().cycle().take(20) {
            reader.send_all(&[vec!["GETRANGE", "bits", "0", last], vec!["SETBIT", "bits", "0", bit]]);
        }
    }
    reader.send(&["SET", "done", "1"]);
    server.wait_until("all has run", |client| client.ask(&["EXISTS", "done"]) == Value::Integer(1));
    assert_peak_below(&server, 150);
}
