//! Parameters, values and rules of Redis 8 and Valkey 9.
use seawall::config::Config;
use seawall::protocol::client::Value;

use super::support::{load, loaded, value};
use crate::process::{Client, OURS, Server, TestDir, ok};

/// Lines as CONFIG GET shows them, and whether the log warns of them.
const LINES: [(&str, &str, bool); 21] = [
    ("array-slice-size", "512", true),
    ("backup-sealed-ttl", "60", false),
    ("cluster-bus-port-protected-mode", "yes", false),
    ("cluster-ping-interval", "100", true),
    ("cluster-replica-no-failover", "if-empty", true),
    ("cluster-slot-stats-enabled", "cpu net", false),
    ("hash-min-template-entries", "4", true),
    ("maxmemory-policy", "volatile-lrm", false),
    ("notify-keyspace-events", "aocKE", false),
    ("notify-keyspace-events", "hSTIV", false),
    ("rdbcompression", "lz4", false),
    ("rdbcompression", "zstd", false),
    ("repl-compression", "zstd", false),
    ("forkless-policy", "prefer-forkless", true),
    ("off-cpu-tracking", "no", true),
    ("rdbcompression", "lzf", false),
    ("repl-diskless-load", "flush-before-load", false),
    ("repl-diskless-load", "flushdb", false),
    ("repl-rdb-channel", "no", true),
    ("shutdown-on-sigterm", "safe failover", false),
    ("slowlog-entry-max-argc", "64", false),
];

#[test]
fn values_are_accepted_and_survive_a_rewrite() {
    for (name, given, warns) in LINES {
        let mut config = Config::default();
        let warnings = load(&mut config, format!("{name} {given}").as_bytes()).unwrap();
        assert_eq!(warnings.len(), usize::from(warns), "{name} {given}");
        assert_eq!(value(&loaded(&String::from_utf8(config.rewrite(b"")).unwrap()), name), given);
    }
    assert!(loaded("rdbcompression no\nrdbcompression lz4").rdbcompression);
    assert_eq!(value(&loaded("rdbcompression lz4\nrdbcompression no"), "rdbcompression"), "no");
}

#[test]
fn protections_are_not_ignored() {
    let open_bus = "cluster-bus-port-protected-mode yes\ncluster-enabled yes";
    for text in [open_bus, "tls-expected-peer-name a.example", "preload-file a.rdb", "user a on role=missing"]
    {
        assert_eq!(load(&mut Config::default(), text.as_bytes()).expect_err(text).place.line, 1);
    }
    let mut config = loaded(&format!("{open_bus}\ntls-cluster yes"));
    assert!(config.set(&[(b"tls-cluster", b"no")], true).is_err());
    config.set(&[(b"tls-cluster", b"no"), (b"cluster-bus-port-protected-mode", b"no")], true).unwrap();
    assert!(config.set(&[(b"cluster-bus-port-protected-mode", b"yes")], true).is_err());
}

#[test]
fn users_have_the_permissions_of_their_roles() {
    let test_dir = TestDir::new("roles");
    let lines = "user a on >p role=reader,writer\nrole reader ~r:* +get\nrole writer (~w:* +set)\nuser b on >p role:reader\n";
    std::fs::write(test_dir.0.join("users.acl"), lines).unwrap();
    std::fs::write(test_dir.0.join("redis.conf"), lines).unwrap();
    for (options, save) in
        [(&["--aclfile", "users.acl"][..], "ACL SAVE"), (&["redis.conf"], "CONFIG REWRITE")]
    {
        // The second start reads what the first has saved.
        for _ in 0..2 {
            let server = Server::start(OURS, &test_dir.0, options);
            let mut client = server.client();
            let mut may =
                |user, request: &[&str]| client.ask(&[&["ACL", "DRYRUN", user], request].concat()) == ok();
            assert!(may("a", &["GET", "r:1"]) && may("a", &["SET", "w:1", "v"]) && may("b", &["GET", "r:1"]));
            assert!(!may("a", &["SET", "r:1", "v"]) && !may("b", &["SET", "w:1", "v"]));
            client.run(&[save]);
            server.kill();
        }
    }
}

#[test]
fn under_lrm_only_writes_count_as_use() {
    let test_dir = TestDir::new("lrm");
    let server = Server::start(OURS, &test_dir.0, &["--maxmemory-policy", "allkeys-lrm"]);
    let mut client = server.client();
    client.run(&["SET a 1"]);
    let payload = client.ask(&["DUMP", "a"]);
    client.ask_words(&[b"RESTORE", &b"k"[..], b"0", payload.as_bytes().unwrap(), b"IDLETIME", b"5000"]);
    let is_idle =
        |client: &mut Client| matches!(client.ask(&["OBJECT", "IDLETIME", "k"]), Value::Integer(5000..));
    client.run(&["GET k", "TOUCH k", "COPY k other"]);
    assert!(is_idle(&mut client));
    client.run(&["APPEND k 2"]);
    assert!(!is_idle(&mut client));
}

#[test]
fn a_replica_that_flushes_first_gets_the_data_of_its_primary() {
    let (first, second) = (TestDir::new("flushdb-primary"), TestDir::new("flushdb-replica"));
    let primary = Server::start(OURS, &first.0, &["--repl-diskless-sync-delay", "0"]);
    let replica = Server::start(OURS, &second.0, &["--repl-diskless-load", "flushdb", "--save", ""]);
    primary.client().run(&["SET new 1"]);
    replica.client().run(&["SET old 1", &format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
    replica.wait_until("the link is up", |client| client.info("master_link_status") == "up");
    assert_eq!(replica.client().ask(&["EXISTS", "new", "new", "old"]), Value::Integer(2));
    assert!(!second.dump().exists());
}

#[test]
fn a_parameter_wins_over_an_argument_of_its_module() {
    let (line, module) =
        ("TS-retention-policy 0", "loadmodule redistimeseries.so RETENTION_POLICY 30 ENCODING uncompressed");
    for text in [format!("{line}\n{module}"), format!("{module}\n{line}")] {
        let mut config = Config::default();
        load(&mut config, text.as_bytes()).unwrap();
        assert_eq!(
            [value(&config, "ts-retention-policy"), value(&config, "ts-encoding")],
            ["0", "uncompressed"]
        );
    }
}
