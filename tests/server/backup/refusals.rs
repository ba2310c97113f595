//! Sources and targets that the tools must refuse before they change anything.

use std::process::Command;

use seawall::protocol::client::Value;

use super::{PROMPT, address, back_up_while, digest, files, refuse, succeed};
use crate::process::{OURS, Server, TestDir};

/// A server with these commands applied, and a directory with its backup in `one`.
pub fn backed_up(lines: &[&str]) -> (Server, TestDir) {
    let (server, test_dir) = (Server::ours(&PROMPT), TestDir::new("refusals"));
    server.client().run(lines);
    succeed(&test_dir, &["backup", &address(&server), "one"]);
    (server, test_dir)
}

#[test]
fn a_target_that_is_not_empty_is_refused() {
    let (server, test_dir) = backed_up(&["SELECT 7", "SET a 1"]);
    server.client().run(&["FLUSHALL", "SELECT 2", "SET b 1"]);
    let before = digest(&server);
    refuse(&test_dir, &["backup", &address(&server), "one"], "is not empty");
    refuse(&test_dir, &["backup", &address(&server), "ftp://127.0.0.1/one"], "local path");
    refuse(&test_dir, &["restore", "one", "--to", "-"], "local path");
    refuse(&test_dir, &["restore", "one", "new"], "--to DIR");
    refuse(&test_dir, &["restore", "one", "--to", "."], "is not empty");
    refuse(&test_dir, &["restore", "one", "--to", "one/new/.."], "does not exist");
    refuse(&test_dir, &["restore", "one", "--into", &address(&server)], "is not empty");
    assert_eq!(digest(&server), before);
    let small = Server::ours(&["--databases", "4"]);
    refuse(&test_dir, &["restore", "one", "--into", &address(&small)], "keys in database 7");
}

#[test]
fn a_target_needs_the_modules_of_the_source() {
    let (server, test_dir) = backed_up(&["SET a 1", "CF.ADD seen x"]);
    let without = Server::ours(&["--rename-command", "CF.ADD", "OTHER"]);
    refuse(
        &test_dir,
        &["restore", "one", "--into", &address(&without)],
        "lacks the module for the key 'seen'",
    );
    assert_eq!(without.client().ask(&["DBSIZE"]), Value::Integer(0));
    server.client().run(&["FLUSHALL"]);
    succeed(&test_dir, &["restore", "one", "--into", &address(&server)]);
    assert_eq!(server.client().ask(&["CF.COUNT", "seen", "x"]), Value::Integer(1));
}

#[test]
fn a_damaged_or_foreign_source_is_refused() {
    let (server, test_dir) = backed_up(&["MSET a 1 b 2"]);
    server.client().run(&["INCR a"]);
    succeed(&test_dir, &["backup", &address(&server), "two"]);
    server.client().run(&["FLUSHALL"]);
    let (path, target) = (|name: &str| test_dir.0.join(name), address(&server));
    let restore = |sources: &[&str], reason| {
        refuse(&test_dir, &[&["restore", "--into", &target], sources].concat(), reason)
    };
    restore(&["one", "two"], "both have keys of slot");
    restore(&["one", "--until", "1 day ago"], "does not have the state");
    let whole = std::fs::read(path("two/dump.rdb")).unwrap();
    std::fs::write(path("one/dump.rdb"), &whole).unwrap();
    restore(&["one"], "belongs to another backup");
    std::fs::write(path("two/backup.json"), "{\"files\": []}").unwrap();
    restore(&["two"], "not from this version");
    let flipped = [&whole[..whole.len() - 1], &[!whole[whole.len() - 1]]].concat();
    for (content, reason) in [
        (&flipped[..], "wrong checksum"),
        (&whole[..whole.len() - 9], "cannot be restored"),
        (b"\x1f\x8b\x08", "unpack"),
        (b"", "neither"),
    ] {
        std::fs::write(path("dump.rdb"), content).unwrap();
        restore(&["dump.rdb"], reason);
    }
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(0));
}

#[test]
fn a_backup_that_fails_leaves_nothing() {
    let (server, test_dir) = (Server::ours(&PROMPT), TestDir::new("denied"));
    server.client().run(&["ACL SETUSER default -sync"]);
    refuse(&test_dir, &["backup", &address(&server), "backups/one"], "NOPERM");
    refuse(&test_dir, &["backup", &address(&server), "backups/one"], "add --from-replica");
}

#[test]
fn a_password_that_only_another_node_needs_is_asked_for() {
    let (primary, test_dir) = (Server::ours(&PROMPT), TestDir::new("password"));
    primary.client().run(&["CONFIG SET requirepass secret"]);
    let replica = Server::ours(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    refuse(&test_dir, &["backup", &address(&replica), "one"], "Give the password with -a");
}

/// A limit on the size of files stands for a full disk.
#[test]
fn a_full_disk_is_not_blamed_on_the_server() {
    let (server, test_dir) = (Server::ours(&PROMPT), TestDir::new("full"));
    let words = ["-c", "trap '' XFSZ; ulimit -f 0; exec \"$0\" backup \"$1\" one", OURS, &address(&server)];
    let output = Command::new("sh").args(words).current_dir(&test_dir.0).output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && said.contains("too large") && !said.contains("No snapshot"),
        "{said}"
    );
    assert!(files(&test_dir.0).is_empty());
}

#[test]
fn a_file_that_appears_in_the_directory_is_kept() {
    let (server, test_dir) = (Server::ours(&PROMPT), TestDir::new("appears"));
    let file = test_dir.0.join("held/dump.rdb");
    let (has_succeeded, text) = back_up_while(&test_dir, &server, || {
        refuse(&test_dir, &["backup", &address(&server), "held"], "a run that has not completed");
        std::fs::write(&file, "other").unwrap();
    });
    assert!(!has_succeeded && text.contains("another program has written dump.rdb"), "{text}");
    assert_eq!(files(&test_dir.0.join("held")), [(file, b"other".to_vec())].into());
}

/// As behind NAT, the address that a replica announces leads to an unrelated server.
#[test]
fn a_server_at_the_address_of_a_replica_is_not_backed_up() {
    let ([primary, other], test_dir) = ([(); 2].map(|()| Server::ours(&PROMPT)), TestDir::new("unrelated"));
    let [port, announced] = [&primary, &other].map(|it| it.port.to_string());
    let replica = Server::ours(&["--replicaof", "127.0.0.1", &port, "--replica-announce-port", &announced]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    primary.client().run(&["MSET a 1 b 2"]);
    let text = succeed(&test_dir, &["backup", &address(&primary), "one"]);
    assert!(text.contains("complete: 2 keys"), "{text}");
}

#[test]
fn an_empty_target_that_would_evict_the_keys_is_refused() {
    let (_server, test_dir) = backed_up(&["DEBUG POPULATE 300 key 10000"]);
    let small = Server::ours(&["--maxmemory-policy", "allkeys-random"]);
    let limit = small.client().info("used_memory").parse::<u64>().unwrap() + 1_500_000;
    small.client().run(&[&format!("CONFIG SET maxmemory {limit}")]);
    refuse(&test_dir, &["restore", "one", "--into", &address(&small)], "maxmemory.\nNothing was changed");
}
