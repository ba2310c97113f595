//! Requests for cold keys.

use seawall::protocol::client::Value;

use super::{ALL_COLD, SMALL, USED_BYTES_MAX, figure, fill};
use crate::process::Server;
use crate::sample::{self, answers, assert_alike};

#[test]
fn all_types_answer_as_in_memory() {
    let [hot, cold] = [&[][..], ALL_COLD].map(Server::ours);
    let [mut of_hot, mut of_cold] = [hot.client(), cold.client()];
    [&mut of_hot, &mut of_cold].into_iter().for_each(sample::fill);
    let before = answers(&mut of_cold);
    assert!(figure(&mut of_cold, "flex_reads") > 10);
    of_cold.run(&["DEBUG RELOAD"]);
    assert_alike(&before, &answers(&mut of_cold), "after a save and a load");
    // PFCOUNT stores its result in the value.
    answers(&mut of_hot);
    assert_eq!(of_hot.ask(&["DEBUG", "DIGEST"]), of_cold.ask(&["DEBUG", "DIGEST"]));
}

#[test]
fn commands_that_need_no_value_read_nothing() {
    let server = Server::ours(ALL_COLD);
    let client = &mut server.client();
    client.run(&[
        "MSET a 1 b 2 c 3",
        "HSET h f v",
        "EXPIRE a 100",
        "TTL a",
        "PERSIST a",
        "EXISTS a",
        "TOUCH a",
    ]);
    client.run(&[
        "SET a 2 XX",
        "SETNX a 3",
        "MSETNX a 4",
        "DEL b",
        "RANDOMKEY",
        "MEMORY USAGE c",
        "SCAN 0 TYPE hash",
        "MEMORY BIGKEYS",
    ]);
    assert_eq!(client.ask(&["TYPE", "h"]), Value::Simple(b"hash".to_vec()));
    assert_eq!((figure(client, "flex_cold_keys"), figure(client, "flex_reads")), (3, 0));
}

#[test]
fn only_keys_that_a_request_does_not_name_hold_up_others() {
    let server = Server::ours(ALL_COLD);
    let client = &mut server.client();
    client.run(&["SELECT 1", "SET a 1", "SELECT 0", "MULTI", "SELECT 1", "INCR a", "EXEC"]);
    assert_eq!(client.ask(&["EVAL", "return redis.call('INCR', 'a')", "1", "a"]), Value::Integer(3));
    assert_eq!(figure(client, "flex_blocking_reads"), 0);
    assert_eq!(client.ask(&["EVAL", "return redis.call('INCR', 'a')", "0"]), Value::Integer(4));
    assert_eq!(figure(client, "flex_blocking_reads"), 1);
}

#[test]
fn a_script_reads_more_than_the_memory_holds() {
    const SCRIPT: &str = "for i = 0, 3999 do redis.call('STRLEN', i) end
        return tonumber(string.match(redis.call('INFO', 'memory'), 'used_memory:(%d+)'))";
    let server = Server::ours(SMALL);
    fill(&mut server.client(), 4000);
    let used = server.client().ask(&["EVAL", SCRIPT, "0"]);
    assert!(matches!(used, Value::Integer(bytes) if bytes as usize <= USED_BYTES_MAX), "{used:?}");
}

#[test]
fn the_requests_of_a_client_that_closes_at_once_still_run() {
    let server = Server::ours(ALL_COLD);
    server.client().send_all(&vec![vec!["INCR", "n"]; 20]);
    server.wait_until("all have run", |it| it.ask(&["GET", "n"]) == Value::Bulk(b"20".to_vec()));
}

#[test]
fn a_client_that_has_left_while_it_waited_takes_no_element() {
    let server = Server::ours(ALL_COLD);
    let client = &mut server.client();
    let mut requests = vec![vec!["INCR", "n"]; 300];
    requests.push(vec!["BLPOP", "jobs", "0"]);
    server.client().send_all(&requests);
    client.run(&["RPUSH jobs one"]);
    server.wait_until("all have run", |it| it.ask(&["GET", "n"]) == Value::Bulk(b"300".to_vec()));
    server.wait_until("it is closed", |it| figure(it, "connected_clients") == 2);
    assert_eq!(client.ask(&["LLEN", "jobs"]), Value::Integer(1));
}

#[test]
fn a_value_in_use_stays_hot_when_the_rest_is_above_the_threshold() {
    let server = Server::ours(&[SMALL, &["--flex-hot-threshold", "0.5"]].concat());
    let client = &mut server.client();
    client.run(&["SETRANGE too-large 9000000 x"]);
    (0..200).for_each(|_| client.run(&["SETRANGE used 200000 x"]));
    assert_eq!(figure(client, "flex_spilled_bytes"), 0);
}

#[test]
fn keys_that_are_read_in_a_cycle_become_hot_and_a_scan_leaves_them_so() {
    let server = Server::ours(SMALL);
    let client = &mut server.client();
    fill(client, 6000);
    (0..6).for_each(|_| super::assert_values(client, 0..300));
    (1000..4000).for_each(|it| client.run_together(&[format!("STRLEN {it}"), format!("PTTL {it}")]));
    client.run(&["CONFIG RESETSTAT"]);
    super::assert_values(client, 0..300);
    assert!(figure(client, "flex_reads") < 150);
}
