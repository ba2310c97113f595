//! INFO must have every field of Redis 7.0, because exporters and dashboards read them by name.

use std::collections::BTreeSet;
use std::time::Duration;

use proptest::collection::vec;
use proptest::proptest;
use proptest::sample::select;
use seawall::config::Config;
use seawall::engine::big_keys::Step;
use seawall::engine::figures::{Field, Kind, Row, SECTIONS, Value, View};
use seawall::engine::{Engine, Flow, Job};
use seawall::replication::Link;
use seawall::runtime::{Monotonic, Now};

use crate::test_engine::{NOW, TestEngine};

/// The reply of a new redis-server 7.0.15 to INFO EVERYTHING, with its sections.
const REFERENCE: &str = include_str!("../data/info-7.0.15.txt");

fn info(test: &mut TestEngine) -> String {
    test.run("info everything")
}

/// The section and name of each field.
fn fields(text: &str) -> BTreeSet<(String, String)> {
    let (mut section, mut found) = (String::new(), BTreeSet::new());
    for line in text.lines().map(str::trim_end) {
        if let Some(title) = line.strip_prefix("# ") {
            section = title.to_owned();
        } else if let Some((name, _)) = line.split_once(':') {
            found.insert((section.clone(), name.to_owned()));
        }
    }
    found
}

#[test]
fn every_field_of_redis_is_there_and_in_its_section() {
    let (ours, theirs) = (fields(&info(&mut TestEngine::new(Config::default()))), fields(REFERENCE));
    assert!(theirs.len() > 100, "the reference is read");
    let missing: Vec<_> = theirs.difference(&ours).collect();
    assert!(missing.is_empty(), "{missing:#?}");
}

/// The replication stream can follow the snapshot without a pause.
#[test]
fn what_follows_a_snapshot_is_no_part_of_it() {
    let mut test = TestEngine::new(Config::default());
    test.engine.follow("127.0.0.1", 1, NOW);
    test.engine.set_link(Link::Transfer { total: Some(100), received: 0, last: NOW.mono }, NOW.mono);
    test.engine.heard_of_primary(60, NOW.mono);
    test.engine.heard_of_primary(60, NOW.mono);
    let text = info(&mut test);
    for line in ["master_sync_read_bytes:100", "master_sync_left_bytes:0", "master_sync_perc:100.00"] {
        assert!(text.contains(line), "{line}: {text}");
    }
}

fn has_right_kind(field: &Field, value: &Value<'_>) -> bool {
    match (field.kind, value) {
        (Kind::Counter | Kind::Gauge, Value::Whole(_) | Value::Decimal(..) | Value::Percent(_)) => true,
        (Kind::Flag, Value::Whole(number)) => matches!(number, 0 | 1),
        (Kind::State, Value::Text(_)) | (Kind::Text, Value::Text(_) | Value::Whole(_)) => true,
        (Kind::Percentiles, Value::Percentiles(pairs)) => !pairs.is_empty(),
        _ => false,
    }
}

fn primary_of_region() -> TestEngine {
    let mut config = Config::default();
    config.region.name = "eu".into();
    let mut test = TestEngine::new(config);
    test.run("region peer us 127.0.0.1:1");
    test
}

/// Whatever renders the table can rely on the kind of a figure.
#[test]
fn values_are_what_their_kind_says() {
    let mut test = TestEngine::new(Config::default());
    test.run("config set slowlog-log-slower-than 0");
    test.run("get a");
    test.run("set a 1");
    let Flow::Job(Job::FindBigKeys(search)) = test.send(&["memory", "bigkeys"]).0 else {
        panic!("it is a job")
    };
    test.engine.big_keys.enqueue(test.client, search);
    while test.engine.find_big_keys(test.client, &mut Vec::new(), NOW) != Step::Done {}
    for words in ["hotkeys start metrics 1 cpu", "get", "config set min-replicas-to-write 1", "psync ? -1"] {
        test.ask(words);
    }
    test.engine.follow("127.0.0.1", 1, NOW);
    test.engine.io_threads.worked.push(Duration::from_secs(1));
    let region = primary_of_region();
    for (section, row) in SECTIONS.iter().flat_map(|it| it.rows.iter().map(|row| (it.name, row))) {
        let view = View::new(if section == "regions" { &region.engine } else { &test.engine }, NOW);
        match row {
            Row::One(figure) => {
                let value = (figure.read)(&view);
                assert!(
                    value == Value::Absent || has_right_kind(&figure.field, &value),
                    "{figure:?} {value:?}"
                );
            }
            Row::Each(family) => {
                let members = (family.read)(&view);
                assert!(!members.is_empty(), "{family:?}");
                for member in members {
                    assert_eq!(member.values.len(), family.fields.len(), "{member:?}");
                    let mut pairs = family.fields.iter().zip(&member.values);
                    assert!(
                        pairs.all(|(field, value)| *value == Value::Absent || has_right_kind(field, value)),
                        "{member:?}"
                    );
                }
            }
        }
    }
}

