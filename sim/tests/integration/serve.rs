//! Tests `seawall-sim serve` as a program uses it. Each step waits for a reply, and none for a time.

#![allow(clippy::disallowed_types, reason = "the program has real sockets")]

use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use seawall_base::protocol::client::{Decoder, Value, encode};

const PROGRAM: &str = env!("CARGO_BIN_EXE_seawall-sim");
/// Only a test that hangs comes near this.
const PATIENCE: Duration = Duration::from_secs(200);

/// A running program, and its ports: the control port, the servers, and the sentinels.
struct Served {
    child: Child,
    ports: Vec<u16>,
}

struct Client {
    stream: TcpStream,
    decoder: Decoder,
}

impl Served {
    fn start(options: &str, more: &[&Path]) -> Served {
        let mut command = Command::new(PROGRAM);
        command.arg("serve").args(options.split(' ')).args(more).stdout(Stdio::piped());
        let mut child = command.spawn().expect("it starts");
        let lines = BufReader::new(child.stdout.take().expect("a pipe")).lines().map_while(Result::ok);
        let port = |line: String| line.split_once(" 127.0.0.1:")?.1.parse().ok();
        Served { child, ports: lines.map_while(port).collect() }
    }

    fn connect(&self, place: usize) -> Client {
        let stream = TcpStream::connect(("127.0.0.1", self.ports[place])).expect("the port is open");
        stream.set_read_timeout(Some(PATIENCE)).expect("a timeout");
        Client { stream, decoder: Decoder::default() }
    }
}

impl Drop for Served {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

impl Client {
    fn send(&mut self, words: &[&str]) {
        let mut bytes = Vec::new();
        encode(&mut bytes, words);
        self.stream.write_all(&bytes).expect("the connection is open");
    }

    /// `None` if the connection has ended.
    fn receive(&mut self) -> Option<Value> {
        let mut buffer = [0; 4096];
        loop {
            if let Some(value) = self.decoder.next().expect("a reply") {
                return Some(value);
            }
            let length =
                self.stream.read(&mut buffer).inspect_err(|e| assert_ne!(e.kind(), ErrorKind::WouldBlock));
            self.decoder.feed(&buffer[..length.ok().filter(|length| *length > 0)?]);
        }
    }

