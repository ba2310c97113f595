//! Reads arbitrary bytes as a Roaring bitmap or a path hash. They must be refused, or leave a value that can be read and
//! changed, and that is then saved and loaded without a change.
#![no_main]

#[allow(dead_code)]
#[path = "../../support/engine.rs"]
mod engine;

use engine::TestEngine;
use libfuzzer_sys::fuzz_target;
use seawall::config::{Config, Permission};
use seawall::dump::footer;

const OF_BITMAPS: &[&str] = &[
    "BITCOUNT k 1 -2 BIT",
    "BITPOS k 0",
    "BITRANGEINTARRAY k 0 -1 LIMIT 99",
    "BITRANGEINTARRAY k -99 -1 ZEROS",
    "BITOP NOT other k",
    "BITOP ONE k k other",
    "SETBIT k 3 1",
    "BITFIELD k INCRBY i64 65500 -77",
];
const OF_PATH_HASHES: &[&str] = &[
    "PHPREFIXES k abc WITHVALUES",
    "PHPATHSCAN k 0 PREFIX a",
    "PHSCAN k a 0",
    "PHDEL k a f",
    "PHPATHDEL k b WITHSUBPATHS",
    "PHSET k a FIELDS 1 f v",
];

fn reply(server: &mut TestEngine, words: &[&[u8]]) -> Vec<u8> {
    let (_, mut reply) = server.send(words);
    while !server.engine.step_long_read(server.client, &mut reply) {}
    reply
}

fn restore(server: &mut TestEngine, payload: &[u8]) -> bool {
    reply(server, &[b"RESTORE", b"k", b"0", payload, b"REPLACE"]) == b"+OK\r\n"
}

fuzz_target!(|data: &[u8]| {
    let (version, lines) = match data.first() {
        Some(33) => (17, OF_BITMAPS),
        Some(23) => (81, OF_PATH_HASHES),
        _ => return,
    };
    let mut config = Config::default();
    config.enable_debug_command = Permission::Yes;
    let (mut server, mut payload) = (TestEngine::new(config), data.to_vec());
    // A few bytes can declare a bitmap whose complement takes the whole budget.
    server.run("CONFIG SET request-max-memory 1mb");
    footer::seal(&mut payload, version);
    if !restore(&mut server, &payload) {
        return;
    }
    for line in lines {
        reply(&mut server, &line.split(' ').map(str::as_bytes).collect::<Vec<_>>());
    }
    server.run("CONFIG SET request-max-memory 0");
    let (digest, bulk) = (server.run("DEBUG DIGEST-VALUE k"), reply(&mut server, &[b"DUMP", b"k"]));
    let start = bulk.iter().position(|byte| *byte == b'\n').expect("it has a length") + 1;
    assert!(restore(&mut server, &bulk[start..bulk.len() - 2]));
    assert_eq!(server.run("DEBUG DIGEST-VALUE k"), digest);
});
