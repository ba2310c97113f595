//! Indexes over cold values.

use super::{ALL_COLD, figure};
use crate::process::{Client, Server};

const REQUESTS: [&str; 9] = [
    "FT.CREATE index SCHEMA text TEXT number NUMERIC vector VECTOR FLAT 6 TYPE UINT8 DIM 4 DISTANCE_METRIC L2",
    "FT.SEARCH index common SORTBY number LIMIT 0 200",
    "FT.SEARCH index * SORTBY text DESC RETURN 1 other",
    "FT.SEARCH index *=>[KNN\t5\t@vector\t$near] PARAMS 2 near 0123 DIALECT 2",
    "FT.AGGREGATE index * LOAD 1 other GROUPBY 0 REDUCE SUM 1 @other",
    "EXPIRE 7 1000",
    "FT.MGET index 7 8 missing",
    "FT.DROPINDEX index",
    "FT.CREATE index SCHEMA number NUMERIC",
];

fn with_documents(server: &Server) -> Client {
    let document = |it| format!("HSET {it} text common,word{it} number {it} vector {it:04} other {it}");
    let mut client = server.client();
    client.run_together(&Vec::from_iter((0..200).map(document)));
    client
}

#[test]
fn search_answers_as_without_flex_and_blocks_only_in_a_transaction() {
    let servers = [Server::ours(ALL_COLD), Server::ours(&[])];
    let [mut cold, mut hot] = servers.each_ref().map(with_documents);
    let mut blocking_reads_after = |requests: &[&str]| {
        for words in requests.iter().map(|it| Vec::from_iter(it.split(' '))) {
            // A request for a key makes all values cold.
            assert_eq!(cold.ask(&["EXISTS", "0"]), hot.ask(&["EXISTS", "0"]));
            assert_eq!(cold.ask(&words), hot.ask(&words), "{words:?}");
        }
        figure(&mut cold, "flex_blocking_reads")
    };
    assert_eq!(blocking_reads_after(&REQUESTS), 0);
    assert!(blocking_reads_after(&["MULTI", "FT.SEARCH index * SORTBY number LIMIT 0 200", "EXEC"]) > 0);
}
