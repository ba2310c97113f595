//! Three regions make random concurrent edits, and read from each other at random moments, by batches or by merges.

use std::time::Duration;

use proptest::prelude::*;
use seawall::config::Config;
use seawall::engine::regions::{self, Figures, Incoming, Link, Outgoing};
use serde_json::{Value, json};

use crate::test_engine::{NOW, TestEngine};

const NAMES: [&str; 3] = ["ap", "eu", "us"];
/// A link brings all in this many turns, also if it needs a merge.
const TURNS: usize = 16;

/// Edits of one document and one string that undo each other in all ways. `#` stands for a number.
const RIVALS: [&str; 20] = [
    r#"JSON.SET any $ {"n":0,"a":[[1],{"n":1},3],"s":"","o":{"n":0.5}}"#,
    "JSON.SET any $.o {}",
    "JSON.SET any $.o.n #",
    "JSON.SET any $.a[1] [#]",
    "JSON.NUMINCRBY any $..n #",
    "JSON.ARRINSERT any $.a 0 [#] #",
    "JSON.ARRAPPEND any $.a[0] #",
    "JSON.ARRPOP any $.a 1",
    "JSON.ARRTRIM any $.a 1 2",
    "JSON.DEL any $.a[0]",
    "JSON.DEL any $.o",
    r#"JSON.MERGE any $ {"o":{"n":null,"m":#}}"#,
    r##"JSON.STRAPPEND any $.s "#""##,
    "DEL any",
    "SET string # XX",
    "APPEND string #",
    "SETRANGE string 1 #",
    "BITFIELD string INCRBY u5 6 # SET u4 3 #",
    "INCR string",
    "DEL string",
];

fn region(number: usize) -> TestEngine {
    let mut config = Config::default();
    (config.region.name, config.region.peer_timeout_seconds) = (NAMES[number].into(), 0);
    let mut test = TestEngine::with(config, seawall::commands::table(), 1 + number as u64, NOW);
    test.engine.observation.has_started = true;
    test.run("config set repl-backlog-size 16384");
    for peer in NAMES.iter().filter(|it| **it != NAMES[number]) {
        test.run(&format!("region peer {peer} 127.0.0.1:1"));
    }
    assert_eq!(Figures::of(&test.engine).format(), 3);
    test
}

fn turn(link: &mut impl Link, test: &mut TestEngine, input: &mut Vec<u8>, out: &mut Vec<u8>) {
    test.now.mono = test.now.mono + Duration::from_millis(1);
    let turn = link.turn(&mut test.engine, input, (out, true), test.now);
    input.drain(..turn.unwrap_or_else(|ended| panic!("{}", ended.reason)).used_bytes);
    while regions::step(&mut test.engine, test.now) {}
}

fn read(all: &mut [TestEngine; 3], reader: usize, sender: usize) {
    let Ok([to, from]) = all.get_disjoint_mut([reader, sender]) else { return };
    let peer = from.connect();
    let client = std::mem::replace(&mut from.client, peer);
    from.send(&regions::sync_request(&to.engine.config, NAMES[sender]));
    from.client = client;
    let (mut up, mut down) = (Vec::new(), Vec::new());
    let mut outgoing = Outgoing::take(&mut from.engine, peer).and_then(Result::ok).expect("a link");
    let mut incoming =
        Incoming::new(&mut to.engine, (NAMES[sender], ""), true, &mut up, to.now).ok().expect("a link");
    for _ in 0..TURNS {
        turn(&mut outgoing, from, &mut up, &mut down);
        turn(&mut incoming, to, &mut down, &mut up);
    }
    outgoing.close(&mut from.engine);
    incoming.close(&mut to.engine);
}

fn document(test: &mut TestEngine) -> Value {
    serde_json::from_str(test.run("JSON.GET all").lines().nth(1).unwrap()).unwrap()
}

fn sorted_numbers(text: &str) -> Vec<usize> {
    let mut numbers =
        Vec::from_iter(text.split(|it: char| !it.is_ascii_digit()).filter_map(|it| it.parse().ok()));
    numbers.sort_unstable();
    numbers
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn concurrent_edits_converge_and_none_is_lost(
        steps in prop::collection::vec((0..3_usize, 0..3 * RIVALS.len(), 0..3_usize, 0..2000_i64), 1..120),
    ) {
        let mut all = [0, 1, 2].map(region);
        all[0].run(r#"JSON.SET all $ {"n":0,"a":[],"s":"","o":{}}"#);
        all[0].run(RIVALS[0]);
        (1..3).for_each(|reader| read(&mut all, reader, 0));
        let mut made = Vec::new();
        for (number, (at, choice, peer, skew_us)) in steps.into_iter().enumerate() {
            let test = &mut all[at];
            test.now.wall.0 += skew_us;
            match choice.checked_sub(RIVALS.len()) {
                None => _ = test.ask(&RIVALS[choice].replace('#', &number.to_string())),
                // It pushes the batches out of the backlog.
                Some(0 | 1) => _ = test.run(&format!("SET filler {}", "x".repeat(40_000))),
                Some(2..20) => read(&mut all, at, peer),
                Some(_) => {
                    test.run("JSON.NUMINCRBY all $.n 1");
                    let index = peer.min(document(test)["a"].as_array().unwrap().len());
                    test.run(&format!("JSON.ARRINSERT all $.a {index} {number}"));
                    test.run(&format!(r#"JSON.STRAPPEND all $.s "{number},""#));
                    test.run(&format!("JSON.SET all $.o.m{number} true"));
                    test.run(&format!("APPEND numbers {number},"));
                    test.run("BITFIELD counts INCRBY u16 3 1");
                    made.push(number);
                }
            }
        }
        for _ in 0..3 {
            (0..9).for_each(|pair| read(&mut all, pair / 3, pair % 3));
        }
        let shown = all.each_mut().map(|test| {
            let values = ["JSON.GET all", "JSON.GET any", "MGET string numbers counts"].map(|it| test.send(&Vec::from_iter(it.split(' '))).1);
            (values, Figures::of(&test.engine).fingerprint())
        });
        prop_assert!(shown.iter().all(|it| *it == shown[0]), "{shown:?}");
        let (found, log) = (document(&mut all[0]), all[0].run("GET numbers"));
        prop_assert_eq!(&found["n"], &json!(made.len()));
        prop_assert_eq!(all[0].run("BITFIELD counts GET u16 3"), format!("*1\r\n:{}\r\n", made.len()));
        for text in [found["a"].to_string(), found["s"].to_string(), found["o"].to_string(), log.lines().skip(1).collect()] {
            prop_assert_eq!(&sorted_numbers(&text), &made);
        }
    }
}
