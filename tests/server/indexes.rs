//! Search indexes for the tests of the tools, and of what Redis 8 sends.

mod items;
mod memory;
mod moves;
pub mod redis8;
mod redisearch2;
mod waiting;

use seawall::protocol::client::Value;

use crate::process::Server;

/// FT.INFO shows all of these. The field `weight` could be taken for an option.
pub const SHOWN: [&str; 4] = [
    "FT.CREATE books PREFIX 1 book: STOPWORDS 1 und LANGUAGE german SCHEMA year NUMERIC title TEXT NOSTEM SORTABLE",
    "FT.ALTER books SCHEMA ADD weight NUMERIC",
    "FT.SYNUPDATE books water sea ocean",
    "FT.CREATE films ON JSON NOFREQS SCHEMA $.tags AS tags TAG INDEXMISSING SORTABLE",
];
/// FT.INFO does not show all of these, and RediSearch's part of an RDB file has no place for EPSILON.
pub const HIDDEN: [&str; 3] = [
    "FT.CREATE points PREFIX 1 point: SCHEMA v VECTOR HNSW 10 TYPE UINT8 DIM 8 DISTANCE_METRIC L2 M 2 EPSILON 0.5",
    "FT.ALIASADD library books",
    "FT.DICTADD names ahab nemo",
];
/// They are in different shards of a cluster of two.
pub const BOOKS: [&str; 2] = ["HSET book:{b} title sea year 1952", "HSET book:{a} title ocean year 2013"];

pub fn define(server: &Server) {
    server.client().run(&SHOWN);
    server.client().run(&HIDDEN);
}

/// All definitions, as commands.
pub fn exported(server: &Server) -> Vec<String> {
    as_lines(&server.client().ask(&["FT._EXPORT"]))
}

/// All definitions with their rules for words, also those of other databases.
pub fn exported_whole(server: &Server) -> Vec<String> {
    as_lines(&server.client().ask(&["FT._EXPORT", "ALL"]))
}

fn as_lines(commands: &Value) -> Vec<String> {
    let word = |word: &Value| String::from_utf8_lossy(word.as_bytes().unwrap()).into_owned();
    let line = |words: &Value| Vec::from_iter(words.as_values().unwrap().iter().map(word)).join(" ");
    commands.as_values().unwrap().iter().map(line).collect()
}

pub fn count(server: &Server, index: &str, query: &str) -> i64 {
    let reply = server.client().ask(&["FT.SEARCH", index, query, "LIMIT", "0", "0"]);
    reply.as_values().and_then(|it| it[0].as_integer()).unwrap_or_else(|| panic!("{reply:?}"))
}

/// The target has the definitions of the source, and finds the books by an alias and a synonym.
pub fn assert_same(source: &Server, target: &Server) {
    assert_eq!(exported_whole(target), exported_whole(source));
    assert_eq!(count(target, "library", "sea"), 2);
}
