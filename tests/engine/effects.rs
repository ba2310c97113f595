//! The effects that are replicated describe everything that happened. A server that applies them gets the
//! same data, with any clock and any random numbers.
//!
//! Random commands run on an engine whose clock advances. The effects of each are applied to another engine,
//! with another seed and a clock far behind. After each command both must have the same keys, values and
//! expiry.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::sample::select;
use seawall::commands;
use seawall::config::Config;
use seawall::engine::effects::{Audience, Reader};
use seawall::engine::{Flow, PausePurpose, PauseScope};
use seawall::keyspace::{ObjectRef, Value, View};
use seawall::protocol::request::{Batch, Limits, OwnedRequest, Parser};
use seawall::runtime::{Now, UnixTime};
use seawall::types::list::End;

use crate::test_engine::{NOW, TestEngine};

type Words = Vec<Vec<u8>>;
type Data = Vec<BTreeMap<Vec<u8>, (Vec<u8>, Option<i64>)>>;

const DATABASES: u32 = 3;
/// The first engine's clock at the start. Times in commands are of the same order as its steps.
const START_MS: i64 = 1_700_000_000_000;

fn new_engine(seed: u64, now_ms: i64, lazy: bool) -> TestEngine {
    let mut config = Config::default();
    config.databases = DATABASES;
    config.lazyfree_lazy_expire = lazy;
    // With this limit some hashes change to their large encoding.
    config.hash_max_listpack_entries = 3;
    let now = Now { wall: UnixTime(now_ms * 1000), ..NOW };
    let mut machine = TestEngine::with(config, commands::table(), seed, now);
    machine.engine.effects.set_readers(Audience::ALL);
    machine
}

fn run_in(machine: &mut TestEngine, db: usize, words: &[Vec<u8>]) -> Vec<u8> {
    machine.engine.sessions[machine.client].db = db;
    machine.send(words).1
}

fn take_step(machine: &mut TestEngine, step: &Step) {
    machine.now.wall.0 += step.advance_ms * 1000;
    if step.words.is_empty() {
        machine.engine.expire_step(machine.now);
    } else {
        let words: Words = step.words.iter().map(|word| word.as_bytes().to_vec()).collect();
        run_in(machine, step.db, &words);
    }
}

/// Takes a step during a pause that has begun after the request was admitted, as a shutdown's does in a script.
fn take_step_in_pause(machine: &mut TestEngine, step: &Step) {
    machine.run("MULTI");
    machine.run("CLIENT PAUSE 1000 WRITE");
    take_step(machine, step);
    machine.send(&["EXEC"]);
    machine.run("CLIENT UNPAUSE");
}

fn data(machine: &TestEngine) -> Data {
    let dump = |database: &seawall::keyspace::Database| {
        let (mut data, mut cursor) = (BTreeMap::new(), 0);
        loop {
            cursor = database.scan(cursor, |entry| {
                let text = text_of(entry.value());
                data.insert(entry.key().to_vec(), (text, entry.expiry()));
            });
            if cursor == 0 {
                return data;
            }
        }
    };
    machine.engine.keyspace.databases.iter().map(dump).collect()
}

/// A value as text, for a hash with the expiry of its fields. Elements without an order are sorted.
fn text_of(value: Value<'_>) -> Vec<u8> {
    let Value::Object(object) = value else {
        let mut text = Vec::new();
        value.write_to(&mut text);
        return text;
    };
    let mut words: Vec<String> = Vec::new();
    match object {
        ObjectRef::Hash(hash) => {
            hash.each(i64::MIN, |field| words.push(format!("{field:?}")));
            words.sort();
        }
        ObjectRef::Set(set) => {
            set.for_each(|member| words.push(format!("{:?}", member.to_vec())));
            words.sort();
        }
        ObjectRef::List(list) => {
            list.take(End::Front, 0, list.len(), |element| words.push(format!("{element:?}")));
        }
        ObjectRef::SortedSet(set) => {
            words.extend(set.elements(0..set.len(), false).map(|element| format!("{element:?}")));
        }
        ObjectRef::Stream(stream) => words.push(format!("{} entries", stream.len())),
        ObjectRef::Module(module) => words.push(format!("{:016x}", module.fingerprint())),
    }
    format!("{} {words:?}", object.type_name()).into_bytes()
}

/// Applies effects. Several commands between MULTI and EXEC are one atomic batch.
struct Follower {
    machine: TestEngine,
    db: usize,
}

