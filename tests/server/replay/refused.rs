//! Commands that cannot be applied. The server refuses to start, and names the command, its position and the
//! error.

use std::fs;

use super::files::{ask, load, refusal, stream, test_dir};

/// Checks that the last of these commands is refused, and that the file is not changed.
fn check(name: &str, lines: &[&str], options: &[&str], expected: &[&str]) {
    let (before, log) = (stream(&lines[..lines.len() - 1]), stream(lines));
    let test_dir = test_dir(name, &[&log[..], &stream(&["SET behind 1"])].concat());
    let said = refusal(&test_dir, options);
    let offset = format!("at offset {}", before.len());
    for words in expected.iter().copied().chain([&offset[..]]) {
        assert!(said.contains(words), "{name}: '{words}' is missing:\n{said}");
    }
    assert!(!test_dir.0.join("appendonlydir").join("appendonly.aof.2.incr.aof").exists());
    let kept = fs::read(test_dir.0.join("appendonly.aof"));
    let kept = kept.or_else(|_| fs::read(test_dir.0.join("appendonlydir/appendonly.aof"))).unwrap();
    assert!(kept.starts_with(&log), "{name}: the file is as it was");
}

#[test]
fn an_error_says_which_command_it_was() {
    check("text", &["SELECT 0", "SET a text", "INCR a"], &[], &["'INCR a'", "ERR value is not an integer"]);
    check("type", &["RPUSH l 1", "SADD l 1"], &[], &["'SADD l 1'", "WRONGTYPE"]);
    check("group", &["XADD s 1-1 a b", "XGROUP SETID s g 0"], &[], &["'XGROUP SETID s g 0'", "NOGROUP"]);
    check("syntax", &["SET a 1 SOMEDAY"], &[], &["'SET a 1 SOMEDAY'", "ERR syntax error"]);
    check("words", &["SET \"a b\"  1 SOMEDAY"], &[], &["'SET \"a b\" 1 SOMEDAY'"]);
}

#[test]
fn a_command_that_is_not_known_is_named() {
    check("unknown", &["GRAPH.QUERY words a 1"], &[], &["'GRAPH.QUERY words a 1'", "unknown command"]);
    check("subcommand", &["XGROUP RENAME s g h"], &[], &["'XGROUP RENAME s g h'"]);
    check("arguments", &["SET a"], &[], &["'SET a'", "wrong number of arguments"]);
    // Commands that manage a node are never accepted from an AOF.
    check("admin", &["REPLICAOF 127.0.0.1 1"], &[], &["'REPLICAOF 127.0.0.1 1'"]);
}

#[test]
fn nothing_goes_to_another_database_than_it_was_written_to() {
    let options = ["--databases", "8"];
    let hint = "databases is set to 8";
    check("select", &["SET a 0", "SELECT 12"], &options, &["'SELECT 12'", "out of range", hint]);
    check("move", &["SET k 1", "MOVE k 99"], &options, &["'MOVE k 99'"]);
    check("swap", &["SWAPDB 0 99"], &options, &["'SWAPDB 0 99'"]);
    check("copy", &["SET k 1", "COPY k l DB 99"], &options, &["'COPY k l DB 99'"]);
    let script = "EVAL \"redis.call('set','a','1') redis.pcall('select','12') redis.call('set','a','2')\" 0";
    check("select-in-script", &[script], &options, &["'select 12'", hint]);
}

#[test]
fn scripts_do_not_hide_what_is_not_known() {
    let script = "EVAL \"redis.call('set','a','1') redis.pcall('graph.query','words')\" 0";
    check("script", &[script], &[], &["'graph.query words'", "unknown command"]);
    // The script failed after it had changed something on the original server.
    check(
        "idle",
        &["SET a x", "EVAL \"return redis.call('incr','a')\" 0"],
        &[],
        &["ERR value is not an integer"],
    );
    check("sha", &["EVALSHA ffffffffffffffffffffffffffffffffffffffff 0"], &[], &["NOSCRIPT"]);
}

#[test]
fn a_transaction_is_named_by_its_beginning() {
    let test_dir = test_dir("transaction", &stream(&["SET a x", "MULTI", "SET b 1", "INCR a", "EXEC"]));
    let said = refusal(&test_dir, &[]);
    let offset = format!("in the transaction at offset {}", stream(&["SET a x"]).len());
    assert!(said.contains("'INCR a'") && said.contains(&offset), "{said}");
}

#[test]
fn an_operator_may_start_without_what_fails() {
    let log = stream(&["SET a x", "INCR a", "GRAPH.QUERY words a 1", "SET b 1"]);
    let test_dir = test_dir("skipped", &log);
    let skip = ["--aof-skip-failing-commands", "yes"];
    let server = load(&test_dir, &skip);
    assert_eq!(ask(&mut server.client(), "MGET a b"), "x 1");
    let said = fs::read_to_string(test_dir.0.join("server.log")).unwrap();
    assert!(said.contains("'INCR a'") && said.contains("'GRAPH.QUERY words a 1'"), "{said}");
    // SELECT cannot be skipped, because later commands would go to another database.
    let test_dir = super::files::test_dir("never-skipped", &stream(&["SELECT 99", "SET a 1"]));
    assert!(refusal(&test_dir, &skip).contains("'SELECT 99'"));
}
