//! Lists and streams that are larger than the memory.

use seawall::protocol::client::Value;

use super::{SMALL, USED_BYTES_MAX, assert_values, figure, fill};
use crate::process::{Client, OURS, Server, TestDir};

/// They take four times `maxmemory`.
const JOBS: usize = 32_000;
const PUSH: &str = "RPUSH list";
const ADD: &str = "XADD stream 1-* job";

fn job(number: usize) -> String {
    format!("{number:07}-").repeat(250)
}

fn add_jobs(client: &mut Client, command: &str) {
    for numbers in Vec::from_iter(0..JOBS).chunks(100) {
        client.run_together(&Vec::from_iter(numbers.iter().map(|it| format!("{command} {}", job(*it)))));
    }
}

fn jobs_in(reply: Value) -> Vec<Vec<u8>> {
    match reply {
        Value::Array(values) => values.into_iter().flat_map(jobs_in).collect(),
        Value::Bulk(text) if text.len() > 100 => vec![text],
        _ => Vec::new(),
    }
}

/// The request takes 100 jobs.
fn assert_jobs(client: &mut Client, request: &str) {
    for first in (0..JOBS).step_by(100) {
        let taken = jobs_in(client.ask(&Vec::from_iter(request.split(' '))));
        assert!(
            taken.into_iter().eq((first..first + 100).map(|it| job(it).into_bytes())),
            "{request}: {first}"
        );
    }
}

/// What a save or a command holds for a moment is no part of `used_memory`, so the process is measured too.
fn assert_within_memory(server: &Server) {
    assert!(figure(&mut server.client(), "used_memory_peak") <= USED_BYTES_MAX);
    let kilobytes = server.kilobytes("VmHWM:") - server.kilobytes("RssFile:");
    assert!(kilobytes < 56 << 10, "{kilobytes} KB");
}

fn assert_refused(client: &mut Client, request: &[&str], parameter: &str) {
    let reply = client.ask(request);
    assert!(
        reply.as_error().is_some_and(|it| String::from_utf8_lossy(it).contains(parameter)),
        "{request:?}"
    );
}

#[test]
fn growing_queues_evict_no_key_and_load_in_the_same_memory() {
    let (test_dir, options) =
        (TestDir::new("flex-queues"), [SMALL, &["--maxmemory-policy", "allkeys-lru"]].concat());
    let server = Server::start(OURS, &test_dir.0, &options);
    let client = &mut server.client();
    fill(client, 4000);
    [PUSH, ADD].into_iter().for_each(|command| add_jobs(client, command));
    assert_eq!(figure(client, "flex_blocking_reads"), 0);
    client.run(&["XGROUP CREATE stream workers 0", "SAVE"]);
    assert_within_memory(&server);
    server.kill();

    let server = Server::start(OURS, &test_dir.0, &options);
    let client = &mut server.client();
    assert_jobs(client, "LPOP list 100");
    assert_jobs(client, "XREADGROUP GROUP workers one COUNT 100 NOACK STREAMS stream >");
    assert_values(client, 0..4000);
    assert_within_memory(&server);
    client.run(&["FLUSHALL"]);
    server.wait_until("the file is empty", |it| figure(it, "flex_live_bytes") == 0);
}

#[test]
fn a_long_stream_is_rewritten_within_the_memory_also_without_a_preamble() {
    let aof = ["--appendonly", "yes", "--aof-use-rdb-preamble", "no", "--auto-aof-rewrite-percentage", "0"];
    let (test_dir, options) = (
        TestDir::new("flex-stream-aof"),
        [SMALL, &aof, &["--appendfsync", "no", "--request-max-memory", "8mb"]].concat(),
    );
    let server = Server::start(OURS, &test_dir.0, &options);
    add_jobs(&mut server.client(), ADD);
    server.client().run(&["XGROUP CREATE stream workers 0", "BGREWRITEAOF"]);
    server.wait_until("the AOF is rewritten", |it| figure(it, "aof_base_size") > 1 << 20);
    assert_within_memory(&server);
    server.kill();

    let server = Server::start(OURS, &test_dir.0, &options);
    assert_jobs(&mut server.client(), "XREADGROUP GROUP workers one COUNT 100 NOACK STREAMS stream >");
    assert_within_memory(&server);
}

