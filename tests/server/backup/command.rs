//! BACKUP and `preload-file`. The simulator has the faults; these tests have the replies, and real files.

use seawall::protocol::client::Value;

use super::{PROMPT, address, begin_backup, digest, files, refuse, restored, status, succeed};
use crate::process::{Client, OURS, Server, TestDir};
use crate::sample;

fn assert_refused(client: &mut Client, subcommand: &str, reason: &str) {
    let reply = client.ask(&["BACKUP", subcommand]);
    assert!(String::from_utf8_lossy(reply.as_error().unwrap_or_default()).contains(reason), "{reply:?}");
}

fn listed(client: &mut Client) -> usize {
    let paths = client.ask(&["BACKUP", "LIST"]).as_values().unwrap().to_vec();
    let is_there = |path: &Value| std::fs::exists(str::from_utf8(path.as_bytes().unwrap()).unwrap()).unwrap();
    assert!(paths.iter().all(is_there), "{paths:?}");
    paths.len()
}

#[test]
fn a_sealed_backup_has_the_data_of_its_seal_and_survives_a_restart() {
    let (test_dir, other) = (TestDir::new("sealed"), TestDir::new("preloaded"));
    let server = Server::start(OURS, &test_dir.0, &PROMPT);
    let mut client = server.client();
    sample::fill(&mut client);
    begin_backup(&server);
    assert_eq!(listed(&mut client), 1);
    client.run(&["INCR number", "SELECT 5", "SET late 1 EX 3600", "SELECT 0", "SPOP bigset", "BACKUP SEAL"]);
    let (sealed, time) = (digest(&server), status(&mut client, "end_time"));
    client.run(&["FLUSHALL"]);
    server.kill();

    let server = Server::start(OURS, &test_dir.0, &PROMPT);
    let (mut client, before) = (server.client(), files(&test_dir.0));
    assert_eq!((&*status(&mut client, "state"), listed(&mut client)), ("sealed", 3));
    assert_eq!(client.info("last_backup_time"), time);
    let preload = format!("aof:{}/backupdir/appendonly.aof.manifest", test_dir.0.display());
    assert_eq!(digest(&Server::start(OURS, &other.0, &["--preload-file", &preload])), sealed);
    succeed(&test_dir, &["restore", "backupdir", "--into", &address(&server)]);
    assert_eq!((digest(&server), client.ask(&["FCALL", "one", "0"])), (sealed, Value::Integer(1)));
    assert!(files(&test_dir.0) == before);

    client.run(&["CONFIG SET backup-sealed-ttl 1"]);
    server.wait_until("it is removed", |_| {
        std::fs::read_dir(test_dir.0.join("backupdir")).unwrap().count() == 0
    });
    assert_eq!((&*status(&mut client, "state"), client.info("last_backup_time")), ("idle", time));
}

#[test]
fn each_subcommand_needs_its_state() {
    let test_dir = TestDir::new("states");
    let server = Server::start(OURS, &test_dir.0, &["--rdb-key-save-delay", "1000000000"]);
    let mut client = server.client();
    assert_refused(&mut client, "SEAL", "No backup");
    assert_refused(&mut client, "ABORT", "No backup");
    client.run(&["BACKUP CLEANUP", "SET a 1", "BACKUP START"]);
    assert_refused(&mut client, "SEAL", "not complete");
    assert_refused(&mut client, "START", "in progress");
    assert_refused(&mut client, "CLEANUP", "in progress");
    client.run(&["CONFIG SET rdb-key-save-delay 0", "BACKUP ABORT"]);
    assert_eq!((&*status(&mut client, "state"), files(&test_dir.0.join("backupdir")).len()), ("failed", 0));
    begin_backup(&server);
    client.run(&["BACKUP SEAL"]);
    assert_refused(&mut client, "START", "CLEANUP");
    assert_refused(&mut client, "ABORT", "CLEANUP");
    client.run(&["BACKUP CLEANUP"]);
    std::fs::write(test_dir.0.join("backupdir/appendonly.aof.1.base.rdb"), "foreign").unwrap();
    assert_refused(&mut client, "START", "another backup");
}

#[test]
fn a_replica_seals_its_primarys_writes_and_gives_up_at_a_full_resync() {
    let (primary, test_dir) = (Server::ours(&PROMPT), TestDir::new("replica-backup"));
    let port = primary.port.to_string();
    let replica =
        Server::start(OURS, &test_dir.0, &[&PROMPT[..], &["--replicaof", "127.0.0.1", &port]].concat());
    replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
    begin_backup(&replica);
    primary.client().run(&["SELECT 2", "MULTI", "INCR a", "RPUSH b 1", "EXEC", "PUBLISH c d", "WAIT 1 0"]);
    replica.client().run(&["BACKUP SEAL"]);
    assert_eq!(digest(&restored(&test_dir, &["backupdir"])), digest(&primary));
    let text = succeed(&test_dir, &["backup", &address(&primary), "copy", "--from-replica"]);
    assert!(text.contains(&format!(", from {}", address(&replica))), "{text}");
    assert_eq!(digest(&restored(&test_dir, &["copy"])), digest(&primary));

    replica.client().run(&["BACKUP CLEANUP"]);
    begin_backup(&replica);
    primary.client().run(&["DEBUG CHANGE-REPL-ID", "CLIENT KILL TYPE replica"]);
    replica.wait_until("the backup fails", |client| status(client, "error").contains("full resync"));
}

#[test]
fn a_backup_that_was_copied_in_part_is_refused() {
    let test_dir = TestDir::new("cut-backup");
    let server = Server::start(OURS, &test_dir.0, &["--aof-checksum", "no"]);
    begin_backup(&server);
    server.client().run(&["SET a 1", "BACKUP SEAL"]);
    server.kill();
    let increment = test_dir.0.join("backupdir/appendonly.aof.1.incr.aof");
    let zeros = vec![0; std::fs::read(&increment).unwrap().len()];
    for (content, reason) in [(&[][..], "is incomplete"), (&zeros, "ends in zero bytes")] {
        std::fs::write(&increment, content).unwrap();
        refuse(&test_dir, &["restore", "backupdir", "--to", "new"], reason);
        let port = crate::ports::free_port().to_string();
        let preload = "aof:backupdir/appendonly.aof.manifest";
        refuse(&test_dir, &["--bind", "127.0.0.1", "--port", &port, "--preload-file", preload], reason);
    }
}

#[test]
fn a_member_of_a_group_refuses_preload_file() {
    let port = crate::ports::free_port().to_string();
    let member =
        ["--bind", "127.0.0.1", "--port", &port, "--appendonly", "yes", "--group", "main", "127.0.0.1"];
    let words = [&member[..], &["--preload-file", "rdb:old.rdb"]].concat();
    refuse(&TestDir::new("member-preload"), &words, "cannot use 'preload-file'");
}
