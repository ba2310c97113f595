//! One server with a real module, `tally.c`. The step `modules` of the long tier tries those of others.

mod pointers;

use std::process::Command;

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, Server, TestDir};

const AOF: [&str; 4] = ["--appendonly", "yes", "--appendfsync", "always"];

/// A directory with the module, and a FIFO on which its threads can wait.
fn prepared() -> TestDir {
    prepared_with("tally.c", "tally.so")
}

fn prepared_with(source: &str, library: &str) -> TestDir {
    let (dir, source) =
        (TestDir::new("modules"), format!("{}/tests/server/modules/{source}", env!("CARGO_MANIFEST_DIR")));
    let run = |words: &[&str]| {
        Command::new(words[0]).args(&words[1..]).current_dir(&dir.0).status().unwrap().success()
    };
    let compiler = std::env::var("CC").unwrap_or("cc".into());
    assert!(
        run(&[&compiler, "-shared", "-fPIC", "-pthread", "-o", library, &source]) && run(&["mkfifo", "go"])
    );
    dir
}

fn start(dir: &TestDir, options: &[&str]) -> Server {
    Server::start(OURS, &dir.0, &[&["--loadmodule", "./tally.so"], options].concat())
}

fn refusal(dir: &TestDir, options: &[&str]) -> String {
    let mut server = Server::spawn(OURS, &dir.0, options);
    assert_eq!(server.ended().code(), Some(1));
    server.log()
}

fn number(client: &mut Client, line: &str) -> i64 {
    let reply = client.ask(&Vec::from_iter(line.split(' ')));
    reply.as_integer().unwrap_or_else(|| panic!("{line}: {reply:?}"))
}

fn blocked_writer(server: &Server) -> Client {
    let mut writer = server.client();
    writer.send(&["TALLY.LATER", "a", "go"]);
    server.wait_until("the writer is blocked", |it| it.info("blocked_clients") == "1");
    writer
}

fn let_thread_go(dir: &TestDir) {
    std::fs::write(dir.0.join("go"), "x").unwrap();
}

#[test]
fn a_snapshot_has_the_values_of_its_beginning_and_needs_the_module() {
    let dir = prepared();
    let server = start(&dir, &[]);
    server.client().run_together(&["TALLY.ADD a", "RENAME a b", "BGSAVE", "TALLY.ADD b"].map(String::from));
    server.wait_until("it has saved", |it| it.info("rdb_bgsave_in_progress") == "0");
    server.kill();
    let saved = std::fs::read(dir.dump()).unwrap();
    assert!(refusal(&dir, &[]).contains("tallytype"));
    assert_eq!(std::fs::read(dir.dump()).unwrap(), saved);
    assert_eq!(number(&mut start(&dir, &[]).client(), "TALLY.GET b"), 1);
}

#[test]
fn auxiliary_data_have_the_form_of_redis_and_are_dropped_only_on_request() {
    let dir = prepared();
    for _ in 0..2 {
        start(&dir, &["with", "data"]).client().run(&["INCR a", "SAVE"]);
    }
    assert!(std::fs::read(dir.dump()).unwrap().windows(5).any(|it| it == b"\x05\x03inf"));
    assert!(refusal(&dir, &[]).contains("tallytype has saved data"));
    let server = Server::start(OURS, &dir.0, &["--rdb-skip-module-data", "yes"]);
    assert_eq!(number(&mut server.client(), "INCR a"), 3);
}

#[test]
fn the_writes_of_threads_survive_a_rewrite_and_a_kill() {
    let dir = prepared();
    let server = start(&dir, &AOF);
    let mut clients = [(); 8].map(|()| server.client());
    clients.iter_mut().for_each(|it| it.send_all(&vec![vec!["TALLY.LATER", "a", "/dev/zero"]; 25]));
    server.client().run(&["BGREWRITEAOF"]);
    let mut counts =
        Vec::from_iter(clients.iter_mut().flat_map(|it| [(); 25].map(|()| it.receive().as_integer())));
    counts.sort();
    assert_eq!(counts, Vec::from_iter((1..=200).map(Some)));
    server.kill();
    assert_eq!(number(&mut start(&dir, &AOF).client(), "TALLY.GET a"), 200);
}

#[test]
fn a_shutdown_waits_for_a_thread_whose_client_has_gone() {
    let dir = prepared();
    let mut server = start(&dir, &["--shutdown-timeout", "600"]);
    drop(blocked_writer(&server));
    let mut operator = server.client();
    operator.send(&["SHUTDOWN", "SAVE"]);
    server.wait_until("writes are paused", |it| it.info("paused_actions") == "write");
    let_thread_go(&dir);
    assert!(server.ended().success());
    assert_eq!(number(&mut start(&dir, &[]).client(), "TALLY.GET a"), 1);
}

