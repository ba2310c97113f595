//! `seawall doctor` with real processes: how it finds nodes and logs in. The checks have tests of their own.

mod features;
mod proxy;
mod service;

use std::process::{Command, Output};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::ports::free_port;
use crate::process::{OURS, PATIENCE, Server, TestDir};

/// All servers of a test run on one machine.
const ONE_HOST: &str = "--ignore shard-on-one-host,majority-on-one-host";
const SOUND: [&str; 4] = ["--maxmemory", "50mb", "--repl-diskless-sync-delay", "0"];

fn run(port: u16, options: &str) -> Output {
    let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
    command.args(["doctor", &format!("127.0.0.1:{port}")]).args(options.split_whitespace());
    command.args((!options.contains("--timeout")).then_some("--timeout=100"));
    command.current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/tls"));
    command.env_remove("REDISCLI_AUTH").env("SSL_CERT_FILE", "authority.pem").output().unwrap()
}

/// Examines until the deployment has settled, and has exactly these findings.
fn wait_for(port: u16, options: &str, nodes: usize, expected: &[&str]) -> Value {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let output = run(port, &format!("--json --sample 0 {ONE_HOST} {options}"));
        let report: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(report["status"], output.status.code().unwrap());
        let found =
            report["findings"].as_array().map(|all| Vec::from_iter(all.iter().map(|it| &it["check"])));
        if json!(found) == json!(expected) && report["nodes"].as_array().unwrap().len() == nodes {
            return report;
        }
        assert!(Instant::now() < deadline, "{report:#}");
        std::thread::sleep(Duration::from_millis(200));
    }
}

fn server(options: &str) -> Server {
    Server::ours(&[&SOUND[..], &Vec::from_iter(options.split_whitespace())].concat())
}

fn address(server: &Server) -> String {
    format!("127.0.0.1:{}", server.port)
}

#[test]
fn sentinels_are_found_from_a_replica_and_servers_from_a_sentinel() {
    let primary = server("");
    let replica = server(&format!("--replicaof 127.0.0.1 {}", primary.port));
    // Otherwise the sentinels hear of it only with their next INFO, ten seconds later.
    primary.wait_until("the replica is listed", |client| client.info("connected_slaves") == "1");
    let sentinels = [(); 3].map(|()| {
        let test_dir = TestDir::new("doctor");
        let text = format!(
            "sentinel monitor main 127.0.0.1 {} 2\nsentinel down-after-milliseconds main 200000\n",
            primary.port
        );
        std::fs::write(test_dir.0.join("sentinel.conf"), text).unwrap();
        Server::start(OURS, &test_dir.0, &["sentinel.conf", "--sentinel"]).owning(test_dir)
    });
    let from_sentinel = wait_for(sentinels[2].port, "", 5, &[]);
    let shard = &from_sentinel["shards"][0];
    assert_eq!(
        json!([shard["name"], shard["primary"], shard["replicas"]]),
        json!(["main", address(&primary), [address(&replica)]])
    );
    assert_eq!(wait_for(replica.port, "", 5, &[])["kind"], "sentinel");
    sentinels[0].client().run(&["SENTINEL SET main quorum 3"]);
    assert_eq!(wait_for(sentinels[1].port, "", 5, &["quorum"])["status"], 2);
    assert_eq!(run(sentinels[1].port, "--primary-name other").status.code(), Some(3));
}

#[test]
fn shards_are_found_with_their_slots() {
    let buses = [free_port(), free_port()];
    let nodes = buses.map(|bus| {
        server(&format!("--cluster-enabled yes --cluster-port {bus} --cluster-node-timeout 200000"))
    });
    let meet = format!("CLUSTER MEET 127.0.0.1 {} {}", nodes[1].port, buses[1]);
    nodes[1].client().run(&["CLUSTER ADDSLOTSRANGE 0 99 101 101", "CLUSTER SET-CONFIG-EPOCH 2"]);
    nodes[0].client().run(&["CLUSTER ADDSLOTSRANGE 102 16383", "CLUSTER SET-CONFIG-EPOCH 1", &meet]);
    let report =
        wait_for(nodes[0].port, "", 2, &["no-replica", "few-voters", "cluster-down", "unowned-slots"]);
    let shards = report["shards"].as_array().unwrap().iter().map(|it| json!([it["primary"], it["slots"]]));
    assert_eq!(
        json!(Vec::from_iter(shards)),
        json!([[address(&nodes[1]), "0-99 101"], [address(&nodes[0]), "102-16383"]])
    );
    assert_eq!(report["findings"][3]["problem"], "No primary owns 1 slot (100).");
    assert_eq!(report["write"]["answer"], "no");
    nodes[0].client().run(&["CLUSTER ADDSLOTS 100"]);
    let write = wait_for(nodes[0].port, "", 2, &["no-replica", "few-voters"])["write"].take();
    assert_eq!(
        json!([write["shards"][0]["why"], write["shards"][1]]),
        json!(["The primary accepts writes.", null])
    );
}

