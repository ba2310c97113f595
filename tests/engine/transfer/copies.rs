//! Random commands of all types run during an export. The target, its AOF and its replicas get an exact copy.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use seawall::engine::effects::Reader;
use seawall::engine::transfer::Freeze;
use seawall::keyspace::hash_slot;
use seawall::protocol::request::OwnedRequest;

use super::{Target, begin, changes, moving, new_engine, repeat, slice};
use crate::effects::{command, fill, requests};
use crate::test_engine::TestEngine;

/// Beside those of [`command`]. `@` stands for the hash tag, and `#` for a small number.
const TEMPLATES: &[&str] = &[
    "XADD @x * F V",
    "XADD @x MAXLEN ~ 700 * F V",
    "XADD @x IDMP p # * F V",
    "XCFGSET @x IDMP-MAXSIZE #",
    "XGROUP CREATE @x group 0 MKSTREAM",
    "XREADGROUP GROUP group F COUNT 2 STREAMS @x >",
    "XAUTOCLAIM @x group F 0 0 COUNT 1",
    "XNACK @x group FAIL IDS 1 #-0",
    "XACK @x group #-0",
    "XDEL @x #-0",
    "JSON.SET @json $ {\"list\":[#]} NX",
    "JSON.ARRAPPEND @json $.list #",
    "JSON.NUMINCRBY @json $.list[0] 0.5",
    "JSON.DEL @json $.list[#]",
    "BF.ADD @bloom V",
    "CF.ADD @cuckoo V",
    "CMS.INCRBY @counts V #",
    "TOPK.ADD @top V F",
    "TDIGEST.ADD @digest #",
    "TS.ADD @series * # ON_DUPLICATE SUM",
    "TS.INCRBY @series #",
    "VADD @vectors VALUES 2 # 1 F",
    "VREM @vectors F",
    "ARSET @array # V",
    "PHSET @paths F FIELDS 1 # V",
    "PHPATHDEL @paths F",
    "SETBIT @bits #00000 1",
    "FT.SUGADD @words F #",
    "SETRANGE @text #00000 V",
    "HSET @hash # V",
    "HPEXPIRE @hash M FIELDS 1 #",
    "SPOP @set 3",
    "ZPOPMIN @sorted",
    "LMOVE @list @list LEFT RIGHT",
    "RENAME @list a",
    "PEXPIRE @set M",
    "UNLINK @sorted",
    "EVAL redis.call('incr','{s}k')redis.call('incr','{m}k')redis.call('incr','{n}k') 1 @k",
    "EVAL redis.set_repl(redis.REPL_NONE)redis.call('incr',KEYS[1]) 1 @k",
];

/// Values of all types, and how often each request runs for a large one.
const FIRST: &[(usize, &str)] = &[
    (1500, "SET {m}# # PX #0"),
    (800, "XADD {m}x #-0 f LONG"),
    (1, "XGROUP CREATE {m}x group 0"),
    (9, "XREADGROUP GROUP group # COUNT 2 STREAMS {m}x >"),
    (1, "PEXPIRE {m}x 9999999"),
    (1, "JSON.SET {m}json $ {\"list\":[]}"),
    (300, "JSON.ARRAPPEND {m}json $.list \"LONG\""),
    (15, "SETRANGE {m}text #00000 x"),
    (1, "PEXPIRE {m}text 9999999"),
    (300, "HSET {m}hash # LONG"),
    (300, "SADD {m}set #LONG"),
    (300, "ZADD {m}sorted 0.# #LONG"),
    (300, "RPUSH {m}list #LONG"),
    (300, "ARSET {m}array # LONG"),
    (300, "PHSET {m}paths # FIELDS 1 f LONG"),
    (1, "CONFIG SET bitmap-default-roaring yes"),
    (300, "SETBIT {m}bits #00000 1"),
    (30, "VADD {m}vectors VALUES 2 # 1 #LONG"),
    (1, "CMS.INITBYDIM {m}counts 20 2"),
    (1, "TOPK.RESERVE {m}top 2"),
    (1, "TDIGEST.CREATE {m}digest"),
    (1, "TS.CREATE {m}series LABELS a b"),
    (1, "TS.CREATE {m}sums"),
    (1, "TS.CREATERULE {m}series {m}sums AGGREGATION sum 100"),
];

