//! Which values are compressed, and when. The tests move the clocks and do the node's background work themselves.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use seawall::config::Config;
use seawall::dump::Loaded;
use seawall::engine::background::{self, Kind};
use seawall::regions::store::Store;
use seawall::runtime::UnixTime;

use crate::test_engine::TestEngine;

const KEYS: usize = 1000;
/// More than the idle time and the pause between two passes.
const LONG_SECONDS: u64 = 100;

struct Cache(TestEngine);

impl Cache {
    fn new() -> Cache {
        let mut test = TestEngine::new(Config::default());
        test.run("CONFIG SET value-compression yes");
        Cache(test)
    }

    fn with_records() -> Cache {
        let mut cache = Cache::new();
        cache.fill(0..KEYS, record);
        cache
    }

    fn fill(&mut self, numbers: std::ops::Range<usize>, value: fn(usize) -> Vec<u8>) {
        numbers.for_each(|number| assert_eq!(self.set(number, &value(number)), "+OK\r\n", "key {number}"));
    }

    fn set(&mut self, number: usize, value: &[u8]) -> String {
        self.0.reply(&[b"SET", number.to_string().as_bytes(), value])
    }

    fn assert_values(&mut self, numbers: std::ops::Range<usize>, value: fn(usize) -> Vec<u8>) {
        for number in numbers {
            let (value, (_, reply)) = (value(number), self.0.send(&["GET", &number.to_string()]));
            assert!(
                reply == [format!("${}\r\n", value.len()).as_bytes(), &value, b"\r\n"].concat(),
                "key {number}"
            );
        }
    }

    /// Lets time pass, and then runs all passes and trainings that are due.
    fn wait(&mut self, seconds: u64) {
        let TestEngine { engine, now, .. } = &mut self.0;
        (now.mono, now.wall) =
            (now.mono + Duration::from_secs(seconds), UnixTime(now.wall.0 + seconds as i64 * 1_000_000));
        while background::tick(engine, Kind::Compression, *now) {
            while (Kind::Compression.row().step)(engine, *now) {}
            let compression = &mut engine.background.compression;
            compression
                .take_samples()
                .into_iter()
                .for_each(|samples| compression.on_trained(samples.train()));
        }
    }

    /// Runs the passes that are due, and no training.
    fn run_passes(&mut self) {
        let TestEngine { engine, now, .. } = &mut self.0;
        while background::tick(engine, Kind::Compression, *now) {
            while (Kind::Compression.row().step)(engine, *now) {}
        }
    }

    /// Adds records as a file does.
    fn load(&mut self, numbers: std::ops::Range<usize>) {
        let TestEngine { engine, now, .. } = &mut self.0;
        for number in numbers {
            let (name, value) = (number.to_string(), Loaded::Text(record(number).into()));
            let key = engine.keyspace.hasher().key(name.as_bytes());
            engine.load_entry(0, key, value, None, 0, *now).unwrap();
        }
    }

    fn figure(&mut self, name: &str) -> usize {
        let info = self.0.ask("INFO compression stats");
        let value = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
        value.and_then(|it| it.parse().ok()).unwrap_or_else(|| panic!("INFO lacks {name}"))
    }

    fn data_bytes(&self) -> usize {
        self.0.engine.keyspace.memory_bytes()
    }
}

/// A number that looks random.
fn mixed(seed: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    seed.hash(&mut hasher);
    hasher.finish()
}

/// Text of about 600 bytes that has few repetitions, but is much like that of each other number.
fn text(kind: u64, number: usize) -> Vec<u8> {
    let field = |at: u8| format!("\"{:x}\":{}", mixed((kind, at)), mixed((at, number)) % 100);
    format!("{{{}}}", Vec::from_iter((0..28).map(field)).join(",")).into()
}

fn record(number: usize) -> Vec<u8> {
    text(1, number)
}

fn noise(number: usize) -> Vec<u8> {
    (0..75).flat_map(|at| mixed((number, at)).to_le_bytes()).collect()
}