#[test]
fn a_group_is_found_from_a_member_and_from_its_port_for_sentinels() {
    let ports = [(); 3].map(|()| (free_port(), free_port()));
    let list = String::from_iter(ports.map(|(port, _)| format!(" 127.0.0.1:{port}")));
    let _members = ports.map(|(port, sentinel_port)| {
        let (test_dir, mut command) = (TestDir::new("doctor"), Command::new(OURS));
        let options = format!("--port {port} --group-sentinel-port {sentinel_port} --group main{list}");
        command.args(SOUND).args(["--bind", "127.0.0.1", "--appendonly", "yes", "--group-timeout", "20000"]);
        Server::of(command.args(options.split(' ')).current_dir(&test_dir.0), port).unwrap().owning(test_dir)
    });
    for (port, nodes) in [(ports[0].0, 3), (ports[1].1, 6)] {
        let report = wait_for(port, "", nodes, &[]);
        assert_eq!(report["write"]["shards"][0]["why"], "The primary accepts writes.");
        assert_eq!(report["losses"]["partition"][0]["loses"], "nothing");
        assert_eq!(
            (&report["kind"], report["shards"][0]["replicas"].as_array().unwrap().len()),
            (&json!("group"), 2)
        );
    }
}

#[test]
fn the_user_of_the_manual_is_enough_and_other_nodes_are_announced() {
    let manual = include_str!("../../docs/doctor.md");
    let user = format!("--{}", manual.lines().find(|line| line.starts_with("user doctor")).unwrap());
    let primary = server(&user);
    let replica = server(&format!("{user} --replicaof 127.0.0.1 {} --masterauth pw", primary.port));
    [&primary, &replica].iter().for_each(|server| server.client().run(&["CONFIG SET requirepass pw"]));
    let login = "--user doctor -a SECRET";
    let report = wait_for(replica.port, login, 2, &["masterauth"]);
    assert_eq!(report["findings"][0]["nodes"], json!([address(&primary)]));
    let output = run(replica.port, login);
    assert_eq!(
        String::from_utf8_lossy(&output.stderr),
        format!("Also logging in at {}\n", address(&primary))
    );
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.matches("NOT CHECKED").count() == 1 && text.contains("The age of backups"), "{text}");
    assert_refused(primary.port, "", "Give the password with -a");
    assert_refused(primary.port, "--user doctor", "Give the password with -a");
    assert_refused(primary.port, "-a -hyphen --no-auth-warning", "WRONGPASS");
    let mut client = primary.client();
    client.run(&["AUTH pw", "ACL SETUSER doctor -info"]);
    assert_refused(primary.port, login, "Give a user that has +info");
}

fn assert_refused(port: u16, options: &str, why: &str) {
    let output = run(port, options);
    assert!(
        output.status.code() == Some(3) && String::from_utf8_lossy(&output.stderr).contains(why),
        "{output:?}"
    );
}

#[test]
fn a_renamed_command_is_named_and_wrong_arguments_are_no_verdict() {
    let server = server("--rename-command CONFIG HIDDEN");
    let report = wait_for(server.port, "", 1, &["no-replica"]);
    assert_eq!(report["status"], 1);
    assert!(
        report["not_checked"][0]["why"].as_str().unwrap().starts_with("CONFIG GET: ERR unknown command"),
        "{report}"
    );
    assert_refused(server.port, "--ignore nothing", "invalid value");
    assert_refused(free_port(), "", "Connection refused");
}

#[test]
fn certificates_are_verified_unless_that_is_turned_off() {
    let (data, port) = (concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/tls"), free_port());
    let files =
        [("--tls-cert-file", "node"), ("--tls-key-file", "node"), ("--tls-ca-cert-file", "authority")];
    let mut options = Vec::from_iter(
        files.into_iter().flat_map(|(name, file)| [name.into(), format!("{data}/{file}.pem")]),
    );
    options.extend(["--tls-port".to_owned(), port.to_string()]);
    let _server = Server::ours(&Vec::from_iter(options.iter().map(String::as_str)));
    let own = "--tls --cert node.pem --key node.pem";
    for trust in ["--cacert authority.pem", "--insecure"] {
        wait_for(port, &format!("{own} {trust}"), 1, &["no-replica", "no-maxmemory"]);
    }
    assert_refused(port, &format!("{own} --sni other.example"), "for another name");
    assert_refused(port, "--tls --cacert gone.pem", "Failed to load CA certificates");
    assert_refused(port, "--tls --cacert authority.pem", "Cannot examine");
}

#[test]
fn bad_documents_and_an_index_that_only_a_replica_has_are_found() {
    let primary = server("");
    let replica = server(&format!("--replica-read-only no --replicaof 127.0.0.1 {}", primary.port));
    crate::indexes::define(&primary);
    wait_for(primary.port, "", 2, &[]);
    primary.client().run(&["HSET book:bad year soon"]);
    replica.client().run(&["FT.CREATE own SCHEMA a TAG"]);
    let text =
        wait_for(primary.port, "", 2, &["indexing-failures", "indexes-differ"])["findings"].to_string();
    assert!(text.contains("the key 'book:bad'") && text.contains("in the search index 'own'."), "{text}");
    primary.client().run(&["ACL SETUSER default -@search"]);
    assert!(
        wait_for(primary.port, "", 2, &["users-differ"])["not_checked"]
            .to_string()
            .contains("Search indexes")
    );
}
