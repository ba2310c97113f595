//! Requests that name more cold values than the memory holds.

use seawall::protocol::client::Value;

use super::{SMALL, VALUE_BYTES, figure, fill, value};
use crate::process::{Client, OURS, Server, TestDir};

/// Their values take three times `maxmemory`.
const KEYS: usize = 6000;
/// `maxmemory`, half of the budget, and the request itself.
const USED_BYTES_MAX: i64 = 19 << 20;
/// Returns the most memory that was in use between two commands.
const APPEND: &str = "local most = 0 for i, key in ipairs(KEYS) do redis.call('APPEND', key, '!')
    if i % 100 == 0 then most = math.max(most, redis.call('INFO', 'memory'):match('used_memory:(%d+)')) end end return most";

fn start(test_dir: &TestDir) -> Server {
    Server::start(
        OURS,
        &test_dir.0,
        &[SMALL, &["--request-max-memory", "2mb", "--appendonly", "yes"]].concat(),
    )
}

fn ask_with_all_keys(client: &mut Client, first: &[&str]) -> Value {
    let keys = Vec::from_iter((0..KEYS).map(|it| it.to_string()));
    client.ask(&Vec::from_iter(first.iter().copied().chain(keys.iter().map(String::as_str))))
}

#[test]
fn a_script_changes_more_than_the_memory_holds_and_its_aof_loads_in_that_memory() {
    let test_dir = TestDir::new("flex-wide");
    let server = start(&test_dir);
    fill(&mut server.client(), KEYS);
    let most = ask_with_all_keys(&mut server.client(), &["EVAL", APPEND, &KEYS.to_string()]);
    assert!(matches!(most, Value::Integer(..=USED_BYTES_MAX)), "{most:?}");
    server.kill();
    let server = start(&test_dir);
    let client = &mut server.client();
    assert!(figure(client, "used_memory_peak") <= USED_BYTES_MAX as usize);
    for number in (0..KEYS).step_by(97) {
        assert!(client.ask(&["GET", &number.to_string()]) == Value::Bulk((value(number) + "!").into()));
    }
}

#[test]
fn a_transaction_over_indexed_hashes_does_not_keep_them_in_memory() {
    let test_dir = TestDir::new("flex-wide-index");
    let server = start(&test_dir);
    let client = &mut server.client();
    client.run(&["FT.CREATE index SCHEMA state TAG"]);
    (0..KEYS).for_each(|it| _ = client.ask(&["HSET", &it.to_string(), "data", &value(it)]));
    let writes = (0..KEYS).map(|it| format!("HSET {it} state retry"));
    client.run_together(&Vec::from_iter(["MULTI".into()].into_iter().chain(writes).chain(["EXEC".into()])));
    server.kill();
    let server = start(&test_dir);
    let client = &mut server.client();
    let found = client.ask(&["FT.SEARCH", "index", "@state:{retry}", "LIMIT", "0", "0"]);
    assert_eq!(found.as_values(), Some(&[Value::Integer(KEYS as i64)][..]));
    assert!(figure(client, "used_memory_peak") <= USED_BYTES_MAX as usize);
}

#[test]
fn a_transaction_reads_value_by_value_and_a_command_that_cannot_is_refused() {
    let test_dir = TestDir::new("flex-wide-reads");
    let server = start(&test_dir);
    let client = &mut server.client();
    fill(client, KEYS);
    client.run(&["MULTI"]);
    client.run_together(&Vec::from_iter((0..KEYS).map(|it| format!("STRLEN {it}"))));
    assert!(client.ask(&["EXEC"]) == Value::Array(vec![Value::Integer(VALUE_BYTES as i64); KEYS]));
    let refusal = ask_with_all_keys(client, &["BITOP", "OR", "sum"]);
    assert!(refusal.as_error().is_some_and(|it| it.starts_with(b"OOM The cold values")), "{refusal:?}");
    assert!(figure(client, "used_memory_peak") <= USED_BYTES_MAX as usize);
}

#[test]
fn small_changes_of_cold_values_count_toward_a_rewrite_by_the_size_of_the_values() {
    let test_dir = TestDir::new("flex-replay");
    let server = start(&test_dir);
    let client = &mut server.client();
    fill(client, KEYS);
    assert_eq!(figure(client, "aof_rewrites"), 0);
    for _ in 0..3 {
        client.run_together(&Vec::from_iter((0..KEYS).map(|it| format!("APPEND {it} !"))));
    }
    server.wait_until("the AOF is rewritten", |it| figure(it, "aof_rewrites") > 0);
}
