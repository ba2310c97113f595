//! Real nodes that save and load RDB files. What was saved is present after a kill. Real servers load these
//! files, and Seawall theirs.

use std::io::Write;
use std::os::unix::net::UnixStream;

use seawall::protocol::client::{Value, encode};

use crate::process::{OURS, Server, TestDir, ok, temporary};
use crate::sample::{answers, assert_alike, fill};

#[test]
fn what_was_saved_is_there_after_a_kill() {
    let test_dir = TestDir::new("kill");
    let server = Server::start(OURS, &test_dir.0, &[]);
    let mut client = server.client();
    fill(&mut client);
    let before = answers(&mut client);
    assert_eq!(client.ask(&["SAVE"]), ok());
    assert_eq!(client.info("rdb_changes_since_last_save"), "0");
    client.run(&["SET text later", "DEL list"]);
    server.kill();
    let server = Server::start(OURS, &test_dir.0, &[]);
    assert_alike(&before, &answers(&mut server.client()), "after the kill");
    assert_eq!(server.client().info("rdb_last_load_keys_loaded"), "18");
}

#[test]
fn a_save_in_the_background_holds_what_was_there_when_it_began() {
    const KEYS: usize = 20_000;
    let test_dir = TestDir::new("moment");
    let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
    let mut client = server.client();
    client.run(&[&format!("DEBUG POPULATE {KEYS} key 8")]);
    client.ask(&["RPUSH", "large", "first"]);
    for _ in 0..10 {
        let elements: Vec<String> = (0..100).map(|i| format!("element-{i}")).collect();
        let mut words = vec!["RPUSH", "large"];
        words.extend(elements.iter().map(String::as_str));
        client.ask(&words);
    }
    assert_eq!(client.ask(&["BGSAVE"]), Value::Simple(b"Background saving started".to_vec()));
    // These writes come during the save or after it. In both cases the file must not contain them.
    for i in 0..KEYS {
        client.send(&["SET", &format!("key:{i}"), "changed"]);
        client.send(&["SET", &format!("new:{i}"), "new"]);
    }
    client.send(&["LPUSH", "large", "second"]);
    client.send(&["SWAPDB", "0", "1"]);
    (0..2 * KEYS + 2).for_each(|_| drop(client.receive()));
    server.wait_until("the save has ended", |client| client.info("rdb_bgsave_in_progress") == "0");
    assert_eq!(server.client().info("rdb_last_bgsave_status"), "ok");
    server.kill();
    let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
    let mut client = server.client();
    assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(KEYS as i64 + 1));
    assert_eq!(client.ask(&["LLEN", "large"]), Value::Integer(1001));
    for i in (0..KEYS).step_by(97) {
        let value = client.ask(&["GET", &format!("key:{i}")]);
        assert_ne!(value.as_bytes(), Some(&b"changed"[..]), "key:{i}");
    }
}

#[test]
fn who_saves_by_himself_saves_at_the_end() {
    let test_dir = TestDir::new("end");
    let end = |options: &[&str], how: &[&str]| {
        let _ = std::fs::remove_file(test_dir.dump());
        let mut server = Server::start(OURS, &test_dir.0, options);
        let mut client = server.client();
        client.run(&["SET a 1"]);
        client.send(how);
        assert!(server.ended().success());
        test_dir.dump().exists()
    };
    assert!(end(&[], &["SHUTDOWN"]));
    assert!(!end(&[], &["SHUTDOWN", "NOSAVE"]));
    assert!(!end(&["--save", ""], &["SHUTDOWN"]));
    assert!(end(&["--save", ""], &["SHUTDOWN", "SAVE"]));
}

#[test]
fn save_points_save() {
    let test_dir = TestDir::new("points");
    let server = Server::start(OURS, &test_dir.0, &["--save", "1 3"]);
    let mut client = server.client();
    client.run(&["SET a 1", "SET b 2", "SET c 3"]);
    server.wait_until("it has saved", |client| client.info("rdb_saves") == "1");
    assert_eq!(client.info("rdb_changes_since_last_save"), "0");
    // The old file must not bring flushed data back, so a flush saves too.
    client.run(&["FLUSHALL"]);
    assert_eq!(client.info("rdb_saves"), "2");
    server.kill();
    let server = Server::start(OURS, &test_dir.0, &[]);
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(0));
}

