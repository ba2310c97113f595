//! Hashes that share the names of their fields.

use seawall::config::Config;

use crate::test_engine::TestEngine;

const KEYS: usize = 1000;

/// The first keys are written before their names count as frequent.
fn with_equal_hashes() -> TestEngine {
    let mut test = TestEngine::new(Config::default());
    test.run("config set rdbcompression no");
    let fields = String::from_iter((0..10).map(|it| format!(" a_long_name_of_field_{it} {it}")));
    (0..KEYS).for_each(|key| drop(test.run(&format!("hset {key}{fields}"))));
    test
}

#[test]
fn only_their_memory_differs() {
    let mut test = with_equal_hashes();
    let [first, last] =
        [0, 999].map(|key| test.run(&format!("memory usage {key}"))[1..].trim().parse::<usize>().unwrap());
    assert!(last < first / 3, "{first} and {last}");
    for line in [
        "dump #",
        "hdel # a_long_name_of_field_3",
        "hexpire # 99 fields 1 a_long_name_of_field_5",
        "hset # a_long_name_of_field_3 x",
        "hgetall #",
        "object encoding #",
        "dump #",
    ] {
        let [first, last] =
            ["0", "999"].map(|key| test.send(&Vec::from_iter(line.replace('#', key).split(' '))).1);
        assert!(first == last && !first.starts_with(b"-"), "{line}");
    }
}

#[test]
fn the_room_for_a_snapshot_includes_the_names() {
    let mut test = with_equal_hashes();
    let dumped_bytes = (KEYS * test.send(&["dump", "0"]).1.len()) as u64;
    assert!((dumped_bytes * 9 / 10..dumped_bytes * 3 / 2).contains(&test.engine.stored_bytes()));
}