#[test]
fn only_idle_values_are_compressed_and_a_dictionary_makes_them_small() {
    let mut cache = Cache::with_records();
    let plain_bytes = cache.data_bytes();
    cache.wait(50);
    assert_eq!(cache.figure("compressed_values"), 0);
    cache.assert_values(0..KEYS / 5, record);
    cache.wait(30);
    assert_eq!(
        [cache.figure("compressed_values"), cache.figure("compression_dictionaries")],
        [KEYS * 4 / 5, 1]
    );
    assert!(cache.data_bytes() < plain_bytes / 2, "{} of {plain_bytes}", cache.data_bytes());
    assert!(
        cache.figure("compression_saved_bytes").abs_diff(plain_bytes - cache.data_bytes()) < plain_bytes / 20
    );
    cache.assert_values(0..KEYS, record);
}

#[test]
fn a_scan_leaves_values_compressed_and_repeated_reads_make_them_plain() {
    let mut cache = Cache::with_records();
    cache.wait(LONG_SECONDS);
    cache.0.run("CONFIG RESETSTAT");
    for _ in 0..5 {
        cache.assert_values(0..KEYS, record);
        cache.wait(LONG_SECONDS);
    }
    assert_eq!([cache.figure("compressed_values"), cache.figure("compressions")], [KEYS, 0]);
    (0..4).for_each(|_| cache.assert_values(0..10, record));
    assert_eq!(cache.figure("compressed_values"), KEYS - 10);
}

#[test]
fn readers_leave_few_plain_copies_behind() {
    let mut cache = Cache::with_records();
    cache.wait(LONG_SECONDS);
    for command in ["redis.call('GET', i)", "redis.call('SET', i, 'other', 'NX', 'GET')"] {
        cache.0.reply(&["EVAL", &format!("for i = 0, {KEYS} - 1 do {command} end"), "0"]);
        let keyspace = &cache.0.engine.keyspace;
        let is_open = |number: &usize| {
            keyspace.databases[0]
                .get(&keyspace.hasher().key(number.to_string().as_bytes()))
                .unwrap()
                .is_open()
        };
        assert!((1..=16).contains(&(0..KEYS).filter(is_open).count()), "{command}");
    }
}

/// It looks at all keys at once, so the plain copies would take the memory of all data.
#[test]
fn the_estimate_for_becoming_a_region_leaves_no_plain_copy() {
    let mut cache = Cache::with_records();
    cache.0.run(&format!("RPUSH list {}", "an-item-of-the-list ".repeat(100).trim_end()));
    let of_plain_values = Store::estimate_adoption(&cache.0.engine.keyspace);
    cache.wait(LONG_SECONDS);
    assert_eq!(cache.figure("compressed_values"), KEYS + 1);
    let keyspace = &cache.0.engine.keyspace;
    assert_eq!(Store::estimate_adoption(keyspace), of_plain_values);
    for name in ["0", "list"] {
        assert!(
            !keyspace.databases[0].get(&keyspace.hasher().key(name.as_bytes())).unwrap().is_open(),
            "{name}"
        );
    }
}

#[test]
fn commands_that_need_no_value_decompress_nothing() {
    let mut cache = Cache::with_records();
    cache.wait(LONG_SECONDS);
    cache.0.run("CONFIG RESETSTAT");
    for command in ["SET 1 other NX", "MSETNX 1 a 2 b", "SET 3 other XX", "EXPIRE 4 1000", "TYPE 5", "DEL 6"]
    {
        cache.0.ask(command);
        assert_eq!(cache.figure("decompressions"), 0, "{command}");
    }
    let keyspace = &cache.0.engine.keyspace;
    let length = keyspace.databases[0].get(&keyspace.hasher().key(b"7")).map(|it| it.value_len());
    assert_eq!((length, cache.figure("decompressions")), (Some(record(7).len()), 0));
}

#[test]
fn a_write_that_only_reads_the_value_counts_as_a_use() {
    let mut cache = Cache::with_records();
    cache.wait(LONG_SECONDS);
    (0..4).for_each(|_| _ = cache.0.ask("GETEX 1 EX 1000"));
    assert_eq!(cache.figure("compressed_values"), KEYS - 1);
}

