//! The prompts, in a pseudo terminal.

use std::os::unix::fs::PermissionsExt;

use super::running::Running;
use super::{cli, client, succeeds};
use crate::addresses::program;
use crate::process::{OURS, Server, TestDir};

const CTRL_C: &str = "\x03";
const CTRL_D: &str = "\x04";

fn open(server: &Server, options: &str, home: &TestDir) -> Running {
    let mut terminal = Running::in_terminal(&format!("cli -p {} {options}", server.port), &home.0);
    terminal.expect("> ");
    terminal
}

/// The up arrow, the left arrow, Ctrl-C in a line, Tab, and a paste of two lines.
fn check_editing(terminal: &mut Running) {
    terminal.exchange("INCRBY n 10\r", &["(integer) 10", "> "]);
    terminal.exchange("\x1b[A\x1b[D2\r", &["(integer) 130", "> "]);
    terminal.exchange("DEL n\x03", &["\n", "> "]);
    terminal.exchange("incrbyf\t n 0.5\r", &["\"130.5\"", "> "]);
    terminal.exchange("ECHO one\rECHO two\r", &["\"one\"", "\"two\"", "> "]);
}

#[test]
fn the_playground_edits_lines_and_reports_above_a_half_typed_one() {
    let home = TestDir::new("home");
    let mut terminal = Running::in_terminal("playground single", &home.0);
    let start = terminal.expect("playground> ");
    check_editing(&mut terminal);
    terminal.exchange("BLPOP none 0\r", &["Ctrl-C gives up"]);
    terminal.exchange(CTRL_C, &["playground> "]);
    terminal.exchange("log no", &[]);
    let connect = start.split_once("seawall cli").unwrap().1.lines().next().unwrap();
    succeeds(&mut client(&program(), &format!("cli {connect} SHUTDOWN")), "", "");
    terminal.exchange("", &["node1 has ended", "`restart` starts", "playground> log no"]);
    terminal.exchange("de1\r", &["The end of the log", "playground> "]);
    assert_eq!(terminal.status_after(CTRL_D), Some(0));
}

#[test]
fn the_prompt_edits_lines_and_shows_database_and_transaction() {
    let (server, home) = (Server::ours(&[]), TestDir::new("home"));
    let mut terminal = open(&server, "", &home);
    check_editing(&mut terminal);
    terminal.exchange("SELECT 2\r", &[&format!("127.0.0.1:{}[2]> ", server.port)]);
    terminal.exchange("MULTI\rSELECT 3\r", &["QUEUED", "[2](TX)> "]);
    terminal.exchange("EXEC\r", &["[3]> "]);
    terminal.exchange("help getrange\r", &["GETRANGE key start end", "> "]);
    terminal.exchange("\"\\x1b[31m\"\r", &["unknown command '\\u{1b}[31m'", "> "]);
    assert_eq!(terminal.status_after(CTRL_C), Some(0));
}

#[test]
fn ctrl_c_ends_a_subscription_or_a_blocked_command_and_not_the_client() {
    let (server, home) = (Server::ours(&[]), TestDir::new("home"));
    let mut terminal = open(&server, "-n 1", &home);
    terminal.exchange("SUBSCRIBE news\r", &["Waiting for messages"]);
    server.client().run(&["PUBLISH news hello"]);
    terminal.expect("3) \"hello\"");
    terminal.exchange(CTRL_C, &["[1]> "]);
    terminal.exchange("BLPOP none 0\r", &["\n"]);
    server.wait_until("it blocks", |client| client.info("blocked_clients") == "1");
    terminal.exchange(CTRL_C, &["[1]> "]);
    terminal.exchange("CLIENT INFO\r", &[" db=1 sub=0"]);
}

#[test]
fn the_prompt_outlives_its_server() {
    let (mut server, home) = (Server::ours(&[]), TestDir::new("home"));
    let mut terminal = open(&server, "", &home);
    terminal.exchange("SHUTDOWN NOSAVE\r", &["not connected> "]);
    server.ended();
    terminal.exchange("PING\r", &["Connection refused", "not connected> "]);
    let _again = Server::start_at(OURS, &home.0, server.port, &[]);
    terminal.exchange("PING\r", &["PONG", &format!(":{}> ", server.port)]);
}

#[test]
fn the_history_is_kept_without_passwords() {
    let (server, home) = (Server::ours(&[]), TestDir::new("home"));
    let mut terminal = open(&server, "", &home);
    terminal.exchange("INCR n\rCONFIG SET requirepass hunter2\rAUTH hunter2\r", &["OK", "OK", "> "]);
    assert_eq!(terminal.status_after(CTRL_D), Some(0));
    let file = home.0.join(".seawall_history");
    assert!(!std::fs::read_to_string(&file).unwrap().contains("hunter2"));
    assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let mut terminal = Running::in_terminal(&format!("cli -p {} --askpass", server.port), &home.0);
    terminal.expect("password: ");
    assert!(!terminal.exchange("hunter2\r", &["> "]).contains("hunter2"));
    terminal.exchange("\x1b[A\r", &["(integer) 2"]);
}

#[test]
fn hints_follow_the_arguments() {
    let (server, home) = (Server::ours(&[]), TestDir::new("home"));
    let mut terminal = open(&server, "", &home);
    terminal.exchange("set", &["\x1b[2m key value [NX"]);
    terminal.exchange(" 'a b' ", &["\x1b[2mvalue [NX"]);
    terminal.exchange("c ex ", &["\x1b[2mseconds [NX"]);
    terminal.exchange("100\r", &["OK"]);
}

#[test]
fn json_is_indented_only_at_a_terminal() {
    let (server, home) = (Server::ours(&[]), TestDir::new("home"));
    let (json, quoted) = (r#"{"z":1.10,"a":"\n"}"#, r#""{\"z\":1.10,\"a\":\"\\n\"}""#);
    server.client().ask(&["SET", "j", json]);
    open(&server, "", &home)
        .exchange("MGET j\r", &["1) {\r\n     \"z\": 1.10,\r\n     \"a\": \"\\n\"\r\n   }"]);
    open(&server, "--raw", &home).exchange("GET j\r", &[json]);
    open(&server, "--no-raw", &home).exchange("GET j\r", &[quoted]);
    succeeds(&mut cli(server.port, "GET j"), "", &format!("{json}\n"));
    succeeds(cli(server.port, "GET j").env("FAKETTY", "1"), "", &format!("{quoted}\n"));
}
