//! Real servers whose data fit into `maxmemory` only when they are compressed.

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, Server, TestDir, ok};

const SMALL: &[&str] = &["--value-compression", "yes", "--maxmemory", "16mb", "--save", ""];
/// The `maxmemory` of [`SMALL`], the dictionaries and samples, and what a pass may tolerate.
const USED_BYTES_MAX: usize = 24 << 20;
/// Their values take 40 MB.
const KEYS: usize = 10_000;

fn figure(client: &mut Client, name: &str) -> usize {
    client.info(name).parse().expect("it is a number")
}

fn value(number: usize) -> String {
    String::from_iter((0..128).map(|it| format!("<td-class=price>{:010}</td>,", number + it % 4)))
}

fn fill(client: &mut Client) {
    for numbers in Vec::from_iter(0..KEYS).chunks(100) {
        client.run_together(&Vec::from_iter(numbers.iter().map(|it| format!("SET {it} {}", value(*it)))));
    }
}

fn assert_whole_and_small(server: &Server) {
    let client = &mut server.client();
    for number in 0..KEYS {
        assert!(
            client.ask(&["GET", &number.to_string()]) == Value::Bulk(value(number).into()),
            "key {number}"
        );
    }
    assert!(figure(client, "used_memory_peak") <= USED_BYTES_MAX);
}

#[test]
fn they_fit_after_a_start_from_each_kind_of_file_and_the_files_are_plain() {
    for file in [&["--appendonly", "no"], &["--appendonly", "yes"]] {
        let (test_dir, options) = (TestDir::new("compression-start"), [SMALL, file].concat());
        let server = Server::start(OURS, &test_dir.0, &options);
        fill(&mut server.client());
        server.client().run(&["SAVE"]);
        let digest = server.client().ask(&["DEBUG", "DIGEST"]);
        server.kill();
        let server = Server::start(OURS, &test_dir.0, &options);
        assert_whole_and_small(&server);
        server.kill();
        assert_eq!(Server::start(OURS, &test_dir.0, file).client().ask(&["DEBUG", "DIGEST"]), digest);
    }
}

#[test]
fn a_request_that_names_all_documents_holds_few_of_them_plain() {
    // Their texts take 60 MB.
    let (server, target, keys) = (Server::ours(SMALL), Server::ours(SMALL), 0..600);
    let (client, text) = (&mut server.client(), "abcd".repeat(25_000));
    keys.clone().for_each(|it| client.run(&[&format!(r#"JSON.SET {it} $ {{"n":{it},"text":"{text}"}}"#)]));
    client.run(&[&format!("HSET hash field {text}"), "CONFIG SET value-compression-idle-time 0"]);
    server.wait_until("all are compressed", |it| figure(it, "compressed_values") == keys.len() + 1);
    let (names, before_kb) =
        (Vec::from_iter(keys.clone().map(|it| it.to_string())), server.kilobytes("VmHWM:"));
    let names = Vec::from_iter(names.iter().map(String::as_str));

    let numbers = keys.map(|it| Value::Bulk(format!("[{it}]").into()));
    let reply = client.ask(&[&["JSON.MGET"], &names[..], &["hash", "$.n"]].concat());
    assert_eq!(reply, Value::Array(numbers.chain([Value::Null]).collect()));
    assert!(server.kilobytes("VmHWM:") < before_kb + 10_000, "JSON.MGET");

    let migrate = ["MIGRATE", "127.0.0.1", &target.port.to_string(), "", "0", "60000", "COPY", "KEYS"];
    assert_eq!(client.ask(&[&migrate[..], &names[..]].concat()), ok());
    assert!(server.kilobytes("VmHWM:") < before_kb + 10_000, "MIGRATE");
}

#[test]
fn a_replica_compresses_what_it_gets_by_the_stream_and_by_a_full_resync() {
    let primary = Server::ours(&["--repl-diskless-sync-delay", "0", "--save", ""]);
    let follow = |load: &str| {
        let replica = Server::ours(&[SMALL, &["--repl-diskless-load", load]].concat());
        replica.client().run(&[&format!("REPLICAOF 127.0.0.1 {}", primary.port)]);
        replica.wait_until("it follows", |it| it.info("master_link_status") == "up");
        replica
    };
    let first = follow("disabled");
    fill(&mut primary.client());
    for replica in [first, follow("disabled"), follow("swapdb")] {
        replica.wait_until("it has all keys", |it| it.ask(&["DBSIZE"]) == Value::Integer(KEYS as i64));
        assert_whole_and_small(&replica);
    }
}

#[test]
fn the_doctor_says_what_compression_would_save_and_what_it_saves() {
    let server = Server::ours(&["--value-compression-idle-time", "0", "--save", ""]);
    let report = || {
        let doctor =
            std::process::Command::new(OURS).args(["doctor", &format!("127.0.0.1:{}", server.port)]).output();
        String::from_utf8(doctor.expect("it runs").stdout).expect("it is text")
    };
    assert!(!report().contains("ompression"));
    fill(&mut server.client());
    assert!(report().contains("'value-compression yes' could save about 3"), "{}", report());
    server.client().run(&["CONFIG SET value-compression yes"]);
    server.wait_until("it has a dictionary", |it| figure(it, "compression_dictionaries") == 1);
    server.wait_until("all are compressed", |it| figure(it, "compressed_values") == KEYS);
    assert!(report().contains("Compression saves 3"), "{}", report());
}
