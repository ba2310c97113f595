//! A primary that has lost its data must not make its replicas lose theirs.

use seawall::protocol::client::Value;

use super::primary::{
    ID, Link, OTHER, Primary, replica, snapshot, snapshot_from, snapshot_with, text, wait_for, wait_for_role,
};
use crate::process::{Client, OURS, Server, TestDir};

/// Whether this replica reports that its primary has lost its data.
fn has_begun_anew(client: &mut Client) -> bool {
    text(client, &["INFO", "replication"]).contains("has restarted without its data")
}

/// A replica refuses its primary only while such a connection is open.
fn watch(server: &Server) -> Client {
    let mut sentinel = server.client();
    sentinel.run(&["CLIENT SETINFO LIB-NAME seawall-sentinel"]);
    sentinel
}

/// The replica asks the primary to hold writes, and leaves.
fn expect_refusal(primary: &Primary, mut link: Link) {
    assert_eq!(primary.accept().next(), Some(["REPLCONF", "refused", OTHER].map(str::to_owned).to_vec()));
    assert_eq!(link.next(), None);
}

/// Offers a replica a full resync with an unknown replication ID. The snapshot has one key, and belongs to a
/// data set that began with the replication ID `origin`.
fn offer(primary: &Primary, origin: Option<&str>) -> Link {
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+FULLRESYNC {OTHER} 0\r\n"));
    link.send_snapshot(&snapshot_from(origin, &[("new", "1")]), false);
    link
}

/// Starts a replica of this primary, with data that began with the replication ID `ID`.
fn holding(test_dir: &TestDir, primary: &Primary, options: &[&str]) -> Server {
    let server = replica(&test_dir.0, primary, options);
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+FULLRESYNC {ID} 10\r\n"));
    link.send_snapshot(&snapshot_from(Some(ID), &[("old", "data")]), false);
    link.wait_for_ack(10);
    server
}

#[test]
fn an_empty_primary_that_nobody_knows_is_refused_until_it_is_accepted() {
    for mode in ["disabled", "swapdb"] {
        let (test_dir, primary) = (TestDir::new(&format!("refused-{mode}")), Primary::new());
        let server = replica(&test_dir.0, &primary, &["--repl-diskless-load", mode]);
        let _sentinel = watch(&server);
        drop(primary.synced(&[("old", "data")], 10));
        let (mut link, _) = primary.greet();
        link.send_text(&format!("+FULLRESYNC {OTHER} 0\r\n"));
        link.send_snapshot(&snapshot(&[]), true);
        expect_refusal(&primary, link);
        wait_for_role(&server, "refused");
        let mut client = server.client();
        assert_eq!(text(&mut client, &["GET", "old"]), "data");
        client.run(&["CONFIG SET replica-accept-empty-primary yes"]);
        let (mut link, asked) = primary.greet();
        assert_eq!(asked[1..], [ID.to_owned(), "11".to_owned()], "it stands where it was");
        link.send_text(&format!("+FULLRESYNC {OTHER} 0\r\n"));
        link.send_snapshot(&snapshot(&[]), false);
        link.wait_for_ack(0);
        wait_for_role(&server, "connected");
        assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(0));
    }
}

