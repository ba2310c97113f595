//! Clients that use too many resources, tested against a running node. Real sockets are needed, because the
//! tests concern what is between a node and its sockets.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Command, Stdio};

use crate::process::{OURS, Server, TestDir};

/// Sends a request and checks that this reply comes.
fn ask(stream: &mut TcpStream, request: &[u8], reply: &[u8]) {
    stream.write_all(request).unwrap();
    let mut got = vec![0; reply.len()];
    stream.read_exact(&mut got).unwrap();
    assert_eq!(got, reply, "to {}", String::from_utf8_lossy(request));
}

/// Reads until the connection ends in any way. Returns the number of bytes.
fn drain(stream: &mut TcpStream) -> usize {
    let mut buffer = vec![0; 1 << 20];
    let mut total = 0;
    while let Ok(length @ 1..) = stream.read(&mut buffer) {
        total += length;
    }
    total
}

const VALUE_BYTES: usize = 1_000_000;

fn set_large_value(client: &mut TcpStream) {
    let mut request = format!("*3\r\n$3\r\nSET\r\n$1\r\na\r\n${VALUE_BYTES}\r\n").into_bytes();
    request.resize(request.len() + VALUE_BYTES, b'x');
    request.extend_from_slice(b"\r\n");
    ask(client, &request, b"+OK\r\n");
}

/// A field of INFO.
fn figure(client: &mut TcpStream, name: &str) -> u64 {
    client.write_all(b"INFO all\r\n").unwrap();
    let mut reader = BufReader::new(&*client);
    let mut line = String::new();
    reader.read_line(&mut line).unwrap();
    let mut info = vec![0; line[1..].trim_end().parse::<usize>().unwrap() + 2];
    reader.read_exact(&mut info).unwrap();
    let info = String::from_utf8(info).unwrap();
    let value = info.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    value.unwrap_or_else(|| panic!("no {name}")).parse().unwrap()
}

#[test]
fn a_client_that_does_not_read_is_cut_off_at_the_hard_limit() {
    let server = Server::ours(&["--client-output-buffer-limit", "normal 3mb 0 0"]);
    let mut other = server.connect();
    set_large_value(&mut other);
    let mut greedy = server.connect();
    greedy.write_all(&b"GET a\r\n".repeat(200)).unwrap();
    // The other client is served meanwhile, and sees when the first one is disconnected.
    loop {
        ask(&mut other, b"PING\r\n", b"+PONG\r\n");
        other.write_all(b"CLIENT LIST\r\n").unwrap();
        let mut list = [0; 4096];
        let length = other.read(&mut list).unwrap();
        if !String::from_utf8_lossy(&list[..length]).contains("cmd=get") {
            break;
        }
    }
    assert!(drain(&mut greedy) < 200 * VALUE_BYTES, "nothing was held back");
    ask(&mut other, b"PING\r\n", b"+PONG\r\n");
}

#[test]
fn a_client_that_reads_gets_all_however_much_it_asks_for() {
    let server = Server::ours(&[]);
    let mut client = server.connect();
    set_large_value(&mut client);
    let mut request = b"GET a\r\n".repeat(100);
    request.extend_from_slice(b"QUIT\r\n");
    client.write_all(&request).unwrap();
    let header = format!("${VALUE_BYTES}\r\n").len();
    assert_eq!(drain(&mut client), 100 * (header + VALUE_BYTES + 2) + b"+OK\r\n".len());
}

#[test]
fn a_client_that_sends_no_more_still_gets_its_answers() {
    let server = Server::ours(&[]);
    let mut client = server.connect();
    set_large_value(&mut client);
    client.write_all(&b"GET a\r\n".repeat(20)).unwrap();
    client.shutdown(std::net::Shutdown::Write).unwrap();
    let header = format!("${VALUE_BYTES}\r\n").len();
    assert_eq!(drain(&mut client), 20 * (header + VALUE_BYTES + 2));
}

#[test]
fn a_huge_length_takes_no_memory_before_the_bytes_come() {
    let server = Server::ours(&[]);
    let mut clients: Vec<TcpStream> = (0..200).map(|_| server.connect()).collect();
    for client in &mut clients {
        client.write_all(b"*3\r\n$3\r\nSET\r\n$1\r\na\r\n$536870912\r\nxyz").unwrap();
    }
    let mut other = server.connect();
    for _ in 0..100 {
        ask(&mut other, b"PING\r\n", b"+PONG\r\n");
    }
    let kilobytes = server.kilobytes("VmRSS:");
    assert!(kilobytes < 100_000, "{kilobytes} kB for 200 unfinished requests");
}

