//! What an unknown sender on the bus can make a node hold. The node has limits on memory and descriptors.

use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};

use seawall::protocol::client::Value;

use super::files::start;
use super::open_slot::{bus_port, meet, text};
use crate::ports::free_port;
use crate::process::{OURS, PATIENCE, Server, TestDir};

const PING: u16 = 0;
const PONG: u16 = 1;
const MEET: u16 = 2;
const PUBLISH: u16 = 4;
const HEADER_BYTES: usize = 2256;

/// A node that owns all slots.
fn limited(test_dir: &TestDir) -> Server {
    let program = std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into());
    let script = format!("ulimit -v 1500000; ulimit -n 200; exec '{program}' \"$@\"");
    std::fs::write(test_dir.0.join("limited.sh"), script).unwrap();
    let port = free_port().to_string();
    let options = ["limited.sh", "--cluster-enabled", "yes", "--cluster-port", &port, "--maxclients", "100"];
    let node = Server::start("sh", &test_dir.0, &options);
    node.client().run(&["CLUSTER ADDSLOTSRANGE 0 16383"]);
    node
}

fn connect(node: &Server) -> TcpStream {
    with_timeouts(TcpStream::connect(format!("127.0.0.1:{}", bus_port(node))).unwrap())
}

fn with_timeouts(stream: TcpStream) -> TcpStream {
    // The node closes any idle link after a minute, which must not pass for a refusal.
    stream.set_read_timeout(Some(PATIENCE / 4)).unwrap();
    stream.set_write_timeout(Some(PATIENCE / 4)).unwrap();
    stream
}

fn put(bytes: &mut [u8], at: usize, part: &[u8]) {
    bytes[at..at + part.len()].copy_from_slice(part);
}

/// The header of a primary without slots, whose bus is at this port of the loopback address.
fn header(kind: u16, length: usize, port: u16) -> Vec<u8> {
    let mut bytes = vec![0; HEADER_BYTES];
    put(&mut bytes, 0, b"RCmb");
    put(&mut bytes, 4, &(length as u32).to_be_bytes());
    for (at, number) in [(8, 1), (10, port), (12, kind), (2248, port), (2250, 1)] {
        put(&mut bytes, at, &number.to_be_bytes());
    }
    put(&mut bytes, 40, &[b'f'; 40]);
    bytes
}

/// A message that tells of invented nodes, which have no address.
fn gossip(kind: u16, nodes: u16, port: u16) -> Vec<u8> {
    let mut bytes = header(kind, HEADER_BYTES + usize::from(nodes) * 104, port);
    put(&mut bytes, 14, &nodes.to_be_bytes());
    (0..nodes).for_each(|node| bytes.extend([format!("{node:040}").as_bytes(), &[0; 64]].concat()));
    bytes
}

/// False if the node has closed the link instead of sending a message.
fn has_message(link: &mut TcpStream) -> bool {
    match link.read_exact(&mut [0; HEADER_BYTES]) {
        Ok(()) => true,
        Err(e) if matches!(e.kind(), ErrorKind::UnexpectedEof | ErrorKind::ConnectionReset) => false,
        Err(e) => panic!("neither a message nor a refusal: {e}"),
    }
}

fn known_nodes(node: &Server) -> usize {
    text(&mut node.client(), &["CLUSTER", "NODES"]).lines().count()
}

fn held_bytes(client: &mut crate::process::Client) -> usize {
    client.info("mem_cluster_links").parse().unwrap()
}

#[test]
fn gossip_counts_only_after_the_handshake_and_adds_few_nodes() {
    let test_dir = TestDir::new("strangers-gossip");
    let (node, listener) = (limited(&test_dir), TcpListener::bind("127.0.0.1:0").unwrap());
    let (mut link, port) = (connect(&node), listener.local_addr().unwrap().port());
    link.write_all(&gossip(MEET, 16000, port)).unwrap();
    assert!(has_message(&mut link));
    assert_eq!(known_nodes(&node), 2);
    let mut back = with_timeouts(listener.accept().unwrap().0);
    assert!(has_message(&mut back));
    back.write_all(&[gossip(PONG, 16000, port), gossip(PONG, 16000, port)].concat()).unwrap();
    node.wait_until("the gossip counts", |_| known_nodes(&node) > 2);
    assert!(known_nodes(&node) <= 2 + 256);
    node.client().run(&["SET a 1"]);
}

#[test]
fn handshakes_are_limited() {
    let test_dir = TestDir::new("strangers-handshakes");
    let (node, listener) = (limited(&test_dir), TcpListener::bind("127.0.0.1:0").unwrap());
    let (mut link, port) = (connect(&node), listener.local_addr().unwrap().port());
    let is_refused = (1..100_u16).any(|client_port| {
        let mut meet = gossip(MEET, 0, port);
        put(&mut meet, 10, &client_port.to_be_bytes());
        link.write_all(&meet).is_err() || !has_message(&mut link)
    });
    assert!(is_refused);
    node.client().run(&["SET a 1", "SAVE"]);
}

#[test]
fn a_long_message_is_refused_at_its_header() {
    let test_dir = TestDir::new("strangers-long");
    let node = limited(&test_dir);
    let mut link = connect(&node);
    link.write_all(&header(PUBLISH, 0xffff_fff0, 0)).unwrap();
    assert!(!has_message(&mut link));
    node.client().run(&["SET a 1"]);
}

#[test]
fn incomplete_messages_are_counted_and_limited_together() {
    let test_dir = TestDir::new("strangers-input");
    let (node, part) = (limited(&test_dir), [header(PING, 8 << 20, 0), vec![0; 7 << 20]].concat());
    let mut links: Vec<TcpStream> = (0..5).map(|_| connect(&node)).collect();
    links[0].write_all(&part).unwrap();
    node.wait_until("the input is counted", |client| held_bytes(client) == part.len());
    links[1..].iter_mut().for_each(|link| link.write_all(&part).unwrap());
    node.wait_until("one link is closed", |client| {
        held_bytes(client) == 4 * part.len() && links.iter().any(is_closed)
    });
    node.client().run(&["SET a 1"]);
}

fn is_closed(link: &TcpStream) -> bool {
    link.set_nonblocking(true).unwrap();
    !link.peek(&mut [0]).is_err_and(|e| e.kind() == ErrorKind::WouldBlock)
}

#[test]
fn idle_links_leave_room_for_saves_and_for_a_node_with_a_long_message() {
    let test_dirs = ["strangers-idle-1", "strangers-idle-2"].map(TestDir::new);
    let (node, other) = (limited(&test_dirs[0]), start(&test_dirs[1]));
    let (mut client, address) = (node.client(), format!("127.0.0.1:{}", bus_port(&node)));
    let mut idle: Vec<TcpStream> =
        (0..250).map(|_| with_timeouts(TcpStream::connect(&address).unwrap())).collect();
    assert!(!has_message(&mut idle[190]));
    client.run(&["SET a 1", "SAVE", "CLUSTER SAVECONFIG", "SUBSCRIBE channel"]);
    meet(&other, &node);
    for side in [&node, &other] {
        side.wait_until("they know each other", |client| {
            let nodes = text(client, &["CLUSTER", "NODES"]);
            nodes.matches(" connected").count() == 2 && !nodes.contains("handshake")
        });
    }
    let long = "x".repeat(9 << 20);
    other.client().ask(&["PUBLISH", "channel", &long]);
    assert!(client.receive().as_values().and_then(<[Value]>::last) == Some(&Value::Bulk(long.into())));
}