#[test]
fn writers_compress_again_when_text_follows_random_values() {
    let mut cache = Cache::new();
    cache.fill(0..KEYS, noise);
    let limit = cache.0.engine.used_memory();
    cache.0.run(&format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru"));
    cache.fill(KEYS..3 * KEYS, noise);
    assert_eq!(cache.figure("compressed_values"), 0);
    cache.fill(3 * KEYS..4 * KEYS, |_| vec![b'x'; 600]);
    assert!(cache.figure("compressed_values") > KEYS / 2, "{}", cache.figure("compressed_values"));
}

/// A pass would have to look at many keys for each of these values.
#[test]
fn large_values_among_many_small_ones_evict_nothing() {
    let mut cache = Cache::new();
    cache.fill(0..100 * KEYS, |_| b"short".into());
    let limit = cache.0.engine.used_memory() + (1 << 20);
    cache.0.run(&format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru"));
    cache.wait(0);
    cache.fill(100 * KEYS..100 * KEYS + 100, |number| record(number).repeat(1500));
    assert_eq!(cache.figure("evicted_keys"), 0);
}

#[test]
fn a_value_that_does_not_shrink_is_tried_again_only_after_its_next_use() {
    let mut cache = Cache::new();
    cache.fill(0..KEYS, noise);
    for _ in 0..5 {
        cache.0.run("INCR counter");
        cache.wait(LONG_SECONDS);
    }
    assert_eq!([cache.figure("compressions_failed"), cache.figure("compression_overhead_bytes")], [KEYS, 0]);
    cache.fill(0..10, record);
    cache.wait(LONG_SECONDS);
    assert_eq!([cache.figure("compressions_failed"), cache.figure("compressed_values")], [KEYS, 10]);
}

#[test]
fn a_value_that_arrives_with_an_old_access_clock_is_compressed() {
    let mut cache = Cache::with_records();
    cache.wait(LONG_SECONDS);
    let script = "redis.call('RESTORE', 'old', 0, redis.call('DUMP', 0), 'IDLETIME', 100000)";
    cache.0.reply(&["EVAL", script, "0"]);
    cache.wait(LONG_SECONDS);
    assert_eq!(cache.figure("compressed_values"), KEYS + 1);
}

#[test]
fn other_data_get_a_new_dictionary_and_the_old_one_goes_with_its_last_value() {
    const MANY: usize = 20_000;
    let mut cache = Cache::new();
    cache.fill(0..MANY, record);
    cache.wait(LONG_SECONDS);
    let first_bytes = cache.figure("compressed_bytes");
    for part in 2..6 {
        cache.fill(part * MANY / 2..(part + 1) * MANY / 2, |number| text(2, number));
        let before_bytes = cache.figure("compressed_bytes");
        cache.wait(LONG_SECONDS);
        let added_bytes = cache.figure("compressed_bytes").saturating_sub(before_bytes);
        assert!(
            part < 5 || added_bytes < first_bytes * 6 / 10,
            "{added_bytes} for half as many as {first_bytes}"
        );
    }
    assert_eq!(cache.figure("compression_dictionaries"), 2);
    (1..MANY * 2).for_each(|number| _ = cache.0.run(&format!("DEL {number}")));
    cache.wait(LONG_SECONDS);
    assert_eq!(cache.figure("compression_dictionaries"), 1, "a single value moves to the present dictionary");
    cache.assert_values(0..1, record);
    (0..MANY * 3).for_each(|number| _ = cache.0.run(&format!("DEL {number}")));
    cache.wait(1);
    assert_eq!(
        [cache.figure("compression_dictionaries"), cache.figure("compression_overhead_bytes")],
        [0, 0]
    );
}

#[test]
fn at_maxmemory_values_are_compressed_before_a_key_goes_or_a_write_fails() {
    for policy in ["allkeys-lru", "allkeys-lfu", "noeviction"] {
        let mut cache = Cache::with_records();
        let limit = cache.0.engine.used_memory();
        cache.wait(0);
        cache.0.run(&format!("CONFIG SET maxmemory {limit} maxmemory-policy {policy}"));
        cache.fill(KEYS..2 * KEYS, record);
        assert_eq!(cache.figure("evicted_keys"), 0, "{policy}");
        cache.assert_values(0..2 * KEYS, record);
        let refused =
            (2 * KEYS..10 * KEYS).filter(|it| cache.set(*it, &record(*it)).starts_with("-OOM")).count();
        assert!(refused + cache.figure("evicted_keys") > 3 * KEYS, "{policy}");
        let engine = &cache.0.engine;
        assert!(engine.used_memory() - engine.memory_not_evictable() < limit + limit / 32, "{policy}");
    }
}

/// Together these values take many times the limit when they are plain.
#[test]
fn no_request_makes_more_values_plain_than_there_is_room_for() {
    const LIMIT_BYTES: usize = 4 << 20;
    let mut cache = Cache::new();
    cache.0.run(&format!("CONFIG SET maxmemory {LIMIT_BYTES} request-max-memory {LIMIT_BYTES}"));
    cache.wait(0);
    cache.fill(0..100, |_| vec![0; 500_000]);
    let keys = String::from_iter((0..100).map(|number| format!(" {number}")));
    for command in ["BITOP OR result", "MGET"] {
        assert!(cache.0.ask(&format!("{command}{keys}")).contains("request-max-memory"), "{command}");
    }
    for edit in ["'HDEL', i, 'field'", "'SETBIT', i, 0, 0", "'APPEND', i, ''"] {
        cache.0.reply(&["EVAL", &format!("for i = 0, 99 do redis.pcall({edit}) end"), "0"]);
        assert!(cache.data_bytes() < 2 * LIMIT_BYTES, "{edit}");
    }
}

#[test]
fn no_key_is_evicted_while_a_training_outlasts_the_load() {
    let mut cache = Cache::new();
    cache.0.run("CONFIG SET maxmemory 300kb maxmemory-policy allkeys-lru");
    cache.0.engine.begin_load(0, cache.0.now);
    cache.load(0..KEYS / 2);
    cache.run_passes();
    let samples = cache.0.engine.background.compression.take_samples();
    assert!(samples.is_some(), "a training begins");
    cache.load(KEYS / 2..KEYS);
    // This pass frees nothing, since the values were compressed as they came.
    cache.run_passes();
    cache.load(KEYS..4 * KEYS);
    cache.0.engine.end_load(cache.0.now);
    assert!(cache.data_bytes() > 300 << 10);
    cache.assert_values(0..4 * KEYS, record);
}

#[test]
fn a_pass_during_which_the_limit_has_changed_is_followed_by_another_at_once() {
    let mut cache = Cache::with_records();
    let TestEngine { engine, now, .. } = &mut cache.0;
    assert!(background::tick(engine, Kind::Compression, *now));
    cache.0.run("CONFIG SET maxmemory 1gb");
    let TestEngine { engine, now, .. } = &mut cache.0;
    while (Kind::Compression.row().step)(engine, *now) {}
    assert!(background::tick(engine, Kind::Compression, *now));
}

#[test]
fn a_lower_maxmemory_evicts_nothing_if_compression_is_enough() {
    let mut cache = Cache::with_records();
    cache.wait(0);
    let limit = cache.data_bytes() / 2;
    cache.0.run(&format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru"));
    cache.assert_values(0..KEYS, record);
    assert!(cache.data_bytes() <= limit);
}

/// These values hardly shrink without a dictionary, and the test runs no training.
#[test]
fn no_key_is_evicted_for_lack_of_a_trained_dictionary() {
    let mut cache = Cache::with_records();
    let limit = cache.data_bytes() * 4 / 10;
    cache.0.run(&format!("CONFIG SET maxmemory {limit} maxmemory-policy allkeys-lru"));
    (0..3).for_each(|_| cache.assert_values(0..KEYS, record));
    assert!(cache.data_bytes() <= limit);
}

#[test]
fn the_estimate_finds_a_few_large_values_among_many_small_ones() {
    let mut cache = Cache(TestEngine::new(Config::default()));
    cache.fill(0..20 * KEYS, |_| b"short".into());
    cache.fill(0..200, |number| record(number).repeat(40));
    let (estimate, large_bytes) =
        (cache.figure("compression_estimated_saved_bytes"), 200 * 40 * record(0).len());
    assert!(estimate.abs_diff(large_bytes) < large_bytes / 5, "{estimate} of {large_bytes}");
}

#[test]
fn when_it_is_turned_off_values_become_plain_as_far_as_there_is_room() {
    let mut cache = Cache::with_records();
    let plain_bytes = cache.data_bytes();
    cache.wait(LONG_SECONDS);
    cache.0.run(&format!("CONFIG SET value-compression no maxmemory {}", plain_bytes / 2));
    cache.wait(LONG_SECONDS);
    assert!((1..KEYS).contains(&cache.figure("compressed_values")) && cache.data_bytes() <= plain_bytes / 2);
    cache.fill(0..10, record);
    cache.0.run("CONFIG SET maxmemory 0");
    cache.wait(LONG_SECONDS);
    assert_eq!([cache.figure("compressed_values"), cache.data_bytes()], [0, plain_bytes]);
    cache.assert_values(0..KEYS, record);
}

#[test]
fn the_estimate_is_near_what_compression_then_saves() {
    let mut cache = Cache(TestEngine::new(Config::default()));
    cache.fill(0..KEYS, record);
    cache.fill(KEYS..2 * KEYS, noise);
    assert!(!cache.0.ask("INFO everything").contains("compression_enabled"));
    let estimate = cache.figure("compression_estimated_saved_bytes");
    cache.0.run("CONFIG SET value-compression yes");
    cache.wait(LONG_SECONDS);
    let saved = cache.figure("compression_saved_bytes");
    assert!(estimate.abs_diff(saved) < saved / 4, "{estimate} against {saved}");
}

#[test]
fn collections_and_documents_keep_their_order_and_encoding() {
    let words = |format: fn(usize) -> String| String::from_iter((0..40).map(|it| format(it * 7 % 40)));
    let cases = [
        (
            format!("HSET k{}", words(|it| format!(" field-{it} the-value-of-field-{it}"))),
            "HGETALL k",
            "HSET k a b",
        ),
        (format!("HSET k long {} short 1", "text-".repeat(60)), "HGETALL k", "HEXPIRE k 9999 FIELDS 1 short"),
        (format!("SADD k{}", words(|it| format!(" the-name-of-member-{it}"))), "SMEMBERS k", "SADD k a"),
        (format!("SADD k{}", words(|it| format!(" {}", (1 << 40) + it))), "SMEMBERS k", "SADD k 1"),
        (
            format!("ZADD k{}", words(|it| format!(" {it}.5 the-member-{it}"))),
            "ZRANGE k 0 -1 WITHSCORES",
            "ZPOPMIN k",
        ),
        (format!("RPUSH k{}", words(|it| format!(" the-text-of-item-{it}"))), "LRANGE k 0 -1", "RPOP k"),
        (
            format!("JSON.SET k $ {{{}\"z\":[]}}", words(|it| format!("\"the-name-{it}\":1.5e{it},"))),
            "JSON.GET k",
            "JSON.DEL k $.z",
        ),
        (format!("HSET k status 200 body {}", "<p>text</p>".repeat(2000)), "HGETALL k", "HDEL k status"),
        (format!("RPUSH k{}", format!(" {}", "job-".repeat(250)).repeat(20)), "LRANGE k 0 -1", "RPOP k"),
        (format!("SET k {}", "long-".repeat(9000)), "GET k", "SETRANGE k 3 x"),
    ];
    for (write, read, edit) in cases {
        let [mut plain, mut cache] = [Cache(TestEngine::new(Config::default())), Cache::new()];
        for change in [&write, "EXPIRE k 99999", "COPY k copy", edit, "RENAME copy k"] {
            assert_eq!(cache.0.run(change), plain.0.run(change), "{change}");
            [&mut plain, &mut cache].into_iter().for_each(|it| it.wait(LONG_SECONDS));
            assert!(cache.figure("compressed_values") > 0, "{write}");
            for look in [read, "OBJECT ENCODING k", "TYPE k", "PTTL k", "OBJECT IDLETIME k"] {
                assert_eq!(cache.0.ask(look), plain.0.ask(look), "{look} after {change}");
            }
        }
    }
}
