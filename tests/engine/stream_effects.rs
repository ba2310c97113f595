//! The effects of stream commands describe everything that happened. A server that applies them gets the same
//! entries, groups, consumers, pending entries and idempotent IDs, whatever its clock. Only the times when
//! consumers were last seen, and the number of refused duplicates, are each server's own.
//!
//! Random commands run on an engine whose clock advances. The effects of each are applied to another engine
//! with a clock far behind. After each command XINFO STREAM FULL must return the same on both.

use proptest::prelude::*;
use proptest::sample::select;
use seawall::commands;
use seawall::config::Config;
use seawall::engine::effects::Reader;
use seawall::protocol::request::{Batch, Limits, OwnedRequest, Parser};
use seawall::runtime::{Now, UnixTime};

use crate::test_engine::{NOW, TestEngine};

const START_MS: i64 = 1_700_000_000_000;
const KEYS: [&str; 2] = ["a", "b"];
/// Words that Redis 7.0 does not know. They may be propagated only within a script that checks whether they
/// are supported.
const NEW_WORDS: [&str; 7] = ["XNACK", "XDELEX", "XACKDEL", "KEEPREF", "DELREF", "ACKED", "IDMP"];

/// The commands in a stream of effects, without SELECT, MULTI and EXEC.
fn requests(stream: &[u8]) -> Vec<Vec<Vec<u8>>> {
    let (mut batch, limits) = (Batch::default(), Limits { bulk_bytes_max: 1 << 20, authenticated: true });
    Parser::default().parse(stream, &limits, usize::MAX, &mut batch);
    let all = batch.iter(stream).map(|request| request.iter().map(<[u8]>::to_vec).collect::<Vec<_>>());
    all.filter(|words| !matches!(words[0].as_slice(), b"SELECT" | b"MULTI" | b"EXEC")).collect()
}

fn new_engine(now_ms: i64) -> TestEngine {
    let mut config = Config::default();
    config.stream_node_max_entries = 3;
    let now = Now { wall: UnixTime(now_ms * 1000), ..NOW };
    let mut machine = TestEngine::with(config, commands::table(), 1, now);
    machine.engine.effects.set_readers(seawall::engine::effects::Audience::ALL);
    machine
}

/// Applies effects in the way a replica does.
fn apply(machine: &mut TestEngine, stream: &[u8]) {
    machine.engine.begin_batch(machine.now);
    for words in requests(stream) {
        let owned: OwnedRequest = words.iter().collect();
        let (prepared, mut reply) = (machine.engine.prepare(0, owned.request()), Vec::new());
        let applied =
            machine.engine.apply(machine.client, owned.request(), prepared, &mut reply, machine.now);
        assert!(applied.is_ok(), "{words:?} is refused: {applied:?}");
        let reply = String::from_utf8_lossy(&reply);
        assert!(!reply.starts_with('-'), "{words:?} is refused: {reply}");
    }
    machine.engine.end_batch(machine.now);
}

/// Everything that is known about the streams, except when consumers were last seen.
fn data(machine: &mut TestEngine) -> Vec<String> {
    let replies = KEYS.map(|key| machine.reply(&["XINFO", "STREAM", key, "FULL", "COUNT", "0"]));
    let mut lines = Vec::new();
    for reply in replies {
        let mut words = reply.lines();
        while let Some(word) = words.next() {
            lines.push(word.to_owned());
            if matches!(word, "seen-time" | "active-time" | "iids-duplicates") {
                words.next();
            }
        }
    }
    lines
}

/// A command from a template. `K` is a key, `I` an ID, `G` a group, `C` a consumer, `N` a number.
fn command() -> impl Strategy<Value = Vec<String>> {
    const TEMPLATES: &[&str] = &[
        "XADD K * f 1",
        "XADD K * f 1",
        "XADD K * f 1 g 2",
        "XADD K I f x",
        "XADD K 1700000000020-* f x",
        "XADD K NOMKSTREAM MAXLEN N * f 1",
        "XADD K MAXLEN ~ N * f 1",
        "XADD K MAXLEN ~ N LIMIT N * f 1",
        "XADD K NOMKSTREAM MINID ~ I LIMIT 4 * f 1",
        "XADD K MAXLEN ~ N ACKED * f 1",
        "XADD K MAXLEN N DELREF * f 1",
        "XADD K ACKED MINID I * f 1",
        "XADD K MINID I * f 1",
        "XADD K IDMP C N * f 1",
        "XADD K IDMP C N MAXLEN N * f 1",
        "XADD K IDMPAUTO C * f 1",
        "XCFGSET K IDMP-MAXSIZE 2",
        "XCFGSET K IDMP-DURATION 9",
        "XTRIM K MAXLEN N",
        "XTRIM K MAXLEN N KEEPREF",
        "XADD K KEEPREF MAXLEN N * f 1",
        "XTRIM K MAXLEN N ACKED",
        "XTRIM K MAXLEN ~ N ACKED LIMIT 2",
        "XTRIM K MINID I DELREF",
        "XTRIM K MAXLEN ~ N DELREF",
        "XTRIM K MAXLEN ~ N LIMIT 3",
        "XTRIM K MINID ~ I",
        "XTRIM K MINID = I",
        "XDEL K I I I",
        "XDELEX K IDS 2 I I",
        "XDELEX K DELREF IDS 3 I I I",
        "XDELEX K ACKED IDS 2 I I",
        "XACKDEL K G IDS 2 I I",
        "XACKDEL K G DELREF IDS 2 I I",
        "XACKDEL K G ACKED IDS 3 I I I",
        "XSETID K I ENTRIESADDED 100 MAXDELETEDID I",
        "XGROUP CREATE K G I MKSTREAM",
        "XGROUP CREATE K G 0",
        "XGROUP CREATE K G $ ENTRIESREAD N",
        "XGROUP SETID K G I ENTRIESREAD N",
        "XGROUP SETID K G $",
        "XGROUP DESTROY K G",
        "XGROUP CREATECONSUMER K G C",
        "XGROUP DELCONSUMER K G C",
        "XREADGROUP GROUP G C STREAMS K >",
        "XREADGROUP GROUP G C COUNT N STREAMS K >",
        "XREADGROUP GROUP G C COUNT N NOACK STREAMS K >",
        "XREADGROUP GROUP G C STREAMS K 0",
        "XREADGROUP GROUP G C COUNT N STREAMS K K > I",
        "XACK K G I I I",
        "XNACK K G SILENT IDS 3 I I I",
        "XNACK K G FATAL IDS 3 I I I FORCE",
        "XNACK K G FAIL IDS 2 I I FORCE RETRYCOUNT N",
        "XCLAIM K G C 0 I I",
        "XCLAIM K G C N I I JUSTID",
        "XCLAIM K G C 0 I I FORCE IDLE N RETRYCOUNT N",
        "XCLAIM K G C 0 I FORCE TIME 5 LASTID I",
        "XAUTOCLAIM K G C N 0",
        "XAUTOCLAIM K G C 0 I COUNT 2 JUSTID",
        "XREAD STREAMS K 0",
        "XPENDING K G",
        "DEL K",
        "COPY K K REPLACE",
    ];
    (select(TEMPLATES), proptest::collection::vec(any::<u32>(), 16)).prop_map(|(template, random)| {
        template.split(' ').zip(random).map(|(word, random)| fill(word, random)).collect()
    })
}

