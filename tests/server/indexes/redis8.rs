//! What the search of Redis 8 writes to its AOF, its replicas and the target of a slot migration. It is written by hand
//! from the source of RediSearch, without Seawall's encoder.

use seawall::protocol::client::{Value, encode};

use super::items::Items;
use super::{count, exported};
use crate::process::Server;

/// Each writing command of definitions, under its internal name.
const EDITS: [&str; 18] = [
    "_FT._CREATEIFNX books PREFIX 1 book: SCHEMA title TEXT",
    "_FT._CREATEIFNX books SCHEMA other TAG",
    "_FT._ALTERIFNX books SCHEMA ADD year NUMERIC",
    "_FT._ALTERIFNX books SCHEMA ADD year NUMERIC",
    "_FT.ALTER books SCHEMA ADD genre TAG",
    "_FT.SYNUPDATE books water sea ocean",
    "_FT.CREATE old PREFIX 1 book: TEMPORARY 1000 SCHEMA title TEXT",
    "_FT._ALIASADDIFNX library old",
    "_FT.ALIASUPDATE library books",
    "_FT.ALIASADD first books",
    "_FT.ALIASADD second books",
    "_FT._ALIASDELIFX first",
    "_ft.aliasdel second",
    "_FT._DROPINDEXIFX old _FORCEKEEPDOCS",
    "_FT._DROPINDEXIFX old _FORCEKEEPDOCS",
    "_FT._DROPIFX old KEEPDOCS",
    "_FT.DICTADD names ahab nemo flint",
    "_FT.DICTDEL names flint",
];

/// No version has this type of field, so the changes of the index fail too.
const UNREADABLE: [&str; 4] = [
    "_FT._CREATEIFNX shapes SCHEMA outline HOLOGRAM",
    "_FT._ALTERIFNX shapes SCHEMA ADD n NUMERIC",
    "_FT.ALIASUPDATE forms shapes",
    "_FT.SYNUPDATE shapes round circle disk",
];

/// What a client of Seawall would send for the result of [`stream`].
const EQUIVALENT: [&str; 7] = [
    "FT.CREATE books PREFIX 1 book: SCHEMA title TEXT year NUMERIC genre TAG",
    "FT.SYNUPDATE books water sea ocean",
    "FT.ALIASADD library books",
    "FT.DICTADD names ahab nemo",
    "FT.CREATE titles PREFIX 1 book: SCHEMA title TEXT WEIGHT 2",
    "FT.SYNUPDATE titles water sea ocean",
    "FT.ALIASADD headings titles",
];

const TEXT: u8 = 1;
const UNKNOWN_TYPE: u8 = 63;

/// An index of the hashes `book:*` with one field and two synonyms, in the versions 25 to 27.
fn serialized(name: &str, field_type: u8, aliases: &[&str]) -> Vec<u8> {
    let items = &mut Items::default();
    items.name(name).large(0x153).numbers(&[1]);
    items.name("title").numbers(&[0, field_type, 0]).large(u64::MAX).numbers(&[0]);
    if field_type == TEXT {
        items.double(2.0);
    }
    items.name("HASH").names(&["book:"]).numbers(&[0; 4]).double(1.0).numbers(&[0, 0]);
    items.numbers(&[2]).name("sea").names(&["water"]).name("ocean").names(&["water"]);
    std::mem::take(&mut items.numbers(&[0]).names(aliases).0)
}

pub fn restore(version: &str, definition: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode(&mut bytes, &[b"_FT._RESTOREIFNX", &b"SCHEMA"[..], version.as_bytes(), definition]);
    bytes
}

/// The definition of the index `titles`. In [`stream`], its alias `library` is taken.
pub fn titles() -> Vec<u8> {
    serialized("titles", TEXT, &["headings", "library"])
}

pub fn lines(lines: &[&str]) -> Vec<u8> {
    let mut bytes = Vec::new();
    lines.iter().for_each(|line| encode(&mut bytes, &Vec::from_iter(line.split(' '))));
    bytes
}

/// Definitions, some of which have to be [skipped](assert_skipped_are_named), between keys of one slot.
pub fn stream() -> Vec<u8> {
    let cut = serialized("damaged", TEXT, &[]);
    stream_around(&[
        lines(&UNREADABLE),
        restore("27", &serialized("outlines", UNKNOWN_TYPE, &[])),
        restore("99", &serialized("future", TEXT, &[])),
        restore("25", &cut[..cut.len() - 1]),
        restore("25", b""),
    ])
}

/// [`stream`] without what has to be skipped.
pub fn readable_stream() -> Vec<u8> {
    stream_around(&[])
}

fn stream_around(further: &[Vec<u8>]) -> Vec<u8> {
    [
        lines(&["SELECT 0", "HSET book:{a}1 title sea"]),
        lines(&EDITS),
        restore("25", &titles()),
        restore("26", &serialized("books", TEXT, &["unwanted"])),
        further.concat(),
        lines(&["MULTI", "_FT.SUGADD {a}words sea 1", "_FT.SUGADD {a}words sand 1", "EXEC"]),
        lines(&["_FT.SUGDEL {a}words sand", "HSET book:{a}2 title ocean"]),
    ]
    .concat()
}

pub fn assert_definitions(server: &Server) {
    let expected = Server::ours(&["--save", ""]);
    expected.client().run(&EQUIVALENT);
    assert_eq!(exported(server), exported(&expected));
}

/// The server has all of [`stream`].
pub fn assert_applied(server: &Server) {
    assert_definitions(server);
    assert_eq!([count(server, "library", "sea"), count(server, "headings", "sea")], [2, 2]);
    assert_eq!(server.client().ask(&["FT.SUGLEN", "{a}words"]), Value::Integer(1));
}

pub fn assert_skipped_are_named(text: &str) {
    for name in ["_FT._CREATEIFNX shapes", "index 'outlines'", "index 'future'", "index 'damaged'"] {
        assert!(text.contains(name), "{name} is not in: {text}");
    }
}
