//! Restoring into a server that evicts keys.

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
fn keys_that_the_target_has_need_no_room() {
    let script = "for i = 1, 5100 do redis.call('SET', 'own:' .. i, string.rep('x', 1000)) end";
    assert_eq!(restore(script, true, "its own value for 4999 keys"), 0);
}

#[test]
fn keys_that_need_more_than_was_estimated_stop_at_the_first_eviction() {
    let script = "for i = 1, 250 do for j = 1, 600 do redis.call('SADD', i, 'a' .. j) end end";
    let evicted =
        restore(script, false, "keys. Raise its maxmemory.\nThe target may have a part of the data");
    assert!((1..100).contains(&evicted), "{evicted}");
}
