//! The budget of requests, with many clients and with sockets that take nothing.

use std::io::Write;
use std::net::Shutdown;

use seawall::protocol::client::Value;

use crate::process::{Client, Server};

/// Without a limit it runs for minutes, and its reply stays small.
const ENDLESS: &str = "JSON.GET deep $..*..*..*..*..*..*.missing";

fn figure(client: &mut Client, name: &str) -> u64 {
    client.info(name).parse().unwrap()
}

fn with_deep_document(options: &[&str]) -> Server {
    let server = Server::ours(options);
    server.client().run(&[&format!("JSON.SET deep $ {}1{}", "[".repeat(120), "]".repeat(120))]);
    server
}

fn send_from(server: &Server, clients: usize, line: &str) -> Vec<Client> {
    let mut clients: Vec<_> = (0..clients).map(|_| server.client()).collect();
    clients.iter_mut().for_each(|client| client.send(&line.split(' ').collect::<Vec<_>>()));
    clients
}

fn each_at_once(clients: Vec<Client>, check: impl Fn(Value) + Copy + Send) {
    std::thread::scope(|scope| {
        clients.into_iter().for_each(|mut it| drop(scope.spawn(move || check(it.receive()))))
    });
}

#[test]
fn many_long_reads_wait_for_their_turn_and_take_little_memory() {
    let server = Server::ours(&["--request-max-memory", "16mb", "--request-max-time", "0"]);
    let document = format!("[{}0]", format!("\"{}\",", "x".repeat(100)).repeat(40_000));
    server.client().run(&[&format!("JSON.SET d $ {document}")]);
    let before = server.kilobytes("VmHWM:");
    each_at_once(send_from(&server, 100, "JSON.GET d"), |reply| {
        assert!(reply.as_bytes() == Some(document.as_bytes()))
    });
    let grown = server.kilobytes("VmHWM:") - before;
    assert!(grown < 120_000, "replies of 400 MB have taken {grown} KB");
}

#[test]
fn large_replies_wait_until_others_are_sent_and_count_once() {
    let server = Server::ours(&["--request-max-memory", "32mb"]);
    let mut other = server.client();
    other.run(&[&format!("HSET h f {}", "x".repeat(1 << 20))]);
    let clients = send_from(&server, 6, "HRANDFIELD h -24 WITHVALUES");
    server.wait_until("all but one wait", |client| figure(client, "postponed_clients") == 5);
    other.run(&["SET k v", "GET k", "EVAL return(1) 0"]);
    each_at_once(clients, |reply| assert!(matches!(reply, Value::Array(items) if items.len() == 48)));
    let stats = other.ask(&["INFO", "commandstats"]);
    assert!(String::from_utf8_lossy(stats.as_bytes().unwrap()).contains("cmdstat_hrandfield:calls=6,"));
}

#[test]
fn a_client_that_takes_nothing_is_closed_when_another_waits_for_its_memory() {
    let server = Server::ours(&["--request-max-memory", "32mb"]);
    let mut other = server.client();
    other.run(&[&format!("HSET h f {}", "x".repeat(1 << 20))]);
    let _stalled = send_from(&server, 1, "HRANDFIELD h -30 WITHVALUES");
    server.wait_until("its reply is made", |client| figure(client, "mem_clients_normal") > 20 << 20);
    other.run(&["HRANDFIELD h -30 WITHVALUES"]);
    assert_eq!(figure(&mut other, "client_output_buffer_limit_disconnections"), 1);
}

#[test]
fn replies_that_share_one_string_keep_no_request_waiting() {
    let server = Server::ours(&["--request-max-memory", "32mb"]);
    let mut other = server.client();
    other.run(&[&format!("SET k {}", "x".repeat(8 << 20))]);
    let _stalled = send_from(&server, 3, "MGET k k k k k k");
    server
        .wait_until("the replies are made", |client| figure(client, "mem_clients_normal_shared") > 100 << 20);
    other.run(&[&format!("ECHO {}", "x".repeat(4 << 20))]);
    assert_eq!(figure(&mut other, "postponed_requests"), 0);
}

#[test]
fn long_reads_end_when_their_clients_have_gone() {
    let server = with_deep_document(&["--request-max-time", "0"]);
    let clients = send_from(&server, 20, ENDLESS);
    server
        .wait_until("four wait", |it| (figure(it, "long_reads"), figure(it, "postponed_clients")) == (16, 4));
    drop(clients);
    server.wait_until("all have ended", |it| {
        (figure(it, "long_reads"), figure(it, "connected_clients")) == (0, 1)
    });
}

#[test]
fn requests_behind_a_read_still_run_if_it_has_waited_or_was_ended() {
    let server = with_deep_document(&["--request-max-time", "0"]);
    let streams: Vec<_> = (0..20).map(|_| server.connect()).collect();
    for mut stream in &streams {
        stream.write_all(format!("{ENDLESS}\r\nINCR n\r\n").as_bytes()).unwrap();
        stream.shutdown(Shutdown::Write).unwrap();
    }
    for replies in streams.iter().map(|stream| std::io::read_to_string(stream).unwrap()) {
        assert!(
            replies.starts_with("-ERR The read was ended, because its client has closed the connection\r\n:")
        );
    }
    assert_eq!(server.client().ask(&["INCR", "n"]), Value::Integer(21));
}

#[test]
fn more_input_than_the_process_can_hold_closes_clients() {
    let server = Server::confined(600_000, "--maxmemory 100mb");
    let begun = [&b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10000001\r\n"[..], &vec![b'x'; 2_000_000]].concat();
    // What is reserved for the rest counts too.
    let streams: Vec<_> = (0..100).map(|_| server.connect()).collect();
    streams.iter().for_each(|mut stream| drop(stream.write_all(&begun)));
    server.wait_until("a client is closed", |client| {
        figure(client, "client_query_buffer_limit_disconnections") > 0
    });
}

#[test]
fn clients_that_stop_where_their_argument_gets_its_memory_do_not_use_it_up() {
    let server = Server::confined(600_000, "--maxmemory 100mb");
    // The rest of an argument is reserved as soon as its first mebibyte has arrived.
    let begun = [&b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$10000001\r\n"[..], &vec![b'x'; 1 << 20]].concat();
    let streams: Vec<_> = (0..100).map(|_| server.connect()).collect();
    streams.iter().for_each(|mut stream| stream.write_all(&begun[..begun.len() - 1]).unwrap());
    server.wait_until("all has arrived", |client| {
        figure(client, "total_net_input_bytes") >= (streams.len() * (begun.len() - 1)) as u64
    });
    // The server finds the last byte of all clients in one turn.
    server.signal("STOP");
    streams.iter().for_each(|mut stream| drop(stream.write_all(b"x")));
    server.signal("CONT");
    // Only 60 arguments would fit into the whole process.
    server.wait_until("the others are closed", |client| {
        figure(client, "client_query_buffer_limit_disconnections") >= 40
    });
}
