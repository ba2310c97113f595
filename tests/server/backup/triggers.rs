//! Backups of servers with triggers. No restored key may fire one, unless the user asks for that.

use seawall::protocol::client::Value;

use super::cluster::cluster;
use super::{PROMPT, address, digest, home_of, refuse, restored, succeed};
use crate::process::{Server, TestDir};

/// Each event of a key `{a}order:*` adds an entry, also `restore` and `del`.
const OUTBOX: &str = "#!lua name=orders\nredis.register_trigger{name='outbox', event='__keyspace@0__:{a}order:*', \
    callback=function(key, event) redis.call('XADD', '{a}outbox', '*', key, event) end}";

pub fn load_outbox(server: &Server) {
    assert_eq!(server.client().ask(&["FUNCTION", "LOAD", "REPLACE", OUTBOX]), Value::Bulk(b"orders".into()));
}

/// A server with the trigger, and with 20 orders and their entries.
pub fn with_orders(options: &[&str]) -> Server {
    let server = Server::ours(&[&PROMPT, options].concat());
    load_outbox(&server);
    server.client().run_together(&Vec::from_iter((0..20).map(|it| format!("SET {{a}}order:{it} 1"))));
    server
}

/// The length of the outbox before and after a further order.
pub fn entries_around_order(server: &Server) -> [i64; 2] {
    let length = || server.client().ask(&["XLEN", "{a}outbox"]).as_integer().unwrap();
    let before = length();
    server.client().run(&["INCR {a}order:new"]);
    [before, length()]
}

pub fn library_count(server: &Server) -> usize {
    server.client().ask(&["FUNCTION", "LIST"]).as_values().unwrap().len()
}

pub fn assert_empty(server: &Server) {
    assert_eq!((server.client().ask(&["DBSIZE"]), library_count(server)), (Value::Integer(0), 0));
}

fn backup() -> TestDir {
    let (test_dir, source) = (TestDir::new("triggers"), with_orders(&[]));
    assert!(succeed(&test_dir, &["backup", &address(&source), "b"]).contains("21 keys, 1 trigger, "));
    assert!(std::fs::read_to_string(test_dir.0.join("b/backup.json")).unwrap().contains("\"triggers\": 1"));
    test_dir
}

#[test]
fn restored_keys_fire_no_trigger_and_later_writes_do() {
    let (test_dir, nodes) = (backup(), cluster(2));
    assert_eq!(entries_around_order(&restored(&test_dir, &["b"])), [20, 21]);
    succeed(&test_dir, &["restore", "b", "--into", &address(&nodes[0])]);
    assert_eq!((library_count(&nodes[0]), entries_around_order(&nodes[1])), (1, [20, 21]));
}

#[test]
fn commands_of_an_aof_fire_no_trigger_again() {
    let source = with_orders(&["--appendonly", "yes", "--appendfsync", "always"]);
    let before = digest(&source);
    source.client().run(&["FLUSHALL"]);
    let target = restored(&TestDir::new("triggers"), &[&home_of(&source), "--before-last", "FLUSHALL"]);
    assert_eq!((digest(&target), entries_around_order(&target)), (before, [20, 21]));
}

#[test]
fn a_target_with_triggers_is_refused_until_they_are_deleted() {
    let (test_dir, target) = (backup(), Server::ours(&PROMPT));
    load_outbox(&target);
    let words = ["restore", "b", "--into", &address(&target)];
    refuse(&test_dir, &words, "would fire the trigger 'outbox'");
    target.client().run(&["FUNCTION DELETE orders"]);
    succeed(&test_dir, &words);
    assert_eq!(entries_around_order(&target), [20, 21]);
}