impl Follower {
    fn apply(&mut self, stream: &[u8]) {
        let mut inside = 0;
        for words in requests(stream) {
            match &*words[0] {
                b"SELECT" => {
                    self.db = String::from_utf8_lossy(&words[1]).parse().expect("a database's number")
                }
                b"MULTI" => inside += 1,
                b"EXEC" => inside -= 1,
                _ => {
                    let reply = run_in(&mut self.machine, self.db, &words);
                    assert_ne!(reply[0], b'-', "{words:?} is refused: {}", String::from_utf8_lossy(&reply));
                }
            }
            assert!((0..=1).contains(&inside), "MULTI does not nest");
        }
        assert_eq!(inside, 0, "each MULTI has its EXEC");
    }
}

pub fn requests(stream: &[u8]) -> Vec<Words> {
    let mut batch = Batch::default();
    let limits = Limits { bulk_bytes_max: 1 << 20, authenticated: true };
    let parsed = Parser::default().parse(stream, &limits, usize::MAX, &mut batch);
    assert_eq!((parsed.consumed, parsed.error), (stream.len(), None), "the stream is whole");
    batch.iter(stream).map(|request| request.iter().map(<[u8]>::to_vec).collect()).collect()
}

/// The next step of a test.
#[derive(Clone, Debug)]
struct Step {
    advance_ms: i64,
    db: usize,
    /// The words of a command. Empty for a step of the periodic search for expired keys.
    words: Vec<String>,
}

fn step() -> impl Strategy<Value = Step> {
    let advance_ms = prop_oneof![4 => Just(0), 3 => 1i64..400, 1 => 400i64..5000];
    let words = prop_oneof![20 => command(), 1 => Just(Vec::new())];
    (advance_ms, 0..DATABASES as usize, words).prop_map(|(advance_ms, db, words)| Step {
        advance_ms,
        db,
        words,
    })
}

