//! Members' TTLs, ZMOVE and BLESS of Redis 8.12, against plain models. A second engine applies the effects.

use std::collections::BTreeMap;

use proptest::prelude::*;
use seawall::config::{Config, Permission};
use seawall::engine::effects::{Audience, Reader};
use seawall::protocol::client::{Decoder, Value};
use seawall::protocol::request::OwnedRequest;
use seawall::text::quote::split_args;

use crate::test_engine::TestEngine;

/// An engine that runs the requests, and one that loads its AOF.
struct Pair {
    primary: TestEngine,
    copy: TestEngine,
}

fn decoded(bytes: &[u8]) -> Vec<Value> {
    let mut decoder = Decoder::default();
    decoder.feed(bytes);
    Vec::from_iter(std::iter::from_fn(|| decoder.next().unwrap()))
}

fn texts(reply: &Value) -> Vec<String> {
    let text = |it: &Value| String::from_utf8_lossy(it.as_bytes().unwrap()).into_owned();
    reply.as_values().unwrap_or_default().iter().map(text).collect()
}

impl Pair {
    /// Values with more than `small_entries` elements get their large encoding.
    fn new(small_entries: u32) -> Pair {
        let [mut primary, copy] = [small_entries, 3].map(|entries| {
            let mut config = Config::default();
            config.enable_debug_command = Permission::Yes;
            let mut test = TestEngine::new(config);
            for name in ["set-max-listpack", "set-max-intset", "zset-max-listpack"] {
                test.run(&format!("CONFIG SET {name}-entries {entries}"));
            }
            test
        });
        primary.engine.effects.set_readers(Audience::ALL);
        Pair { primary, copy }
    }

    fn now_ms(&self) -> i64 {
        self.primary.now.wall.millis()
    }

    fn send<W: AsRef<[u8]>>(&mut self, words: &[W]) -> Vec<u8> {
        let (reply, copy) = (self.primary.send(words).1, &mut self.copy);
        for command in decoded(&self.primary.engine.effects.take().for_reader(Reader::Log)) {
            let request: OwnedRequest =
                command.as_values().unwrap().iter().filter_map(Value::as_bytes).collect();
            if !matches!(request.request().name(), b"MULTI" | b"EXEC") {
                copy.engine.replay(copy.client, request.request(), &mut Vec::new(), copy.now).unwrap();
            }
        }
        reply
    }

    fn ask(&mut self, line: &str) -> Value {
        decoded(&self.send(&Vec::from_iter(line.split(' ')))).remove(0)
    }

    fn check_copy(&mut self) {
        assert_eq!(self.primary.run("DEBUG DIGEST"), self.copy.run("DEBUG DIGEST"));
    }

    fn restore_in_place(&mut self, key: &str) {
        if let Some(payload) = self.ask(&format!("DUMP {key}")).as_bytes() {
            let (_, reply) = self.primary.send(&[b"RESTORE", key.as_bytes(), b"0", payload, b"REPLACE"]);
            assert_eq!(reply, b"+OK\r\n");
            self.primary.engine.effects.take();
        }
    }
}

const KEYS: [&str; 2] = ["a", "b"];
const MEMBERS: [&str; 7] = ["1", "2", "300", "-4", "x", "y", ""];

/// The members of a set, each with its expiry.
type Members = BTreeMap<&'static str, Option<i64>>;