#[test]
fn what_was_flushed_does_not_come_back() {
    const LIBRARY: &str =
        "#!lua name=l\nredis.register_function('f', function() return redis.call('flushall') end)";
    let flushes: &[&[&[&str]]] = &[
        &[&["FLUSHALL"]],
        &[&["FLUSHALL", "ASYNC"]],
        &[&["MULTI"], &["FLUSHALL"], &["GET", "a"], &["EXEC"]],
        &[&["EVAL", "return redis.call('flushall', 'sync')", "0"]],
        &[&["MULTI"], &["EVAL", "redis.call('flushall') return 1", "0"], &["EXEC"]],
        &[&["FUNCTION", "LOAD", "REPLACE", LIBRARY], &["FCALL", "f", "0"]],
        &[&["CLIENT", "REPLY", "SKIP"], &["FLUSHALL"], &["FLUSHALL"]],
    ];
    let test_dir = TestDir::new("flushed");
    for requests in flushes {
        let server = Server::start(OURS, &test_dir.0, &[]);
        let mut client = server.client();
        client.run(&["SET a 1", "SAVE"]);
        for request in *requests {
            client.send(request);
        }
        let silent = if requests[0][0] == "CLIENT" { 2 } else { 0 };
        for request in &requests[silent..] {
            let reply = client.receive();
            assert!(!matches!(reply, Value::Error(_)), "{request:?}: {reply:?}");
        }
        server.kill();
        let server = Server::start(OURS, &test_dir.0, &[]);
        assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(0), "{requests:?}");
    }
}

const LOG: &[&str] = &["--appendonly", "yes", "--save", "3600 1", "--logfile", "log"];

fn log(test_dir: &TestDir) -> String {
    String::from_utf8_lossy(&std::fs::read(test_dir.0.join("log")).unwrap()).into_owned()
}

/// Starts a server, sets a key, and shuts the server down.
fn live(test_dir: &TestDir, options: &[&str], key: &str) -> Value {
    let mut server = Server::start(OURS, &test_dir.0, options);
    let mut client = server.client();
    let keys = client.ask(&["DBSIZE"]);
    client.run(&[&format!("SET {key} 1")]);
    client.send(&["SHUTDOWN"]);
    assert!(server.ended().success());
    keys
}

#[test]
fn a_file_that_was_put_beside_the_aof_is_named_and_not_replaced() {
    let (test_dir, other) = (TestDir::new("beside"), TestDir::new("backup"));
    live(&other, &[], "backup");
    let backup = std::fs::read(other.dump()).unwrap();
    live(&test_dir, LOG, "a");
    std::fs::write(test_dir.dump(), &backup).unwrap();
    assert_eq!(live(&test_dir, LOG, "b"), Value::Integer(1), "the data comes from the AOF");
    assert!(
        log(&test_dir).contains("dump.rdb was not created or loaded by this server"),
        "{}",
        log(&test_dir)
    );
    assert_eq!(std::fs::read(test_dir.dump()).unwrap(), backup);
    // A save that a client requests is refused, and writes are still accepted.
    let server = Server::start(OURS, &test_dir.0, LOG);
    let mut client = server.client();
    for save in ["SAVE", "BGSAVE"] {
        let reply = client.ask(&[save]);
        assert!(
            reply.as_error().is_some_and(|text| text.starts_with(b"ERR The existing RDB file")),
            "{reply:?}"
        );
    }
    client.run(&["SET c 1", "FLUSHALL", "SET d 1"]);
    server.wait_until("it has given up", |client| client.info("rdb_bgsave_in_progress") == "0");
    client.run(&["SET e 1"]);
    assert_eq!(std::fs::read(test_dir.dump()).unwrap(), backup);
    std::fs::remove_file(test_dir.dump()).unwrap();
    assert_eq!(client.ask(&["SAVE"]), ok());
}