#[test]
fn what_a_known_primary_has_emptied_is_empty() {
    let (test_dir, primary) = (TestDir::new("emptied"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let _sentinel = watch(&server);
    drop(primary.synced(&[("old", "data")], 10));
    let (mut link, _) = primary.greet();
    link.send_text(&format!("+FULLRESYNC {ID} 5000\r\n"));
    link.send_snapshot(&snapshot(&[]), false);
    link.wait_for_ack(5000);
    wait_for(&server, "old", "(nil)");
}

#[test]
fn who_holds_nothing_takes_nothing() {
    let (test_dir, primary) = (TestDir::new("nothing"), Primary::new());
    let server = replica(&test_dir.0, &primary, &[]);
    let _sentinel = watch(&server);
    let mut link = primary.synced(&[], 0);
    link.write(&["SELECT 0", "SET a 1"]);
    wait_for(&server, "a", "1");
}

#[test]
fn a_primary_that_began_anew_is_refused_though_it_was_written_to() {
    for mode in ["disabled", "on-empty-db", "swapdb"] {
        let (test_dir, primary) = (TestDir::new(&format!("empty-{mode}")), Primary::new());
        let server = holding(&test_dir, &primary, &["--repl-diskless-load", mode]);
        let _sentinel = watch(&server);
        expect_refusal(&primary, offer(&primary, Some(OTHER)));
        wait_for_role(&server, "refused");
        let mut client = server.client();
        assert!(has_begun_anew(&mut client));
        assert_eq!(text(&mut client, &["GET", "old"]), "data");
        client.run(&["CONFIG SET replica-accept-empty-primary yes"]);
        offer(&primary, Some(OTHER)).wait_for_ack(0);
        assert_eq!(
            (text(&mut client, &["GET", "old"]), text(&mut client, &["GET", "new"])),
            ("(nil)".into(), "1".into())
        );
    }
}

#[test]
fn a_primary_whose_data_began_as_ours_or_that_does_not_say_is_taken() {
    for (name, origin) in [("same", Some(ID)), ("unsaid", None)] {
        let (test_dir, primary) = (TestDir::new(&format!("origin-{name}")), Primary::new());
        let server = holding(&test_dir, &primary, &[]);
        let _sentinel = watch(&server);
        offer(&primary, origin).wait_for_ack(0);
        wait_for(&server, "new", "1");
    }
}

#[test]
fn who_is_told_to_follow_another_takes_what_that_has() {
    let (test_dir, primary, other) = (TestDir::new("told"), Primary::new(), Primary::new());
    let server = holding(&test_dir, &primary, &[]);
    let _sentinel = watch(&server);
    server.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", other.port)]);
    offer(&other, Some(OTHER)).wait_for_ack(0);
    wait_for(&server, "new", "1");
}

#[test]
fn after_a_restart_a_replica_knows_whose_data_it_has() {
    for log in ["no", "yes"] {
        let (test_dir, primary, other) =
            (TestDir::new(&format!("whose-{log}")), Primary::new(), Primary::new());
        let options = ["--appendonly", log, "--save", if log == "no" { "3600 1" } else { "" }];
        let mut server = holding(&test_dir, &primary, &options);
        server.wait_until("the log is in force", |client| {
            client.info("aof_rewrite_in_progress") == "0" && client.info("aof_rewrite_scheduled") == "0"
        });
        server.client().send(&["SHUTDOWN", "SAVE"]);
        server.ended();
        let server = replica(&test_dir.0, &primary, &options);
        let _sentinel = watch(&server);
        expect_refusal(&primary, offer(&primary, Some(OTHER)));
        wait_for_role(&server, "refused");
        assert_eq!(text(&mut server.client(), &["GET", "old"]), "data");
        server.kill();
        // The configuration now names another primary.
        let server = replica(&test_dir.0, &other, &options);
        let _sentinel = watch(&server);
        offer(&other, Some(OTHER)).wait_for_ack(0);
        wait_for(&server, "new", "1");
    }
}

/// Two real nodes, and a third that follows the second.
#[test]
fn a_node_that_comes_back_without_its_data_does_not_take_that_of_its_replicas() {
    for diskless in ["yes", "no"] {
        let test_dirs = ["one", "two", "three"].map(|name| TestDir::new(&format!("lost-{name}-{diskless}")));
        let port = crate::ports::free_port();
        let options = ["--save", "", "--repl-diskless-sync-delay", "0", "--repl-diskless-sync", diskless];
        let follow = |test_dir: &TestDir, port: u16| {
            let primary = format!("127.0.0.1 {port}");
            Server::start(OURS, &test_dir.0, &[&options[..], &["--replicaof", &primary]].concat())
        };
        let primary = Server::start_at(OURS, &test_dirs[0].0, port, &options);
        primary.client().run(&["SET old data"]);
        let replica = follow(&test_dirs[1], port);
        let last = follow(&test_dirs[2], replica.port);
        wait_for(&last, "old", "data");
        let _sentinel = watch(&replica);
        primary.kill();
        let primary = Server::start_at(OURS, &test_dirs[0].0, port, &options);
        wait_for_role(&replica, "refused");
        for server in [&replica, &last] {
            assert_eq!(text(&mut server.client(), &["GET", "old"]), "data");
        }
        replica.client().run(&["REPLICAOF NO ONE"]);
        primary.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", replica.port)]);
        wait_for(&primary, "old", "data");
    }
}

#[test]
fn only_a_primary_that_has_just_lost_this_replicas_data_is_refused() {
    let (written, none) = (&[("new", "1")][..], &[][..]);
    let (before, after) = (format!("5 empty {ID} 9"), format!("5 empty {ID} 11"));
    let (older, whole) = (format!("5 loaded {ID} 9 own"), format!("5 loaded {ID} 10 own"));
    let cases = [
        ("young", OTHER, "5000 empty", written, true),
        ("old", OTHER, "3600000 empty", written, false),
        ("restored", OTHER, "5 loaded", written, false),
        ("own-older-file", ID, &older, written, true),
        ("own-whole-file", ID, &whole, written, false),
        ("restarted-twice", OTHER, "5 loaded", none, true),
        ("emptied-by-clients", ID, "5 loaded", none, false),
        ("saved-before-our-keys", OTHER, &before, none, true),
        ("saved-after-our-keys", OTHER, &after, none, false),
    ];
    for (name, origin, start, keys, is_refused) in cases {
        let (test_dir, primary) = (TestDir::new(name), Primary::new());
        let server = holding(&test_dir, &primary, &[]);
        let _sentinel = watch(&server);
        let (mut link, _) = primary.greet();
        link.send_text(&format!("+FULLRESYNC {OTHER} 0\r\n"));
        link.send_snapshot(&snapshot_with(&[("repl-origin", origin), ("repl-start", start)], keys), false);
        assert_eq!(link.next().is_none(), is_refused, "{name}: it leaves, or acknowledges");
        wait_for(&server, "old", if is_refused { "data" } else { "(nil)" });
    }
}

#[test]
fn keys_from_a_leftover_file_do_not_replace_a_cache() {
    let (test_dir, primary) = (TestDir::new("leftover"), Primary::new());
    let mut server = holding(&test_dir, &primary, &[]);
    server.client().send(&["SHUTDOWN", "SAVE"]);
    server.ended();
    let server = replica(&test_dir.0, &primary, &[]);
    let _sentinel = watch(&server);
    offer(&primary, Some(OTHER)).wait_for_ack(0);
    wait_for(&server, "old", "(nil)");
}

#[test]
fn a_backup_of_another_deployment_reaches_the_replica() {
    let test_dirs = ["primary", "replica", "other"].map(|name| TestDir::new(&format!("restore-{name}")));
    let (port, options) = (crate::ports::free_port(), ["--save", "", "--repl-diskless-sync-delay", "0"]);
    Server::start(OURS, &test_dirs[2].0, &options).client().run(&["SET key backup", "SAVE"]);
    let primary = Server::start_at(OURS, &test_dirs[0].0, port, &options);
    primary.client().run(&["SET key old"]);
    let replica = Server::start(OURS, &test_dirs[1].0, &["--replicaof", &format!("127.0.0.1 {port}")]);
    wait_for(&replica, "key", "old");
    let _sentinel = watch(&replica);
    primary.kill();
    std::fs::copy(test_dirs[2].dump(), test_dirs[0].dump()).unwrap();
    let _primary = Server::start_at(OURS, &test_dirs[0].0, port, &options);
    replica.wait_until("it has the backup, or refuses it", |client| {
        assert!(!has_begun_anew(client));
        text(client, &["GET", "key"]) == "backup"
    });
}