#[test]
fn a_thread_writes_only_when_a_pause_has_ended() {
    let dir = prepared();
    let server = start(&dir, &[]);
    let (mut writer, mut reader) = (blocked_writer(&server), server.client());
    reader.run(&["CLIENT PAUSE 600000 WRITE"]);
    let_thread_go(&dir);
    assert!((0..500).all(|_| number(&mut reader, "TALLY.GET a") == 0));
    reader.run(&["CLIENT UNPAUSE"]);
    assert_eq!(writer.receive(), Value::Integer(1));
}

#[test]
fn a_call_that_changes_a_key_is_propagated_only_if_the_module_asks_for_it() {
    let dir = prepared();
    let server = start(&dir, &AOF);
    let script = "return(redis.call('incr',KEYS[1]))";
    let calls = [
        "v INCR a",
        "!v INCR b",
        "v TALLY.ADD c",
        "!v TALLY.ADD d",
        &format!("v EVAL {script} 1 e"),
        &format!("!v EVAL {script} 1 f"),
    ];
    let counts =
        |server: &Server| calls.map(|call| number(&mut server.client(), &format!("TALLY.CALL {call}")));
    // The server itself propagates a new key.
    assert_eq!([counts(&server), counts(&server)], [[1; 6], [2; 6]]);
    server.kill();
    assert_eq!(counts(&start(&dir, &AOF)), [2, 3, 2, 3, 2, 3]);
}

#[test]
fn each_removed_value_is_freed_once() {
    let dir = prepared();
    let server = start(&dir, &[]);
    let client = &mut server.client();
    for (removal, left) in [
        ("DEL a", 1),
        ("SET a text", 1),
        ("RENAME b a", 1),
        ("PEXPIREAT a 1", 1),
        ("MOVE a 1", 2),
        ("FLUSHDB", 0),
    ] {
        client.run(&["FLUSHALL", "TALLY.ADD a", "TALLY.ADD b", removal]);
        assert_eq!(number(client, "TALLY.ALIVE"), left, "{removal}");
    }
}

#[test]
fn a_value_is_copied_by_its_payload_and_never_shared() {
    let dir = prepared();
    let server = start(&dir, &[]);
    let client = &mut server.client();
    client.run(&["TALLY.ADD a"]);
    assert_eq!(
        client.ask(&["COPY", "a", "b"]).as_error(),
        Some(&b"ERR not supported for this module key"[..])
    );
    let payload = client.ask(&["DUMP", "a"]);
    assert!(client.ask_words(&[&b"RESTORE"[..], b"b", b"0", payload.as_bytes().unwrap()]).is_ok());
    assert_eq!(["TALLY.ADD b", "TALLY.GET a"].map(|line| number(client, line)), [2, 1]);
}

#[test]
fn a_refused_start_names_its_line_and_its_cause() {
    let dir = prepared();
    for (options, cause) in [
        ("--loadmodule ./missing.so", "No such file"),
        ("--loadmodule ./tally.so fail", "initialization has failed"),
        ("--loadmodule ./tally.so --aof-use-rdb-preamble no", "tally has a data type"),
    ] {
        let log = refusal(&dir, &Vec::from_iter(options.split(' ')));
        assert!(log.contains(cause) && log.contains(">>> 'loadmodule"), "{log}");
    }
}

#[test]
fn a_crash_names_the_module_and_its_command() {
    let dir = prepared();
    let mut server = start(&dir, &[]);
    let mut client = server.client();
    client.send(&["TALLY.CRASH"]);
    assert!(!server.ended().success());
    assert!(server.log().contains("Loaded modules: tally. Running command: tally.crash"));
}

#[test]
fn a_file_is_loaded_unless_its_whole_name_is_that_of_a_built_in_module() {
    for name in ["json-schema.so", "search-guard.so", "librejson.tools.so", "json-v2-schema.so"] {
        let dir = prepared_with("tally.c", name);
        let server = Server::start(OURS, &dir.0, &["--loadmodule", &format!("./{name}")]);
        assert_eq!(number(&mut server.client(), "TALLY.ADD a"), 1, "{name}");
    }
    for name in ["rejson.so", "rejson.Linux-x86_64.2.8.4.so", "redisbloom-2.8.so", "libjson.so.1"] {
        let log = Server::ours(&["--loadmodule", name]).log();
        assert!(log.lines().any(|line| line.contains(name) && line.contains("loads no file")), "{log}");
    }
}