#[test]
fn a_server_with_an_aof_replaces_its_own_files_over_restarts() {
    let test_dir = TestDir::new("own-file");
    live(&test_dir, LOG, "a");
    for key in ["b", "c"] {
        let before = std::fs::read(test_dir.dump()).unwrap();
        live(&test_dir, LOG, key);
        assert_ne!(std::fs::read(test_dir.dump()).unwrap(), before);
    }
    // An RDB file that is newer than the AOF does not belong to this server.
    live(&test_dir, &["--logfile", "log", "--appendonly", "no"], "d");
    assert!(log(&test_dir).contains("is not loaded because appendonly is off"), "{}", log(&test_dir));
    let newer = std::fs::read(test_dir.dump()).unwrap();
    live(&test_dir, LOG, "e");
    assert_eq!(std::fs::read(test_dir.dump()).unwrap(), newer);
}

#[test]
fn a_file_that_was_put_in_the_place_of_ours_is_kept() {
    let (test_dir, other) = (TestDir::new("in-place"), TestDir::new("in-place-backup"));
    live(&other, &[], "backup");
    let backup = std::fs::read(other.dump()).unwrap();
    let mut server = Server::start(OURS, &test_dir.0, &[]);
    server.client().run(&["SET a 1", "SAVE", "SET b 1"]);
    std::fs::write(test_dir.dump(), &backup).unwrap();
    server.client().send(&["SHUTDOWN"]);
    assert!(server.ended().success());
    let files =
        std::fs::read_dir(&test_dir.0).unwrap().map(|entry| std::fs::read(entry.unwrap().path()).unwrap());
    assert!(files.into_iter().any(|file| file == backup));
    assert_eq!(live(&test_dir, &[], "c"), Value::Integer(2));
}

#[test]
fn the_aof_is_unlocked_when_the_pid_file_is_gone() {
    let test_dir = TestDir::new("pid-lock");
    let pid_file = test_dir.0.join("pid");
    let mut server =
        Server::start(OURS, &test_dir.0, &[LOG, &["--pidfile", pid_file.to_str().unwrap()]].concat());
    // The kernel takes a while to free these 300 MB.
    server.client().run(&["SETRANGE large 300000000 x"]);
    let lock = std::fs::File::open(test_dir.0.join("appendonlydir/appendonly.aof.lock")).unwrap();
    assert!(pid_file.exists() && lock.try_lock().is_err());
    server.client().send(&["SHUTDOWN", "NOSAVE"]);
    while pid_file.exists() && !server.has_ended() {
        std::thread::yield_now();
    }
    assert!(lock.try_lock().is_ok());
    assert!(server.ended().success());
}

#[test]
fn two_servers_do_not_write_to_one_aof() {
    let test_dir = TestDir::new("two");
    let first = Server::start(OURS, &test_dir.0, LOG);
    let mut second = Server::spawn(OURS, &test_dir.0, LOG);
    assert!(!second.ended().success());
    assert!(log(&test_dir).contains("Another server is using the AOF appendonly.aof"), "{}", log(&test_dir));
    // Servers can share a directory if their files have other names, or if they write none.
    let other = ["--appendonly", "yes", "--appendfilename", "other.aof", "--dbfilename", "other.rdb"];
    let third = Server::start(OURS, &test_dir.0, &other);
    let fourth = Server::start(OURS, &test_dir.0, &["--save", ""]);
    [third, fourth].iter().for_each(|server| server.client().run(&["SET a 1"]));
    first.kill();
    Server::start(OURS, &test_dir.0, LOG).client().run(&["SET a 1"]);
}

#[test]
fn a_directory_that_takes_no_aof_is_named_once() {
    let test_dir = TestDir::new("read-only");
    let file = test_dir.0.join("log").display().to_string();
    // Even root cannot create files there.
    let options = ["--appendonly", "yes", "--save", "", "--dir", "/sys", "--logfile", &file];
    assert!(!Server::spawn(OURS, &test_dir.0, &options).ended().success());
    let text = log(&test_dir);
    let errors: Vec<&str> = text.lines().filter(|line| line.contains("Can't")).collect();
    let [error] = errors[..] else { panic!("{text}") };
    assert!(error.contains("Can't open or create append-only dir /sys/appendonlydir: "), "{error}");
}

