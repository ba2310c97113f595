//! A backfill near `maxmemory`.

use super::count;
use crate::process::{Client, Server, TestDir};

const DOCUMENTS: usize = 6000;
/// The index of the documents takes about 4 MB, so this leaves less than a tenth of `maxmemory` to spare.
const INDEX_BYTES: usize = 5 << 20;
const CREATE: &str = "FT.CREATE index SCHEMA text TEXT";

fn number(client: &mut Client, name: &str) -> usize {
    client.info(name).parse().expect("it is a number")
}

fn with_documents() -> Server {
    add_documents(Server::ours(&["--save", ""]))
}

fn add_documents(server: Server) -> Server {
    let word = |document: usize, at: usize| format!("w{}", (document * 7919 + at * 104_729) % 20_011);
    let text = |document| Vec::from_iter((0..80).map(|at| word(document, at))).join(",");
    for documents in Vec::from_iter(0..DOCUMENTS).chunks(200) {
        server.client().run_together(&Vec::from_iter(
            documents.iter().map(|it| format!("HSET {it} text {}", text(*it))),
        ));
    }
    server
}

fn wait_until_built(server: &Server) {
    let idle = b"search_number_of_active_indexes_indexing:0";
    server.wait_until("the index is built", |client| {
        let info = client.ask(&["INFO", "everything"]);
        info.as_bytes().is_some_and(|text| text.windows(idle.len()).any(|it| it == idle))
    });
}

#[test]
fn a_backfill_pauses_at_maxmemory_says_so_and_goes_on_with_room() {
    let server = with_documents();
    let client = &mut server.client();
    let limit = number(client, "used_memory") + (1 << 20);
    client.run(&[&format!("CONFIG SET maxmemory {limit}"), CREATE]);
    let reply = client.ask(&["FT.SEARCH", "index", "*"]);
    assert!(reply.as_error().is_some_and(|it| it.starts_with(b"OOM The index is incomplete")), "{reply:?}");
    assert!(format!("{:?}", client.ask(&["FT.INFO", "index"])).contains("OOM failure"));
    assert!(number(client, "used_memory") < limit + limit / 20);
    client.run(&["CONFIG SET maxmemory 0"]);
    wait_until_built(&server);
    assert_eq!(count(&server, "index", "*"), DOCUMENTS as i64);
}

#[test]
fn while_new_fields_lack_memory_only_their_queries_are_refused() {
    let server = with_documents();
    let client = &mut server.client();
    client.run(&["FT.CREATE index SCHEMA other TAG"]);
    wait_until_built(&server);
    let limit = number(client, "used_memory") + (1 << 20);
    client.run(&[&format!("CONFIG SET maxmemory {limit}"), "FT.ALTER index SCHEMA ADD text TEXT"]);
    for request in [&["FT.SEARCH", "index", "-@text:w1"][..], &["FT.TAGVALS", "index", "other"]] {
        let reply = client.ask(request);
        assert!(reply.as_error().is_some_and(|it| it.starts_with(b"OOM")), "{reply:?}");
    }
    assert_eq!(count(&server, "index", "-@other:{none}"), DOCUMENTS as i64);
}

/// The work that follows the backfill has to bring the memory below the limit.
fn assert_built_within(server: &Server, limit: usize, documents: usize) {
    wait_until_built(server);
    server.wait_until("the index has shrunk", |client| number(client, "used_memory") <= limit);
    assert_eq!(number(&mut server.client(), "evicted_keys"), 0);
    assert_eq!(count(server, "index", "*"), documents as i64);
}

/// Sets `maxmemory` to what is used and this much more, and returns it.
fn leave_room(server: &Server, bytes: usize, policy: &str) -> usize {
    let limit = number(&mut server.client(), "used_memory") + bytes;
    server.client().run(&[&format!("CONFIG SET maxmemory {limit} maxmemory-policy {policy}")]);
    limit
}

#[test]
fn a_backfill_neither_evicts_nor_pauses_if_data_and_index_fit() {
    for policy in ["allkeys-lru", "noeviction"] {
        let server = with_documents();
        let limit = leave_room(&server, INDEX_BYTES, policy);
        server.client().run(&[CREATE]);
        assert_built_within(&server, limit, DOCUMENTS);
    }
}

#[test]
fn a_start_and_a_new_field_evict_no_key_if_data_and_index_fit() {
    let (folder, program) = (TestDir::new("index-fits"), env!("CARGO_BIN_EXE_seawall"));
    let server = add_documents(Server::start(program, &folder.0, &[]));
    let limit = number(&mut server.client(), "used_memory") + INDEX_BYTES;
    server.client().run(&[CREATE, "SAVE"]);
    server.kill();
    let options = ["--maxmemory", &limit.to_string(), "--maxmemory-policy", "allkeys-lru"];
    let server = Server::start(program, &folder.0, &options);
    assert_built_within(&server, limit, DOCUMENTS);
    server.client().run(&["FT.ALTER index SCHEMA ADD other TAG"]);
    assert_built_within(&server, limit, DOCUMENTS);
}

#[test]
fn an_index_that_does_not_fit_evicts_keys() {
    let server = with_documents();
    let limit = leave_room(&server, INDEX_BYTES / 2, "allkeys-lru");
    server.client().run(&[CREATE]);
    wait_until_built(&server);
    server.wait_until("the limit is met", |client| number(client, "used_memory") <= limit);
    assert!((1..DOCUMENTS / 2).contains(&number(&mut server.client(), "evicted_keys")));
}

/// A server that indexes vectors, and its limit. That leaves two bytes for each dimension: a node of a graph takes one,
/// and a vector that waits for the graph takes four.
fn building_graph(vectors: usize, dimensions: usize) -> (Server, usize) {
    let server = Server::ours(&["--save", ""]);
    let write = |at| format!("HSET {at} v {}", format!("{at:04}").repeat(dimensions / 4));
    server.client().run_together(&Vec::from_iter((0..vectors).map(write)));
    let limit = leave_room(&server, 2 * vectors * dimensions, "allkeys-lru");
    let field = format!("HNSW 10 TYPE UINT8 DIM {dimensions} DISTANCE_METRIC L2 M 2 EF_CONSTRUCTION 2");
    server.client().run(&[&format!("FT.CREATE index SCHEMA v VECTOR {field}")]);
    (server, limit)
}

#[test]
fn vectors_that_wait_for_their_graph_evict_no_key() {
    let (server, limit) = building_graph(600, 2048);
    assert_built_within(&server, limit, 600);
}

#[test]
fn a_backfill_pauses_before_waiting_vectors_go_far_beyond_maxmemory() {
    let (server, limit) = building_graph(1500, 4096);
    let client = &mut server.client();
    server
        .wait_until("it pauses", |it| format!("{:?}", it.ask(&["FT.INFO", "index"])).contains("OOM failure"));
    assert!(number(client, "used_memory") < limit + (9 << 20));
    client.run(&["SET other 1"]);
    assert_eq!(number(client, "evicted_keys"), 0);
}