#[test]
fn a_replica_says_how_long_it_has_had_no_primary_whatever_it_is_told_to_follow() {
    let mut test = TestEngine::new(Config::default());
    let at = |seconds: u64| Now { mono: Monotonic(seconds * 1_000_000_000), ..NOW };
    test.engine.follow("127.0.0.1", 1, at(10));
    test.engine.follow("127.0.0.1", 2, at(15));
    let since = |engine: &Engine| engine.replication.upstream.as_ref().unwrap().down_since;
    assert_eq!(since(&test.engine), Some(at(10).mono));
}

fn assert_lines(test: &mut TestEngine, lines: &[&str]) {
    let text = info(test);
    for line in lines {
        assert!(text.lines().any(|found| found == *line), "{line}: {text}");
    }
}

#[test]
fn attempts_and_outages_of_a_link_are_counted() {
    let mut test = TestEngine::new(Config::default());
    let at = |seconds: u64| Monotonic(seconds * 1_000_000_000);
    test.engine.follow("127.0.0.1", 1, NOW);
    let (attempt, up, down) = (Link::Connecting, Link::Connected, Link::Connect);
    for (link, seconds) in
        [(attempt, 1), (up, 5), (down, 10), (attempt, 11), (down, 11), (attempt, 12), (up, 13)]
    {
        test.engine.set_link(link, at(seconds));
    }
    test.now.mono = at(20);
    assert_lines(&mut test, &["master_current_sync_attempts:2", "master_total_sync_attempts:3"]);
    assert_lines(&mut test, &["master_link_up_since_seconds:7", "total_disconnect_time_sec:3"]);
    test.engine.set_link(down, at(16));
    assert_lines(&mut test, &["total_disconnect_time_sec:7"]);
}

#[test]
fn expiry_by_the_cycle_is_counted_apart() {
    let mut test = TestEngine::new(Config::default());
    for name in ["read", "left"] {
        test.run(&format!("set {name} 1 px 1"));
        test.run(&format!("hsetex {name}-hash px 1 fields 2 a 1 b 1"));
    }
    test.now.wall.0 += 1_000_000;
    test.run("exists read read-hash");
    test.engine.expire_step(test.now);
    assert_lines(
        &mut test,
        &["expired_keys:2", "expired_keys_active:1", "expired_subkeys:4", "expired_subkeys_active:2"],
    );
}

#[test]
fn a_client_is_active_for_half_a_second() {
    let mut test = TestEngine::new(Config::default());
    test.run("ping");
    test.client = test.connect();
    assert_lines(&mut test, &["active_clients:2"]);
    test.now.mono.0 += 600_000_000;
    assert_lines(&mut test, &["active_clients:1"]);
}

/// Each makes or ends a hash with field TTLs in another way. `K` and `L` are keys.
const CHANGES: &[&str] = &[
    "hset K a 1 b 1",
    "hsetex K px 5 fields 1 a 1",
    "hsetex K ex 100 fields 2 b 1 c 1",
    "hpexpire K 9 fields 1 b",
    "hgetex K px 3 fields 1 a",
    "hpersist K fields 2 a b",
    "hdel K b c",
    "set K 1",
    "del K",
    "pexpire K 2",
    "rename K L",
    "copy K L replace",
    "move K 1",
    "swapdb 0 1",
    "flushdb",
];

proptest! {
    #[test]
    fn subexpiry_counts_the_hashes_with_field_ttls(steps in vec((select(CHANGES), "[xyz]", "[xyz]"), 1..40)) {
        let mut test = TestEngine::new(Config::default());
        test.engine.config.set(&[(b"hash-max-listpack-entries", b"2")], true).unwrap();
        for (change, key, other) in steps {
            test.ask(&change.replace('K', &key).replace('L', &other));
            test.now.wall.0 += 1000;
            let ttls = ["x", "y", "z"].map(|key| test.ask(&format!("hpexpiretime {key} fields 3 a b c")));
            let timed = ttls.iter().filter(|reply| reply.contains(":17")).count();
            let info = test.run("info keyspace");
            let line = info.lines().find(|line| line.starts_with("db0:")).unwrap_or("subexpiry=0");
            assert_eq!(line.split("subexpiry=").nth(1), Some(&*timed.to_string()));
        }
    }
}