/// What a request should do to the two sets. The first is its key.
fn step_of_sets(
    kind: usize,
    [key, other]: [&str; 2],
    member: &'static str,
    at_ms: i64,
    sets: [&mut Members; 2],
) -> (String, i64) {
    let [set, other_set] = sets;
    let old = set.get(member).copied();
    match kind {
        0 => (format!("SADD {key} {member}"), i64::from(set.insert(member, old.flatten()).is_none())),
        1 => (format!("SREM {key} {member}"), i64::from(set.remove(member).is_some())),
        2 => {
            set.insert(member, Some(at_ms));
            (format!("SADDEX {key} PXAT {at_ms} MEMBERS 1 {member}"), 1)
        }
        3 => {
            old.into_iter().for_each(|_| _ = set.insert(member, None));
            (format!("SADDEX {key} MXX MEMBERS 1 {member}"), i64::from(old.is_some()))
        }
        4 => {
            let is_set = old.is_some_and(|old| old.is_none_or(|old| at_ms < old));
            is_set.then(|| set.insert(member, Some(at_ms)));
            (format!("SPEXPIREAT {key} {at_ms} LT MEMBERS 1 {member}"), old.map_or(-2, |_| is_set.into()))
        }
        5 => {
            old.into_iter().for_each(|_| _ = set.insert(member, None));
            (format!("SPERSIST {key} MEMBERS 1 {member}"), old.map_or(-2, |old| old.map_or(-1, |_| 1)))
        }
        6 if !other_set.contains_key(member) => {
            other_set.extend(set.remove_entry(member));
            (format!("SMOVE {key} {other} {member}"), i64::from(old.is_some()))
        }
        10..=12 => {
            let of_both = |member| [set.get(member), other_set.get(member)].map(|it| it.copied());
            let expiry = |both: [Option<Option<i64>>; 2]| match (kind, both) {
                (10, [None, None]) => None,
                (10, _) => Some(both.into_iter().flatten().flatten().max()),
                (11, [Some(_), Some(_)]) => Some(both.into_iter().flatten().flatten().min()),
                (12, [first, None]) => first,
                _ => None,
            };
            *set =
                MEMBERS.into_iter().filter_map(|member| Some((member, expiry(of_both(member))?))).collect();
            (
                format!("{} {key} {key} {other}", ["SUNIONSTORE", "SINTERSTORE", "SDIFFSTORE"][kind - 10]),
                set.len() as i64,
            )
        }
        7 => (
            "SINTERCARD 2 a b".to_owned(),
            set.keys().filter(|it| other_set.contains_key(*it)).count() as i64,
        ),
        _ => (format!("SISMEMBER {key} {member}"), i64::from(old.is_some())),
    }
}

fn check_set(pair: &mut Pair, key: &str, set: &Members) {
    let mut members = texts(&pair.ask(&format!("SMEMBERS {key}")));
    members.sort();
    assert_eq!(members, Vec::from_iter(set.keys().copied()));
    let expiries = pair.ask(&format!("SPEXPIRETIME {key} MEMBERS 7 {}", MEMBERS.join(" ")));
    assert_eq!(expiries.integers(), MEMBERS.map(|it| set.get(it).map_or(-2, |at| at.unwrap_or(-1))));
}

/// The members of a sorted set in their order.
type Scored = Vec<(i64, String)>;

/// The request, and the members that it should move.
fn step_of_sorted_sets(kind: usize, keys: &str, number: usize, [from, to]: [&Scored; 2]) -> (String, Scored) {
    let (all, member) = (from.iter().cloned(), MEMBERS[number]);
    let is_there = to.iter().any(|it| it.1 == member);
    match kind {
        0 => (format!("ZMOVE {keys} MIN COUNT {}", number + 1), all.take(number + 1).collect()),
        1 => (format!("ZMOVE {keys} MAX"), all.rev().take(1).collect()),
        2 => (
            format!("ZMOVE {keys} BYSCORE ({number} 4 COUNT 2"),
            all.filter(|it| it.0 > number as i64 && it.0 <= 4).take(2).collect(),
        ),
        3 => (
            format!("ZMOVEMEMBER {keys} NX MEMBERS 1 {member}"),
            all.filter(|it| it.1 == member && !is_there).collect(),
        ),
        _ => (
            format!("ZMOVEMEMBER {keys} MEMBERS 2 {member} {member}"),
            all.filter(|it| it.1 == member).collect(),
        ),
    }
}

