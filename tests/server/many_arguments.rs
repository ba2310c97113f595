//! A request is limited by the memory that it takes, and not by the number of its arguments.

use std::io::Write;

use seawall::protocol::client::Value;

use crate::process::{OURS, Server, TestDir};

#[test]
fn a_request_with_over_a_million_arguments_reaches_the_aof_and_a_replica() {
    const ELEMENTS: usize = 1_100_000;
    let options = ["--appendonly", "yes", "--appendfsync", "always", "--repl-diskless-sync-delay", "0"];
    let test_dir = TestDir::new("arguments");
    let primary = Server::start(OURS, &test_dir.0, &options);
    let replica = Server::ours(&["--replicaof", "127.0.0.1", &primary.port.to_string()]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");

    let words: Vec<&str> = ["RPUSH", "list"].into_iter().chain(std::iter::repeat_n("x", ELEMENTS)).collect();
    let length = Value::Integer(ELEMENTS as i64);
    assert_eq!(primary.client().ask(&words), length);
    replica.wait_until("the replica has the list", |client| client.ask(&["LLEN", "list"]) == length);
    assert_eq!(primary.client().info("sync_full"), "1");

    primary.kill();
    assert_eq!(Server::start(OURS, &test_dir.0, &options).client().ask(&["LLEN", "list"]), length);
}

#[test]
fn a_request_whose_arguments_never_end_is_closed_before_the_memory_is_used_up() {
    for argument_bytes in [0, 30_000] {
        let server = Server::confined(1_000_000, "");
        let argument = format!("${argument_bytes}\r\n{}\r\n", "x".repeat(argument_bytes));
        let megabyte = argument.repeat((1 << 20) / argument.len());
        let mut stream = server.connect();
        stream.write_all(b"*2147483647\r\n$3\r\nDEL\r\n").unwrap();
        assert!((0..1000).any(|_| stream.write_all(megabyte.as_bytes()).is_err()), "all was taken");
        assert_eq!(server.client().info("connected_clients"), "1");
    }
}