#[test]
fn a_broken_file_is_not_loaded_and_not_replaced() {
    let test_dir = TestDir::new("broken");
    let server = Server::start(OURS, &test_dir.0, &[]);
    let mut client = server.client();
    fill(&mut client);
    assert_eq!(client.ask(&["SAVE"]), ok());
    server.kill();
    let sound = std::fs::read(test_dir.dump()).unwrap();
    let middle = sound.len() / 2;
    let mut rotten = sound.clone();
    rotten[middle] ^= 1;
    for broken in [rotten, sound[..middle].to_vec(), sound[..sound.len() - 1].to_vec(), Vec::new()] {
        std::fs::write(test_dir.dump(), &broken).unwrap();
        let mut server = Server::spawn(OURS, &test_dir.0, &[]);
        assert!(!server.ended().success());
        assert_eq!(std::fs::read(test_dir.dump()).unwrap(), broken);
    }
}

#[test]
fn who_cannot_save_takes_no_writes() {
    let test_dir = TestDir::new("misconf");
    let server = Server::start(OURS, &test_dir.0, &["--save", "3600 1"]);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    // A directory with the name of the temporary file makes the save fail.
    std::fs::create_dir(temporary(&test_dir, &server)).unwrap();
    client.run(&["BGSAVE"]);
    server.wait_until("it has failed", |client| client.info("rdb_last_bgsave_status") == "err");
    for refused in [&["SET", "a", "2"][..], &["PING"]] {
        let reply = client.ask(refused);
        let text = String::from_utf8_lossy(reply.as_error().unwrap()).into_owned();
        assert!(text.starts_with("MISCONF Redis is configured to save RDB snapshots"), "{text}");
    }
    assert_eq!(client.ask(&["GET", "a"]).as_bytes(), Some(&b"1"[..]));
    client.run(&["CONFIG SET stop-writes-on-bgsave-error no", "SET a 2"]);
    client.run(&["CONFIG SET stop-writes-on-bgsave-error yes"]);
    std::fs::remove_dir(temporary(&test_dir, &server)).unwrap();
    assert_eq!(client.ask(&["SAVE"]), ok());
    client.run(&["SET a 3", "PING"]);
    client.send(&["SHUTDOWN", "NOSAVE"]);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn files_go_to_real_servers_and_back() {
    for program in ["redis-server", "redis8-server", "valkey9-server"] {
        let test_dir = TestDir::new(program);
        let ours = Server::start(OURS, &test_dir.0, &[]);
        fill(&mut ours.client());
        let answered = answers(&mut ours.client());
        assert_eq!(ours.client().ask(&["SAVE"]), ok());
        ours.kill();
        let theirs = Server::start(program, &test_dir.0, &[]);
        assert_alike(&answered, &answers(&mut theirs.client()), &format!("{program} loads ours"));
        assert_eq!(theirs.client().ask(&["SAVE"]), ok());
        theirs.kill();
        let ours = Server::start(OURS, &test_dir.0, &[]);
        assert_alike(&answered, &answers(&mut ours.client()), &format!("ours loads {program}'s"));
    }
}

#[test]
fn a_save_within_a_transaction_waits_for_its_end() {
    let test_dir = TestDir::new("transaction");
    let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
    let mut client = server.client();
    client.run(&["MULTI", "SET a 1", "BGSAVE", "SET b 2"]);
    let scheduled = Value::Simple(b"Background saving scheduled".to_vec());
    assert_eq!(client.ask(&["EXEC"]), Value::Array(vec![ok(), scheduled, ok()]));
    server.wait_until("it has saved", |client| client.info("rdb_saves") == "1");
    server.kill();
    let server = Server::start(OURS, &test_dir.0, &[]);
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(2));
}

#[test]
fn nothing_acknowledged_is_lost_by_a_shutdown() {
    let test_dir = TestDir::new("shutdown");
    let mut server = Server::start(OURS, &test_dir.0, &[]);
    let mut client = server.client();
    client.run(&["DEBUG POPULATE 200000 key 8"]);
    let mut writer = server.client();
    let writing = std::thread::spawn(move || {
        let mut acknowledged = 0;
        while let Value::Integer(count) = writer.ask(&["INCR", "counter"]) {
            acknowledged = count;
        }
        acknowledged
    });
    server.wait_until("it counts", |client| client.ask(&["GET", "counter"]) != Value::Null);
    client.send(&["SHUTDOWN"]);
    assert!(server.ended().success());
    let acknowledged = writing.join().unwrap();
    let server = Server::start(OURS, &test_dir.0, &[]);
    let kept = server.client().ask(&["INCRBY", "counter", "0"]).as_integer().unwrap();
    assert!(kept >= acknowledged, "{acknowledged} acknowledged, {kept} kept");
}

