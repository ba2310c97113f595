//! The ways to name a server for `doctor`, `backup` and `restore`.

use std::os::unix::net::UnixStream;
use std::process::Command;
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use crate::ports::free_port;
use crate::process::{OURS, PATIENCE, Server, TestDir};

pub const CERTIFICATES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/tls");

pub fn program() -> String {
    std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into())
}

/// A server with a second port, which has TLS.
pub fn server_with_tls() -> (Server, u16) {
    let port = free_port();
    let pem = format!("{CERTIFICATES}/node.pem");
    let files = ["--tls-cert-file", &pem, "--tls-key-file", &pem];
    (Server::ours(&[files, ["--tls-port", &port.to_string(), "--tls-auth-clients", "no"]].concat()), port)
}

/// Checks the status and a part of the output, and that the password of these tests is not printed.
fn check(test_dir: &TestDir, line: &str, statuses: &[i32], text: &str) {
    let mut command = Command::new(program());
    command.args(line.split(' ')).current_dir(&test_dir.0).env_remove("REDISCLI_AUTH");
    let output = command.output().unwrap();
    let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(statuses.contains(&output.status.code().unwrap()), "{line}: {}: {said}", output.status);
    assert!(said.contains(text) && !said.contains("hunter2"), "{line}: {said}");
}

fn source() -> Server {
    let server = Server::ours(&["--repl-diskless-sync-delay", "0"]);
    server.client().run(&["SET a b"]);
    server
}

#[test]
fn a_server_with_only_a_socket_is_restored_examined_and_backed_up() {
    let (test_dir, source) = (TestDir::new("socket"), source());
    let options = "--port 0 --unixsocket redis.socket --requirepass hunter2 --repl-diskless-sync-delay 0";
    let _server = Server::spawn(OURS, &test_dir.0, &Vec::from_iter(options.split(' ')));
    let (path, deadline) = (test_dir.0.join("redis.socket").display().to_string(), Instant::now() + PATIENCE);
    while UnixStream::connect(&path).is_err() {
        assert!(Instant::now() < deadline);
        std::thread::sleep(Duration::from_millis(10));
    }
    check(&test_dir, &format!("backup 127.0.0.1:{} first", source.port), &[0], "1 key");
    check(&test_dir, &format!("restore first --into unix://:hunter2@{path}"), &[0], &path);
    check(&test_dir, &format!("doctor {path} -a hunter2 --sample 0"), &[1, 2], "no-replica");
    check(&test_dir, "backup -s redis.socket -a hunter2 --no-auth-warning second", &[0], "1 key");
}

#[test]
fn urls_and_the_options_of_redis_cli_name_a_server() {
    let (test_dir, server) = (TestDir::new("url"), source());
    let (mut client, port) = (server.client(), server.port);
    client.run(&["ACL SETUSER ann on >hunter2/@ >-p ~* &* +@all", "CONFIG SET requirepass hunter2"]);
    for line in [
        format!("backup redis://ann:hunter2%2F%40@localhost:{port}/0 a"),
        format!("backup b -a wrong -u valkey://:hunter2@127.0.0.1:{port}"),
        format!("backup -h 127.0.0.1 -p {port} --user ann -a -p -- -c"),
    ] {
        check(&test_dir, &line, &[0], "1 key");
    }
    assert!(!std::fs::read_to_string(test_dir.0.join("a/backup.json")).unwrap().contains("hunter2"));
    client.run(&["FLUSHALL"]);
    check(&test_dir, &format!("restore b -p{port} -a hunter2"), &[0], "Restored");
    assert_eq!(client.ask(&["GET", "a"]), Value::Bulk(b"b".to_vec()));
}

#[test]
fn a_url_with_rediss_turns_tls_on() {
    let (test_dir, (_server, port)) = (TestDir::new("url"), server_with_tls());
    let line = format!("doctor rediss://127.0.0.1:{port} --sample 0 --cacert {CERTIFICATES}/authority.pem");
    check(&test_dir, &line, &[1, 2], "no-replica");
}

/// Status 0 would tell a script that there is a backup, or no finding.
#[test]
fn a_wrong_name_is_an_error_that_shows_no_password() {
    let (test_dir, server) = (TestDir::new("url"), source());
    server.client().run(&["CONFIG SET requirepass other"]);
    let address = format!("127.0.0.1:{}", server.port);
    for (line, status, text) in [
        ("doctor --json redis://:hunter2@HERE", 3, "WRONGPASS"),
        ("doctor --json http://:hunter2@HERE", 3, "\"status\""),
        ("doctor HERE redis://:hunter2@HERE", 3, "unexpected argument"),
        ("doctor HERE -s missing", 3, "named twice"),
        ("doctor -h redis://:hunter2@HERE", 3, "there is -u"),
        ("doctor -p", 3, "needs a value"),
        ("doctor ./missing", 3, "No such file"),
        ("doctor HERE,HERE", 3, "must be HOST:PORT"),
        ("backup -u redis://:hunter2@HERE", 2, "required"),
        ("backup HERE redis://:hunter2@HERE", 1, ""),
        ("restore monday redis://:hunter2@HERE", 1, ""),
        ("restore monday --into redis://:hunter2@HERE/3", 2, "names a database"),
        ("doctor HERE -h", 0, "-s SOCKET"),
        ("doctor -h --json", 0, "Usage:"),
    ] {
        check(&test_dir, &line.replace("HERE", &address), &[status], text);
    }
}
