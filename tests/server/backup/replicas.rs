//! Replicas that have their primary's offset, and other data.

use super::whole::with_replica;
use super::{PROMPT, address, digest, restored, succeed};
use crate::process::{OURS, Server, TestDir};

/// Makes the replica writable for this one command.
fn tamper(replica: &Server, command: &str) {
    replica.client().run(&["CONFIG SET replica-read-only no", command, "CONFIG SET replica-read-only yes"]);
}

#[test]
fn a_backup_has_the_data_of_the_primary_whichever_node_is_named() {
    for command in ["FLUSHDB", "SET a other"] {
        let (test_dir, (primary, replica)) = (TestDir::new("tampered"), with_replica(OURS));
        tamper(&replica, command);
        for (name, named) in [("one", &primary), ("two", &replica)] {
            succeed(&test_dir, &["backup", &address(named), name]);
            assert_eq!(digest(&restored(&test_dir, &[name])), digest(&primary));
        }
    }
}

#[test]
fn a_replica_is_taken_on_request_unless_it_visibly_differs() {
    let (test_dir, (primary, replica)) = (TestDir::new("spared"), with_replica(OURS));
    let back_up = |name| succeed(&test_dir, &["backup", &address(&primary), name, "--from-replica"]);
    assert!(back_up("equal").contains(&format!(", from {}", address(&replica))));
    tamper(&replica, "DEL a");
    let text = back_up("other");
    assert!(text.contains("it has 1 key (0 with a TTL)") && text.contains("complete: 2 keys"), "{text}");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn a_replica_that_skips_commands_gives_no_snapshot() {
    for program in ["redis-server", "valkey9-server"] {
        let (test_dir, primary) = (TestDir::new("skipping"), Server::ours(&PROMPT));
        // Its primary cannot ask it for its commands, and so sends it all.
        let options = [&PROMPT[..], &["--rename-command", "COMMAND", "unlisted"]].concat();
        let replica = Server::start(program, &test_dir.0, &options);
        replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
        replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
        primary.client().run(&["JSON.SET doc $ 1", "SET a 1"]);
        replica.wait_until("it has the write", |client| client.ask(&["EXISTS", "a"]).as_integer() == Some(1));
        for options in [&["usual"][..], &["spared", "--from-replica"]] {
            let text = succeed(&test_dir, &[&["backup", &address(&primary)], options].concat());
            assert!(text.contains("complete: 2 keys"), "{text}");
        }
    }
}
