//! Checksums over all data: that of Redis, and our own, which includes expiry and does not depend on
//! encodings.

use seawall::commands;
use seawall::config::Config;

use crate::test_engine::{NOW, TestEngine};

/// An engine with one client. With `is_large`, values change to their large encodings early.
fn new_engine(seed: u64, is_large: bool) -> TestEngine {
    let mut config = Config::default();
    let text = "hash-max-listpack-entries 2\nset-max-listpack-entries 2\nset-max-intset-entries 1\nlist-max-listpack-size 2\nzset-max-listpack-entries 2\n";
    if is_large {
        config.load("test", text.as_bytes(), &mut |_| Ok(Vec::new())).expect("it is well-formed");
    }
    TestEngine::with(config, commands::table(), seed, NOW)
}

fn filled(seed: u64, is_large: bool) -> TestEngine {
    let mut machine = new_engine(seed, is_large);
    DATA.lines().for_each(|line| drop(machine.run(line)));
    machine
}

const DATA: &str = "\
SET text hello
SET number 12345
SET short x PXAT 99999999999999
RPUSH list a b 3 b
RPUSH large a b c d e f g h 1 2 3
SADD ints 3 1 2
SADD words b a 7 c
ZADD scores 1 a 2.5 b -inf c 1e300 d 0.1 e 123456789012345680 f 1e-7 g 100000 h
HSET hash f v g 7 h 8 i 9
SELECT 2
XADD stream 5-1 f v g w
XADD stream 5-2 f v g 7
SET other y
";

/// The reply of Redis 8.8.0 to DEBUG DIGEST after these commands.
const OF_REDIS: &str = "a00483bc04e7c202b7243a16b61df09af5e14aa4";

#[test]
fn the_digest_is_that_of_redis() {
    for is_large in [false, true] {
        let digest = filled(1, is_large).engine.keyspace.digest();
        let text: String = digest.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(text, OF_REDIS);
    }
}

#[test]
fn the_fingerprint_does_not_see_how_things_are_kept() {
    let of = |seed, is_large| filled(seed, is_large).engine.keyspace.fingerprint();
    assert_eq!(of(1, false), of(2, true));
    assert_eq!(new_engine(1, false).engine.keyspace.fingerprint(), 0);
}

#[test]
fn the_fingerprint_sees_every_change() {
    let changes = [
        "SET number 12346",
        "PEXPIREAT short 99999999999998",
        "PERSIST short",
        "PEXPIREAT list 99999999999999",
        "LSET list 0 b",
        "SREM words 7",
        "ZADD scores 1.5 a",
        "HSET hash f w",
        "HPEXPIREAT hash 2000000000000 FIELDS 1 f",
        "DEL text",
        "RENAME text text2",
        "MOVE text 3",
        "SWAPDB 0 1",
        "XADD stream 5-3 f v",
        "XGROUP CREATE stream group 0 MKSTREAM",
        "XCFGSET stream IDMP-MAXSIZE 5",
    ];
    let before = filled(1, false).engine.keyspace.fingerprint();
    for change in changes {
        let mut machine = filled(1, false);
        machine.run(if change.contains("stream") { "SELECT 2" } else { "SELECT 0" });
        machine.run(change);
        assert_ne!(machine.engine.keyspace.fingerprint(), before, "{change}");
    }
}
