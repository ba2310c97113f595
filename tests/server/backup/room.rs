//! Restoring into a server that is in use: its room, its load and its own keys.

use super::{PROMPT, Running, address, succeed};
use crate::process::{Server, TestDir};

/// A backup of what the script writes, and a full cache with 1 MB of room.
fn backup_and_cache(script: &str) -> (TestDir, Server) {
    let (test_dir, source, cache) = (TestDir::new("room"), Server::ours(&PROMPT), Server::ours(&PROMPT));
    assert_eq!(source.client().ask(&["EVAL", script, "0"]).as_error(), None);
    succeed(&test_dir, &["backup", &address(&source), "one"]);
    let mut client = cache.client();
    client.run(&["DEBUG POPULATE 5000 own 1000"]);
    let limit = client.info("used_memory").parse::<u64>().unwrap() + (1 << 20);
    client.run(&[&format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru")]);
    (test_dir, cache)
}

/// Returns how many keys the cache has evicted.
fn restore(script: &str, succeeds: bool, words: &str) -> u64 {
    let (test_dir, cache) = backup_and_cache(script);
    Running::start(&test_dir, &["restore", "one", "--into", &address(&cache), "--existing", "keep"])
        .ends(succeeds, words);
    cache.client().info("evicted_keys").parse().unwrap()
}

#[test]
fn keys_that_do_not_fit_are_refused_before_any_is_sent() {
    let script = "for i = 1, 5000 do redis.call('SET', i, string.rep('x', 1000)) end";
    assert_eq!(restore(script, false, "Raise its maxmemory.\nNothing was changed."), 0);
}

#[test]
fn keys_that_fit_only_compressed_are_restored_into_a_server_that_compresses() {
    let (test_dir, cache) =
        backup_and_cache("for i = 1, 5000 do redis.call('SET', i, string.rep('x', 1000)) end");
    cache.client().run(&["CONFIG SET value-compression yes"]);
    succeed(&test_dir, &["restore", "one", "--into", &address(&cache), "--existing", "keep"]);
    assert_eq!(cache.client().ask(&["DBSIZE"]).as_integer(), Some(10_000));
}

#[test]
fn keys_that_the_target_has_need_no_room() {
    let script = "for i = 1, 5100 do redis.call('SET', 'own:' .. i, string.rep('x', 1000)) end";
    assert_eq!(restore(script, true, "its own value for 4999 keys"), 0);
}

#[test]
fn keys_that_need_more_than_was_estimated_stop_at_the_first_eviction() {
    let script = "for i = 1, 250 do for j = 1, 600 do redis.call('SADD', i, 'a' .. j) end end";
    let evicted = restore(script, false, ". Raise its maxmemory.\nThe target may have a part of the data");
    assert!((1..100).contains(&evicted), "{evicted}");
}

#[test]
fn a_rate_limit_spreads_the_keys_over_time() {
    let (test_dir, cache) =
        backup_and_cache("for i = 1, 200 do redis.call('SET', i, string.rep('x', 1000)) end");
    let begun = std::time::Instant::now();
    succeed(
        &test_dir,
        &["restore", "one", "--into", &address(&cache), "--existing", "keep", "--rate-limit", "100kb"],
    );
    assert!(begun.elapsed().as_millis() > 1700);
    assert_eq!(cache.client().ask(&["DBSIZE"]).as_integer(), Some(5200));
}

#[test]
fn keys_are_not_replaced_at_the_primary_of_a_named_replica() {
    let (test_dir, primary) = backup_and_cache("redis.call('SET', 'own:1', 'new')");
    let replica = Server::ours(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    replica.wait_until("it follows", |it| it.info("master_link_status") == "up");
    Running::start(&test_dir, &["restore", "one", "--into", &address(&replica), "--existing", "replace"])
        .ends(false, &format!("is a replica of {}", address(&primary)));
    assert_eq!(primary.client().ask(&["STRLEN", "own:1"]).as_integer(), Some(1000));
}
