//! Configures a server, stores small values in less memory, and reads counters.

use seawall::commands;
use seawall::config::{MaxmemoryPolicy, Settings};
use seawall::protocol::client::Value;
use seawall::stats::{CommandStats, Stats};
use seawall::types::listpack::enable_lean_form;

use crate::client::with_node;

fn evicts_keys_without_ttl(policy: MaxmemoryPolicy) -> bool {
    use MaxmemoryPolicy::*;
    match policy {
        AllkeysLru | AllkeysLfu | AllkeysRandom | AllkeysLrm => true,
        VolatileLru | VolatileLfu | VolatileRandom | VolatileTtl | VolatileLrm | Noeviction => false,
    }
}

/// The calls of all commands, and those among them that were rejected or failed.
fn calls_and_errors(stats: &Stats) -> (u64, u64) {
    stats.commands.iter().fold(
        (0, 0),
        |(all, errors), &CommandStats { calls, nanos: _, rejected, failed }| {
            (all + calls, errors + rejected + failed)
        },
    )
}

#[test]
fn node_follows_its_configuration() {
    with_node(commands::table(), "maxmemory-policy allkeys-lfu", async |server| {
        let policy = |node: &seawall::node::Node<_>| node.inspect(|engine| engine.config.maxmemory_policy);
        assert!(evicts_keys_without_ttl(policy(&server.node)));
        assert!(server.ask("CONFIG SET maxmemory-policy volatile-ttl").await.is_ok());
        assert!(!evicts_keys_without_ttl(policy(&server.node)));
    });
}

#[test]
fn settings_have_the_parameters_of_shared_users_and_triggers() {
    with_node(commands::table(), "acl-shared yes\ntrigger-max-instructions 50000", async |server| {
        let settings = server.node.inspect(|engine| Settings::clone(&engine.config));
        assert_eq!((settings.acl_shared, settings.trigger_max_instructions), (true, 50_000));
    });
}

#[test]
fn counters_follow_the_requests() {
    with_node(commands::table(), "", async |server| {
        for request in ["SET key text", "GET key", "GET other", "INCR key"] {
            server.ask(request).await;
        }
        let stats: Stats = server.node.inspect(|engine| engine.stats.clone());
        assert_eq!((stats.keyspace_hits, stats.keyspace_misses), (1, 1));
        assert_eq!(calls_and_errors(&stats), (4, 1));
    });
}

#[test]
fn lean_form_stores_a_hash_in_less_memory() {
    with_node(commands::table(), "", async |server| {
        let fields: Vec<String> = (0..100).map(|at| format!("f{at} v")).collect();
        server.ask(&format!("HSET standard {}", fields.join(" "))).await;
        let standard = server.ask("MEMORY USAGE standard").await.as_integer().unwrap();
        enable_lean_form();
        server.ask(&format!("HSET lean-one {}", fields.join(" "))).await;
        assert!(server.ask("MEMORY USAGE lean-one").await.as_integer().unwrap() < standard);
        assert_eq!(server.ask("HGET lean-one f99").await, Value::Bulk(b"v".to_vec()));
    });
}
