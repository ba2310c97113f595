//! Roaring bitmaps and path hashes as commands: their effects, payloads, limits and long reads.

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use seawall::config::{Config, Permission};
use seawall::dump::footer;
use seawall::engine::effects::{Audience, Reader};

use crate::test_engine::TestEngine;

fn engine(is_roaring: bool) -> TestEngine {
    let mut config = Config::default();
    config.bitmap_default_roaring = is_roaring;
    config.enable_debug_command = Permission::Yes;
    let mut server = TestEngine::new(config);
    server.engine.effects.set_readers(Audience::ALL);
    server
}

/// The whole reply, and the number of slices after the first.
fn in_slices(server: &mut TestEngine, words: &[&[u8]]) -> (Vec<u8>, usize) {
    let (_, mut reply) = server.send(words);
    let steps = std::iter::repeat_with(|| server.engine.step_long_read(server.client, &mut reply));
    let slices = steps.take_while(|is_done| !is_done).count();
    (reply, slices)
}

fn ask(server: &mut TestEngine, line: &str) -> String {
    let words: Vec<_> = line.split(' ').map(str::as_bytes).collect();
    String::from_utf8_lossy(&in_slices(server, &words).0).into_owned()
}

fn payload_of(server: &mut TestEngine, key: &str) -> Vec<u8> {
    let (bulk, _) = in_slices(server, &[b"DUMP", key.as_bytes()]);
    bulk[bulk.iter().position(|byte| *byte == b'\n').unwrap() + 1..bulk.len() - 2].to_vec()
}

/// The words of the effects since the last call.
fn take_effects(server: &mut TestEngine) -> String {
    let text =
        String::from_utf8_lossy(&server.engine.effects.take().for_reader(Reader::Replicas)).into_owned();
    Vec::from_iter(text.lines().filter(|line| !line.starts_with(['*', '$']))).join(" ")
}

const BIT_COMMANDS: &[&str] = &[
    "SETBIT K N 1",
    "SETBIT K N 0",
    "GETBIT K N",
    "BITFIELD K SET i64 N R GET u13 N",
    "BITFIELD K OVERFLOW FAIL INCRBY u7 N R OVERFLOW SAT INCRBY i9 N R",
    "BITFIELD_RO K GET i33 N",
    "BITCOUNT K",
    "BITCOUNT K R R U",
    "BITPOS K 0 R",
    "BITPOS K 1 R R U",
    "BITOP O K K K",
    "BITOP NOT K K",
    "BITRANGEINTARRAY K R R U",
    "BITRANGEINTARRAY K 0 -1 U LIMIT N ZEROS",
    "DEL K",
];

fn bit_command() -> impl Strategy<Value = String> {
    (prop::sample::select(BIT_COMMANDS), any::<[usize; 12]>()).prop_map(|(template, draws)| {
        let fill = |(word, draw): (&'static str, usize)| {
            let choices: &[&str] = match word {
                "K" => &["a", "b", "c"],
                "N" => &["0", "3", "9", "60", "65500", "65536", "140001"],
                "R" => &["0", "1", "-1", "-3", "77", "8191", "65540", "-70000"],
                "U" => &["BIT", "BYTE"],
                "O" => &["AND", "OR", "XOR", "DIFF", "DIFF1", "ANDOR", "ONE"],
                _ => return word,
            };
            choices[draw % choices.len()]
        };
        Vec::from_iter(template.split(' ').zip(draws.into_iter().cycle()).map(fill)).join(" ")
    })
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 40, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..<_>::default() })]

    #[test]
    fn bit_commands_answer_alike_for_strings_and_bitmaps(lines in prop::collection::vec((bit_command(), prop::bool::weighted(0.3)), 40)) {
        let (mut plain, mut mixed) = (engine(false), engine(false));
        for (line, is_roaring) in lines {
            mixed.engine.config.bitmap_default_roaring = is_roaring;
            let expected = ask(&mut plain, &line);
            prop_assert!(!expected.starts_with('-') && ask(&mut mixed, &line) == expected, "{line}");
        }
    }

    #[test]
    fn offsets_are_those_of_getbit(bytes in prop::collection::vec(prop::sample::select(&[0u8, 0, 0, 255, 0x81, 0x10][..]), 1..1500), start in 0..900usize, limit in 0..700usize, is_bits: bool, zeros: bool) {
        let server = &mut engine(false);
        server.send::<&[u8]>(&[b"SET", b"k", &bytes[..]]);
        let first = if is_bits { start } else { 8 * start };
        let all = Vec::from_iter((first..8 * bytes.len()).filter(|bit| (bytes[bit / 8] << (bit % 8) >= 128) != zeros));
        let is_in_page = |at: usize| at < limit || (!is_bits && limit > 0 && all[at] / 8 == all[limit - 1] / 8);
        let page = Vec::from_iter((0..all.len()).filter(|at| is_in_page(*at)).map(|at| format!(":{}\r\n", all[at])));
        let line = format!("BITRANGEINTARRAY k {start} -1 {} LIMIT {limit}{}", ["BYTE", "BIT"][usize::from(is_bits)], if zeros { " ZEROS" } else { "" });
        prop_assert_eq!(ask(server, &line), format!("*{}\r\n{}", page.len(), page.concat()));
    }
}

