//! Reads arbitrary bytes as suggestions in RDB data. They must be refused, or give a value that can be searched and
//! changed, and that is then saved and loaded without a change.
//!
//! Input: three bytes of a prefix, and a payload of RESTORE without its footer.
#![no_main]

#[allow(dead_code)]
#[path = "../../support/engine.rs"]
mod engine;

use engine::TestEngine;
use libfuzzer_sys::fuzz_target;
use seawall::config::Config;
use seawall::dump::{VERSION_MIN, footer};

fn reply(server: &mut TestEngine, words: &[&[u8]]) -> Vec<u8> {
    let (_, mut reply) = server.send(words);
    while !server.engine.step_long_read(server.client, &mut reply) {}
    reply
}

fn restore(server: &mut TestEngine, payload: &[u8]) -> bool {
    reply(server, &[b"RESTORE", b"s", b"0", payload, b"REPLACE"]) == b"+OK\r\n"
}

fn dumped(server: &mut TestEngine) -> Vec<u8> {
    let bulk = reply(server, &[b"DUMP", b"s"]);
    let start = bulk.iter().position(|byte| *byte == b'\n').expect("it has a length") + 1;
    bulk[start..bulk.len() - 2].to_vec()
}

fuzz_target!(|data: &[u8]| {
    let Some((prefix, bytes)) = data.split_at_checked(3) else { return };
    let (mut server, mut payload) = (TestEngine::new(Config::default()), bytes.to_vec());
    footer::seal(&mut payload, VERSION_MIN);
    if !restore(&mut server, &payload) || server.run("TYPE s") != "+trietype0\r\n" {
        return;
    }
    reply(&mut server, &[b"FT.SUGADD", b"s", prefix, b"-inf", b"INCR"]);
    assert_ne!(
        reply(&mut server, &[b"FT.SUGGET", b"s", prefix, b"FUZZY", b"WITHSCORES", b"TRIM"]),
        b"*0\r\n"
    );
    assert_eq!(reply(&mut server, &[b"FT.SUGDEL", b"s", prefix]), b":1\r\n");
    let payload = dumped(&mut server);
    assert!(restore(&mut server, &payload));
    assert_eq!(dumped(&mut server), payload);
});
