//! The commands of search under the internal names of Redis 8.

use super::files::{ask, load, refusal, stream, test_dir};
use crate::indexes::redis8;
use crate::process::Server;

#[test]
fn an_aof_of_redis_8_gives_its_indexes() {
    let test_dir = test_dir("search", &redis8::stream());
    redis8::assert_applied(&load(&test_dir, &[]));
    redis8::assert_skipped_are_named(&std::fs::read_to_string(test_dir.0.join("server.log")).unwrap());
}

#[test]
fn a_damaged_definition_of_redis_8_does_not_stop_a_load() {
    let whole = redis8::titles();
    let changed = |at: usize, byte: u8| [&whole[..at], &[byte], &whole[at + 1..]].concat();
    let cut = (0..whole.len()).map(|end| redis8::restore("25", &whole[..end]));
    let malformed = [redis8::restore("x", &whole), redis8::restore("25", &[&whole[..], b"x"].concat())];
    let refused = test_dir("cut", &Vec::from_iter(cut.chain(malformed)).concat());
    assert_eq!(ask(&mut load(&refused, &[]).client(), "FT._LIST"), "");

    // Some of these are valid. Each index is dropped, so that the next one is created.
    let bytes = [0, 1, 0x3f, 0x80, 0x81, 0xc3, 0xff];
    let all = (0..whole.len()).flat_map(|at| bytes.map(|byte| redis8::restore("27", &changed(at, byte))));
    let log = Vec::from_iter(all.flat_map(|it| [it, stream(&["FLUSHALL"])]).chain([stream(&["SET last 1"])]));
    let changed = test_dir("changed", &log.concat());
    assert_eq!(ask(&mut load(&changed, &[]).client(), "GET last"), "1");
}

#[test]
fn an_internal_drop_deletes_documents_only_if_it_says_so() {
    for (drop, left) in [("_FT.DROP i", "0"), ("_FT._DROPINDEXIFX i DD", "0"), ("_FT.DROPINDEX i", "1")] {
        let test_dir = test_dir("drop", &stream(&["_FT._CREATEIFNX i SCHEMA t TEXT", "HSET a t x", drop]));
        let server = load(&test_dir, &[]);
        assert_eq!(["DBSIZE", "FT._LIST"].map(|it| ask(&mut server.client(), it)), [left, ""], "{drop}");
    }
}

#[test]
fn only_search_has_internal_names_and_only_for_its_writes() {
    for line in ["_SET a 1", "_JSON.SET a $ 1", "_FT.SEARCH i x", "_FT.UNKNOWN i"] {
        assert!(refusal(&test_dir("internal", &stream(&[line])), &[]).contains("unknown command"), "{line}");
    }
}

#[test]
fn clients_can_neither_call_nor_list_internal_names() {
    let server = Server::ours(&["--save", ""]);
    let client = &mut server.client();
    let listed = ask(client, "COMMAND LIST");
    for name in ["_ft.dictadd", "_ft._restoreifnx", "ft._restoreifnx"] {
        assert!(ask(client, &format!("{name} SCHEMA 25 x")).starts_with("ERR unknown command"), "{name}");
        let script = format!("EVAL \"return redis.call('{name}', 'SCHEMA', 25, 'x')\" 0");
        assert!(ask(client, &script).contains("Unknown"), "{name}");
        assert_eq!(ask(client, &format!("COMMAND INFO {name}")), "nil");
        assert!(!listed.contains(name));
    }
}