#[test]
fn keys_are_restored_beside_triggers_and_fire_them_on_request() {
    let (test_dir, source) = (TestDir::new("triggers"), with_orders(&[]));
    source.client().run(&["SET user:1 ada"]);
    succeed(&test_dir, &["backup", &address(&source), "b"]);
    source.client().run(&["DEL user:1 {a}order:7"]);
    let words = ["restore", "b", "--into", &address(&source), "--existing", "keep", "--pattern"];
    succeed(&test_dir, &[&words[..], &["user:*"]].concat());
    refuse(
        &test_dir,
        &[&words[..], &["{a}order:7"]].concat(),
        "'{a}order:7' would fire the trigger 'outbox'",
    );
    let state = || {
        [["EXISTS", "user:1"], ["EXISTS", "{a}order:7"], ["XLEN", "{a}outbox"]]
            .map(|it| source.client().ask(&it))
    };
    assert_eq!(state(), [1, 0, 21].map(Value::Integer));
    succeed(&test_dir, &[&words[..], &["{a}order:*", "--fire-triggers"]].concat());
    assert_eq!(state(), [1, 1, 22].map(Value::Integer));
}

#[test]
fn a_stored_trigger_with_an_unknown_event_is_restored_and_copied() {
    let (test_dir, [source, restored, copied]) =
        (TestDir::new("triggers"), [(); 3].map(|()| Server::ours(&PROMPT)));
    let code = OUTBOX.replace("__keyspace@0__:{a}order:*", "__keyevent@0__:expierd");
    let payload = seawall::commands::scripting::payload::write([code.as_bytes()].into_iter(), false);
    source.client().ask_words(&[&b"FUNCTION"[..], b"RESTORE", &payload]);
    succeed(&test_dir, &["backup", &address(&source), "b"]);
    succeed(&test_dir, &["restore", "b", "--into", &address(&restored)]);
    succeed(&test_dir, &["copy", &address(&source), &address(&copied)]);
    assert_eq!([&restored, &copied].map(library_count), [1, 1]);
}

#[test]
fn a_user_that_cannot_load_triggers_is_refused_before_any_write() {
    let (test_dir, target) = (backup(), Server::ours(&PROMPT));
    let words = ["restore", "b", "--into", &address(&target), "--user", "tool", "-a", "pw"];
    for rules in ["~* +@all -@admin", "~* +@all -acl|setuser", "~{a}* +@all"] {
        target.client().run(&[&format!("ACL SETUSER tool reset on >pw {rules}")]);
        refuse(&test_dir, &words, "needs ~* +acl");
        assert_empty(&target);
    }
    target
        .client()
        .run(&["ACL SETUSER tool reset on >pw ~* +info +restore +select +function +exists +config|get +acl"]);
    succeed(&test_dir, &words);
}

#[test]
fn a_file_for_another_server_needs_no_triggers() {
    let test_dir = backup();
    refuse(&test_dir, &["restore", "b", "--to", "new", "--dialect", "redis"], "--no-triggers");
    assert_eq!(
        entries_around_order(&restored(&test_dir, &["b", "--dialect", "redis", "--no-triggers"])),
        [20, 20]
    );
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn other_servers_and_their_primaries_are_refused_before_any_write() {
    let (test_dir, source) = (backup(), with_orders(&[]));
    for program in ["redis88-server", "valkey9-server"] {
        let (home, ours) = (TestDir::new("other"), Server::ours(&PROMPT));
        let other = Server::start(program, &home.0, &PROMPT);
        let why = format!("{} cannot load the triggers of the library 'orders'", address(&other));
        let assert_refused = |target: &Server| {
            refuse(&test_dir, &["restore", "b", "--into", &address(target)], &why);
            refuse(&test_dir, &["copy", &address(&source), &address(target)], &why);
            assert_empty(target);
        };
        assert_refused(&other);
        succeed(&test_dir, &["restore", "b", "--into", &address(&other), "--no-triggers"]);
        other.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", ours.port)]);
        other.wait_until("the link is up", |it| it.info("master_link_status") == "up");
        assert_refused(&ours);
    }
}
