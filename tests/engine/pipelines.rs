//! A pipeline skips gates that its earlier requests have passed. It must give what its requests give one at a time.

use std::cell::Cell;

use proptest::prelude::*;
use proptest::sample::select;
use seawall::config::Config;
use seawall::engine::effects::{Audience, Reader};
use seawall::engine::{Flow, Laps, Requests};
use seawall::protocol::{Batch, Limits, Parser, encode};
use seawall::runtime::{Monotonic, Now};

use crate::test_engine::{NOW, TestEngine};

const PLAIN: &[&str] = &[
    "GET a",
    "GET b",
    "GET",
    "MGET a b c d e a b c d e a b c d e a b c d",
    "SET a 1",
    "SET b text PX 5",
    "SET b old PXAT 1",
    "SET a 2 GET",
    "MSET a 1 b 2 c 3 d 4 e 5",
    "INCR a",
    "INCR b",
    "LPUSH a x",
    "RPOP a",
    "DEL a",
    "SET other:key 1",
];

/// Each changes what a gate looks at, or what the client gets.
const OTHERS: &[&str] = &[
    "MULTI",
    "EXEC",
    "DISCARD",
    "WATCH a",
    "SELECT 1",
    "HELLO 3",
    "RESET",
    "CLIENT REPLY SKIP",
    "CLIENT REPLY OFF",
    "CLIENT REPLY ON",
    "CLIENT TRACKING ON",
    "CLIENT TRACKING OFF",
    "CLIENT PAUSE 1000 WRITE",
    "SUBSCRIBE __keyspace@0__:a",
    "UNSUBSCRIBE",
    "MONITOR",
    "CONFIG SET notify-keyspace-events KEAm",
    "CONFIG SET maxmemory 1",
    "CONFIG SET maxmemory-policy allkeys-random",
    "CONFIG SET min-replicas-to-write 1",
    "CONFIG SET slowlog-log-slower-than 0",
    "ACL SETUSER default -incr",
    "ACL SETUSER default resetkeys ~?",
    "EVAL return(redis.call('incr','a')) 0",
    "NOSUCH a",
];

/// What clients, the AOF and an operator can see afterwards.
#[derive(PartialEq, Debug)]
struct Seen {
    replies: String,
    stop: Option<(usize, Flow)>,
    effects: String,
    counts: String,
}

fn engine() -> TestEngine {
    let mut test = TestEngine::new(Config::default());
    test.engine.effects.set_readers(Audience::ALL);
    test
}

fn seen(mut test: TestEngine, replies: &[u8], stop: Option<(usize, Flow)>) -> Seen {
    let effects = test.engine.effects.take().for_reader(Reader::Log).escape_ascii().to_string();
    let (stats, session) = (&test.engine.stats, &test.engine.sessions[test.client]);
    let calls: Vec<_> = stats.commands.iter().map(|it| (it.calls, it.rejected, it.failed)).collect();
    let lookups = (stats.keyspace_hits, stats.keyspace_misses, stats.expired_keys, stats.evicted_keys);
    let counts = format!("{:?}", (lookups, session.commands, session.last_command, &stats.errors, calls));
    Seen { replies: replies.escape_ascii().to_string(), stop, effects, counts }
}

fn one_at_a_time(lines: &[&str]) -> Seen {
    let (mut test, mut replies) = (engine(), Vec::new());
    let stop = lines.iter().enumerate().find_map(|(index, line)| {
        let (flow, reply) = test.send(&line.split(' ').collect::<Vec<_>>());
        replies.extend(reply);
        (flow != Flow::Continue).then_some((index, flow))
    });
    seen(test, &replies, stop)
}

fn run_together(test: &mut TestEngine, lines: &[&str], mut laps: Laps) -> (Vec<u8>, Option<(usize, Flow)>) {
    let (mut input, mut batch, mut prepared, mut replies) =
        (Vec::new(), Batch::default(), Vec::new(), Vec::new());
    lines.iter().for_each(|line| encode(&mut input, &line.split(' ').collect::<Vec<_>>()));
    Parser::parse_behind(&input, 0, &Limits { bulk_bytes_max: 1 << 20, authenticated: true }, &mut batch);
    test.engine.prepare_all(0, &batch, &input, &mut prepared);
    let (range, out_bytes_max) = (0..lines.len(), usize::MAX);
    let requests = Requests { batch: &batch, input: &input, prepared: &prepared, range, out_bytes_max };
    let stop = test.engine.run_all(test.client, requests, &mut replies, &mut laps);
    (replies, stop)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    #[ignore = "slow: ci/test tests"]
    fn a_pipeline_gives_what_its_requests_give_one_at_a_time(
        lines in prop::collection::vec(prop_oneof![4 => select(PLAIN), 1 => select(OTHERS)], 1..40),
    ) {
        let mut test = engine();
        let (replies, stop) = run_together(&mut test, &lines, Laps::begin(|| NOW, Monotonic::default));
        prop_assert_eq!(seen(test, &replies, stop), one_at_a_time(&lines));
    }
}

thread_local! {
    static NANOS: Cell<u64> = const { Cell::new(0) };
}

/// Each request takes 50 µs.
fn stopwatch() -> Monotonic {
    Monotonic(NANOS.replace(NANOS.get() + 50_000))
}

fn clocks() -> Now {
    let mut now = NOW;
    now.mono.0 += NANOS.get();
    now.wall.0 += NANOS.get() as i64 / 1000;
    now
}

#[test]
fn a_key_expires_within_a_pipeline_and_each_request_has_its_own_time() {
    let mut test = engine();
    test.run("SET a 1 PX 1");
    let (replies, _) = run_together(&mut test, &["EXISTS a"; 60], Laps::begin(clocks, stopwatch));
    // It is gone when the clock shows 2 ms, which the pipeline learns up to three requests later.
    let found = replies.chunks(4).take_while(|reply| reply == b":1\r\n").count();
    assert!((39..=43).contains(&found), "{found}");
    assert!(replies[4 * found..].chunks(4).all(|reply| reply == b":0\r\n"));
    let exists = usize::from(test.engine.table().find(b"exists").unwrap());
    assert_eq!(test.engine.stats.commands[exists].nanos, 60 * 50_000);
}
