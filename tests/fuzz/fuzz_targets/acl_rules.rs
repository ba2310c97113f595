//! Any rules are refused, or give a user that both kinds of file keep, and about which any request can be asked.
//!
//! The first line has the rules, and each other line a request. Words are separated by tabs.
#![no_main]

use std::cell::RefCell;

use libfuzzer_sys::fuzz_target;
use seawall::commands;
use seawall::config::Config;
use seawall::engine::session::{SessionHandle, User};
use seawall::engine::{Engine, Identity};
use seawall::protocol::request::OwnedRequest;
use seawall::runtime::{Address, Monotonic, Now, UnixTime};

const NOW: Now = Now { mono: Monotonic(1), wall: UnixTime(1) };

thread_local!(static SERVER: RefCell<(Engine, SessionHandle)> = RefCell::new(server()));

fn server() -> (Engine, SessionHandle) {
    let mut engine = Engine::new(Config::default(), commands::table(), Identity::default(), 1);
    let address = Address::Unix("client".into());
    let client = engine.sessions.open(address.clone(), address, Some(User::Default), NOW);
    (engine, client)
}

fn run((engine, client): &mut (Engine, SessionHandle), subcommand: &[u8], line: &[u8]) -> bool {
    let request: OwnedRequest =
        [b"ACL", subcommand, b"u"].into_iter().chain(line.split(|byte| *byte == b'\t')).collect();
    let mut reply = Vec::new();
    engine.run(*client, request.request(), engine.prepare(0, request.request()), &mut reply, NOW);
    reply[0] != b'-'
}

fn check_files(engine: &Engine) {
    let (lines, mut other) = (engine.config.user_lines(), Config::default());
    other
        .load("redis.conf", &engine.config.rewrite(b""), &mut |_| Ok(Vec::new()))
        .expect("its own redis.conf");
    assert_eq!(other.user_lines(), lines);
    other.load_users(&lines.join(&b'\n'), &|rule| engine.table().check_rule(rule)).expect("its own ACL file");
    assert_eq!(other.user_lines(), lines);
}

fuzz_target!(|text: &[u8]| {
    SERVER.with_borrow_mut(|server| {
        let mut lines = text.split(|byte| *byte == b'\n');
        if run(server, b"SETUSER", lines.next().unwrap_or_default()) {
            check_files(&server.0);
            lines.for_each(|line| _ = run(server, b"DRYRUN", line));
            run(server, b"DELUSER", b"");
        }
    });
});
