//! A backfill near `maxmemory`.

use super::count;
use crate::process::{Client, Server};

const DOCUMENTS: usize = 6000;
const CREATE: &str = "FT.CREATE index SCHEMA text TEXT";

fn number(client: &mut Client, name: &str) -> usize {
    client.info(name).parse().expect("it is a number")
}

fn with_documents() -> Server {
    let server = Server::ours(&["--save", ""]);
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