fn scored(words: impl IntoIterator<Item = String>) -> Scored {
    Vec::from_iter(words).chunks(2).map(|pair| (pair[1].parse().unwrap(), pair[0].clone())).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 150, failure_persistence: None, ..<_>::default() })]

    #[test]
    fn members_expire_as_in_a_map(small in 0..9u32, steps in prop::collection::vec((0..13usize, 0..2usize, 0..7usize, 0..9i64), 1..50)) {
        let (mut pair, mut sets) = (Pair::new(small), [Members::new(), Members::new()]);
        for (kind, key, member, ttl) in steps {
            // Expiries are odd and the time is even, so no member is asked for at the moment of its expiry.
            let at_ms = pair.now_ms() + 2 * ttl + 1;
            let both = sets.get_disjoint_mut([key, 1 - key]).unwrap();
            let (line, expected) = step_of_sets(kind, [KEYS[key], KEYS[1 - key]], MEMBERS[member], at_ms, both);
            let reply = pair.ask(&line);
            prop_assert_eq!(reply.as_integer().or(reply.integers().pop()), Some(expected), "{}", line);
            if kind == 9 {
                pair.restore_in_place(KEYS[key]);
            }
            pair.primary.now.wall.0 += 2000 * (ttl % 2);
            for (key, set) in KEYS.iter().zip(&mut sets) {
                set.retain(|_, expiry| expiry.is_none_or(|at_ms| at_ms > pair.now_ms()));
                check_set(&mut pair, key, set);
            }
        }
        pair.copy.now = pair.primary.now;
        KEYS.iter().for_each(|key| _ = pair.ask(&format!("SPERSIST {key} MEMBERS 7 {}", MEMBERS.join(" "))));
        pair.check_copy();
    }

    #[test]
    fn members_move_as_between_sorted_lists(small in 0..9u32, steps in prop::collection::vec((0..9usize, 0..2usize, 0..7usize), 1..50)) {
        let (mut pair, mut sets) = (Pair::new(small), [Scored::new(), Scored::new()]);
        for (kind, from, number) in steps {
            let mut added = vec![(kind as i64 - 3, MEMBERS[number].to_owned())];
            if kind < 5 {
                let keys = format!("{} {}", KEYS[from], KEYS[1 - from]);
                let (line, moved) = step_of_sorted_sets(kind, &keys, number, [&sets[from], &sets[1 - from]]);
                let reply = pair.ask(&line);
                prop_assert_eq!(&scored(reply.as_values().unwrap_or_default().iter().flat_map(texts)), &moved, "{}", line);
                sets[from].retain(|it| !moved.contains(it));
                added = moved;
            } else {
                pair.ask(&format!("ZADD {} {} {}", KEYS[1 - from], added[0].0, added[0].1));
            }
            sets[1 - from].retain(|old| added.iter().all(|new| new.1 != old.1));
            sets[1 - from].extend(added);
            sets[1 - from].sort();
            for (key, set) in KEYS.iter().zip(&sets) {
                prop_assert_eq!(&scored(texts(&pair.ask(&format!("ZRANGE {key} 0 -1 WITHSCORES")))), set);
            }
        }
        pair.check_copy();
    }
}

/// A pair whose set `s` has 5,000 members that have expired, 20 that expire later, and 20 without a TTL.
fn with_many_expired() -> Pair {
    let mut pair = Pair::new(128);
    let names =
        |prefix: &str, count| Vec::from_iter((0..count).map(|number| format!("{prefix}{number}"))).join(" ");
    pair.ask(&format!("SADDEX s PX 10 MEMBERS 5000 {}", names("expired", 5000)));
    pair.ask(&format!("SADDEX s PX 100000 MEMBERS 20 {}", names("later", 20)));
    pair.ask(&format!("SADD s {}", names("lasting", 20)));
    pair.primary.now.wall.0 += 1_000_000;
    pair
}

#[test]
fn a_write_on_a_whole_set_sees_no_expired_member_and_removes_only_few() {
    let lines = [
        "SUNIONSTORE to s",
        "SINTERSTORE to s s",
        "SDIFFSTORE to s none",
        "ZUNIONSTORE to 1 s",
        "SORT s ALPHA STORE to",
        "SPOP s 99",
    ];
    for line in lines {
        let mut pair = with_many_expired();
        let reply = pair.ask(line);
        assert_eq!(reply.as_integer().unwrap_or(texts(&reply).len() as i64), 40, "{line}");
        assert!(pair.primary.engine.stats.expired_fields < 1000, "{line}");
        pair.check_copy();
    }
}