#[test]
fn a_client_that_lags_behind_for_ever_costs_only_what_it_has_not_read() {
    const LAG: usize = 20;
    let server = Server::ours(&[]);
    let mut client = server.connect();
    set_large_value(&mut client);
    client.write_all(&b"GET a\r\n".repeat(LAG)).unwrap();
    let mut reply = vec![0; format!("${VALUE_BYTES}\r\n").len() + VALUE_BYTES + 2];
    for _ in 0..1000 {
        client.write_all(b"GET a\r\n").unwrap();
        client.read_exact(&mut reply).unwrap();
    }
    let kilobytes = server.kilobytes("VmRSS:");
    assert!(kilobytes < 300_000, "{kilobytes} kB for {LAG} unread replies of {VALUE_BYTES} bytes");
}

#[test]
fn whole_arguments_do_not_count_as_input_that_waits() {
    let server = Server::ours(&["--client-query-buffer-limit", "2mb"]);
    let mut client = server.connect();
    let mut request = b"*31\r\n$3\r\nDEL\r\n".to_vec();
    for _ in 0..30 {
        request.extend_from_slice(format!("${VALUE_BYTES}\r\n").as_bytes());
        request.resize(request.len() + VALUE_BYTES, b'x');
        request.extend_from_slice(b"\r\n");
    }
    ask(&mut client, &request, b":0\r\n");
    // An incomplete argument counts, as in Redis.
    client.write_all(b"*2\r\n$3\r\nDEL\r\n$5000000\r\n").unwrap();
    // The server may close the connection during this write.
    let _ = client.write_all(&vec![b'x'; 4_000_000]);
    assert_eq!(drain(&mut client), 0);
    assert_eq!(figure(&mut server.connect(), "client_query_buffer_limit_disconnections"), 1);
}

#[test]
fn a_large_value_never_takes_more_than_its_own_size() {
    const BYTES: usize = 200_000_000;
    let server = Server::ours(&["--save", ""]);
    let mut client = server.connect();
    let commands = [
        (vec!["SET", "a"], vec![]),
        (vec!["SET", "a"], vec!["PX", "1000000"]),
        (vec!["SETEX", "a", "1000"], vec![]),
        (vec!["MSET", "b", "b", "a"], vec!["c", "c"]),
        (vec!["APPEND", "a"], vec![]),
    ];
    for (before, after) in commands {
        let mut request = format!("*{}\r\n", before.len() + 1 + after.len()).into_bytes();
        let add = |request: &mut Vec<u8>, words: &[&str]| {
            words
                .iter()
                .for_each(|w| request.extend_from_slice(format!("${}\r\n{w}\r\n", w.len()).as_bytes()));
        };
        add(&mut request, &before);
        request.extend_from_slice(format!("${BYTES}\r\nabc").as_bytes());
        request.resize(request.len() + BYTES - 6, b'x');
        request.extend_from_slice(b"xyz\r\n");
        add(&mut request, &after);
        request.extend_from_slice(b"STRLEN a\r\nGETRANGE a 0 3\r\nGETRANGE a -4 -1\r\nDEL a\r\n");
        let first = if before[0] == "APPEND" { format!(":{BYTES}") } else { "+OK".to_owned() };
        let reply = format!("{first}\r\n:{BYTES}\r\n$4\r\nabcx\r\n$4\r\nxxyz\r\n:1\r\n");
        ask(&mut client, &request, reply.as_bytes());
    }
    // The next value may arrive before the memory of the last one was freed.
    let most = server.kilobytes("VmHWM:");
    assert!(most < 2 * BYTES as u64 / 1024 + 50_000, "{most} kB for a value of {BYTES} bytes");
}

