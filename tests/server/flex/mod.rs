//! Real servers whose values are in a file (`enable-flex`).

mod faults;
mod limit;
mod queues;
mod requests;
mod search;
mod starting;
mod wide;

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, Server, TestDir};

const ALL_COLD: &[&str] = &["--enable-flex", "yes", "--flex-all-cold", "yes", "--save", ""];
const SMALL: &[&str] = &["--enable-flex", "yes", "--maxmemory", "16mb", "--save", ""];
/// The `maxmemory` of [`SMALL`], and what one request may add.
const USED_BYTES_MAX: usize = 17 << 20;
const VALUE_BYTES: usize = 8 << 10;

fn figure(client: &mut Client, name: &str) -> usize {
    client.info(name).parse().expect("it is a number")
}

fn value(number: usize) -> String {
    format!("{number:07}-").repeat(VALUE_BYTES / 8)
}

/// Sets the keys `0`, `1` and so on, in pipelines.
fn fill(client: &mut Client, keys: usize) {
    for numbers in Vec::from_iter(0..keys).chunks(100) {
        client.run_together(&Vec::from_iter(numbers.iter().map(|it| format!("SET {it} {}", value(*it)))));
    }
}

fn assert_values(client: &mut Client, numbers: impl Iterator<Item = usize>) {
    for number in numbers {
        assert!(
            client.ask(&["GET", &number.to_string()]) == Value::Bulk(value(number).into()),
            "key {number}"
        );
    }
}

#[test]
fn data_beyond_maxmemory_are_served_saved_and_loaded() {
    const KEYS: usize = 8000;
    let test_dir = TestDir::new("flex-beyond");
    let server = Server::start(OURS, &test_dir.0, SMALL);
    fill(&mut server.client(), KEYS);
    server.client().run(&["SAVE"]);
    server.kill();
    let server = Server::start(OURS, &test_dir.0, SMALL);
    let client = &mut server.client();
    assert_values(client, 0..KEYS);
    assert!(figure(client, "used_memory_peak") <= USED_BYTES_MAX);
    assert_eq!(figure(client, "flex_blocking_reads"), 0);
    assert!(figure(client, "flex_spilled_bytes") < KEYS * VALUE_BYTES * 11 / 10, "a scan writes nothing");
}

#[test]
fn space_returns_when_keys_are_deleted() {
    const KEYS: usize = 24_000;
    let server = Server::ours(SMALL);
    let client = &mut server.client();
    fill(client, KEYS);
    let before = figure(client, "flex_file_bytes");
    client.run_together(&Vec::from_iter((0..KEYS).filter(|it| it % 20 != 0).map(|it| format!("DEL {it}"))));
    server.wait_until("the file has shrunk", |it| figure(it, "flex_file_bytes") < before * 2 / 3);
    assert_values(client, (0..KEYS).step_by(20));
}

/// Such a hash is many times longer in the file than in memory.
#[test]
fn hashes_with_shared_names_are_spilled_whole_and_within_the_limit() {
    const KEYS: usize = 100_000;
    let test_dir = TestDir::new("flex-shared-names");
    let server = Server::start(OURS, &test_dir.0, SMALL);
    let client = &mut server.client();
    let fields = |key| (0..12).map(move |it| format!(" {it:_>30} value-of-{key}"));
    for keys in Vec::from_iter(0..KEYS).chunks(100) {
        let lines = keys.iter().map(|key| format!("HSET {key}{}", String::from_iter(fields(*key))));
        client.run_together(&Vec::from_iter(lines));
    }
    for key in (0..KEYS).step_by(97) {
        let (reply, expected) = (client.ask(&["HGETALL", &key.to_string()]), String::from_iter(fields(key)));
        let words = reply.as_values().unwrap().iter().flat_map(Value::as_bytes);
        assert!(words.eq(expected.split_whitespace().map(str::as_bytes)), "key {key}");
    }
    assert!(figure(client, "flex_reads") > 0 && figure(client, "shared_field_names") == 12);
    assert!(figure(client, "used_memory_peak") <= USED_BYTES_MAX);
}
