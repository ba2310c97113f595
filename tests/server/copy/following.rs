//! Sources that change during the copy.

use seawall::protocol::client::Value;

use super::{Copying, EQUAL, ask, copy, digest, follow, load_library, server, text, wait_until_equal};
use crate::process::Server;

const CHANGES: [&[&str]; 5] = [
    &["INCR a", "DEL b", "RENAME c d:e", "EXPIRE a 10000", "RPUSH list x"],
    &["MOVE a 5"],
    &["SWAPDB 0 5"],
    &["FLUSHDB"],
    &["FLUSHALL", "SET last 1"],
];

/// The source has the keys `a`, `b` and `c`.
pub fn assert_followed(source: &Server, method: &str) {
    let target = server(&[]);
    let mut tool = follow(source, &target, &[]);
    for change in CHANGES {
        source.client().run(change);
        wait_until_equal(source, &target);
        tool.wait_for(method);
    }
    tool.finish();
}

#[test]
fn changes_are_followed_without_sync_and_config() {
    assert_followed(
        &server(&["MSET a 1 b 2 c 3", "ACL SETUSER default -sync -psync -config"]),
        "by CLIENT TRACKING",
    );
}

#[test]
fn changes_are_followed_by_notifications_where_tracking_is_refused() {
    for classes in ["KA", "EA"] {
        let enable = format!("CONFIG SET notify-keyspace-events {classes}");
        let source = server(&["MSET a 1 b 2 c 3", &enable, "ACL SETUSER default -client -config"]);
        assert_followed(&source, "by keyspace notifications");
    }
}

#[test]
fn a_source_that_reports_nothing_is_read_again_and_the_tool_says_so() {
    assert_followed(&server(&["MSET a 1 b 2 c 3", "ACL SETUSER default -client -@pubsub"]), "Cannot follow");
}

#[test]
fn changes_that_no_server_reports_are_found_by_the_comparison() {
    let source = server(&["XADD s 1-1 a b", "XGROUP CREATE s g 0", "XREADGROUP GROUP g c STREAMS s >"]);
    load_library(&source, 1);
    let target = server(&[]);
    let tool = follow(&source, &target, &[]);
    source.client().run(&["XACK s g 1-1"]);
    load_library(&source, 2);
    tool.finish();
    assert_eq!(ask(&target, "XPENDING s g").integers(), [0]);
    assert_eq!(ask(&target, "FCALL one 0"), Value::Integer(2));
}

#[test]
fn a_source_whose_keys_only_expire_is_quiet() {
    let (source, target) = (server(&["SET a 1"]), server(&[]));
    source.client().run_together(&Vec::from_iter((1..1000).map(|it| format!("SET {it} x PX {}", it * 300))));
    copy(&source, &target, &["--until-quiet", "1"]).expect(0, EQUAL);
    assert_eq!(ask(&target, "PEXPIRETIME 999"), ask(&source, "PEXPIRETIME 999"));
}

/// A comparison takes many times as long as the pause between two writes.
fn write_until_end(source: &Server, mut tool: Copying) -> Copying {
    let mut client = source.client();
    for _ in 0..50_000 {
        if tool.0.has_ended() {
            break;
        }
        client.run(&["INCR busy"]);
        std::thread::sleep(std::time::Duration::from_millis(2));
    }
    tool
}

#[test]
fn a_source_with_writers_is_never_called_equal() {
    let (source, target) = (server(&["DEBUG POPULATE 3000", "SET busy 100"]), server(&[]));
    assert!(
        !write_until_end(&source, copy(&source, &target, &[]))
            .expect(0, "Clients still write")
            .contains(EQUAL)
    );
    assert!(text(&target, "GET busy").parse::<u32>().unwrap() >= 100);
    let tool = follow(&source, &target, &["--mirror"]);
    tool.0.signal("TERM");
    write_until_end(&source, tool).expect(1, "Clients still write");
    copy(&source, &target, &["--mirror"]).expect(0, EQUAL);
    assert_eq!(digest(&target), digest(&source));
}
