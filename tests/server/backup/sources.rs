//! Sources that have less than they seem to, and those of other servers.

use std::process::Command;

use seawall::protocol::client::Value;

use super::cluster::{cluster, fill};
use super::history::{end_second, rewrite};
use super::{PROMPT, address, digest, home_of, refuse, restored, succeed};
use crate::process::{OURS, Server, TestDir};

const AOF: [&str; 6] = ["--appendonly", "yes", "--appendfsync", "always", "--save", ""];

#[test]
fn an_outdated_aof_does_not_count_before_an_rdb_file() {
    for (write, waits) in [("SET b 2", false), ("SET a 2", true), ("EXPIRE a 9000", true)] {
        let test_dir = TestDir::new("outdated");
        let server = Server::start(OURS, &test_dir.0, &AOF);
        server.client().run(&["SET a 1", "CONFIG SET appendonly no", write]);
        waits.then(|| end_second(&server));
        server.client().run(&["SAVE"]);
        server.kill();
        refuse(&test_dir, &["restore", ".", "--to", "new"], "./dump.rdb: ");
        assert!(succeed(&test_dir, &["restore", "appendonlydir"]).contains("Checked: 1 key."));
    }
}

#[test]
fn an_rdb_file_counts_under_any_name() {
    let test_dir = TestDir::new("any-name");
    Server::start(OURS, &test_dir.0, &[]).client().run(&["SET a 1", "SAVE"]);
    Server::start(OURS, &test_dir.0, &["--dbfilename", "my.db"]).client().run(&["SET b 2", "SAVE"]);
    refuse(&test_dir, &["restore", ".", "--to", "new"], "my.db: ");
}

#[test]
fn a_rewrite_may_leave_an_empty_base() {
    let test_dir = TestDir::new("rewritten-empty");
    let server = Server::start(OURS, &test_dir.0, &AOF);
    server.client().run(&["SET old 1", "SAVE", "DEL old"]);
    end_second(&server);
    rewrite(&server);
    server.client().ask(&["SET", "", "1"]);
    assert!(succeed(&test_dir, &["restore", ".", "--pattern", "*"]).contains("Checked: 1 key"));
}

#[test]
fn a_pipe_with_two_archives_or_only_a_base_is_refused() {
    let test_dir = TestDir::new("odd-pipes");
    let server = Server::start(OURS, &test_dir.0, &AOF);
    server.client().run(&["SET a 1"]);
    rewrite(&server);
    let twice = format!("for n in 1 2; do \"$0\" backup {} -; done", address(&server));
    for (input, why) in [(&*twice, "More data follow"), ("cat appendonlydir/*.2.base.rdb", "only the base")] {
        let line = format!("{input} | \"$0\" restore - --to new");
        let output = Command::new("sh").args(["-c", &line, OURS]).current_dir(&test_dir.0).output().unwrap();
        assert!(
            !output.status.success() && String::from_utf8_lossy(&output.stderr).contains(why),
            "{output:?}"
        );
    }
}

#[test]
fn an_aof_that_began_empty_does_not_count_before_an_rdb_file() {
    let (test_dir, full) = (TestDir::new("began-empty"), Server::ours(&[]));
    full.client().run(&["MSET a 1 b 2", "SAVE"]);
    end_second(&full);
    Server::start(OURS, &test_dir.0, &AOF).client().run(&["SET c 3"]);
    std::fs::copy(format!("{}/dump.rdb", home_of(&full)), test_dir.dump()).unwrap();
    refuse(&test_dir, &["restore", ".", "--to", "new"], "keys that the AOF has never had");
}

#[test]
fn a_sound_directory_is_restored_whichever_file_is_later() {
    let test_dir = TestDir::new("sound");
    let server = Server::start(OURS, &test_dir.0, &AOF);
    let check = || assert_eq!(digest(&restored(&test_dir, &["."])), digest(&server));
    crate::sample::fill(&mut server.client());
    end_second(&server);
    server.client().run(&["SAVE"]);
    check();
    server.client().run(&["DEL number"]);
    check();
    rewrite(&server);
    check();
}

#[test]
fn a_base_alone_and_a_backup_with_a_later_aof_are_refused() {
    let (test_dir, server) = (TestDir::new("reused"), Server::ours(&PROMPT));
    succeed(&test_dir, &["backup", &address(&server), "one"]);
    Server::start(OURS, &test_dir.0.join("one"), &AOF).client().run(&["SET a 1"]);
    refuse(&test_dir, &["restore", "one", "--to", "new"], "Name one of these");
    let base = "one/appendonlydir/appendonly.aof.1.base.rdb";
    refuse(&test_dir, &["restore", base, "--to", "new"], "only the base");
    succeed(&test_dir, &["restore", base, "--to", "new", "--allow-stale"]);
}

#[test]
fn search_indexes_that_cannot_be_read_are_named() {
    let test_dir = TestDir::new("indexes");
    let rdb = b"REDIS0012\xf7\x81~\xdf\xe2\x9d\xd7\xb1\xd0\x02\x02\x02\x05\x04text\0\0\x01a\x011\xff\0\0\0\0\0\0\0\0";
    std::fs::write(test_dir.dump(), rdb).unwrap();
    refuse(&test_dir, &["restore", "dump.rdb", "--to", "new"], "--no-indexes leaves");
    let text = succeed(&test_dir, &["restore", "dump.rdb", "--to", "new", "--no-indexes"]);
    assert!(text.contains("Left out: search indexes"), "{text}");
    std::fs::write(test_dir.0.join("one.aof"), "*2\r\n$9\r\nFT.CREATE\r\n$5\r\nbooks\r\n").unwrap();
    refuse(&test_dir, &["restore", "one.aof"], "cannot be restored: FT.CREATE books (");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn ttls_of_fields_are_written_for_the_server_that_had_them() {
    let test_dir = TestDir::new("dialect");
    let valkey = Server::start("valkey9-server", &test_dir.0, &PROMPT);
    valkey.client().run(&["HSETEX h EXAT 4000000000 FIELDS 1 a 1"]);
    succeed(&test_dir, &["backup", &address(&valkey), "backup"]);
    for (program, options) in [("valkey9-server", &[][..]), ("redis8-server", &["--dialect", "redis"])] {
        succeed(&test_dir, &[&["restore", "backup", "--to", program], options].concat());
        let server = Server::start(program, &test_dir.0.join(program), &PROMPT);
        assert_eq!(
            server.client().ask(&["HEXPIRETIME", "h", "FIELDS", "1", "a"]).integers(),
            [4_000_000_000]
        );
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn the_cluster_backup_of_redis_cli_is_restored_whole() {
    let nodes = cluster(3);
    fill(&nodes);
    for program in ["redis-cli", "redis88-cli", "valkey9-cli"] {
        let (test_dir, words) = (TestDir::new("by-cli"), ["--cluster", "backup", &address(&nodes[0]), "."]);
        assert!(
            Command::new(program).args(words).current_dir(&test_dir.0).output().unwrap().status.success()
        );
        assert_eq!(restored(&test_dir, &["."]).client().ask(&["DBSIZE"]), Value::Integer(600));
        let (file, _) = super::files(&test_dir.0).pop_last().unwrap();
        refuse(&test_dir, &["restore", file.to_str().unwrap(), "--to", "new"], "lack the slots");
        std::fs::remove_file(file).unwrap();
        refuse(&test_dir, &["restore", ".", "--to", "new"], "Cannot read");
    }
}