#[test]
fn effects_name_each_choice_of_the_parameter() {
    let server = &mut engine(true);
    server.run("SET text a");
    take_effects(server);
    for (line, effects) in [
        ("SETBIT a 1 1", "MULTI BITCONVERT a SETBIT a 1 1 EXEC"),
        ("SETBIT a 2 1", "SETBIT a 2 1"),
        ("SETBIT a 2 1", ""),
        ("BITOP NOT b text", "BITROAROP NOT b text"),
        ("BITOP DIFF b a text", "BITOP DIFF b a text"),
        ("BITOP OR b missing", "BITOP OR b missing"),
        ("BITFIELD text GET u8 0", ""),
        ("BITFIELD text SET u8 0 97", "MULTI BITCONVERT text BITFIELD text SET u8 0 97 EXEC"),
    ] {
        server.run(line);
        assert_eq!(take_effects(server), effects, "{line}");
    }
}

#[test]
fn payloads_have_the_forms_and_versions_of_their_servers() {
    let server = &mut engine(true);
    server.run("SETBIT bits 4000000000 1");
    server.run("PHSET paths a FIELDS 1 f v");
    for (key, code, version) in [("bits", 33, 17), ("paths", 23, 81)] {
        let payload = payload_of(server, key);
        assert_eq!((payload[0], footer::version(&payload)), (code, version));
        assert_eq!(server.reply::<&[u8]>(&[b"RESTORE", b"copy", b"0", &payload[..], b"REPLACE"]), "+OK\r\n");
        assert_eq!(server.run("DEBUG DIGEST-VALUE copy"), server.run(&format!("DEBUG DIGEST-VALUE {key}")));
    }
}

/// Redis compresses the text of a bitmap, and a long one is decompressed in portions.
#[test]
fn a_long_compressed_bitmap_is_restored() {
    let server = &mut engine(true);
    server.send::<&[u8]>(&[b"SET", b"k", &b"ab".repeat(1 << 18)[..]]);
    server.run("SETBIT k 0 0");
    let payload = payload_of(server, "k");
    let mut reader = seawall::dump::Reader::new(&payload[1..]);
    let mut writer = seawall::dump::Writer::new(vec![payload[0]], true);
    writer.length(reader.length().unwrap());
    writer.text(&reader.text().unwrap());
    footer::seal(&mut writer.out, 17);
    assert!(writer.out.len() < payload.len() / 10);
    // Outside a transaction, a long payload is a job for the node.
    server.run("MULTI");
    server.send::<&[u8]>(&[b"RESTORE", b"copy", b"0", &writer.out[..]]);
    assert_eq!(server.run("EXEC"), "*1\r\n+OK\r\n");
    assert!(payload_of(server, "copy") == payload);
}

#[test]
fn a_result_beyond_the_budget_changes_nothing() {
    let server = &mut engine(true);
    server.run("CONFIG SET request-max-memory 1mb proto-max-bulk-len 1000000gb");
    server.run("SETBIT wide 4000000000 1");
    server.run("SETBIT widest 4000000000000000 1");
    server.run("SET target old");
    for line in ["BITOP NOT target wide", "BITOP NOT target widest", "BITRANGEINTARRAY widest 0 -1 ZEROS"] {
        assert!(ask(server, line).contains("request-max-"), "{line}");
    }
    assert_eq!(server.run("GET target"), "$3\r\nold\r\n");
    assert_eq!(server.run("BITOP XOR target wide widest"), ":500000000000001\r\n");
}

#[test]
fn long_replies_take_slices_and_equal_those_of_a_transaction() {
    let server = &mut engine(true);
    server.run("SETBIT bits 100000 1");
    for number in 0..5000 {
        let nested = "a".repeat(1 + number % 500);
        server
            .run(&format!("PHMSET paths a FIELDS 1 {number} v {number} FIELDS 1 f v {nested} FIELDS 1 f v"));
    }
    let query = "a".repeat(600);
    for (line, lines) in [
        ("BITRANGEINTARRAY bits 0 -1 ZEROS".to_owned(), 1 + 100_007),
        ("PHGETALL paths a".to_owned(), 1 + 4 * 5001),
        ("PHPATHSCAN paths 0 COUNT 9999".to_owned(), 4 + 2 * 5500),
        (format!("PHPREFIXES paths {query} LENGTHS WITHVALUES"), 1 + 3 * 500 + 4 * 5500),
        (format!("PHPREFIXES paths {query} FIELDS 3 f g 7"), 1 + 8 * 500 + 1),
    ] {
        let (reply, slices) = in_slices(server, &Vec::from_iter(line.split(' ').map(str::as_bytes)));
        let reply = String::from_utf8(reply).unwrap();
        assert!(slices > 0, "{line:.30}");
        assert_eq!(reply.lines().count(), lines, "{line:.30}");
        server.run("MULTI");
        server.run(&line);
        assert!(server.run("EXEC") == format!("*1\r\n{reply}"), "{line:.30}");
    }
}

#[test]
fn few_fields_of_a_path_keep_the_order_of_their_arrival() {
    let server = &mut engine(false);
    ask(server, "PHSET paths p FIELDS 3 c 1 a 2 b 3");
    let fields = "*6\r\n$1\r\nc\r\n$1\r\n1\r\n$1\r\na\r\n$1\r\n2\r\n$1\r\nb\r\n$1\r\n3\r\n";
    assert_eq!(ask(server, "PHGETALL paths p"), fields);
    assert_eq!(ask(server, "PHPREFIXES paths p WITHVALUES"), format!("*1\r\n*2\r\n$1\r\np\r\n{fields}"));
}