#[derive(Clone, Debug)]
struct Step {
    advance_ms: i64,
    db: usize,
    words: Vec<String>,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let other = (select(TEMPLATES), any::<u32>()).prop_map(|(template, random)| {
        let template = template.replace('#', &(1 + random % 9).to_string());
        template.split(' ').map(|word| fill(word, random / 9)).collect::<Vec<_>>()
    });
    let (db, tag) = (select(&[0, 0, 0, 0, 1, 2][..]), select(&["{m}", "{m}", "{m}", "{n}", "{s}"][..]));
    let step = (0i64..60, db, tag, prop_oneof![command(), other]).prop_map(|(advance_ms, db, tag, words)| {
        let is_key = |word: &str| word.len() == 1 && "abcdhi".contains(word);
        let tagged =
            |word: &String| if is_key(word) { format!("{tag}{word}") } else { word.replace('@', tag) };
        Step { advance_ms, db, words: words.iter().map(tagged).collect() }
    });
    proptest::collection::vec(step, 0..150)
}

fn take_step(source: &mut TestEngine, step: &Step) {
    source.now.wall.0 += step.advance_ms * 1000;
    source.engine.sessions[source.client].db = step.db;
    source.send(&step.words);
    source.engine.expire_step(source.now);
}

fn new_source(seed: u64, is_large: bool, is_strong: bool) -> TestEngine {
    let mut source = new_engine(seed);
    for (count, request) in FIRST {
        repeat(
            &mut source,
            if is_large { *count } else { 3.min(*count) },
            &request.replace("LONG", &"x".repeat(400)),
        );
    }
    source.engine.config.group.words.extend(is_strong.then(|| "shard".into()));
    source
}

/// The target's clock is far ahead, and it looks for expired keys all the time.
fn deliver(target: &mut Target, bytes: &[u8], pieces: usize) {
    requests(bytes);
    for piece in bytes.chunks(1 + bytes.len() / pieces) {
        target.import(piece).unwrap();
        target.node.engine.expire_step(target.node.now);
    }
}

type Prints = BTreeMap<(usize, Vec<u8>), u64>;

fn replayed(stream: &[u8]) -> Prints {
    let TestEngine { mut engine, client, now } = new_engine(0);
    engine.begin_replay(now);
    for words in requests(stream).iter().filter(|words| words.len() > 1) {
        engine.replay(client, OwnedRequest::from_iter(words).request(), &mut Vec::new(), now).unwrap();
    }
    engine.keyspace.fingerprints()
}

fn differences(one: &Prints, other: &Prints) -> Vec<String> {
    let keys = one.keys().chain(other.keys()).filter(|key| one.get(key) != other.get(key));
    keys.map(|(db, key)| format!("{db} {}", key.escape_ascii())).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), max_shrink_iters: 300, cases: ProptestConfig::default().cases / 3, ..ProptestConfig::default() })]

    #[test]
    #[ignore = "slow: ci/test tests"]
    fn the_target_gets_an_exact_copy(
        [before, during, frozen] in [steps(), steps(), steps()],
        (is_large, is_strong) in (proptest::bool::weighted(0.2), any::<bool>()),
        pieces in 1usize..9,
        seeds: [u64; 2],
    ) {
        let (mut source, mut target) = (new_source(seeds[0], is_large, is_strong), Target::new(new_engine(seeds[1])));
        target.node.now.wall.0 += 60_000_000;
        before.iter().for_each(|step| take_step(&mut source, step));
        begin(&mut source);
        for some in during.chunks(pieces) {
            some.iter().for_each(|step| take_step(&mut source, step));
            deliver(&mut target, &slice(&mut source).unwrap_or_else(|| changes(&mut source)), pieces);
        }
        while let Some(bytes) = slice(&mut source) {
            deliver(&mut target, &bytes, pieces);
        }
        prop_assert!(source.engine.freeze_export(Freeze::Writes));
        deliver(&mut target, &changes(&mut source), pieces);
        frozen.iter().for_each(|step| take_step(&mut source, step));
        prop_assert_eq!(source.engine.export_failure(), None);

        let (mut expected, slots) = (source.engine.keyspace.fingerprints(), moving());
        expected.retain(|(_, key), _| slots.contains(hash_slot(key)));
        prop_assert_eq!(differences(&expected, &target.node.engine.keyspace.fingerprints()), [""; 0]);
        let effects = target.node.engine.effects.take();
        for reader in [Reader::Log, Reader::Replicas] {
            prop_assert_eq!(differences(&expected, &replayed(&effects.for_reader(reader))), [""; 0], "{:?}", reader);
        }
    }
}

#[test]
fn in_a_strong_cluster_no_value_makes_a_long_command() {
    let mut source = new_source(1, true, true);
    begin(&mut source);
    let longest = requests(&super::snapshot(&mut source)).iter().map(|words| words.concat().len()).max();
    assert!(longest < Some(100_000), "{longest:?}");
}
