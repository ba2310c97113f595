//! Reads arbitrary bytes as a query, an expression, a shard's question, or the arguments of a command FT.*, for an index
//! with documents. The reply must be one value of RESP, and the index must still work.
//!
//! The first byte chooses the request. In its pattern `?` stands for the other bytes, and `...` for their lines.
#![no_main]

#[allow(dead_code)]
#[path = "../../support/engine.rs"]
mod engine;

use engine::TestEngine;
use libfuzzer_sys::fuzz_target;
use seawall::config::Config;

/// The seeds of FT._SHARDQUERY contain a digest of these fields' names.
const BEFORE: [&str; 6] = [
    "FT.CREATE idx SCHEMA t TEXT SORTABLE u TEXT PHONETIC dm:en INDEXEMPTY g TAG INDEXMISSING n NUMERIC SORTABLE p GEO \
     v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
    "FT.SYNUPDATE idx s hello hi",
    "FT.DICTADD d help Held",
    "HSET a t hello,running.world u größe g red,green n 1 p 14,37 v aaa?bbb?",
    "HSET b t world,the,hello,hello n -2.5 v ccc?aaa@",
    r#"JSON.SET c $ {"t":["hello","x"],"n":[1,2],"g":true,"v":[1,2]}"#,
];
const REQUESTS: [&str; 14] = [
    "FT.SEARCH idx ? SCORER TFIDF SUMMARIZE DIALECT 1",
    "FT.SEARCH idx ? HIGHLIGHT PARAMS 6 b aaa?bbb? w hello n 2 DIALECT 2",
    "FT.EXPLAINCLI idx ? PARAMS 6 b aaa?bbb? w hello n 2 DIALECT 3",
    "FT.AGGREGATE idx hello LOAD 2 @g @p APPLY ? AS x SORTBY 1 @x",
    "FT.CREATE new FILTER ? SCHEMA t TEXT n NUMERIC",
    "FT.CREATE new ...",
    "FT.ALTER idx SCHEMA ADD ...",
    "FT.SEARCH idx ...",
    "FT.AGGREGATE idx ...",
    "FT.HYBRID idx ...",
    "FT.SPELLCHECK idx ...",
    "FT.PROFILE idx ...",
    "FT._SHARDQUERY idx ?",
    "FT._SHARDTERMS idx SIMILAR ?",
];
const AFTER: [&str; 4] = ["FT.SEARCH new *", "FT.INFO new", "FT.INFO idx", "FT._EXPORT"];

/// What follows the first value of RESP2.
fn after_value(reply: &[u8]) -> &[u8] {
    let (line, rest) =
        reply.split_at(reply.iter().position(|byte| b"\r\n".contains(byte)).expect("a line ends"));
    let rest = rest.strip_prefix(b"\r\n").expect("a line has no break within it");
    match (line[0], String::from_utf8_lossy(&line[1..]).parse::<usize>()) {
        (b'$', Ok(len)) => &rest[len + 2..],
        (b'*', Ok(len)) => (0..len).fold(rest, |rest, _| after_value(rest)),
        _ => rest,
    }
}

fn reply(server: &mut TestEngine, pattern: &str, bytes: &[u8]) -> Vec<u8> {
    let words = pattern.split(' ').flat_map(|word| match word {
        "?" => vec![bytes],
        "..." => bytes.split(|byte| *byte == b'\n').collect(),
        _ => vec![word.as_bytes()],
    });
    let (_, mut reply) = server.send(&words.collect::<Vec<_>>());
    while !server.engine.step_long_read(server.client, &mut reply) {}
    assert!(after_value(&reply).is_empty());
    reply
}

fuzz_target!(|data: &[u8]| {
    let [form, bytes @ ..] = data else { return };
    let mut server = TestEngine::new(Config::default());
    BEFORE.into_iter().for_each(|line| _ = server.run(line));
    reply(&mut server, REQUESTS[usize::from(*form) % REQUESTS.len()], bytes);
    AFTER.into_iter().for_each(|line| _ = reply(&mut server, line, b""));
    assert!(reply(&mut server, "FT.SEARCH idx hello", b"").starts_with(b"*"));
});
