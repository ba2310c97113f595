//! A program of 1a4ce6a6 that uses names which have changed since.
#![allow(deprecated, reason = "it uses the names of its version")]

use seawall::config::Config;
use seawall::engine::command::{Command, Handler};
use seawall::engine::table::CommandTable;
use seawall::engine::{Call, Failure, Lanes, Nothing};
use seawall::replication::Replica;
use seawall::runtime::Monotonic;
use seawall::sentinel::group::Stage;
use seawall::sentinel::server::Turning;
use seawall::sentinel::{Sentinel, hello, report};
#[allow(unused_imports, reason = "the paths only have to exist")]
use seawall::sentinel::{
    address::Address, adjust::Refusal, choice::Candidate, common::Peer, contact::Contact, crash::Moment,
    effects::Effect, events::Event, info::Info, link::ServerId, periods::Periods, pulse::Pulse, risks::Risk,
    saves::Saves, scripts::Script, settings::Settings, tilt::Turn,
};

use crate::engine::{NOW, TestEngine};

fn uncounted(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    call.refresh(&key);
    call.refresh_in(1, &key);
    assert!(call.peek(&key).0.is_some() && call.peek_in(1, &key).0.is_none());
    call.reply.ok();
    Ok(())
}

fn counted(call: &mut Call<'_>) -> Result<(), Failure> {
    let key = call.key(1);
    assert!(call.inspect(&key).0.is_some() && call.examine(&key).0.is_some() && call.touch(&key));
    call.reply.ok();
    Ok(())
}

/// The hits and misses of a GET that has this handler.
fn lookups_of(handler: Handler) -> (u64, u64) {
    let table = seawall::commands::table();
    let [get, set] = [b"get", b"set"].map(|name| table.row(table.find(name).unwrap()).command);
    let get = &*Box::leak(Box::new(Command { handler, ..*get }));
    let mut test = TestEngine::with(Config::default(), CommandTable::of([get, set]), 1, NOW);
    test.send(&["SET", "key", "value"]);
    assert_eq!(test.send(&["GET", "key"]).1, b"+OK\r\n");
    (test.engine.stats.keyspace_hits, test.engine.stats.keyspace_misses)
}

#[test]
fn lookups_count_as_they_did() {
    assert_eq!(lookups_of(uncounted), (0, 0));
    assert_eq!(lookups_of(counted), (3, 0));
}

#[test]
fn replica_passes_through_its_stages() {
    let mut replica = Replica::new(None, NOW.mono);
    replica.begins_anew(NOW.mono);
    replica.loads(7, NOW.mono);
    replica.has_loaded(true, NOW.mono);
    assert_eq!(replica.needs_from(), Some(7));
    let mut replica = Replica::new(None, NOW.mono);
    replica.goes_on(9, NOW.mono);
    assert_eq!(replica.needs_from(), Some(9));
}

#[test]
fn renamed_items_keep_their_values() {
    let _: fn(&mut Sentinel, &[u8], Monotonic) = Sentinel::take_hello;
    assert!(matches!(Stage::Reconfiguring, Stage::Turning));
    assert!(matches!(Turning::Syncing, Turning::InProgress));
    assert_eq!((hello::CHANNEL, report::CHANNEL), (&b"__sentinel__:hello"[..], "+report"));
    assert_eq!(Lanes::default().active, 0);
    assert_ne!(Nothing::Null, Nothing::NullArray);
    assert!(Config::default().default_user().starts_with(b"user default on"));
}
