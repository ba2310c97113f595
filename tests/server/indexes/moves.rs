//! An index keeps its rules for words, its database and the fields that cannot be served, wherever it goes.

use seawall::protocol::client::Value;

use super::{count, exported_whole};
use crate::process::{OURS, Server, TestDir};

const INDEXES: [&str; 11] = [
    "FT.CREATE old WORDRULES 1 SCHEMA text TEXT",
    "FT.CREATE two WORDRULES 2 SCHEMA text TEXT",
    "FT.CREATE new SCHEMA text TEXT outline GEOSHAPE FLAT",
    "FT.CREATE plain IGNOREACCENTS LANGUAGE indonesian SCHEMA text TEXT",
    "FT._CREATEIFNX wide SCHEMA text TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 40000 DISTANCE_METRIC L2",
    "HSET a text one\ncafé outline POINT(1\t1)",
    "HSET street text Straße",
    "SELECT 3",
    "FT.CREATE third SCHEMA text TEXT",
    "HSET b text «quoted»",
    "HSET c text quoted",
];

fn assert_kept(server: &Server, expected: &[String]) {
    assert_eq!(exported_whole(server), expected);
    assert_eq!(["old", "new", "plain", "wide"].map(|index| count(server, index, "café")), [0, 1, 1, 0]);
    assert_eq!(["new", "plain"].map(|index| count(server, index, "cafe")), [0, 1]);
    assert_eq!(["old", "two", "new"].map(|index| count(server, index, "STRASSE")), [0, 0, 1]);
    let mut client = server.client();
    let info = client.ask(&["INFO", "search"]);
    assert!(
        String::from_utf8_lossy(info.as_bytes().unwrap()).contains("search_unserved_fields:1\r"),
        "{info:?}"
    );
    client.run(&["SELECT 3"]);
    assert_eq!(client.ask(&["FT.SEARCH", "third", "quoted", "LIMIT", "0", "0"]).integers(), [2]);
}

#[test]
fn indexes_are_the_same_after_a_restart_from_each_kind_of_file() {
    let (rewritten, as_commands) = (["BGREWRITEAOF"], ["CONFIG SET aof-use-rdb-preamble no", "BGREWRITEAOF"]);
    for (aof, last) in [("no", &["SAVE"][..]), ("yes", &[]), ("yes", &rewritten), ("yes", &as_commands)] {
        let (test_dir, options) = (TestDir::new("moves"), ["--appendonly", aof, "--appendfsync", "always"]);
        let server = Server::start(OURS, &test_dir.0, &options);
        server.client().run(&[&INDEXES[..], last].concat());
        server.wait_until("the files are written", |client| {
            ["aof_rewrite_scheduled", "aof_rewrite_in_progress"].iter().all(|it| client.info(it) == "0")
        });
        let expected = exported_whole(&server);
        server.kill();
        assert_kept(&Server::start(OURS, &test_dir.0, &options), &expected);
    }
}

#[test]
fn indexes_are_the_same_at_replicas_by_the_stream_and_by_a_full_resync() {
    let primary = Server::ours(&["--repl-diskless-sync-delay", "0"]);
    let follow = || {
        let replica = Server::ours(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
        replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
        replica
    };
    let early = follow();
    let mut client = primary.client();
    client.run(&INDEXES);
    assert_eq!(client.ask(&["WAIT", "1", "0"]), Value::Integer(1));
    [early, follow()].iter().for_each(|replica| assert_kept(replica, &exported_whole(&primary)));
}

#[test]
fn the_module_of_valkey_in_a_configuration_brings_its_dialect() {
    let server = Server::ours(&["--loadmodule", "/usr/lib/valkey/libsearch.so"]);
    server.client().run(&["FT.CREATE i SCHEMA n NUMERIC", "HSET a n 1"]);
    let query = ["FT.SEARCH", "i", "@n:[$n $n]", "LIMIT", "0", "0", "PARAMS", "2", "n", "1"];
    assert_eq!(server.client().ask(&query).integers(), [1]);
}
