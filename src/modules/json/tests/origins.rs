//! Commands of other servers. The results for Redis 7.4 are those of RedisJSON 2.8.3, as far as later ones agree with it.

use super::server::{Server, WRITERS};
use crate::Document;
use crate::formats::printer::print;

/// The document after a command. The AOF that was written meanwhile must give the same by the rules of each writer.
fn applied(writer: &str, document: &str, command: &str) -> String {
    let mut replica = Server::replica(writer);
    replica.apply(&["JSON.SET", "k", "$", document].iter().collect());
    let before = replica.fingerprints();
    if let Err(error) = replica.try_apply(&format!("JSON.{command}").split(' ').collect()) {
        assert!(error.contains("BGREWRITEAOF") && replica.fingerprints() == before, "{error}");
        return "refused".into();
    }
    let log = replica.propagated();
    for mut restarted in WRITERS.iter().copied().map(Server::replica) {
        log.iter().for_each(|request| restarted.apply(request));
        assert_eq!(restarted.fingerprints(), replica.fingerprints(), "{writer}: {command}");
    }
    let root = replica.value("k").and_then(Document::root_of);
    root.map_or("deleted".into(), |root| String::from_utf8_lossy(&print(root)).into())
}

/// Each line has a document, a command, and the results for some writers.
fn check(lines: &str) {
    for line in lines.trim().lines() {
        let parts: Vec<_> = line.trim().split(" | ").collect();
        for (writers, result) in parts[2..].iter().map(|it| it.split_once(": ").expect("a result")) {
            writers
                .split(' ')
                .for_each(|it| assert_eq!(applied(it, parts[0], parts[1]), result, "{it}: {line}"));
        }
    }
}

#[test]
fn filters_follow_the_version() {
    check(
        r#"
        {"s":5} | NUMINCRBY k $.s[?(@>0)] -1 | 7.0.15 8.0.6 8.6.3 valkey: {"s":4} | 8.8.0 8.10.2 seawall: {"s":5} | unknown: refused
        {"v":1} | SET k $.v[?(@==1)] 2 | 7.4.1 8.6.3: {"v":2} | unknown: refused
        [[1,2],[1],3] | DEL k $[?(@[*]==1)] | 7.4.1 8.6.3: [[1,2],3] | 8.8.0 seawall: [3] | unknown: refused
        [[1,2],[1]] | DEL k $[?(@[*])] | 7.4.1: [[1,2]] | 8.8.0: deleted
        [1,2] | NUMINCRBY k $..[?(@==1)] 5 | 7.4.1: [11,2] | 8.8.0 valkey: [6,2]
        {"a":1} | MSET k $[?(@==1)] 5 | 7.4.1 8.2.1: {"a":1} | 8.2.2: {"a":5} | 7.4.7 8.0.6: refused
        {"a":1,"0":2} | SET k $[?(@==1)] 5 | 7.4.1: refused | 8.6.3: {"a":5,"0":2}
        {"a":1,"b":2} | DEL k $[?(@.a==1)].b | valkey: {"a":1} | 8.8.0: {"a":1,"b":2}
        [1,2,"a"] | DEL k $[?(@!=1)] | valkey: [1,"a"] | 7.4.1 8.8.0: [1]
        ["1","a"] | DEL k $[?(@=~"\\d")] | 7.4.1: refused | 8.10.2: ["a"]
        [{"a":1},{"a":2}] | SET k $[?(@.a>1)].a 0 | unknown: [{"a":1},{"a":0}]
        "#,
    );
}

#[test]
fn several_matches_follow_the_version() {
    check(
        r#"
        [0,1,2,3,4,5,6,7,8,9,10,11] | DEL k $[1:] | 7.4.1 8.0.1: [0,10,11] | 8.2.2 valkey: [0] | 7.4.7 unknown: refused
        {"a":1,"ab":1} | SET k $.* 2 | 8.0.1: {"a":2,"ab":1} | 8.6.3: {"a":2,"ab":2} | 7.4.1: refused
        [0,1,2,3,4] | DEL k $[1,1,2,4,4] | 8.8.0: [0] | seawall valkey: [0,3] | 7.4.1: refused
        [[[1]]] | ARRINSERT k $..* 0 0 | 8.8.0: [[0,[0,1]]] | 8.6.3: refused
        [{"a":1},{}] | SET k $[*].a 2 | 8.8.0: [{"a":2},{}] | valkey: refused
        "#,
    );
}

#[test]
fn commands_follow_the_server() {
    check(
        r#"
        [9223372036854775807] | NUMINCRBY k $[0] 1 | 8.0.6: [-9223372036854775808] | valkey: [9.223372036854776e18] | unknown: refused
        [9223372036854775808] | NUMINCRBY k $[0] 1 | 7.4.1 seawall: [9.223372036854776e18]
        [2.5,0.1] | NUMMULTBY k $[0,0,1] 2 | 8.0.6: [10.0,0.2] | valkey: [5,0.2]
        [1.5,true,"a",[1]] | CLEAR k $[*] | 8.0.6: [0,true,"a",[]] | valkey: [0.0,false,"",[]] | unknown: refused
        [1,2] | CLEAR k $[0] $[1] | 7.4.1: [0,2]
        [1,2,3] | ARRTRIM k $ -2 1 | 8.0.6: [2] | valkey: [1,2] | unknown: refused
        [1,2,3] | ARRTRIM k $ 0 -1 | 8.0.6: [1,2,3] | valkey: []
        [1,2] | DEL k $[-9] | 8.0.6 seawall: [2] | valkey: [1,2] | unknown: refused
        [1] | DEL k $[0] | 8.0.6: deleted | 7.4.1 valkey: [] | unknown: refused
        {} | MSET k $.a 1 k $.a 2 | 8.0.6: {"a":1} | valkey: {"a":2} | unknown: refused
        [] | ARRINSERT k $ -1 1 | valkey unknown: [1]
        {"\"":1} | SET k $["\""] 2 | seawall 8.10.2: {"\"":2}
        "#,
    );
}

#[test]
fn redis_ignores_text_after_a_value() {
    let mut replica = Server::replica("8.0.6");
    replica.apply(&"JSON.SET k $ [1]rest".split(' ').collect());
    assert_eq!(replica.value("k").and_then(Document::root_of).map(print), Some(b"[1]".to_vec()));
}