#[test]
fn spop_draws_each_member_that_has_not_expired() {
    let mut pair = with_many_expired();
    let mut drawn = texts(&pair.ask("SPOP s 5"));
    for left in (0..35).rev() {
        drawn.push(String::from_utf8(pair.ask("SPOP s").as_bytes().unwrap().to_vec()).unwrap());
        assert_eq!(pair.ask("SCARD s").as_integer(), Some(left));
    }
    assert!(drawn.iter().all(|member| member.starts_with("la")), "{drawn:?}");
    assert_eq!(pair.ask("SPOP s"), Value::Null);
    pair.check_copy();
}

/// Redis refuses these commands for such a set, also from its primary.
#[test]
fn a_sorted_set_that_is_made_of_a_set_with_ttls_is_replicated_as_its_elements() {
    for name in ["ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE"] {
        let mut pair = Pair::new(128);
        pair.ask("SADDEX s EX 100 MEMBERS 1 m");
        pair.primary.run(&format!("{name} to 1 s"));
        let effects = decoded(&pair.primary.engine.effects.take().for_reader(Reader::Replicas));
        let effects = Vec::from_iter(effects.iter().map(|it| texts(it).join(" ")));
        assert!(effects.ends_with(&["DEL to", "ZADD to 1 m", "EXEC"].map(String::from)), "{effects:?}");
    }
}

#[test]
fn no_policy_evicts_a_blessed_key() {
    let value = "x".repeat(10_000);
    for policy in
        ["allkeys-lru", "allkeys-lfu", "allkeys-random", "volatile-lru", "volatile-ttl", "volatile-random"]
    {
        let mut test = TestEngine::new(Config::default());
        test.run(&format!("CONFIG SET maxmemory 2mb maxmemory-policy {policy}"));
        for number in 0..50 {
            test.run(&format!("SET kept{number} {value} EX 100"));
            test.run(&format!("BLESS SET kept{number} NO-EVICT"));
        }
        (0..1000).for_each(|number| _ = test.run(&format!("SET {number} {value} EX 1000")));
        assert!(test.engine.stats.evicted_keys > 700, "{policy}");
        assert!((0..50).all(|number| test.run(&format!("EXISTS kept{number}")) == ":1\r\n"), "{policy}");
    }
}

#[test]
fn blessed_keys_cannot_take_all_memory() {
    let (mut test, value) = (TestEngine::new(Config::default()), "x".repeat(10_000));
    test.run("CONFIG SET maxmemory 2mb maxmemory-policy allkeys-lru");
    let is_taken = |number: &usize| {
        [format!("SET {number} {value}"), format!("BLESS SET {number} NO-EVICT")]
            .iter()
            .all(|it| !test.ask(it).starts_with("-OOM"))
    };
    let count = (0..1000).take_while(is_taken).count();
    assert!((100..300).contains(&count), "{count}");
    test.run("BLESS CLEAR 0 NO-EVICT");
}

/// Some commands replace a value, but have effects that delete its key first.
#[test]
fn the_effects_of_each_transcript_keep_the_same_keys_blessed() {
    let folders = ["generic", "hash", "list", "set", "sorted_set", "string", "bitmap"];
    let listing =
        |it| std::fs::read_dir(format!("{}/tests/transcripts/{it}", env!("CARGO_MANIFEST_DIR"))).unwrap();
    for path in folders.into_iter().flat_map(listing).map(|it| it.unwrap().path()) {
        let (mut pair, text) = (Pair::new(128), std::fs::read_to_string(path).unwrap());
        for line in text.lines().filter_map(|it| it.strip_prefix("> ")) {
            let Ok(words) = split_args(line.as_bytes()) else { continue };
            pair.send(&words);
            // A client that is blocked, or in a transaction, would not answer the next requests.
            pair.primary.engine.disconnect(pair.primary.client);
            pair.primary.client = pair.primary.connect();
            let [blessed, in_copy] = [&pair.primary, &pair.copy].map(|it| it.engine.keyspace.blessed_len());
            assert_eq!(blessed, in_copy, "{line}");
            for key in pair.ask("KEYS *").as_values().unwrap().iter().filter_map(Value::as_bytes) {
                pair.send(&[b"BLESS", &b"SET"[..], key, b"NO-EVICT"]);
            }
        }
    }
}
