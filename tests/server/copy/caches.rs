//! Servers at their `maxmemory`, which evict keys to make room for replies.

use super::{ask, copy, follow, server};
use crate::backup::PROMPT;
use crate::process::{Server, TestDir};

fn key_count(server: &Server) -> i64 {
    ask(server, "DBSIZE").as_integer().unwrap()
}

fn a_full_cache_keeps_its_keys(program: &str) {
    for (name_bytes, value_bytes) in [(1, 20_000), (10_000, 10_000)] {
        let (home, other) = (TestDir::new("cache"), server(&[]));
        let cache = Server::start(program, &home.0, &PROMPT);
        let mut client = cache.client();
        client.run(&["CONFIG SET maxmemory 8mb maxmemory-policy allkeys-lru rdbcompression no"]);
        let (name, value) = ("k".repeat(name_bytes), "v".repeat(value_bytes));
        (0..450).for_each(|it| client.run(&[&format!("SET {name}{it} {value}")]));
        let before = key_count(&cache);
        let text = copy(&cache, &other, &[]).expect(0, "The copy is complete");
        assert!(text.contains(&format!(": {} keys.", key_count(&other))), "{text}");
        other.client().run(&["SET own 1"]);
        copy(&other, &cache, &["--compare"]).expect(1, "missing in the target");
        let after = key_count(&cache);
        assert!(before < 450 && after > before * 85 / 100, "{program}: {after} of {before}");
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn full_caches_of_other_servers_are_read_in_small_batches() {
    ["redis88-server", "valkey9-server"].into_iter().for_each(a_full_cache_keeps_its_keys);
}

#[test]
fn evictions_at_the_source_are_reported() {
    let (source, target) = (server(&["SET kept 1", "SET evicted 1 EX 9000"]), server(&[]));
    let tool = follow(&source, &target, &[]);
    source.client().run(&["CONFIG SET maxmemory-policy volatile-lru maxmemory 1"]);
    source.wait_until("it evicts", |client| client.info("evicted_keys") == "1");
    tool.0.signal("INT");
    assert!(tool.expect(0, "The source has evicted at least 1 key ").contains("complete: 1 key."));
}