/// Other clients see the data from before or after the reload, and lose no write.
#[test]
fn others_wait_while_data_is_reloaded() {
    let test_dir = TestDir::new("reload");
    let server = Server::start(OURS, &test_dir.0, LOG);
    let mut client = server.client();
    client.run(&["DEBUG POPULATE 500 key 8", "CONFIG SET key-load-delay 1000"]);
    client.send(&["DEBUG", "RELOAD"]);
    server.wait_until("it loads", |_| log(&test_dir).contains("Loading RDB"));
    let mut other = server.client();
    assert_eq!(other.ask(&["DBSIZE"]), Value::Integer(500));
    assert_eq!(other.ask(&["SET", "later", "1"]), ok());
    assert_eq!(client.receive(), ok());
    assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(501));
}

#[test]
fn what_a_client_has_begun_is_done_though_the_client_is_gone() {
    let test_dir = TestDir::new("gone");
    let server = Server::start(OURS, &test_dir.0, &["--save", "3600 1000000", "--unixsocket", "socket"]);
    let mut client = server.client();
    client.run(&["SET a 1", "SAVE"]);
    // After the client has closed a Unix socket, the server cannot reply, but can still read what was sent.
    let send_and_go = |requests: &[&[&str]]| {
        let mut bytes = Vec::new();
        requests.iter().for_each(|words| encode(&mut bytes, words));
        let mut stream = UnixStream::connect(test_dir.0.join("socket")).unwrap();
        stream.write_all(&bytes).unwrap();
    };
    let script = "for i = 1, 3e6 do end return redis.call('set', 'b', 1)";
    send_and_go(&[&["PING"], &["EVAL", script, "0"]]);
    server.wait_until("the script has ended", |client| client.ask(&["EXISTS", "b"]) == Value::Integer(1));
    let before = std::fs::read(test_dir.dump()).unwrap();
    send_and_go(&[&["PING"], &["FLUSHALL"]]);
    server.wait_until("the file is replaced", |_| {
        std::fs::read(test_dir.dump()).is_ok_and(|now| now != before)
    });
}

/// Reads a file, and returns how many of its bytes came from the disk instead of the page cache.
#[cfg(target_os = "linux")]
fn uncached_bytes(path: &std::path::Path) -> u64 {
    let fetched_bytes = || {
        let counters = std::fs::read_to_string("/proc/thread-self/io").unwrap_or_default();
        counters.lines().find_map(|line| line.strip_prefix("read_bytes: ")?.parse().ok()).unwrap_or(0u64)
    };
    let before = fetched_bytes();
    std::fs::read(path).unwrap();
    fetched_bytes() - before
}

#[cfg(target_os = "linux")]
#[test]
fn a_saved_file_leaves_the_page_cache() {
    use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};

    let test_dir = TestDir::new("page-cache");
    let options = ["--save", "", "--rdbcompression", "no", "--enable-protected-configs", "yes"];
    let server = Server::start(OURS, &test_dir.0, &options);
    server.client().run(&["DEBUG POPULATE 2000 key 10000", "SAVE"]);
    // One thread writes files and drops their pages, in order. So the first file is done with after a second save.
    server.client().run(&["CONFIG SET dbfilename second.rdb", "SAVE"]);
    let after_save = uncached_bytes(&test_dir.dump());

    // A file system such as tmpfs cannot drop pages, so the measure is what the test itself achieves.
    let file = std::fs::File::open(test_dir.dump()).unwrap();
    posix_fadvise(&file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED).unwrap();
    let possible = uncached_bytes(&test_dir.dump());
    assert!(after_save >= possible / 4 * 3, "{after_save} of {possible} bytes had left the cache");
}
