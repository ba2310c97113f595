//! What a target refuses.

use super::{Target, engine_with, repeat};

#[test]
fn a_source_can_only_write_keys_of_its_slots() {
    for request in [
        "SET {s}own 2",
        "RENAME {m}text {s}own",
        "SORT {m}list STORE {s}own",
        "EVAL redis.call('del','{s}own') 1 {m}text",
        "MIGRATE host 1 {m}text 0 1",
        "FLUSHALL",
        "CONFIG SET maxmemory 1",
        "GET {m}text",
        "SELECT 3",
        "LPUSH {m}text x",
        "RESTORE {m}text 0  REPLACE",
        "RESTORE {m}text",
        "UNKNOWN {m}text",
    ] {
        let mut target = Target::new(engine_with(&["MSET {s}own 1 {m}text x"]));
        let data = target.node.engine.keyspace.fingerprint();
        target.node.engine.effects.take();
        assert!(target.import_line(request).is_err(), "{request}");
        assert!(target.node.engine.effects.is_empty() && !target.node.engine.is_applying(), "{request}");
        assert_eq!(target.node.engine.keyspace.fingerprint(), data, "{request}");
    }
}

#[test]
fn an_import_fails_before_it_causes_an_eviction() {
    let mut target = Target::new(engine_with(&["CONFIG SET maxmemory-policy allkeys-random"]));
    repeat(&mut target.node, 100, "SET {s}# x");
    target.node.engine.config.maxmemory_bytes = target.node.engine.used_memory() as u64 + (1 << 20);
    let error =
        (0..2000).find_map(|number| target.import_line(&format!("SET {{m}}{number} {:01000}", 0)).err());
    assert!(error.is_some_and(|it| it.starts_with("OOM")));
    assert!(target.node.engine.keyspace.len() > 600);
    target.node.run("SET {s}new x");
    assert_eq!(target.node.run("DBSIZE"), ":101\r\n");
}
