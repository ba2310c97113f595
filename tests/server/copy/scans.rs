//! Proxies whose SCAN ends early, and sound servers whose SCAN gives fewer keys than INFO has counted.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;

use super::relay::relay;
use super::{Copying, EQUAL, copy, server};
use crate::backup::{PROMPT, address};
use crate::process::{OURS, Server, TestDir};

const SHORT: &str = "SCAN has given";
const WRITES_MAX: usize = 200_000;

/// Each scan ends after its first page.
fn short_proxy(server: &Server) -> String {
    relay(server, |reply| match Vec::from_iter(reply.splitn(4, |byte| *byte == b'\n'))[..] {
        [b"*2\r", [b'$', ..], [b'1'..=b'9', ..], rest @ [b'*', ..]] => [b"*2\r\n$1\r\n0\r\n", rest].concat(),
        _ => reply.to_vec(),
    })
}

fn with_keys(options: &str) -> Server {
    let server = server(&[]);
    server.client().run_together(&Vec::from_iter((0..3000).map(|it| format!("SET key:{it} x{options}"))));
    server
}

/// Sends the commands for the numbers from 0 on, until `meanwhile` has returned.
fn while_writing(server: &Server, commands: fn(usize) -> Vec<String>, meanwhile: impl FnOnce()) {
    let (mut client, is_done) = (server.client(), AtomicBool::new(false));
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let numbers = (0..WRITES_MAX).take_while(|_| !is_done.load(SeqCst));
            numbers.for_each(|number| client.run_together(&commands(number)));
        });
        meanwhile();
        is_done.store(true, SeqCst);
    });
}

fn replace_key(number: usize) -> Vec<String> {
    vec![format!("DEL key:{number}"), format!("SET key:{} x EX 9000", number + 3000)]
}

fn refuse(source: &str, target: &str, option: &str) {
    Copying::of(&[source, target, option, "--timeout", "2"], &[]).expect(1, SHORT);
}

#[test]
fn a_short_scan_is_noticed_if_the_keys_have_ttls() {
    let (source, target) = (with_keys(" EX 9000"), server(&[]));
    refuse(&short_proxy(&source), &address(&target), "--replace");
}

#[test]
fn a_short_scan_is_noticed_while_clients_write() {
    for commands in [|_| vec!["INCR busy".into()], replace_key] {
        let (source, target) = (with_keys(""), server(&[]));
        while_writing(&source, commands, || refuse(&short_proxy(&source), &address(&target), "--replace"));
    }
}

#[test]
fn a_short_scan_of_the_target_does_not_hide_its_other_keys() {
    let (source, target) = (with_keys(""), with_keys(""));
    target.client().run(&["SET own 1"]);
    refuse(&address(&source), &short_proxy(&target), "--compare");
}

#[test]
fn keys_that_are_replaced_or_expire_during_a_scan_are_not_missed() {
    let short_lived = |number| Vec::from_iter((0..5).map(|it| format!("SET {number}:{it} x PX 1")));
    for commands in [replace_key, short_lived] {
        let (source, target) = (with_keys(" EX 9000"), server(&[]));
        source.client().run(&["DEBUG SET-ACTIVE-EXPIRE 0"]);
        while_writing(&source, commands, || {
            assert!(!copy(&source, &target, &[]).expect(0, "keys").contains(SHORT));
        });
    }
}

fn expired_keys_are_not_missed(program: &str) {
    for pause in ["PING", "CLIENT PAUSE 200000 WRITE"] {
        let (home, target) = (TestDir::new("expired"), server(&[]));
        let source = Server::start(program, &home.0, &PROMPT);
        source.client().run(&[
            "DEBUG SET-ACTIVE-EXPIRE 0",
            "SET a 1",
            "SET b 1 PX 1",
            "DEBUG SLEEP 0.01",
            pause,
        ]);
        assert!(!copy(&source, &target, &[]).expect(0, EQUAL).contains(SHORT));
    }
}

#[test]
fn expired_keys_that_info_still_counts_are_not_missed() {
    expired_keys_are_not_missed(OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn expired_keys_that_other_servers_still_count_are_not_missed() {
    ["redis-server", "redis88-server", "valkey9-server"].into_iter().for_each(expired_keys_are_not_missed);
}