fn fill(word: &str, random: u32) -> String {
    let pick = |from: &[&str]| from[random as usize % from.len()].to_owned();
    match word {
        "K" => pick(&KEYS),
        "G" => pick(&["g", "h"]),
        "C" => pick(&["x", "y", "z"]),
        "N" => (random % 8).to_string(),
        "I" => format!("{}-{}", START_MS + i64::from(random % 40), random / 40 % 2),
        word => word.to_owned(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    #[test]
    #[ignore = "slow: ci/test tests"]
    fn the_effects_say_all_that_happened(steps in proptest::collection::vec((0..2i64, command()), 1..150)) {
        let (mut leader, mut follower) = (new_engine(START_MS), new_engine(1));
        for (advance_ms, words) in steps {
            leader.now.wall.0 += advance_ms * 1000;
            leader.reply(&words);
            let stream = leader.engine.effects.take();
            let stream = stream.for_reader(Reader::Replicas);
            let text = String::from_utf8_lossy(&stream);
            prop_assert!(text.lines().all(|word| !NEW_WORDS.contains(&word)), "{:?} leaves {:?}", words, text);
            apply(&mut follower, &stream);
            prop_assert_eq!(
                data(&mut leader), data(&mut follower),
                "after {:?}, which left {:?}", words, String::from_utf8_lossy(&stream)
            );
        }
    }
}

/// Redis accepts an idempotent ID only for an existing entry. Seawall does the same for clients.
#[test]
fn an_idempotent_id_is_propagated_while_its_entry_is_there() {
    let (mut leader, mut follower) = (new_engine(START_MS), new_engine(START_MS));
    let lines =
        ["MAXLEN 0", "MINID 9999999999999", "ACKED MAXLEN 0", "DELREF MAXLEN 0", "KEEPREF MAXLEN ~ 0"];
    for (number, trimming) in lines.iter().enumerate() {
        let line = format!("XADD a IDMP p {number} {trimming} * f 1");
        leader.reply(&line.split(' ').collect::<Vec<_>>());
    }
    let stream = leader.engine.effects.take();
    for words in requests(&stream.for_reader(Reader::Replicas)) {
        follower.reply(&words);
    }
    assert!(data(&mut leader).iter().any(|line| line == "iids-tracked"));
    assert_eq!(data(&mut leader), data(&mut follower));
}

/// Commands as Redis 7.0 and 8.6 propagate them. Clients may not send them in this form.
#[test]
fn a_replica_applies_what_redis_propagates() {
    let mut replica = new_engine(1);
    let requests = [
        "XADD a 1-1 f 1",
        "XADD a 2-1 f 1",
        "XADD a MAXLEN = 2 LIMIT 10 3-1 f 1",
        "XADD a IDMP p 1 4-1 f 1",
        "XADD a IDMP p 1 * f 1",
        "XADD a IDMP p 2 * f 1",
        "XADD a IDMPAUTO p 5-1 f 1",
        "XADD none IDMP p 1 * f 1",
        "XTRIM a MAXLEN = 2 LIMIT 0 ACKED",
        "XTRIM a MINID = 4-1 LIMIT 5",
    ];
    let stream: Vec<u8> = requests.iter().flat_map(|request| format!("{request}\r\n").into_bytes()).collect();
    apply(&mut replica, &stream);
    assert_eq!(replica.reply(&["XRANGE", "a", "-", "+", "COUNT", "9"]).matches("-1\r\n").count(), 2);
    assert_eq!(replica.reply(&["EXISTS", "none"]), ":0\r\n");
    let info = replica.reply(&["XINFO", "STREAM", "a"]);
    assert!(info.contains("iids-tracked\r\n:2\r\n") && info.contains("iids-duplicates\r\n:2\r\n"), "{info}");
}
