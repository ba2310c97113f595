//! MIGRATE of large values, and what other clients can do meanwhile.

use std::io::Write;
use std::net::{Shutdown, TcpStream};

use seawall::protocol::client::{Value, encode};

use crate::process::{Client, OURS, Server, TestDir, ok};

struct Pair {
    source: Server,
    target: Server,
    _test_dir: TestDir,
}

impl Pair {
    fn new(name: &str) -> Pair {
        let test_dir = TestDir::new(name);
        let [source, target] = [(); 2].map(|()| Server::start(OURS, &test_dir.0, &["--save", ""]));
        Pair { source, target, _test_dir: test_dir }
    }

    fn migrate(&self, keys: &[&str], timeout_ms: &str) -> Client {
        let (mut client, port) = (self.source.client(), self.target.port.to_string());
        client.send(&[&["MIGRATE", "127.0.0.1", &port, "", "0", timeout_ms, "KEYS"], keys].concat());
        client
    }

    /// Begins to move `a` and `b`. The target does not answer until CLIENT UNPAUSE.
    fn stall(&self) -> Client {
        self.source.client().run(&["MSET a 1 b 1"]);
        self.target.client().run(&["CLIENT PAUSE 600000 WRITE"]);
        let mover = self.migrate(&["a", "b"], "600000");
        self.target.wait_until("RESTORE waits", has_waiting);
        mover
    }
}

pub fn has_waiting(client: &mut Client) -> bool {
    String::from_utf8_lossy(client.ask(&["CLIENT", "LIST"]).as_bytes().unwrap()).contains(" flags=b ")
}

#[test]
fn large_values_of_every_type_arrive_whole() {
    let pair = Pair::new("migrate-large");
    let mut client = pair.source.client();
    let fill = "for i = 1, 30000 do local v = redis.sha1hex(i) redis.call('rpush', 'list', v) redis.call('sadd', 'set', v) \
                redis.call('hset', 'hash', v, i) redis.call('zadd', 'zset', i, v) redis.call('xadd', 'stream', '*', 'f', v) \
                redis.call('append', 'text', v) end redis.call('hset', 'hash', 'large', redis.call('get', 'text'))";
    assert_eq!(client.ask(&["EVAL", fill, "0"]), Value::Null);
    client.run(&["XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader STREAMS stream >"]);
    let digest = client.ask(&["DEBUG", "DIGEST"]);
    assert_eq!(pair.migrate(&["list", "set", "hash", "zset", "stream", "text"], "600000").receive(), ok());
    assert_eq!(pair.target.client().ask(&["DEBUG", "DIGEST"]), digest);
    assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(0));
}

#[test]
fn only_writers_of_the_moving_keys_wait() {
    let pair = Pair::new("migrate-waits");
    let (mut mover, mut writer) = (pair.stall(), pair.source.client());
    writer.send(&["INCR", "a"]);
    pair.source.wait_until("INCR waits", has_waiting);
    pair.source.client().run(&["GET a", "SET other 1"]);
    pair.target.client().run(&["CLIENT UNPAUSE"]);
    assert_eq!((mover.receive(), writer.receive()), (ok(), Value::Integer(1)));
}

#[test]
fn what_a_script_changes_without_declaring_it_reaches_the_target() {
    let pair = Pair::new("migrate-script");
    let mut mover = pair.stall();
    pair.source.client().run(&["EVAL redis.call('incr','a');redis.call('del','b') 0"]);
    pair.target.client().run(&["CLIENT UNPAUSE"]);
    assert_eq!(mover.receive(), ok());
    assert_eq!(
        pair.target.client().ask(&["MGET", "a", "b"]),
        Value::Array(vec![Value::Bulk(b"2".into()), Value::Null])
    );
}

#[test]
fn after_a_timeout_the_key_is_still_there_and_can_be_written() {
    let pair = Pair::new("migrate-timeout");
    pair.source.client().run(&["SET a 1"]);
    pair.target.client().run(&["CLIENT PAUSE 600000 WRITE"]);
    assert!(pair.migrate(&["a"], "20").receive().as_error().unwrap().starts_with(b"IOERR"));
    assert_eq!(pair.source.client().ask(&["INCR", "a"]), Value::Integer(2));
}

#[test]
fn keys_that_a_script_flushes_do_not_survive_at_the_target() {
    let pair = Pair::new("migrate-flush");
    let mut mover = pair.stall();
    pair.source.client().run(&["EVAL redis.call('flushall') 0"]);
    pair.target.client().run(&["CLIENT UNPAUSE"]);
    assert_eq!((mover.receive(), pair.target.client().ask(&["DBSIZE"])), (ok(), Value::Integer(0)));
}

#[test]
fn a_large_restore_is_completed_for_a_client_that_has_closed() {
    let pair = Pair::new("restore-closed");
    pair.source.client().run(&["CONFIG SET rdbcompression no", "SETRANGE large 2000000 x"]);
    let (payload, mut request) = (pair.source.client().ask(&["DUMP", "large"]), Vec::new());
    encode(&mut request, &[b"RESTORE", &b"large"[..], b"0", payload.as_bytes().unwrap()]);
    let mut stream = TcpStream::connect(("127.0.0.1", pair.target.port)).unwrap();
    stream.write_all(&request).unwrap();
    stream.shutdown(Shutdown::Write).unwrap();
    assert_eq!(std::io::read_to_string(stream).unwrap(), "+OK\r\n");
}

#[test]
fn a_password_that_has_changed_is_refused_on_a_kept_connection() {
    let pair = Pair::new("migrate-password");
    let (mut source, mut target) = (pair.source.client(), pair.target.client());
    let migrate = format!("MIGRATE 127.0.0.1 {} a 0 600000 COPY AUTH old", pair.target.port);
    target.run(&["CONFIG SET requirepass old", "AUTH old"]);
    source.run(&["SET a 1", &migrate]);
    target.run(&["CONFIG SET requirepass new"]);
    let reply = source.ask(&migrate.split(' ').collect::<Vec<_>>());
    assert!(String::from_utf8_lossy(reply.as_error().unwrap()).contains("WRONGPASS"), "{reply:?}");
}
