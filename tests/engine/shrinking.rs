//! The memory of a value follows what it holds, and not what it has held.

use proptest::prelude::*;
use seawall::config::{Config, Permission};

use crate::test_engine::TestEngine;

/// For each small form: the command that adds element `#`, and the one that removes it. `@` stands for a text.
const FORMS: [(&str, &str); 7] = [
    ("HSET KEY f# @", "HDEL KEY f#"),
    ("HSETEX KEY EX 1000 FIELDS 1 f# @", "HGETDEL KEY FIELDS 1 f#"),
    ("ZADD KEY # @#", "ZREMRANGEBYSCORE KEY # #"),
    ("SADD KEY @#", "SREM KEY @#"),
    ("SADD KEY 900000000000#", "SREM KEY 900000000000#"),
    ("RPUSH KEY @#", "LREM KEY 1 @#"),
    ("PHSET KEY path# FIELDS 1 f @", "PHPATHDEL KEY path#"),
];

fn server() -> TestEngine {
    let mut config = Config::default();
    config.enable_debug_command = Permission::Yes;
    TestEngine::new(config)
}

fn run_for_each(server: &mut TestEngine, command: &str, key: &str, elements: std::ops::Range<usize>) {
    for element in elements {
        server.run(&command.replace("KEY", key).replace('#', &element.to_string()));
    }
}

fn memory_bytes(server: &mut TestEngine, key: &str) -> usize {
    server.run(&format!("MEMORY USAGE {key}")).trim_matches(|it: char| !it.is_ascii_digit()).parse().unwrap()
}

/// The key `old` has a history, and `new` was written with the same content.
fn assert_similar_memory(server: &mut TestEngine) {
    assert_eq!(server.run("DEBUG DIGEST-VALUE old"), server.run("DEBUG DIGEST-VALUE new"));
    let (old_bytes, new_bytes) = (memory_bytes(server, "old"), memory_bytes(server, "new"));
    // A long sorted set has Redis's listpack, and keeps that until it is well below the limit, so that it does not change
    // its form with each member. So a new one may have the lean form, and the old one is compared with that of Redis.
    let is_sorted_set = server.run("TYPE old") == "+zset\r\n";
    server.run("CONFIG SET rdbcompression no");
    let new_bytes = new_bytes.max(if is_sorted_set { server.send(&["DUMP", "new"]).1.len() } else { 0 });
    assert!(old_bytes <= new_bytes * 3 / 2 + 16, "{old_bytes} bytes, and {new_bytes} for a new value");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn a_value_that_has_lost_elements_takes_little_more_than_a_new_one(
        (add, remove) in proptest::sample::select(&FORMS[..]),
        text_bytes in 1..60usize,
        kept in prop_oneof![1..5usize, 1..100usize],
    ) {
        let text = "x".repeat(text_bytes);
        let (add, remove) = (add.replace('@', &text), remove.replace('@', &text));
        let mut server = server();
        run_for_each(&mut server, &add, "old", 0..100);
        run_for_each(&mut server, &remove, "old", kept..100);
        run_for_each(&mut server, &add, "new", 0..kept);
        assert_similar_memory(&mut server);
    }
}

#[test]
fn a_hash_whose_values_got_shorter_keeps_its_ttl_and_gives_memory_back() {
    let mut server = server();
    run_for_each(&mut server, &format!("HSET KEY f# {}", "x".repeat(60)), "old", 0..20);
    server.run("EXPIRE old 1000");
    for key in ["old", "new"] {
        run_for_each(&mut server, "HSET KEY f# #", key, 0..20);
    }
    server.run("EXPIRE new 1000");
    assert_similar_memory(&mut server);
    assert_eq!(server.run("TTL old"), server.run("TTL new"));
}

/// The commands that write a value with a few long elements, its encoding, and the bytes of its texts.
const LONG_ELEMENTS: [(&str, &str, usize); 4] = [
    ("HSET KEY f# @", "hashtable", 306),
    ("HSETEX KEY EX 1000 FIELDS 1 f# @", "hashtable", 306),
    ("ZADD KEY # @#", "skiplist", 303),
    ("SADD KEY @#", "hashtable", 303),
];

#[test]
fn a_few_long_elements_take_little_memory_and_report_the_encoding_of_redis() {
    for (add, encoding, text_bytes) in LONG_ELEMENTS {
        let mut server = server();
        run_for_each(&mut server, &add.replace('@', &"x".repeat(100)), "key", 0..3);
        assert!(memory_bytes(&mut server, "key") < text_bytes + 100, "{add}");
        server.run("COPY key copy");
        for key in ["key", "copy"] {
            assert!(server.run(&format!("OBJECT ENCODING {key}")).contains(encoding), "{add}");
        }
    }
}

#[test]
fn a_hash_keeps_its_encoding_when_its_long_value_has_gone() {
    let mut server = server();
    server.run(&format!("HSET key short 1 long {}", "x".repeat(100)));
    for command in ["HDEL key long", "HEXPIRE key 100 FIELDS 1 short"] {
        server.run(command);
        assert!(server.run("OBJECT ENCODING key").contains("hashtable"), "after {command}");
    }
}

#[test]
fn values_with_a_long_element_behave_like_tables() {
    let (mut server, long) = (server(), "x".repeat(70));
    server.run(&format!("SADD set a {long} b c"));
    server.run("SPOP set 1");
    assert!(server.run("OBJECT ENCODING set").contains("hashtable"));
    for (key, members) in [("new", format!("1 {long} -0 m")), ("changed", format!("1 {long} 2 m -0 m"))] {
        server.run(&format!("ZADD {key} {members}"));
        assert_eq!(server.run(&format!("ZSCORE {key} m")), "$2\r\n-0\r\n", "{key}");
        assert_eq!(server.run(&format!("ZCARD {key}")), ":2\r\n");
    }
}

#[test]
fn a_string_that_has_grown_by_appends_takes_little_more_than_its_bytes() {
    let mut server = server();
    for count in 1..200 {
        server.run(&format!("APPEND key {}", "x".repeat(100)));
        assert!(memory_bytes(&mut server, "key") < count * 140 + 100, "after {count} appends");
    }
}

#[test]
fn a_sorted_set_that_was_just_too_long_for_a_listpack_gives_its_members_back() {
    let (mut server, text) = (server(), "x".repeat(100));
    run_for_each(&mut server, &format!("ZADD KEY # {text}#"), "key", 0..30);
    let full_bytes = memory_bytes(&mut server, "key");
    run_for_each(&mut server, &format!("ZREM KEY {text}#"), "key", 2..30);
    assert!(memory_bytes(&mut server, "key") < full_bytes - 2000, "it had {full_bytes} bytes");
}