#[test]
fn commands_that_need_room_for_a_whole_list_are_refused() {
    let limits = ["--flex-max-storage", "128mb", "--request-max-memory", "8mb", "--rdbcompression", "no"];
    let server = Server::ours(&[SMALL, &limits].concat());
    let client = &mut server.client();
    add_jobs(client, PUSH);
    assert_refused(client, &["SORT", "list", "ALPHA", "LIMIT", "0", "1"], "request-max-memory");
    assert_refused(client, &["DUMP", "list"], "request-max-memory");
    assert_refused(client, &["COPY", "list", "copy"], "flex-max-storage");
    client.run(&["CONFIG SET flex-max-storage 256mb", "COPY list copy", "DEL list"]);
    assert_jobs(client, "LPOP copy 100");
    assert_within_memory(&server);
}

#[test]
fn a_pop_of_more_than_the_memory_is_replayed_within_it() {
    let aof = ["--appendonly", "yes", "--appendfsync", "no", "--auto-aof-rewrite-percentage", "0"];
    let (test_dir, options) = (TestDir::new("flex-large-pop"), [SMALL, &aof].concat());
    let server = Server::start(OURS, &test_dir.0, &options);
    add_jobs(&mut server.client(), PUSH);
    server.client().run(&[&format!("RPOP list {}", JOBS - 1)]);
    server.wait_until("the AOF is written", |it| figure(it, "aof_buffer_length") == 0);
    server.kill();

    let server = Server::start(OURS, &test_dir.0, &options);
    assert!(jobs_in(server.client().ask(&["LRANGE", "list", "0", "-1"])) == [job(0).into_bytes()]);
    assert_within_memory(&server);
}

#[test]
fn a_replica_with_data_checks_and_loads_long_queues_within_the_memory() {
    let [primary, replica] =
        [(); 2].map(|()| Server::ours(&[SMALL, &["--repl-diskless-sync-delay", "0"]].concat()));
    [PUSH, ADD].into_iter().for_each(|command| add_jobs(&mut primary.client(), command));
    replica.client().run(&["SET old 1", &format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    replica.wait_until("has the queues", |it| it.ask(&["XLEN", "stream"]) == Value::Integer(JOBS as i64));
    assert_within_memory(&replica);
}

#[test]
fn lists_of_a_few_large_elements_become_cold_whole() {
    let (server, element) = (Server::ours(SMALL), "x".repeat(300_000));
    let client = &mut server.client();
    (0..200).for_each(|number| client.run(&[&format!("RPUSH list:{} {element}", number / 4)]));
    assert!(figure(client, "flex_cold_keys") > 30);
}

const SLOWLY_SAVED_CACHE: &[&str] =
    &["--flex-max-storage", "128mb", "--maxmemory-policy", "allkeys-lru", "--rdb-key-save-delay", "1000000"];

#[test]
fn a_save_is_given_up_before_keys_are_evicted_for_its_segments() {
    let server = Server::ours(&[SMALL, SLOWLY_SAVED_CACHE].concat());
    let client = &mut server.client();
    fill(client, 11_000);
    client.run(&["BGSAVE"]);
    client.run_together(&Vec::from_iter((1000..11_000).map(|it| format!("DEL {it}"))));
    add_jobs(client, ADD);
    assert_eq!(figure(client, "evicted_keys"), 0);
}

#[test]
fn a_save_is_given_up_before_keys_are_evicted_for_its_blocks() {
    let server = Server::ours(&[SMALL, SLOWLY_SAVED_CACHE].concat());
    let client = &mut server.client();
    fill(client, 1000);
    add_jobs(client, ADD);
    client.run(&["BGSAVE", "XTRIM stream MAXLEN 0"]);
    add_jobs(client, ADD);
    add_jobs(client, "XADD stream MAXLEN ~ 36000 1-* job");
    assert_eq!(figure(client, "evicted_keys"), 0);
}
