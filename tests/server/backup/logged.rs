//! `--before-last` with commands that the AOF has in another form.

use std::path::{Path, PathBuf};

use seawall::commands::logged::{Likeness, Sent};
use seawall::config::Config;
use seawall::engine::effects::{Audience, Reader};
use seawall::persistence::aof::{self, Next};
use seawall::protocol::client::Value;
use seawall::text::quote::split_args;

use super::{succeed, tool};
use crate::process::{OURS, Server, TestDir};
use crate::test_engine::TestEngine;

#[test]
fn a_command_that_was_logged_as_another_is_refused_with_its_candidates() {
    let test_dir = TestDir::new("logged");
    let server = Server::start(OURS, &test_dir.0, &["--appendonly", "yes", "--appendfsync", "always"]);
    server.client().run(&[
        "JSON.SET doc $ {\"a\":1,\"b\":2}",
        "JSON.DEL doc $.a",
        "MSET a 1 b 2",
        "SADD set x",
    ]);
    assert!(succeed(&test_dir, &["restore", ".", "--before-last", "JSON.DEL doc"]).contains("1 key."));
    server.client().run(&["FT.CREATE books SCHEMA title TEXT"]);
    for (sent, logged, keys) in [
        ("JSON.DEL doc", "DEL doc", 4),
        ("EXPIRE a 1000", "PEXPIREAT a", 3),
        ("SET a 2 EX 1000", "SET a 2 PXAT", 3),
        ("GETDEL b", "DEL b", 3),
        ("SPOP set", "SREM set x", 2),
        ("FT.DROPINDEX books", "FT._DROPINDEXIFX books", 1),
        ("EVAL return(redis.call(ARGV[1],KEYS[1])) 1 a UNLINK", "UNLINK a", 1),
    ] {
        server.client().run(&[sent]);
        let (has_succeeded, text) = tool(&test_dir.0, &["restore", ".", "--before-last", sent]);
        assert!(!has_succeeded && text.contains(&format!(": {logged}")), "{sent}: {text}");
        let text = succeed(&test_dir, &["restore", ".", "--before-last", logged, "--as-logged"]);
        assert!(text.contains(&format!("Checked: {keys} key")), "{sent}: {text}");
    }
    assert!(
        succeed(&test_dir, &["restore", ".", "--before-last", "JSON.DEL doc", "--as-logged"])
            .contains("1 key.")
    );
}

#[test]
fn options_of_commands_without_a_key_match_in_any_case() {
    let test_dir = TestDir::new("case");
    let server = Server::start(OURS, &test_dir.0, &["--appendonly", "yes", "--appendfsync", "always"]);
    for sent in ["FLUSHALL ASYNC", "FLUSHDB ASYNC", "FLUSHDB SYNC", "FUNCTION FLUSH ASYNC"] {
        server.client().run(&[sent, "MSET a 1 b 2", &sent.to_lowercase()]);
        assert!(succeed(&test_dir, &["restore", ".", "--before-last", sent]).contains("2 keys."), "{sent}");
    }
}

fn listing(directory: impl AsRef<Path>) -> impl Iterator<Item = PathBuf> {
    std::fs::read_dir(directory).into_iter().flatten().map(|it| it.unwrap().path())
}

/// How alike the best of some effects is. The outer `None` means that there is no write among them.
fn best_likeness(sent: &Sent, effects: &[u8]) -> Option<Option<Likeness>> {
    let (mut reader, mut best) = (aof::Reader::new(0, effects.len() as u64), None);
    reader.feed(effects);
    while let Ok(Next::Batch(batch)) = reader.next() {
        let writes = batch.commands().filter(|it| !matches!(it.name(), b"SELECT" | b"PING"));
        best = best.max(writes.map(|it| sent.likeness(it)).max());
    }
    best
}

/// A group's log and a replica's AOF have the form for replicas.
#[test]
fn each_write_of_the_transcripts_is_recognised_by_its_effects() {
    let names = Server::ours(&[]).client().ask(&["ACL", "CAT", "write"]);
    let names = Vec::from_iter(names.as_values().unwrap().iter().filter_map(Value::as_bytes));
    let is_write = |name: &[u8]| {
        names
            .iter()
            .filter_map(|it| it.split(|byte| *byte == b'|').next())
            .any(|it| it.eq_ignore_ascii_case(name))
    };
    let (mut count, mut missed) = (0, Vec::new());
    for path in listing(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/transcripts")).flat_map(listing) {
        let (mut server, text) = (TestEngine::new(Config::default()), std::fs::read_to_string(path).unwrap());
        server.engine.effects.set_readers(Audience::ALL);
        for line in text.lines().filter_map(|it| it.strip_prefix("> ")) {
            let words = split_args(line.as_bytes()).unwrap_or_default();
            let Some(sent) = Sent::new(&words, false).filter(|it| is_write(&it.name)) else { continue };
            server.send(&words);
            let effects = server.engine.effects.take();
            // A client that is blocked would be served by a later command.
            server.engine.disconnect(server.client);
            server.client = server.connect();
            let found =
                [Reader::Log, Reader::Replicas].map(|it| best_likeness(&sent, &effects.for_reader(it)));
            count += usize::from(found[0].is_some());
            missed.extend(found.contains(&Some(None)).then(|| line.to_owned()));
        }
    }
    assert!(count > 1000 && missed.is_empty(), "of {count}: {missed:#?}");
}