/// The node's peak memory while one client sets a large value, as a multiple of that value's size. With
/// `in_transaction` the value is set within MULTI.
fn most_for_a_value(server: &Server, in_transaction: bool) -> f64 {
    const BYTES: usize = 200_000_000;
    let mut client = server.connect();
    let before = server.kilobytes("VmHWM:");
    if in_transaction {
        ask(&mut client, b"MULTI\r\n", b"+OK\r\n");
    }
    let mut request = format!("*3\r\n$3\r\nSET\r\n$1\r\na\r\n${BYTES}\r\nabc").into_bytes();
    request.resize(request.len() + BYTES - 6, b'x');
    request.extend_from_slice(b"xyz\r\n");
    ask(&mut client, &request, if in_transaction { b"+QUEUED\r\n" } else { b"+OK\r\n" });
    if in_transaction {
        ask(&mut client, b"STRLEN a\r\nEXEC\r\n", format!("+QUEUED\r\n*2\r\n+OK\r\n:{BYTES}\r\n").as_bytes());
    }
    ask(&mut client, b"GETRANGE a 0 3\r\n", b"$4\r\nabcx\r\n");
    (server.kilobytes("VmHWM:") - before) as f64 * 1024.0 / BYTES as f64
}

#[test]
fn a_large_value_is_copied_for_nobody_but_who_keeps_it() {
    let in_transaction = most_for_a_value(&Server::ours(&["--save", ""]), true);
    assert!(in_transaction < 1.5, "{in_transaction} times its size in a transaction");

    let server = Server::ours(&["--save", "", "--repl-diskless-sync-delay", "0"]);
    let mut replica = server.connect();
    replica.write_all(b"PSYNC ? -1\r\n").unwrap();
    // The replica reads nothing from here on, so the value is kept for it.
    replica.read_exact(&mut [0; 11]).unwrap();
    let for_replica = most_for_a_value(&server, false);
    assert!(for_replica < 2.5, "{for_replica} times its size with a replica");

    let with_log = most_for_a_value(&Server::ours(&["--save", "", "--appendonly", "yes"]), false);
    assert!(with_log < 2.5, "{with_log} times its size with an AOF");
}

#[test]
fn large_replies_take_no_memory_and_show_what_was_there_when_they_were_made() {
    const BYTES: usize = 16 << 20;
    let server = Server::ours(&["--save", ""]);
    let mut writer = server.connect();
    let mut request = format!("*3\r\n$3\r\nSET\r\n$1\r\na\r\n${BYTES}\r\n").into_bytes();
    request.resize(request.len() + BYTES, b'x');
    request.extend_from_slice(b"\r\n");
    ask(&mut writer, &request, b"+OK\r\n");
    let before = server.kilobytes("VmHWM:");

    // All readers send their requests at once and do not read yet.
    let mut readers: Vec<TcpStream> = (0..8).map(|_| server.connect()).collect();
    for reader in &mut readers {
        reader.write_all(b"PING\r\nGET a\r\nGETRANGE a 1 -1\r\nMGET b a b\r\n").unwrap();
    }
    let replies = readers.len() as u64 * (3 * BYTES as u64 - 1);
    while figure(&mut writer, "mem_clients_normal_shared") < replies {}
    let more = (server.kilobytes("VmHWM:") - before) as usize * 1024;
    assert!(more < 2 * BYTES, "{more} bytes for {replies} of replies");

    ask(&mut writer, b"APPEND a y\r\nDEL a\r\n", format!(":{}\r\n:1\r\n", BYTES + 1).as_bytes());
    for reader in &mut readers {
        expect(reader, b"+PONG\r\n");
        expect_large(reader, BYTES);
        expect_large(reader, BYTES - 1);
        expect(reader, b"*3\r\n$-1\r\n");
        expect_large(reader, BYTES);
        expect(reader, b"$-1\r\n");
    }
}

/// Checks that this reply comes.
fn expect(stream: &mut TcpStream, reply: &[u8]) {
    let mut got = vec![0; reply.len()];
    stream.read_exact(&mut got).unwrap();
    assert_eq!(String::from_utf8_lossy(&got), String::from_utf8_lossy(reply));
}

/// Reads a bulk reply of this many `x`.
fn expect_large(stream: &mut TcpStream, bytes: usize) {
    expect(stream, format!("${bytes}\r\n").as_bytes());
    let mut got = vec![0; bytes];
    stream.read_exact(&mut got).unwrap();
    assert!(got == vec![b'x'; bytes]);
    expect(stream, b"\r\n");
}

