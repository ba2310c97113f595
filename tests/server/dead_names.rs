//! The numbers of field names that no hash has any more come back, and no other field changes its name.

use seawall::protocol::client::Value;

use crate::process::{Client, Server};

/// With fewer names no sweep begins.
const SWEPT_NAMES_MIN: usize = 8192;
/// Gives 33 hashes with the prefix ARGV[1] the fields with the numbers ARGV[2] to ARGV[3], which shares their names.
const WRITE: &str = "for name = tonumber(ARGV[2]), tonumber(ARGV[3]) do for copy = 1, 33 do \
    redis.call('HSET', ARGV[1] .. math.floor(name / 100) .. ':' .. copy, ARGV[1] .. name, name) end end";

fn share_names(client: &mut Client, prefix: &str, count: usize) {
    for first in (0..count).step_by(500) {
        let (from, to) = (first.to_string(), (first + 499).to_string());
        assert_eq!(client.ask(&["EVAL", WRITE, "0", prefix, &from, &to]), Value::Null);
    }
}

fn shared_names(client: &mut Client) -> usize {
    client.info("shared_field_names").parse().unwrap()
}

#[test]
fn dead_names_make_room_for_new_ones() {
    let server = Server::ours(&["--save", ""]);
    let mut client = server.client();
    share_names(&mut client, "dead", 15_000);
    assert!(shared_names(&mut client) > 14_900);
    client.run(&["FLUSHALL"]);
    server.wait_until("the names are freed", |client| shared_names(client) < SWEPT_NAMES_MIN);
    share_names(&mut client, "live", 7000);
    let [first, last] =
        ["live69:1", "live69:33"].map(|key| client.ask(&["MEMORY", "USAGE", key]).as_integer().unwrap());
    assert!(last < first * 2 / 3, "{first} bytes before the names were shared, and {last} afterwards");
}

/// Only the last copy of each hash has the numbers of its names. These hashes keep moving while sweeps run.
#[test]
fn hashes_that_move_during_a_sweep_keep_their_names() {
    let server = Server::ours(&["--save", "", "--hz", "100"]);
    let mut client = server.client();
    client.run(&["DEBUG POPULATE 100000", "SELECT 1", "DEBUG POPULATE 100000"]);
    share_names(&mut client, "live", 2000);
    let mut keys = Vec::from_iter((0..20).map(|hash| format!("live{hash}:33")));
    let digests = |client: &mut Client, keys: &[String]| {
        Vec::from_iter(keys.iter().map(|key| client.ask(&["HGETALL", key])))
    };
    let before = digests(&mut client, &keys);
    client.run_together(&Vec::from_iter((0..20).map(|hash| format!("DEL live{hash}:32"))));
    for round in 0..2 {
        client.run(&["SELECT 2"]);
        share_names(&mut client, &format!("dead{round}-"), 10_000);
        client.run(&["FLUSHDB", "SELECT 1"]);
        let mut moves = 0;
        server.wait_until("the dead names are freed", |other| {
            for key in &mut keys {
                let old = std::mem::replace(key, format!("moved{moves}"));
                client.run_together(&moving(&old, key, moves));
                moves += 1;
            }
            shared_names(other) < SWEPT_NAMES_MIN
        });
        assert!(shared_names(&mut client) >= 2000);
        assert_eq!(digests(&mut client, &keys), before);
    }
}

/// Commands that give a key of database 1 a new name.
fn moving(old: &str, new: &str, number: usize) -> Vec<String> {
    let lines = match number % 3 {
        0 => format!("RENAME {old} {new}"),
        1 => format!("COPY {old} {new};DEL {old}"),
        _ => format!("MOVE {old} 0;SELECT 0;RENAME {old} {new};MOVE {new} 1;SELECT 1"),
    };
    lines.split(';').map(str::to_owned).collect()
}

/// Each name is used too seldom to be shared, until the replay uses it again. Sweeps become due during the replay.
#[test]
fn hashes_that_a_reload_has_made_keep_their_names() {
    let options = ["--appendonly", "yes", "--auto-aof-rewrite-percentage", "0", "--hz", "100"];
    let server = Server::ours(&options);
    let mut client = server.client();
    let seldom = WRITE.replace("33", "20");
    assert_eq!(client.ask(&["EVAL", &seldom, "0", "name", "0", "11999"]), Value::Null);
    let before = client.ask(&["DEBUG", "DIGEST"]);
    client.run_together(&vec!["SET other 1".to_owned(); 200_000]);
    client.run(&["DEL other", "DEBUG LOADAOF", "SELECT 1"]);
    // Once names that die now are freed, a sweep that had begun during the replay has ended too.
    share_names(&mut client, "dead", 500);
    client.run(&["FLUSHDB"]);
    let names = shared_names(&mut client);
    server.wait_until("a sweep has ended", |client| shared_names(client) < names);
    assert_eq!(client.ask(&["DEBUG", "DIGEST"]), before);
}
