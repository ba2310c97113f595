//! Restoring a part, and into a server that has keys.

use seawall::protocol::client::Value;

use super::refusals::backed_up;
use super::{address, digest, refuse, restored, succeed};
use crate::process::{Server, TestDir};

fn assert_holds(server: &Server, lines: &[&str]) {
    let expected = Server::ours(&[]);
    expected.client().run(lines);
    assert_eq!(digest(server), digest(&expected), "{lines:?}");
}

#[test]
fn existing_keys_and_libraries_are_kept_or_replaced() {
    let (server, test_dir) = backed_up(&["MSET a old b old"]);
    let load = |number: i64| {
        let code = format!("#!lua name=lib\nredis.register_function('f', function() return {number} end)");
        server.client().ask(&["FUNCTION", "LOAD", "REPLACE", &code])
    };
    load(1);
    succeed(&test_dir, &["backup", &address(&server), "two"]);
    load(2);
    server.client().run(&["FLUSHALL", "MSET a new c new"]);
    for (action, a, function) in [("keep", "SET a new", 2), ("replace", "SET a old", 1)] {
        let text = succeed(&test_dir, &["restore", "two", "--into", &address(&server), "--existing", action]);
        assert_eq!(text.contains("its own value for 1 key."), action == "keep", "{text}");
        assert_holds(&server, &[a, "MSET b old c new"]);
        assert_eq!(server.client().ask(&["FCALL", "f", "0"]), Value::Integer(function));
    }
}

#[test]
fn keys_are_selected_by_pattern_and_database() {
    let (server, test_dir) = backed_up(&["MSET a:1 x b:1 x c:1 x", "SELECT 3", "MSET a:1 y c:2 y"]);
    let part = restored(&test_dir, &["one", "--pattern", "a:*", "--pattern", "b:?"]);
    assert_holds(&part, &["MSET a:1 x b:1 x", "SELECT 3", "SET a:1 y"]);
    server.client().run(&["FLUSHALL"]);
    succeed(&test_dir, &["restore", "one", "--from-db", "3", "--into-db", "5", "--into", &address(&server)]);
    assert_holds(&server, &["SELECT 5", "MSET a:1 y c:2 y"]);
    refuse(&test_dir, &["restore", "one", "--to", "new", "--into-db", "5"], "Add --from-db");
    refuse(&test_dir, &["restore", "one", "--to", "new", "--pattern", "A:*"], "No key is selected");
}

#[test]
fn only_what_has_expired_since_the_state_comes_back() {
    let (test_dir, mut aof) = (TestDir::new("expired"), b"#TS:2000\r\n".to_vec());
    let lines = "SET before 1 PXAT 1000000|SET since 1 PXAT 3000000|SET later 1 PXAT 4000000000000|HSET h a 1 b 2|\
                 HPEXPIREAT h 1000000 FIELDS 1 a|HPEXPIREAT h 3000000 FIELDS 1 b";
    lines
        .split('|')
        .for_each(|it| seawall::protocol::client::encode(&mut aof, &Vec::from_iter(it.split(' '))));
    std::fs::write(test_dir.0.join("old.aof"), aof).unwrap();
    assert!(
        succeed(&test_dir, &["restore", "old.aof"]).contains("1 key. Left out because they have expired: 3.")
    );
    let all = restored(&test_dir, &["old.aof", "--with-expired"]);
    assert_holds(&all, &["SET since 1", "SET later 1 PXAT 4000000000000", "HSET h b 2"]);
}