#[test]
fn a_large_request_that_has_to_wait_is_whole_afterwards() {
    let server = Server::ours(&["--save", ""]);
    let (mut client, mut other) = (server.connect(), server.connect());
    ask(&mut other, b"CLIENT PAUSE 100000 WRITE\r\n", b"+OK\r\n");
    let mut request = format!("*5\r\n$3\r\nSET\r\n$1\r\na\r\n${VALUE_BYTES}\r\n").into_bytes();
    request.resize(request.len() + VALUE_BYTES, b'x');
    request.extend_from_slice(b"\r\n$2\r\nEX\r\n$3\r\n100\r\nSTRLEN a\r\n");
    client.write_all(&request).unwrap();
    while figure(&mut other, "total_net_input_bytes") < request.len() as u64 {}
    ask(&mut other, b"CLIENT UNPAUSE\r\n", b"+OK\r\n");
    let reply = format!("+OK\r\n:{VALUE_BYTES}\r\n");
    let mut got = vec![0; reply.len()];
    client.read_exact(&mut got).unwrap();
    assert_eq!(got, reply.as_bytes());
}

#[test]
fn what_a_replica_has_not_taken_counts_but_costs_no_key() {
    let server = Server::ours(&[
        "--maxmemory",
        "30mb",
        "--maxmemory-policy",
        "allkeys-lru",
        "--repl-diskless-sync-delay",
        "0",
    ]);
    let mut client = server.connect();
    let mut replica = server.connect();
    replica.write_all(b"PSYNC ? -1\r\n").unwrap();
    // The replica reads nothing from here on.
    replica.read_exact(&mut [0; 11]).unwrap();
    for _ in 0..60 {
        set_large_value(&mut client);
    }
    let unsent = figure(&mut client, "mem_clients_slaves");
    assert!(unsent > 40_000_000, "{unsent} bytes of the replica's");
    assert!(figure(&mut client, "used_memory") > unsent);
    assert!(figure(&mut client, "mem_not_counted_for_evict") >= unsent);
    assert!(figure(&mut client, "mem_replication_backlog") >= 1 << 20);
    assert_eq!(figure(&mut client, "evicted_keys"), 0);
}

#[test]
fn a_key_is_watched_as_fast_behind_a_hundred_thousand_others() {
    let server = Server::ours(&[]);
    let mut client = server.connect();
    let mut request = b"*200001\r\n$5\r\nWATCH\r\n".to_vec();
    (0..200_000).for_each(|i| request.extend_from_slice(format!("$6\r\n{i:06}\r\n").as_bytes()));
    // This would take an hour if each key were compared with all others.
    ask(&mut client, &request, b"+OK\r\n");
    ask(&mut client, b"UNWATCH\r\n", b"+OK\r\n");
}

#[test]
fn an_answer_that_nobody_could_read_is_refused() {
    let server = Server::ours(&[]);
    let mut client = server.connect();
    ask(&mut client, b"SADD s a\r\n", b":1\r\n");
    ask(&mut client, b"HSET h f v\r\n", b":1\r\n");
    ask(&mut client, b"ZADD z 1 a\r\n", b":1\r\n");
    let refused = b"-ERR value is out of range\r\n";
    for count in [-4_294_967_297, i64::MIN + 1] {
        for command in ["SRANDMEMBER s", "HRANDFIELD h", "ZRANDMEMBER z"] {
            ask(&mut client, format!("{command} {count}\r\n").as_bytes(), refused);
        }
        ask(&mut client, format!("HRANDFIELD h {count} WITHVALUES\r\n").as_bytes(), refused);
        ask(&mut client, format!("ZRANDMEMBER z {count} WITHSCORES\r\n").as_bytes(), refused);
    }
    ask(&mut client, b"SRANDMEMBER none -9223372036854775807\r\n", b"*0\r\n");
}

#[test]
fn a_second_node_on_the_same_port_leaves_the_first_ones_pid_file_alone() {
    let test_dir = TestDir::new("pid-file");
    let path = test_dir.0.join("seawall.pid");
    let pid_file = path.to_str().unwrap();
    let server = Server::ours(&["--pidfile", pid_file]);
    ask(&mut server.connect(), b"PING\r\n", b"+PONG\r\n");
    let mut second = Command::new(OURS);
    second.args(["--port", &server.port.to_string(), "--bind", "127.0.0.1", "--pidfile", pid_file]);
    let ended = second.stdout(Stdio::null()).stderr(Stdio::null()).status().unwrap();
    assert!(!ended.success());
    assert_eq!(std::fs::read_to_string(&path).unwrap(), format!("{}\n", server.process_id()));
}