    /// The reply in its form for debugging.
    fn call(&mut self, command: &str) -> String {
        self.send(&command.split(' ').collect::<Vec<_>>());
        format!("{:?}", self.receive().expect("a reply"))
    }
}

#[test]
fn a_program_meets_a_failover_and_its_requests_can_be_replayed() {
    let record = Path::new(env!("CARGO_TARGET_TMPDIR")).join("served.txt");
    let mut served =
        Served::start("--nodes 2 --sentinel-count 3 --quorum 2 --down-after-ms 300 --record", &[&record]);
    let [mut control, mut primary, mut sentinel, mut events] =
        [0, 1, 4, 4].map(|place| served.connect(place));
    let [old, new] = [served.ports[1], served.ports[2]];
    assert_eq!(sentinel.call("SENTINEL GET-MASTER-ADDR-BY-NAME main"), format!(r#"["127.0.0.1", "{old}"]"#));
    assert_eq!([primary.call("SET a 10.0.0.1:6379"), primary.call("WAIT 1 0")], ["+OK", "1"]);
    events.call("HELLO 3");
    events.call("SUBSCRIBE +switch-master");

    assert!(control.call("FAULT kiss primary").starts_with("-ERR"));
    assert_eq!(control.call("FAULT kill primary"), "+kill 1");
    assert_eq!(primary.receive(), None);
    let refusal = TcpStream::connect(("127.0.0.1", old)).map(drop).map_err(|error| error.kind());
    assert_eq!(refusal, Err(ErrorKind::ConnectionRefused));
    let switch = format!(r#"Some(>["message", "+switch-master", "main 127.0.0.1 {old} 127.0.0.1 {new}"])"#);
    assert_eq!(format!("{:?}", events.receive()), switch);
    assert_eq!(served.connect(2).call("GET a"), r#""10.0.0.1:6379""#);
    assert!(control.call("STATUS").contains(&format!("n1 127.0.0.1:{old} server down")));

    assert_eq!(control.call("SHUTDOWN"), "+OK");
    assert!(served.child.wait().expect("it ends").success());
    let replay = Command::new(PROGRAM).arg("play").arg(&record).output().expect("it starts");
    let printed = String::from_utf8_lossy(&replay.stdout);
    assert!(replay.status.success() && printed.contains("kill 1 from"), "{replay:?}");
}

#[test]
fn only_the_addresses_of_a_cluster_are_rewritten() {
    let mut served = Served::start("--topology cluster --replicas 0 --persistence always", &[]);
    let (mut control, mut node, third) = (served.connect(0), served.connect(1), served.ports[3]);
    assert_eq!(node.call("GET a"), format!("-MOVED 15495 127.0.0.1:{third}"));
    for protocol in ["HELLO 3", "HELLO 2"] {
        node.call(protocol);
        for command in ["CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"] {
            let reply = node.call(command);
            assert!(reply.contains(&third.to_string()) && !reply.contains("10.0.0."), "{reply}");
        }
    }
    // Requests without a reply, and those with several, must not shift the replies of later ones.
    let unusual: [&[&str]; 5] =
        [&["CLIENT", "REPLY", "SKIP"], &["ROLE"], &["SUBSCRIBE", "x", "y"], &["UNSUBSCRIBE"], &["MULTI"]];
    unusual.iter().for_each(|words| node.send(words));
    assert_eq!((0..5).filter_map(|_| node.receive()).last(), Some(Value::Simple("OK".into())));
    ["ECHO 10.0.0.3:6379", "CLUSTER SLOTS"]
        .iter()
        .for_each(|command| assert_eq!(node.call(command), "+QUEUED"));
    let reply = node.call("EXEC");
    assert!(
        reply.starts_with(r#"["10.0.0.3:6379", "#) && reply.contains(&format!(r#""127.0.0.1", {third}"#)),
        "{reply}"
    );

    // A server that is cut off answers when the partition is over, on the same connection.
    assert_eq!(control.call("FAULT partition 1"), "+partition 1");
    node.send(&["PING"]);
    assert!(control.call("STATUS").contains("primary cut off"));
    node.stream.set_nonblocking(true).expect("a mode");
    assert_eq!(node.stream.peek(&mut [0]).map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
    node.stream.set_nonblocking(false).expect("a mode");
    assert_eq!(control.call("HEAL"), "+OK");
    assert_eq!(node.receive(), Some(Value::Simple("PONG".into())));

    assert!(
        Command::new("sh")
            .args(["-c", &format!("kill {}", served.child.id())])
            .status()
            .expect("it starts")
            .success()
    );
    assert!(served.child.wait().expect("it ends").success());
}

#[test]
fn members_of_a_group_name_their_primary_by_its_local_port() {
    let served = Served::start("--topology group --nodes 3", &[]);
    let [mut control, mut primary, mut sentinel] = [0, 1, 6].map(|place| served.connect(place));
    let address = |place: usize| format!(r#"["127.0.0.1", "{}"]"#, served.ports[place]);
    assert_eq!(sentinel.call("SENTINEL GET-MASTER-ADDR-BY-NAME main"), address(1));
    let others = sentinel.call("SENTINEL SENTINELS main");
    assert!(others.contains(&served.ports[4].to_string()) && !others.contains("10.0.0."), "{others}");
    assert_eq!(primary.call("SET a 1"), "+OK");

    assert_eq!([control.call("FAULT wipe primary"), control.call("HEAL")], ["+wipe 1", "+OK"]);
    let named = sentinel.call("SENTINEL GET-MASTER-ADDR-BY-NAME main");
    let new = (2..=3).find(|place| address(*place) == named).expect("another member is the primary");
    assert_eq!(served.connect(new).call("GET a"), r#""1""#);
}
