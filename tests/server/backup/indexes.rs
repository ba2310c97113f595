//! Search indexes in backups.

use seawall::protocol::client::Value;

use super::cluster::cluster;
use super::history::rewrite;
use super::{PROMPT, address, home_of, refuse, restored, succeed};
use crate::indexes::{BOOKS, assert_same, count, define, exported, redis8};
use crate::process::{OURS, Server, TestDir};

fn source(options: &[&str]) -> Server {
    let server = Server::ours(&[&PROMPT, options].concat());
    define(&server);
    server.client().run(&BOOKS);
    server
}

/// The backup has the name `one`.
fn backed_up(server: &Server) -> TestDir {
    let test_dir = TestDir::new("indexes");
    succeed(&test_dir, &["backup", &address(server), "one"]);
    test_dir
}

#[test]
fn definitions_go_from_a_server_into_a_cluster_and_back() {
    let (source, nodes) = (source(&[]), cluster(2));
    let text = succeed(&backed_up(&source), &["restore", "one", "--into", &address(&nodes[1])]);
    assert!(text.contains("2 keys and 3 search indexes") && !text.contains("Left out"), "{text}");
    nodes.iter().for_each(|node| assert_same(&source, node));
    assert_same(&source, &restored(&backed_up(&nodes[0]), &["one"]));
}

#[test]
fn a_dropped_index_is_restored_from_both_forms_of_the_aof() {
    for preamble in ["yes", "no"] {
        let options = ["--appendonly", "yes", "--appendfsync", "always", "--aof-use-rdb-preamble", preamble];
        let (test_dir, source) = (TestDir::new("indexes"), source(&options));
        rewrite(&source);
        source.client().run(&["FT.DICTADD names ishmael"]);
        source.client().run_together(&Vec::from_iter((0..500).map(|n| format!("HSET book:{n} title sea"))));
        let before = exported(&source);
        source.client().run(&["FT.DROPINDEX books DD"]);
        let earlier = restored(&test_dir, &[&home_of(&source), "--before-last", "FT._DROPINDEXIFX books"]);
        assert_eq!((exported(&earlier), count(&earlier, "library", "sea")), (before, 502));
        assert_eq!(exported(&restored(&test_dir, &[&home_of(&source)])), exported(&source));
    }
}

#[test]
fn the_aof_of_a_shard_gives_definitions_from_gossip_and_a_warning_before_a_drop() {
    let (test_dir, nodes) = (TestDir::new("indexes"), cluster(2));
    nodes[1].client().run(&["CONFIG SET appendfsync always appendonly yes"]);
    nodes[1].wait_until("it has an AOF", |client| {
        ["aof_rewrite_scheduled", "aof_rewrite_in_progress"].iter().all(|it| client.info(it) == "0")
    });
    define(&nodes[0]);
    nodes[1].client().run(&["FLUSHALL"]);
    nodes[1].wait_until("the indexes are back", |_| exported(&nodes[1]) == exported(&nodes[0]));
    nodes[1].client().run(&[BOOKS[1], "WAITAOF 1 0 0"]);
    assert_eq!(
        exported(&restored(&test_dir, &[&home_of(&nodes[1]), "--allow-partial"])),
        exported(&nodes[0])
    );

    nodes[1].client().run(&["FT.DROPINDEX books DD", "SET {a} 1", "WAITAOF 1 0 0"]);
    let text = succeed(&test_dir, &["restore", &home_of(&nodes[1]), "--before-last", "ft._dropindexifx"]);
    assert!(text.contains("If the index was dropped with its documents"), "{text}");
}

/// With so little effort, the answers depend on the graph.
fn neighbours(server: &Server) -> Vec<Value> {
    let (mut client, query) = (server.client(), "*=>[KNN 1 @v $v EF_RUNTIME 1]");
    let ask = |v: String| {
        client.ask(&["FT.SEARCH", "points", query, "NOCONTENT", "PARAMS", "2", "v", &v, "DIALECT", "2"])
    };
    (0..100).map(vector).map(ask).collect()
}

fn vectors_outside_graphs(server: &Server) -> u32 {
    let info = server.client().ask(&["INFO", "search"]);
    let mut lines = std::str::from_utf8(info.as_bytes().unwrap()).unwrap().lines();
    lines.find_map(|line| line.strip_prefix("search_graph_differences:")?.parse().ok()).unwrap()
}

fn vector(number: u32) -> String {
    format!("{:08x}", number.wrapping_mul(2_654_435_761))
}

#[test]
fn the_file_from_one_snapshot_keeps_its_graphs() {
    let source = source(&[]);

    source
        .client()
        .run_together(&Vec::from_iter((0..400).map(|n| format!("HSET point:{n} v {}", vector(n)))));
    assert_eq!(count(&source, "points", "*"), 400);
    source.wait_until("there is a graph", |_| vectors_outside_graphs(&source) < 256);
    let test_dir = backed_up(&source);
    succeed(&test_dir, &["restore", "one", "--to", "two"]);
    // A replica does not change its graphs.
    source.client().run(&["ACL SETUSER default -psync -sync"]);
    let start = |name| {
        Server::start(OURS, &test_dir.0.join(name), &["--replicaof", "127.0.0.1", &source.port.to_string()])
    };
    let [one, two] = ["one", "two"].map(start);
    assert_eq!(vectors_outside_graphs(&two), vectors_outside_graphs(&one));
    assert!(neighbours(&two) == neighbours(&one));
    let report = succeed(&test_dir, &["--check-rdb", "two/dump.rdb"]);
    assert!(report.len() < 2000, "the report has {} bytes", report.len());
}