/// A command from a template. `K` is a key, `V` a value, `N` a number, `D` a database. `S` and `M` are
/// relative times in seconds and milliseconds, `s` and `m` absolute ones. `C` is a condition of EXPIRE, `H` a
/// key that often holds a hash, `F` a field, `P` a payload as DUMP returns it.
pub fn command() -> impl Strategy<Value = Vec<String>> {
    const TEMPLATES: &[&str] = &[
        "SET K V",
        "SET K V",
        "SET K V NX",
        "SET K V XX GET",
        "SET K V EX S",
        "SET K V PX M GET",
        "SET K V EXAT s NX",
        "SET K V PXAT m",
        "SET K V KEEPTTL",
        "SET K V KEEPTTL GET",
        "SET K V IFEQ V",
        "SETNX K V",
        "SETEX K S V",
        "PSETEX K M V",
        "GETSET K V",
        "GETDEL K",
        "GETEX K",
        "GETEX K PX M",
        "GETEX K PXAT m",
        "GETEX K PERSIST",
        "DELIFEQ K V",
        "APPEND K V",
        "SETRANGE K 3 V",
        "INCR K",
        "DECRBY K N",
        "INCRBYFLOAT K N",
        "INCRBYFLOAT K 0.1",
        "MSET K V K V",
        "MSETNX K V K V",
        "MSETEX 2 K V K V PX M",
        "MSETEX 2 K V K V XX KEEPTTL",
        "DEL K K",
        "UNLINK K",
        "RENAME K K",
        "RENAMENX K K",
        "COPY K K DB D",
        "COPY K K DB D REPLACE",
        "MOVE K D",
        "EXPIRE K S",
        "EXPIRE K S C",
        "PEXPIRE K M C",
        "EXPIREAT K s",
        "PEXPIREAT K m C",
        "PERSIST K",
        "GET K",
        "MGET K K K",
        "STRLEN K",
        "LCS K K",
        "TTL K",
        "EXISTS K K",
        "TOUCH K",
        "SCAN 0 COUNT 100",
        "KEYS *",
        "RANDOMKEY",
        "OBJECT ENCODING K",
        "HSET H F V",
        "HSET H F V F V F V",
        "HSETNX H F V",
        "HDEL H F F",
        "HINCRBY H F N",
        "HINCRBYFLOAT H F 0.1",
        "HEXPIRE H S FIELDS 2 F F",
        "HPEXPIRE H M FIELDS 2 F F",
        "HPEXPIRE H M C FIELDS 1 F",
        "HEXPIREAT H s C FIELDS 1 F",
        "HPEXPIREAT H m FIELDS 2 F F",
        "HPERSIST H FIELDS 2 F F",
        "HGETDEL H FIELDS 1 F",
        "HGETEX H PX M FIELDS 2 F F",
        "HGETEX H PERSIST FIELDS 1 F",
        "HSETEX H PX M FIELDS 2 F V F V",
        "HSETEX H FNX EXAT s FIELDS 1 F V",
        "HSETEX H KEEPTTL FIELDS 1 F V",
        "HIMPORT PREPARE pair F F",
        "HIMPORT SET H pair V V",
        "HGETALL H",
        "HLEN H",
        "HRANDFIELD H 2",
        "HSCAN H 0",
        "SADD K V V V",
        "SADD K V N V V N V",
        "SREM K V V",
        "SPOP K",
        "SPOP K 2",
        "SPOP K 100",
        "SRANDMEMBER K -3",
        "SMOVE K K V",
        "SINTERSTORE K K K",
        "SUNIONSTORE K K K",
        "SDIFFSTORE K K K",
        "SUNIONCARD 3 K K K",
        "SDIFFCARD 2 K K",
        "SETBIT K 7 1",
        "BITOP OR K K K",
        "BITOP NOT K K",
        "BITFIELD K SET u8 0 N OVERFLOW FAIL INCRBY i5 3 N",
        "PFADD K V V",
        "PFCOUNT K",
        "PFMERGE K K",
        "PFDEBUG TODENSE K",
        "LPUSH K V",
        "RPUSH K V V",
        "RPUSH K V V",
        "LPUSHX K V",
        "LPOP K",
        "RPOP K 2",
        "LSET K 1 V",
        "LINSERT K BEFORE V V",
        "LREM K N V",
        "LTRIM K 0 2",
        "LMOVE K K RIGHT LEFT",
        "LMOVEM K K END END",
        "LMOVEM K K END END COUNT 3 ORDER",
        "LMOVEM K K END END EXACTLY 2 ORDER",
        "RPOPLPUSH K K",
        "LMPOP 2 K K RIGHT COUNT 2",
        "ZADD K 1 V 2.5 V",
        "ZADD K XX GT CH N V",
        "ZINCRBY K 0.1 V",
        "ZREM K V V",
        "ZPOPMIN K",
        "ZPOPMAX K 2",
        "ZMPOP 2 K K MAX COUNT 2",
        "ZRANGESTORE K K 0 1",
        "ZUNIONSTORE K 2 K K AGGREGATE MIN",
        "ZINTERSTORE K 2 K K WEIGHTS 2 3",
        "ZREMRANGEBYRANK K 1 2",
        "GEOADD K 13.361389 38.115556 V",
        "SORT K BY nosort STORE K",
        "SORT K BY nosort GET *->f GET * STORE K",
        "RPUSH K K H",
        "COPY K K REPLACE",
        "EVAL BODY 2 K K V",
        "EVAL BODY 2 K K V",
        "EVAL_RO BODY 2 K K V",
        "PUBLISH K V",
        "RESTORE K M P REPLACE",
        "RESTORE K m P ABSTTL",
        "RESTORE H 0 P REPLACE",
        "DUMP K",
    ];
    let random = proptest::collection::vec(any::<u32>(), 12);
    (select(TEMPLATES), random).prop_map(|(template, random)| {
        template.split(' ').zip(random).map(|(word, random)| fill(word, random)).collect()
    })
}

/// A payload with the string `aafm`.
const TEXT_PAYLOAD: &str = "\x00\x04aafm\x0a\x00OV}\x15+`S\x00";
/// A payload with a hash of two fields, one of which has expired.
const HASH_PAYLOAD: &str =
    "\x18\x7f\x7f\x7f\x7f\x0b\x01\x00\x00\x02\x01\x02f0\x04abhx\x00\x02f1\x01x\x0c\x00`Z\x05?\x7fe7E";

