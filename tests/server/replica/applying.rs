//! Everything that a primary sends is applied, whatever the rules for clients say. If that is impossible the
//! link is closed, and INFO gives the reason.

use seawall::persistence::rdb::{Options, Saver, Used};
use seawall::protocol::client::{Value, encode};
use seawall::types::Value as Stored;

use super::primary::{ID, Link, OTHER, Primary, replica, snapshot, text, wait_for};
use crate::process::{Server, TestDir};

/// Sends commands whose words may contain spaces. Returns the number of bytes.
fn send(link: &mut Link, requests: &[&[&str]]) -> u64 {
    let mut bytes = Vec::new();
    requests.iter().for_each(|words| encode(&mut bytes, words));
    link.send(&bytes);
    bytes.len() as u64
}

/// Waits until the link is down for a reason that contains these words.
fn wait_for_reason(server: &Server, words: &[&str]) {
    server.wait_until(&format!("INFO says {words:?}"), |client| {
        let info = text(client, &["INFO", "replication"]);
        let reason = info.lines().find_map(|line| line.strip_prefix("master_link_down_reason:"));
        info.contains("master_link_status:down")
            && reason.is_some_and(|why| words.iter().all(|word| why.contains(word)))
    });
}

#[test]
fn the_link_stops_before_a_command_that_is_not_known() {
    let (test_dir, primary) = (TestDir::new("unknown"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let mut link = primary.synced(&[("a", "0")], 100);
    let applied = link.write(&["SELECT 0", "SET a 1"]);
    link.write(&["MULTI", "SET a 2", "GRAPH.QUERY words x 1", "EXEC", "SET a 3"]);
    assert!(std::iter::from_fn(|| link.next()).last().is_none_or(|words| words[0] == "REPLCONF"));
    wait_for_reason(&server, &["'GRAPH.QUERY words x 1'", "unknown command"]);
    assert_eq!(text(&mut server.client(), &["GET", "a"]), "1", "nothing of the transaction was applied");
    // After an upgrade the command may be known, so the replica asks for a partial resync from the same
    // position.
    let (mut link, asked) = primary.greet();
    assert_eq!(asked[1..], [ID.to_owned(), (101 + applied).to_string()]);
    link.send_text("+CONTINUE\r\n");
    link.write(&["SET a 4"]);
    wait_for(&server, "a", "4");
}

#[test]
fn lmovem_of_redis_8_10_is_followed() {
    let (test_dir, primary) = (TestDir::new("lmovem"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let mut link = primary.synced(&[("done", "0")], 100);
    link.write(&["SELECT 0", "RPUSH a 1 2 3", "lmovem a b left left EXACTLY 2 OBO", "SET done 1"]);
    wait_for(&server, "done", "1");
    assert_eq!(text(&mut server.client(), &["LINDEX", "b", "0"]), "2");
}

#[test]
fn data_that_does_not_fit_the_stream_is_replaced() {
    let (test_dir, primary) = (TestDir::new("unfit"), Primary::new());
    let server = replica(&test_dir.0, &primary, &["--replica-read-only", "no"]);
    let mut link = primary.synced(&[], 100);
    server.client().run(&["SET a text"]);
    link.write(&["SELECT 0", "MULTI", "SET b 1", "INCR a", "EXEC"]);
    wait_for_reason(&server, &["'INCR a'", "ERR value is not an integer"]);
    // A part of the transaction was applied. So neither this replica nor others may continue from this
    // position.
    let (mut link, asked) = primary.greet();
    assert_eq!(asked[1..], ["?".to_owned(), "-1".to_owned()]);
    link.send_text(&format!("+FULLRESYNC {ID} 200\r\n"));
    link.send_snapshot(&snapshot(&[("a", "1")]), false);
    link.wait_for_ack(200);
    wait_for(&server, "a", "1");
    wait_for(&server, "b", "(nil)");
}

#[test]
fn a_replica_that_was_stopped_in_a_transaction_is_continued_by_nobody() {
    let (test_dir, primary) = (TestDir::new("torn"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let mut link = primary.synced(&[("a", "text")], 100);
    link.write(&["SELECT 0", "MULTI", "SET b 1", "INCR a", "EXEC"]);
    wait_for_reason(&server, &["'INCR a'"]);
    let mut client = server.client();
    client.run(&["REPLICAOF NO ONE"]);
    assert_eq!(client.info("master_replid2"), "0".repeat(40));
}

#[test]
fn nothing_goes_to_another_database_than_it_was_written_to() {
    let (test_dir, primary) = (TestDir::new("databases"), Primary::new());
    let server = replica(&test_dir.0, &primary, &["--databases", "8"]);
    let mut link = primary.synced(&[("k", "0")], 100);
    for command in ["SELECT 12", "MOVE k 12", "SWAPDB 0 12"] {
        link.write(&["SELECT 0", command, "SET k 12"]);
        wait_for_reason(&server, &[&format!("'{command}'"), "databases is set to 8"]);
        assert_eq!(text(&mut server.client(), &["GET", "k"]), "0");
        link = primary.synced(&[("k", "0")], 100);
    }
}

#[test]
fn names_and_limits_are_for_clients() {
    let (test_dir, primary) = (TestDir::new("names"), Primary::new());
    let names = ["--rename-command", "DEL", "", "--rename-command", "FLUSHALL", "clear"];
    let limits = ["--maxmemory", "1", "--replica-ignore-maxmemory", "no", "--proto-max-bulk-len", "1mb"];
    let server = replica(&test_dir.0, &primary, &[&names[..], &limits].concat());
    let long = "x".repeat(700_000);
    let mut link = primary.synced(&[("a", "1"), ("b", "1")], 100);
    link.write(&["SELECT 0", "DEL a", &format!("SET s {long}"), &format!("APPEND s {long}")]);
    send(
        &mut link,
        &[&["EVAL", "redis.call('del', 'b') for i = 1, 3000000 do end redis.call('incr', 'n')", "0"]],
    );
    wait_for(&server, "n", "1");
    let mut client = server.client();
    assert_eq!(client.ask(&["EXISTS", "a", "b"]), Value::Integer(0));
    assert_eq!(client.ask(&["STRLEN", "s"]), Value::Integer(1_400_000));
    link.write(&["FLUSHALL", "HSETEX h PXAT 253402300799000 FIELDS 1 token secret"]);
    server.wait_until("the token is there", |client| text(client, &["HGET", "h", "token"]) == "secret");
    assert_eq!(server.client().ask(&["DBSIZE"]), Value::Integer(1));
}

fn plain_saver() -> Saver {
    Saver::new(Options { compress: false, checksum: true, readers: 10, header: None })
}

#[test]
fn scripts_of_a_snapshot_are_known_to_the_stream() {
    let (test_dir, primary) = (TestDir::new("scripts"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+FULLRESYNC {ID} 100\r\n"));
    // The format in which Redis up to version 6 sends scripts.
    let mut saver = plain_saver();
    saver.aux("lua", b"return redis.call('incr','n')");
    saver.end();
    link.send_snapshot(&saver.take(), false);
    link.wait_for_ack(100);
    let sha = "a4714296f52e633140579c84b172b63da7bce890";
    link.write(&["SELECT 0", &format!("EVALSHA {sha} 0")]);
    wait_for(&server, "n", "1");
}

/// A snapshot with a key in this database, from a primary whose replication stream has selected the same
/// database.
fn snapshot_of(database: u64, keys: usize) -> Vec<u8> {
    let mut saver = plain_saver();
    saver.aux("repl-stream-db", database.to_string().as_bytes());
    if keys > 0 {
        saver.database(database as usize, keys, 0);
        saver.entry(b"k", Stored::Bytes(b"12"), None, Used::Unknown);
    }
    saver.end();
    saver.take()
}

#[test]
fn a_snapshot_of_more_databases_is_refused_by_name() {
    for mode in ["disabled", "on-empty-db", "swapdb"] {
        for keys in [0, 1] {
            let (test_dir, primary) = (TestDir::new(&format!("more-{mode}-{keys}")), Primary::new());
            let options = ["--databases", "8", "--repl-diskless-load", mode];
            let server = replica(&test_dir.0, &primary, &options);
            let (mut link, _) = primary.greet();
            link.send_text(&format!("+FULLRESYNC {ID} 100\r\n"));
            link.send_snapshot(&snapshot_of(12, keys), false);
            wait_for_reason(&server, &["database 12", "databases is set to 8"]);
        }
    }
}

#[test]
fn a_snapshot_that_cannot_be_read_costs_nothing() {
    let (test_dir, primary) = (TestDir::new("unreadable"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    drop(primary.synced(&[("old", "data")], 100));
    // Two keys, the second with an unknown type. The checksum is set to zero, which disables it.
    let mut bytes = snapshot(&[("a", "1"), ("z", "1")]);
    let at = bytes.windows(2).rposition(|pair| pair == b"\x01z").unwrap();
    bytes[at - 1] = 0x5a;
    let end = bytes.len() - 8;
    bytes[end..].fill(0);
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+FULLRESYNC {OTHER} 500\r\n"));
    link.send_snapshot(&bytes, false);
    wait_for_reason(&server, &["90"]);
    assert_eq!(text(&mut server.client(), &["GET", "old"]), "data");
    for answer in ["+hologram\r\n", "+none\r\n"] {
        let mut question = primary.accept();
        assert_eq!(question.request(), ["TYPE", "z"], "it asks for no snapshot while the key is there");
        question.send_text(answer);
    }
    let (_, asked) = primary.greet();
    assert_eq!(asked[1..], [ID.to_owned(), "101".to_owned()], "it still stands where it was");
}