#[test]
fn a_replica_that_is_read_key_by_key_gives_its_definitions() {
    let (test_dir, primary) = (TestDir::new("indexes"), source(&[]));
    let replica = Server::ours(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    primary.kill();
    replica.wait_until("the link is down", |client| client.info("master_link_status") == "down");
    succeed(&test_dir, &["backup", &address(&replica), "one", "--allow-stale", "--wait", "0"]);
    assert_same(&replica, &restored(&test_dir, &["one"]));
}

#[test]
fn another_index_of_the_same_name_is_kept_or_replaced_as_the_operator_says() {
    let (source, target) = (source(&[]), Server::ours(&PROMPT));
    let (test_dir, at) = (backed_up(&source), address(&target));
    target.client().run(&["FT.CREATE books TEMPORARY 9000 SCHEMA own TAG", "FT.ALIASADD shelf books"]);
    refuse(&test_dir, &["restore", "one", "--into", &at], "another version of the search index 'books'");
    target.client().run(&["HSET mine own x"]);
    succeed(&test_dir, &["restore", "one", "--into", &at, "--existing", "keep"]);
    assert_eq!(count(&target, "books", "@own:{x}"), 1);
    succeed(&test_dir, &["restore", "one", "--into", &at, "--existing", "replace"]);
    assert_eq!(
        (count(&target, "shelf", "sea"), target.client().ask(&["EXISTS", "mine"])),
        (2, Value::Integer(1))
    );
}

#[test]
fn indexes_that_are_left_out_are_named() {
    let (test_dir, target) = (backed_up(&source(&[])), Server::ours(&PROMPT));
    for option in ["--no-indexes", "--pattern=book*", "--into-db=1", "--dialect=valkey"] {
        let text = succeed(&test_dir, &["restore", "one", option, "--to", &option[2..6]]);
        assert!(text.contains("Left out: the search index 'books', because"), "{text}");
        assert!(exported(&Server::start(OURS, &test_dir.0.join(&option[2..6]), &PROMPT)).is_empty());
    }
    target.client().run(&["ACL SETUSER default -@search"]);
    let text = succeed(&test_dir, &["restore", "one", "--into", &address(&target)]);
    assert!(text.contains("Left out: the search index 'books'") && text.contains("does not allow"), "{text}");
}

#[test]
fn a_file_of_redisearch_gives_all_indexes() {
    let (test_dir, target) = (TestDir::new("indexes"), Server::ours(&PROMPT));
    std::fs::write(test_dir.dump(), include_bytes!("../../data/search/redisearch.rdb")).unwrap();
    let text = succeed(&test_dir, &["restore", "dump.rdb", "--into", &address(&target)]);
    assert!(text.contains("5 search indexes") && !text.contains("Left out"), "{text}");
    assert!(exported(&target).contains(&"FT.DICTADD names ahab nemo".into()));
    assert_same(&Server::start(OURS, &test_dir.0, &PROMPT), &target);
    assert_same(&target, &restored(&test_dir, &["dump.rdb"]));
}

#[test]
fn an_aof_of_redis_8_gives_its_indexes_also_from_before_a_drop() {
    let test_dir = TestDir::new("indexes");
    std::fs::write(test_dir.0.join("damaged.aof"), redis8::stream()).unwrap();
    refuse(&test_dir, &["restore", "damaged.aof", "--to", "none"], "--no-indexes leaves");
    redis8::assert_skipped_are_named(&succeed(&test_dir, &["restore", "damaged.aof", "--no-indexes"]));
    std::fs::write(test_dir.0.join("whole.aof"), redis8::readable_stream()).unwrap();
    succeed(&test_dir, &["restore", "whole.aof", "--to", "whole"]);
    redis8::assert_applied(&Server::start(OURS, &test_dir.0.join("whole"), &PROMPT));

    let drop = redis8::lines(&["MULTI", "DEL book:{a}1", "_FT._DROPINDEXIFX books _FORCEKEEPDOCS", "EXEC"]);
    std::fs::write(test_dir.0.join("dropped.aof"), [redis8::readable_stream(), drop].concat()).unwrap();
    for command in ["FT._DROPINDEXIFX books", "_FT._DROPINDEXIFX books"] {
        redis8::assert_applied(&restored(&test_dir, &["dropped.aof", "--before-last", command]));
    }
}

#[test]
fn an_index_over_keys_that_the_target_has_is_complete_after_the_restore() {
    let (source, target) = (Server::ours(&PROMPT), Server::ours(&PROMPT));
    source.client().run(&["FT.CREATE all SCHEMA text TEXT"]);
    let fill = "for i = 1, 30000 do redis.call('HSET', i, 'text', 'word a' .. i .. ' b' .. i) end";
    target.client().ask(&["EVAL", fill, "0"]);
    succeed(&backed_up(&source), &["restore", "one", "--into", &address(&target), "--existing", "keep"]);
    let found = target.client().ask(&["FT.SEARCH", "all", "word", "LIMIT", "0", "0"]);
    assert_eq!(found.integers(), [30_000]);
}

#[test]
fn a_definition_that_cannot_be_read_fails_a_restore_unless_indexes_are_left_out() {
    let test_dir = TestDir::new("indexes");
    let mut file = include_bytes!("../../data/search/redisearch.rdb").to_vec();
    let (at, checksum_at) = (file.windows(4).position(|it| it == b"HASH").unwrap(), file.len() - 8);
    file[at] = b'C';
    file[checksum_at..].fill(0);
    std::fs::write(test_dir.dump(), file).unwrap();
    refuse(&test_dir, &["restore", "dump.rdb", "--to", "one"], "--no-indexes leaves");
    succeed(&test_dir, &["restore", "dump.rdb", "--to", "one", "--no-indexes"]);
}
