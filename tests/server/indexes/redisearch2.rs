//! The files of RediSearch 2.0 to 2.6, which have the versions 17 to 22. They are written by hand from its source.

use super::items::Items;
use super::{count, exported_whole};
use crate::process::{OURS, Server, TestDir};

const TEXT: u8 = 1;
const NUMERIC: u8 = 2;
const TAG: u8 = 8;
const VECTOR: u8 = 16;
const NO_COLUMN: u64 = u64::MAX;
/// The number that stands for the name `ft_index0`, with room for a version.
const MODULE_TYPE: u64 = 0x7e_df_e2_9d_d7_b1_d0_00;

fn field<'a>(items: &'a mut Items, version: u8, name: &str, kind: u8) -> &'a mut Items {
    let path: &[u8] = if version >= 18 { &[0] } else { &[] };
    items.name(name).numbers(path).numbers(&[kind, 0]).large(NO_COLUMN)
}

/// Two dimensions of FLOAT32, with the distance L2.
fn vector_field(items: &mut Items, version: u8, name: &str, is_hnsw: bool) {
    let blob_bytes: &[u8] = if version >= 20 { &[8] } else { &[] };
    let algorithm: &[u8] = match (is_hnsw, version >= 22) {
        (false, _) => &[0],
        (true, false) => &[1],
        (true, true) => &[2, 1, 0],
    };
    let is_multi: &[u8] = if version >= 21 { &[0] } else { &[] };
    let tuning: &[u8] = if is_hnsw { &[10, 12, 50, 20] } else { &[10, 50] };
    field(items, version, name, VECTOR).numbers(blob_bytes).numbers(algorithm);
    items.numbers(&[0, 2, 0]).numbers(is_multi).numbers(tuning);
}

fn definition(version: u8) -> Vec<u8> {
    let (items, has_vectors) = (&mut Items::default(), version >= 19);
    items.name("books").large(if has_vectors { 0x815b } else { 0x15b });
    items.numbers(&[if has_vectors { 5 } else { 3 }]);
    field(items, version, "title", TEXT).numbers(&[0]).double(2.0);
    field(items, version, "tags", TAG).numbers(&[6]).string(";");
    field(items, version, "year", NUMERIC);
    if has_vectors {
        vector_field(items, version, "flat", false);
        vector_field(items, version, "graph", true);
    }
    items.name("HASH").names(&["book:"]).numbers(&[0; 4]).double(1.0).numbers(&[0]);
    items.numbers(&[1]).string("und");
    items.numbers(&[2]).name("sea").names(&["water"]).name("ocean").names(&["water"]);
    std::mem::take(&mut items.numbers(&[0]).names(&["library"]).0)
}

/// A module's data before the keys, one hash, and the end without a checksum.
fn file(version: u8) -> Vec<u8> {
    let module_type = (MODULE_TYPE + u64::from(version)).to_be_bytes();
    let rest = b"\0\xfe\0\x04\x06book:1\x01\x05title\x05ocean\xff\0\0\0\0\0\0\0\0";
    [&b"REDIS0009\xf7\x81"[..], &module_type, &[2, 1, 2, 1], &definition(version), rest].concat()
}

fn equivalent(version: u8) -> Server {
    let mut create = "FT.CREATE books PREFIX 1 book: STOPWORDS 1 und WORDRULES 1 \
                      SCHEMA title TEXT WEIGHT 2 tags TAG SEPARATOR ; year NUMERIC"
        .to_owned();
    if version >= 19 {
        create += " flat VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 graph VECTOR HNSW 12 \
                   TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 12 EF_CONSTRUCTION 50 EF_RUNTIME 20";
    }
    let server = Server::ours(&["--save", ""]);
    server.client().run(&[&create, "FT.SYNUPDATE books water sea ocean", "FT.ALIASADD library books"]);
    server
}

#[test]
fn files_from_redisearch_2_0_on_give_their_indexes() {
    for version in 17..=22 {
        let test_dir = TestDir::new("redisearch2");
        std::fs::write(test_dir.dump(), file(version)).unwrap();
        let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
        assert_eq!(exported_whole(&server), exported_whole(&equivalent(version)), "version {version}");
        assert_eq!(count(&server, "library", "sea"), 1, "version {version}");
    }
}
