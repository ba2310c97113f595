//! MODULE LOAD, and the parameters, filter and logins of a real module, `porter.c`.

use std::net::TcpListener;
use std::process::Command;

use crate::process::{Client, OURS, Server, TestDir};

const LOADED: &str = "--loadmodule ./porter.so";
const PIN: &str = "918273645546";

fn prepared() -> TestDir {
    let (dir, source) =
        (TestDir::new("porter"), concat!(env!("CARGO_MANIFEST_DIR"), "/tests/server/config/porter.c"));
    let mut compiler = Command::new(std::env::var("CC").unwrap_or("cc".into()));
    assert!(
        compiler
            .args(["-shared", "-fPIC", "-o", "porter.so", source])
            .current_dir(&dir.0)
            .status()
            .unwrap()
            .success()
    );
    dir
}

fn words(line: &str) -> Vec<&str> {
    line.split_whitespace().collect()
}

fn start(options: &str) -> (Client, Server, TestDir) {
    let dir = prepared();
    let server = Server::start(OURS, &dir.0, &words(options));
    (server.client(), server, dir)
}

fn text(client: &mut Client, line: &str) -> String {
    format!("{:?}", client.ask(&words(line)))
}

#[track_caller]
fn expect(client: &mut Client, line: &str, part: &str) {
    let reply = text(client, line);
    assert!(reply.contains(part), "{line}: {reply}");
}

#[test]
fn config_set_changes_all_parameters_or_none() {
    let (client, _server, _dir) = &mut start(&format!("--porter.limit 77 {LOADED} --hz 44 --bind 127.0.0.1"));
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let with_port = format!("5 port {}", taken.local_addr().unwrap().port());
    let before = text(client, "CONFIG GET porter.* hz");
    for rest in ["101", "13", "5 porter.limit 6", "5 maxmemory x", &with_port] {
        expect(client, &format!("CONFIG SET hz 20 porter.pin 1 porter.limit {rest}"), "CONFIG SET failed");
        assert_eq!(text(client, "CONFIG GET porter.* hz"), before, "{rest}");
    }
    expect(client, "CONFIG GET porter.limit", "77");
    client.run(&["CONFIG SET hz 20 PORTER.limit 55"]);
    expect(client, "CONFIG GET porter.limit", "55");
}

#[test]
fn a_wrong_parameter_stops_the_start_without_showing_its_value() {
    let dir = prepared();
    for (name, cause) in [("porter.pni", "neither the server nor"), ("porter.limit", "between 0 and 100")] {
        let mut server = Server::spawn(OURS, &dir.0, &words(&format!("{LOADED} --{name} {PIN}")));
        assert_eq!(server.ended().code(), Some(1));
        let log = server.log();
        assert!(log.contains(cause) && log.contains(&format!(">>> '{name}")) && !log.contains(PIN), "{log}");
    }
}

#[test]
fn only_an_allowed_client_loads_a_module() {
    expect(&mut start("").0, "MODULE LOAD ./porter.so", "not allowed");
    let (client, _server, _dir) = &mut start("--enable-module-command local");
    expect(client, "EVAL return(redis.call('module','load','./porter.so')) 0", "not allowed from script");
    expect(client, "MODULE LOADEX ./porter.so CONFIG hz 5", "Error loading");
    client.send_all(&["GET alias", "MODULE LOAD ./porter.so", "GET alias", "PORTER.REPLACED"].map(words));
    assert_eq!([(); 4].map(|()| client.receive())[3].as_integer(), Some(1));
    assert_eq!(client.info("loaded_modules"), "porter");
    expect(client, "PORTER.CALL MODULE LOAD ./other.so", "Only a client");
    expect(client, "MODULE UNLOAD porter", "stays loaded");
}

#[test]
fn secrets_of_a_module_reach_no_log_and_no_plain_user() {
    let (client, server, dir) =
        &mut start("--enable-module-command yes --slowlog-log-slower-than 0 --audit-log audit");
    client.run(&[
        &format!("MODULE LOADEX ./porter.so CONFIG porter.pin {PIN} ARGS {PIN}"),
        &format!("CONFIG SET porter.pin {PIN}"),
    ]);
    expect(client, "MODULE LIST", PIN);
    let audit = || std::fs::read_to_string(dir.0.join("audit")).unwrap();
    server.wait_until("the audit log is written", |_| audit().contains("config|set"));
    for shown in [text(client, "SLOWLOG GET"), text(client, "HELLO 2 AUTH any open"), audit(), server.log()] {
        assert!(shown.contains("porter.so") && !shown.contains(PIN), "{shown}");
    }
}

#[test]
fn a_filter_sees_each_request_once() {
    let (client, server, _dir) = &mut start(LOADED);
    let lines = [
        "INCR alias",
        "INCR alias",
        "MULTI",
        "INCR alias",
        "EXEC",
        "EVAL redis.call('incr','alias') 0",
        "PORTER.CALL INCR alias",
    ];
    client.run_together(&lines.map(String::from));
    client.run(&["CLIENT PAUSE 600000 WRITE"]);
    client.send(&["INCR", "alias"]);
    server.wait_until("the write waits", |it| it.ask(&["PORTER.REPLACED"]).as_integer() == Some(6));
    server.client().run(&["CLIENT UNPAUSE"]);
    assert_eq!([client.receive(), client.ask(&["PORTER.REPLACED"])].map(|it| it.as_integer()), [Some(6); 2]);
    expect(client, "GET real", "6");
    expect(client, "GET list", "porter.so");
}

#[test]
fn a_module_decides_logins_and_the_audit_log_has_them() {
    let (client, server, dir) =
        &mut start(&format!("{LOADED} --audit-log audit --audit-events login --auth-failure-delay 1"));
    client.run(&["ACL SETUSER plain on >word"]);
    expect(client, "AUTH any shut", "ERR not today");
    expect(client, "AUTH plain wrong", "WRONGPASS");
    client.run(&["AUTH plain word", "AUTH any open", "GET free"]);
    // The rules apply to what the filter has made of the request.
    expect(client, "GET alias", "NOPERM");
    let audit = || std::fs::read_to_string(dir.0.join("audit")).unwrap();
    server.wait_until("both logins are recorded", |_| {
        ["\"guest\"", "\"any\""].iter().all(|it| audit().contains(it))
    });
    server.client().run(&["PORTER.DISMISS"]);
    server.wait_until("the guest is closed", |it| it.info("connected_clients") == "1");
}