pub fn fill(word: &str, random: u32) -> String {
    let random = i64::from(random);
    let pick = |from: &[&str]| from[random as usize % from.len()].to_owned();
    match word {
        "K" => pick(&["a", "b", "c", "d", "h"]),
        "H" => pick(&["h", "h", "i", "a"]),
        "F" => pick(&["f", "g", "12", "long field", "j"]),
        "V" => pick(&["", "1", "7", "-3", "007", "2.5", "text", "9223372036854775807", &"long".repeat(80)]),
        "N" => pick(&["1", "-1", "10", "9223372036854775807"]),
        "D" => (random % i64::from(DATABASES)).to_string(),
        "S" => (random % 5 - 1).to_string(),
        "M" => (random % 1500 - 100).to_string(),
        "s" => (START_MS / 1000 + random % 20).to_string(),
        "m" => (START_MS + random % 10_000).to_string(),
        "C" => pick(&["NX", "XX", "GT", "LT"]),
        "END" => pick(&["LEFT", "RIGHT"]),
        "ORDER" => pick(&["OBO", "BULK"]),
        "BODY" => pick(&[
            "return redis.call('get', KEYS[1])",
            "redis.call('set', KEYS[1], ARGV[1]) redis.call('append', KEYS[2], 'x') redis.call('nothing')",
            "redis.call('set', KEYS[1], ARGV[1], 'PX', 500) return redis.call('expire', KEYS[2], 1)",
            "redis.call('select', 1) redis.call('set', KEYS[1], math.random()) return redis.call('del', KEYS[2])",
            "return redis.pcall('incr', KEYS[1]) or redis.pcall('rename', KEYS[1], KEYS[2])",
            "redis.call('set', KEYS[1], redis.call('time')[2]) return redis.call('randomkey')",
        ]),
        "P" => pick(&[TEXT_PAYLOAD, HASH_PAYLOAD]),
        word => word.to_owned(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    #[ignore = "slow: ci/test tests"]
    fn the_effects_say_all_that_happened(
        steps in proptest::collection::vec(step(), 1..120),
        seeds: [u64; 2],
        lazy: bool,
    ) {
        let mut leader = new_engine(seeds[0], START_MS, lazy);
        let mut follower = Follower { machine: new_engine(seeds[1], 1, lazy), db: 0 };
        for step in steps {
            take_step(&mut leader, &step);
            let stream = leader.engine.effects.take();
            let stream = stream.for_reader(Reader::Replicas);
            follower.apply(&stream);
            prop_assert_eq!(
                data(&leader), data(&follower.machine),
                "after {:?}, which left {:?}", step.words, String::from_utf8_lossy(&stream)
            );
        }
        leader.now.wall.0 += 1_000_000_000_000;
        (0..1000).for_each(|_| {
            leader.engine.expire_step(leader.now);
        });
        prop_assert!(data(&leader).iter().all(|data| data.values().all(|(text, expiry)| {
            expiry.is_none() && !String::from_utf8_lossy(text).contains("Some(")
        })), "no expired key is left: {:?}", data(&leader));
    }

    /// A pause and a writable replica only hide what has expired. The AOF still has it.
    #[test]
    #[ignore = "slow: ci/test tests"]
    fn no_write_depends_on_a_hidden_key_or_field(
        steps in proptest::collection::vec(step(), 1..120),
        seeds: [u64; 2],
        is_replica: bool,
    ) {
        let mut node = new_engine(seeds[0], START_MS, false);
        let mut restarted = Follower { machine: new_engine(seeds[1], 1, false), db: 0 };
        if is_replica {
            node.engine.config.replica_read_only = false;
            node.engine.follow("primary", 6379, node.now);
            node.engine.effects.set_readers(Audience::LOG);
        }
        for step in steps {
            if is_replica { take_step(&mut node, &step) } else { take_step_in_pause(&mut node, &step) }
            restarted.apply(&node.engine.effects.take().for_reader(Reader::Log));
            prop_assert_eq!(data(&node), data(&restarted.machine), "after {:?}", step.words);
        }
    }

    #[test]
    #[ignore = "slow: ci/test tests"]
    fn nothing_is_written_while_writes_are_held_back(
        before in proptest::collection::vec(step(), 1..60),
        meanwhile in proptest::collection::vec(step(), 1..60),
        seed: u64,
    ) {
        let mut node = new_engine(seed, START_MS, false);
        before.iter().for_each(|step| take_step(&mut node, step));
        node.engine.effects.take();
        let before = data(&node);
        node.engine.pause.start(PausePurpose::Shutdown, PauseScope::Writes, None, node.now.mono);
        for step in meanwhile {
            take_step(&mut node, &step);
            let stream = node.engine.effects.take();
            let stream = stream.for_reader(Reader::Replicas);
            prop_assert!(stream.is_empty(), "{:?} left {:?}", step.words, String::from_utf8_lossy(&stream));
        }
        prop_assert_eq!(before, data(&node));
    }
}

/// Runs requests on a server with the default encodings, whose follower uses the large ones only.
fn other_encodings_get_the_same_data(requests: &[&str]) {
    let mut leader = new_engine(1, START_MS, false);
    let mut follower = Follower { machine: new_engine(2, 1, false), db: 0 };
    let config = &mut follower.machine.engine.config;
    (config.zset_max_listpack_entries, config.set_max_listpack_entries) = (0, 0);
    for request in requests {
        leader.run(request);
        follower.apply(&leader.engine.effects.take().for_reader(Reader::Replicas));
        let [one, other] = [&leader, &follower.machine].map(|machine| machine.engine.keyspace.fingerprints());
        assert_eq!(one, other, "after {request}");
    }
}

#[test]
fn a_range_by_member_of_different_scores_is_the_same_on_replicas() {
    for range in ["[a (c", "[b +", "- [b", "(c [e", "[z +"] {
        other_encodings_get_the_same_data(&[
            "ZADD z 1 e 2 a 3 d 4 b 5 f 6 c 7 0",
            "SET stored before",
            &format!("ZRANGESTORE stored z {range} BYLEX"),
            &format!("ZREMRANGEBYLEX z {range}"),
        ]);
    }
}

#[test]
fn a_set_that_is_sorted_by_equal_texts_is_the_same_on_replicas() {
    other_encodings_get_the_same_data(&["SADD s a b c d e f g h", "SORT s BY missing* ALPHA STORE list"]);
}

#[test]
fn an_approximate_trimming_with_references_is_the_same_on_replicas() {
    let adds = ["XADD s 1-1 f v", "XADD s 2-1 f v", "XADD s 3-1 f v"];
    let trims = ["XTRIM s MINID ~ 2 DELREF", "XADD s DELREF MINID ~ 3 4-1 f v"];
    other_encodings_get_the_same_data(&[&adds[..], &trims].concat());
}

/// Blocking commands that do not need to wait.
#[test]
fn what_might_have_waited_leaves_what_it_did() {
    let mut machine = new_engine(1, START_MS, false);
    let mut run = |words: &str| -> Vec<String> {
        let words: Words = words.split(' ').map(|word| word.as_bytes().to_vec()).collect();
        run_in(&mut machine, 0, &words);
        let left = requests(&machine.engine.effects.take().for_reader(Reader::Replicas));
        left.iter().map(|words| String::from_utf8_lossy(&words.join(&b' ')).into_owned()).collect()
    };
    assert_eq!(run("RPUSH a 1 2 3 4 5 6 7"), ["SELECT 0", "RPUSH a 1 2 3 4 5 6 7"]);
    assert_eq!(run("BLPOP b a 0"), ["LPOP a"]);
    assert_eq!(run("BRPOP b a 0"), ["RPOP a"]);
    assert_eq!(run("BLMOVE a b LEFT RIGHT 0"), ["LMOVE a b LEFT RIGHT"]);
    assert_eq!(run("BRPOPLPUSH a b 0"), ["RPOPLPUSH a b"]);
    assert_eq!(run("BLMPOP 0 2 c a RIGHT COUNT 2"), ["RPOP a 2"]);
    assert_eq!(run("LMPOP 2 a b LEFT COUNT 9"), ["LPOP a 1"]);
    assert_eq!(run("LTRIM b 0 -1"), [""; 0]);
    assert_eq!(run("LREM b 0 nothing"), [""; 0]);
    assert_eq!(run("LPOP b 0"), [""; 0]);
}

/// Runs a request, whose effects must give the follower the same data with commands that Redis 6.2 has.
fn follow_with_older_commands(leader: &mut TestEngine, follower: &mut Follower, request: &str) {
    const OLDER: &str = "SELECT MULTI EXEC UNLINK PEXPIREAT HSET LMOVE LPOP RPOP LPUSH RPUSH";
    let words: Words = request.split(' ').map(Into::into).collect();
    assert_ne!(run_in(leader, 0, &words)[0], b'-', "{request}");
    let stream = leader.engine.effects.take().for_reader(Reader::Replicas).to_vec();
    for effect in requests(&stream) {
        assert!(OLDER.split(' ').any(|name| name.as_bytes() == effect[0]), "{request} left {effect:?}");
    }
    follower.apply(&stream);
    assert_eq!(data(leader), data(&follower.machine), "after {request}");
}

#[test]
fn commands_of_redis_8_10_reach_older_followers_with_order_and_ttl() {
    let mut leader = new_engine(1, START_MS, false);
    let mut follower = Follower { machine: new_engine(2, 1, false), db: 0 };
    let mut run = |request: &str| follow_with_older_commands(&mut leader, &mut follower, request);
    let many = (0..1100).map(|number| number.to_string()).collect::<Vec<_>>().join(" ");
    for ends in ["LEFT LEFT", "LEFT RIGHT", "RIGHT LEFT", "RIGHT RIGHT"] {
        for amount in ["1 OBO", "3 OBO", "3 BULK", "2000 OBO", "2000 BULK"] {
            ["UNLINK a b", &format!("RPUSH a {many}"), "RPUSH b x", "EXPIRE a 100"]
                .into_iter()
                .for_each(&mut run);
            run(&format!("LMOVEM a a {ends} COUNT {amount}"));
            run(&format!("BLMOVEM a b {ends} 0 COUNT {amount}"));
        }
    }
    ["HSET h old 1", "EXPIRE h 100", &format!("HIMPORT PREPARE s {many}")].into_iter().for_each(&mut run);
    run(&format!("HIMPORT SET h s {many}"));
}

/// Effects for only one of the readers are left out for the other. SELECT, MULTI and EXEC are for both.
#[test]
fn messages_are_for_replicas_only_and_scripts_may_choose() {
    let mut machine = new_engine(1, START_MS, false);
    let mut run = |words: &[&str]| -> [Vec<String>; 2] {
        let words: Words = words.iter().map(|word| word.as_bytes().to_vec()).collect();
        run_in(&mut machine, 1, &words);
        let stream = machine.engine.effects.take();
        [Reader::Log, Reader::Replicas].map(|reader| {
            let left = requests(&stream.for_reader(reader));
            left.iter().map(|words| String::from_utf8_lossy(&words.join(&b' ')).into_owned()).collect()
        })
    };
    assert_eq!(run(&["PUBLISH", "c", "m"]), [vec!["SELECT 1"], vec!["SELECT 1", "PUBLISH c m"]]);
    let script = "redis.call('SET', 'a', 1) redis.call('PUBLISH', 'c', 'm') \
                  redis.set_repl(redis.REPL_AOF) redis.call('SET', 'b', 2) \
                  redis.set_repl(redis.REPL_REPLICA) redis.call('SET', 'c', 3) \
                  redis.set_repl(redis.REPL_NONE) redis.call('SET', 'd', 4)";
    assert_eq!(
        run(&["EVAL", script, "0"]),
        [
            vec!["MULTI", "SET a 1", "SET b 2", "EXEC"],
            vec!["MULTI", "SET a 1", "PUBLISH c m", "SET c 3", "EXEC"]
        ]
    );
    assert_eq!(run(&["SET", "e", "5"]), [vec!["SET e 5"], vec!["SET e 5"]]);
}

/// A transaction is one atomic batch even if it is interrupted because a script in it runs for long.
#[test]
fn a_transaction_with_a_long_script_is_one_batch() {
    let mut machine = new_engine(1, START_MS, false);
    let long = "local i = 0 while i < 5e6 do i = i + 1 end return redis.call('INCR', KEYS[1])";
    let queue: [&[&str]; 4] =
        [&["SET", "a", "1"], &["EVAL", long, "1", "a"], &["EVAL", long, "1", "a"], &["SET", "b", "2"]];
    let words = |words: &[&str]| words.iter().map(|word| word.as_bytes().to_vec()).collect::<Words>();
    run_in(&mut machine, 1, &words(&["MULTI"]));
    for request in queue {
        run_in(&mut machine, 1, &words(request));
    }
    let exec: OwnedRequest = [b"EXEC"].into_iter().collect();
    let prepared = machine.engine.prepare(1, exec.request());
    let (mut out, client, now) = (b"before".to_vec(), machine.client, machine.now);
    let mut flow = machine.engine.run(client, exec.request(), prepared, &mut out, now);
    let mut slices = 0;
    while flow == Flow::Script {
        assert_eq!(out, b"before", "the reply comes as a whole");
        assert!(machine.engine.refuse_while_script_runs().is_err());
        flow = machine.engine.resume_script(&mut out, now);
        slices += 1;
    }
    assert!(slices > 1, "both scripts run for long");
    assert_eq!(String::from_utf8_lossy(&out), "before*4\r\n+OK\r\n:2\r\n:3\r\n+OK\r\n");
    let left = requests(&machine.engine.effects.take().for_reader(Reader::Replicas));
    let left: Vec<_> =
        left.iter().map(|words| String::from_utf8_lossy(&words.join(&b' ')).into_owned()).collect();
    assert_eq!(
        left,
        ["MULTI", "SELECT 1", "SET a 1", "INCR a", "INCR a", "SET b 2", "EXEC"].map(String::from)
    );
}
