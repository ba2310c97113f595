//! Pointers that Redis lets live longer than it documents. `pointers.c` keeps them, as widely used modules do.

use super::{let_thread_go, prepared_with};
use crate::process::{Client, OURS, Server, TestDir};

fn start() -> (Server, TestDir) {
    let dir = prepared_with("pointers.c", "pointers.so");
    (Server::start(OURS, &dir.0, &["--loadmodule", "./pointers.so"]), dir)
}

fn text(client: &mut Client, command: &str) -> String {
    String::from_utf8_lossy(client.ask(&[command]).as_bytes().unwrap()).into_owned()
}

#[test]
fn the_name_of_an_event_outlives_later_events() {
    let (server, _dir) = start();
    let mut client = server.client();
    client.run(&["HSET a field value", "DEL a"]);
    assert_eq!(text(&mut client, "POINTERS.FIRST"), "hset");
}

#[test]
fn the_key_of_an_event_outlives_the_next_event_of_its_command() {
    let (server, _dir) = start();
    let mut client = server.client();
    client.run(&["SET old value", "RENAME old new"]);
    assert_eq!(text(&mut client, "POINTERS.RENAMED"), "old");
}

#[test]
fn the_arguments_of_a_blocked_command_outlive_other_commands() {
    let (server, dir) = start();
    let mut waiting = server.client();
    waiting.send(&["POINTERS.ECHO", "text", "go"]);
    server.wait_until("the client is blocked", |it| it.info("blocked_clients") == "1");
    server.client().run(&["POINTERS.RENAMED other words"]);
    let_thread_go(&dir);
    assert_eq!(waiting.receive().as_bytes(), Some(&b"text"[..]));
}
