//! DNS servers that do not answer.

use std::collections::BTreeSet;
use std::fs;
use std::net::UdpSocket;
use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use crate::process::{OURS, Server, TestDir, ok};

/// How long a lookup waits for a reply: the longest timeout of the system's resolver.
const LOOK_UP: Duration = Duration::from_secs(30);
/// Number of parallel lookups, equal to the number of threads that sync files.
const LOOK_UPS: usize = 4;

/// A DNS server that never answers, and a program that starts a node which uses it.
fn silence(test_dir: &TestDir) -> (UdpSocket, String) {
    let [.., high, low] = std::process::id().to_be_bytes();
    let address = format!("127.88.{high}.{low}");
    let socket = UdpSocket::bind((address.as_str(), 53)).expect("root may bind port 53");
    let (settings, program) = (test_dir.0.join("resolv.conf"), test_dir.0.join("start"));
    fs::write(&settings, format!("nameserver {address}\noptions timeout:30 attempts:1\n")).unwrap();
    let within = "mount --bind \"$0\" /etc/resolv.conf && exec \"$@\"";
    let script =
        format!("#!/bin/sh\nexec unshare --mount sh -c '{within}' {} {OURS} \"$@\"\n", settings.display());
    fs::write(&program, script).unwrap();
    fs::set_permissions(&program, fs::Permissions::from_mode(0o755)).unwrap();
    (socket, program.display().to_string())
}

#[test]
#[ignore = "needs root: ci/test servers"]
fn writes_do_not_wait_for_name_servers() {
    let test_dir = TestDir::new("names");
    let (silent, program) = silence(&test_dir);
    let options =
        ["--save", "", "--appendonly", "yes", "--appendfsync", "always", "--replica-read-only", "no"];
    let server = Server::start(&program, &test_dir.0, &options);
    let (mut client, began, mut asked) = (server.client(), Instant::now(), BTreeSet::new());
    silent.set_read_timeout(Some(LOOK_UP)).unwrap();
    while asked.len() < LOOK_UPS {
        client.run(&[&format!("REPLICAOF primary{}.invalid 6379", asked.len())]);
        let (_, from) = silent.recv_from(&mut [0; 512]).expect("a look-up");
        asked.insert(from);
    }
    assert_eq!(client.ask(&["SET", "a", "1"]), ok());
    assert!(began.elapsed() < LOOK_UP, "the write was answered when a look-up had ended");
}
