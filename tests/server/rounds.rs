//! Busy clients, which the server reads and answers together. Stopping its process puts their requests into one round.

use std::io::{Read, Write};
use std::net::{Shutdown, TcpStream};

use crate::process::Server;

/// More than one system call serves.
const CLIENTS: usize = 70;

struct Busy {
    server: Server,
    clients: Vec<TcpStream>,
}

impl Busy {
    fn new(options: &[&str]) -> Busy {
        let server = Server::ours(&[&["--io-threads", "1"], options].concat());
        let busy = Busy { clients: (0..CLIENTS).map(|_| server.connect()).collect(), server };
        for count in 1..=20 {
            (0..CLIENTS).for_each(|client| busy.send(client, &format!("INCR own:{client}\r\n")));
            (0..CLIENTS).for_each(|client| busy.expect(client, &format!(":{count}\r\n")));
        }
        busy
    }

    fn send(&self, client: usize, bytes: &str) {
        (&self.clients[client]).write_all(bytes.as_bytes()).unwrap();
    }

    fn expect(&self, client: usize, expected: &str) {
        let mut bytes = vec![0; expected.len()];
        (&self.clients[client]).read_exact(&mut bytes).unwrap();
        assert!(bytes == expected.as_bytes(), "{client} has got {:.200}", String::from_utf8_lossy(&bytes));
    }

    fn expect_end(&self, client: usize) {
        assert_eq!((&self.clients[client]).read(&mut [0]).unwrap_or(0), 0);
    }

    /// The first clients send these bytes. Each of the others must get its own reply.
    fn round(&self, special: &[&str], then: impl FnOnce()) {
        self.server.signal("STOP");
        special.iter().enumerate().for_each(|(client, bytes)| self.send(client, bytes));
        then();
        (special.len()..CLIENTS).for_each(|client| self.send(client, &format!("ECHO {client:03}\r\n")));
        self.server.signal("CONT");
        (special.len()..CLIENTS).for_each(|client| self.expect(client, &format!("$3\r\n{client:03}\r\n")));
    }
}

#[test]
fn requests_that_wait_or_are_incomplete_hold_up_no_other() {
    for options in [&[][..], &["--appendonly", "yes", "--appendfsync", "always"]] {
        let (busy, pings) = (Busy::new(options), "PING\r\n".repeat(4000));
        busy.round(&["BLPOP list 0\r\nPING\r\n", "*2\r\n$4\r\nIN", &pings, "SAVE\r\nINCR own:3\r\n"], || ());
        busy.round(&["", "CR\r\n$5\r\nown:1\r\n", "RPUSH list x\r\n", ""], || ());
        busy.expect(0, "*2\r\n$4\r\nlist\r\n$1\r\nx\r\n+PONG\r\n");
        busy.expect(1, ":21\r\n");
        busy.expect(2, &("+PONG\r\n".repeat(4000) + ":1\r\n"));
        busy.expect(3, "+OK\r\n:21\r\n");
    }
}

#[test]
fn connections_end_within_a_round_after_their_replies() {
    let busy = Busy::new(&[]);
    let kill = format!("CLIENT KILL {}\r\n", busy.clients[4].local_addr().unwrap());
    let close = || busy.clients[0].shutdown(Shutdown::Write).unwrap();
    busy.round(&["PING\r\n", "QUIT\r\nPING\r\n", "*x\r\n", &kill, ""], close);
    let replies = ["+PONG\r\n", "+OK\r\n", "-ERR Protocol error: invalid multibulk length\r\n", "+OK\r\n"];
    replies.iter().enumerate().for_each(|(client, reply)| busy.expect(client, reply));
    [0, 1, 2, 4].into_iter().for_each(|client| busy.expect_end(client));
    busy.server.wait_until("their sessions have ended", |it| {
        it.info("connected_clients") == (CLIENTS - 3).to_string()
    });
}

#[test]
fn a_client_that_reads_late_gets_each_byte_once() {
    let (busy, value) = (Busy::new(&[]), "0123456".repeat(2000));
    busy.server.client().run(&[&format!("SET key {value}")]);
    for _ in 0..1000 {
        busy.send(0, "GET key\r\n");
        (1..CLIENTS).for_each(|client| busy.send(client, "PING\r\n"));
        (1..CLIENTS).for_each(|client| busy.expect(client, "+PONG\r\n"));
    }
    busy.expect(0, &format!("$14000\r\n{value}\r\n").repeat(1000));
}

#[test]
fn a_client_that_has_blocked_and_closed_takes_no_element() {
    let busy = Busy::new(&[]);
    busy.round(&["BLPOP list 0\r\n", ""], || {
        busy.clients[0].shutdown(Shutdown::Write).unwrap();
        busy.send(1, "RPUSH list x\r\nLLEN list\r\n");
    });
    busy.expect(1, ":1\r\n:1\r\n");
}

#[test]
fn requests_around_an_administrative_command_keep_their_order() {
    let busy = Busy::new(&[]);
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let follow = format!("REPLICAOF 127.0.0.1 {}\r\n", silent.local_addr().unwrap().port());
    busy.round(&[&["", &follow, "REPLICAOF NO ONE\r\n", ""].join("INCR own:0\r\n")], || ());
    busy.expect(0, ":21\r\n+OK\r\n-READONLY You can't write against a read only replica.\r\n+OK\r\n:22\r\n");
}

#[test]
fn clients_lose_no_request_between_rounds_and_io_threads_that_come_and_go() {
    let busy = Busy::new(&["--io-threads-always-active", "yes"]);
    for count in 21..400 {
        (0..CLIENTS).for_each(|client| busy.send(client, &format!("INCR own:{client}\r\n")));
        if count % 23 < 3 {
            busy.server.client().run(&[&format!("CONFIG SET io-threads {}", 1 + count % 2)]);
        }
        (0..CLIENTS).for_each(|client| busy.expect(client, &format!(":{count}\r\n")));
    }
}
