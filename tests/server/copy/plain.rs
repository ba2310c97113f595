//! Values whose payloads the target or the tool cannot read are copied and compared with plain commands.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use seawall::protocol::client::Value;

use super::future::proxy;
use super::values::start;
use super::{Copying, EQUAL, ask, digest, server, text};
use crate::backup::address;
use crate::process::{OURS, Server};

/// The stream `jobs` has pending entries that were trimmed, deleted in its middle, and deleted at its end.
const VALUES: [&str; 26] = [
    "SET text 1 PXAT 4000000000000",
    "SETRANGE long 2500000 x",
    "SETRANGE whole 1048575 x",
    "ZADD scores inf a -inf b 1.000000000000001 c 5e-324 d",
    "HSET timed a 1 b 2 c 3",
    "HPEXPIREAT timed 4000000000000 FIELDS 2 a b",
    "PEXPIREAT timed 4000000000001",
    "PFADD hll a b",
    "XGROUP CREATE bare g 0 MKSTREAM",
    "XADD last 18446744073709551615-18446744073709551615 a b",
    "XADD jobs 1-1 a 1 a 2",
    "XADD jobs 2-1 b 1",
    "XADD jobs 3-1 c 1",
    "XADD jobs 4-1 d 1",
    "XADD jobs 5-1 e 1",
    "XGROUP CREATE jobs new 0",
    "XGROUP CREATE jobs late $",
    "XGROUP CREATECONSUMER jobs late idle",
    "XREADGROUP GROUP new ann COUNT 2 STREAMS jobs >",
    "XREADGROUP GROUP new bob STREAMS jobs >",
    "XCLAIM jobs new ann 0 4-1 IDLE 900000000 RETRYCOUNT 7",
    "XTRIM jobs MAXLEN 4",
    "XDEL jobs 3-1 5-1",
    "XADD trimmed 1-1 a b",
    "XGROUP CREATE trimmed g 0",
    "XREADGROUP GROUP g ann STREAMS trimmed >",
];
const LARGE: &str = "for i = 1, 2500 do \
    redis.call('RPUSH', 'list', string.rep(i % 7, 2000)) redis.call('HSET', 'hash', i, i) redis.call('SADD', 'set', 'm' .. i) \
    redis.call('ZADD', 'zset', i / 3, i) redis.call('XADD', 'stream', i .. '-0', 'f', i) end \
    redis.call('XGROUP', 'CREATE', 'stream', 'g', 0) redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', 'stream', '>') \
    redis.call('XTRIM', 'trimmed', 'MAXLEN', 0) redis.call('SET', 'empty', '')";
const CHANGES: [&str; 8] = [
    "SETRANGE long 2000000 y",
    "LSET list 2000 x",
    "HDEL hash 7",
    "SADD set x",
    "ZINCRBY zset 1e-9 7",
    "HPEXPIREAT timed 4000000000002 FIELDS 1 a",
    "XACK jobs new 3-1",
    "PERSIST text",
];

fn filled(program: &str) -> Server {
    let source = start(program, &VALUES);
    assert_eq!(source.client().ask(&["EVAL", LARGE, "0"]), Value::Null);
    source
}

fn copy(source: &str, target: &str, options: &[&str]) -> Copying {
    Copying::of(&[&[source, target], options].concat(), &[])
}

fn assert_alike(source: &Server, target: &Server) {
    let pending = ["jobs new", "trimmed g", "stream g"].map(|it| format!("XPENDING {it}"));
    let others =
        ["DBSIZE", "PEXPIRETIME text", "PEXPIRETIME timed", "TTL list", "HPEXPIRETIME timed FIELDS 3 a b c"];
    let contents =
        ["GET long", "STRLEN whole", "GET empty", "LRANGE list 0 -1", "ZRANGE zset 0 -1", "XRANGE jobs - +"];
    for line in
        pending.iter().map(String::as_str).chain(others).chain(contents).chain(["SCARD set", "HLEN hash"])
    {
        assert!(ask(source, line) == ask(target, line), "{line}");
    }
    let old = ask(target, "XPENDING jobs new IDLE 900000000 - + 9");
    assert_eq!(Vec::from_iter(old.as_values().unwrap().iter().map(|it| it.integers().pop())), [Some(7)]);
}

fn assert_copied_from_the_future(from: &str, to: &str) {
    let (source, target) = (filled(from), start(to, &[]));
    let (future, present) = (proxy(&source, |_| None), address(&target));
    copy(&future, &present, &[]).expect(0, "16 keys written");
    assert_alike(&source, &target);
    assert!(from != to || digest(&source) == digest(&target));
    source.client().run(&CHANGES);
    copy(&future, &present, &["--compare"]).expect(1, "8 differences");
    copy(&future, &present, &["--mirror"]).expect(0, "8 keys written");
    assert_alike(&source, &target);
}

#[test]
fn unknown_types_are_copied_and_a_small_change_of_each_is_found() {
    assert_copied_from_the_future(OURS, OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn unknown_types_are_copied_between_the_products() {
    let (new, old) = ("redis88-server", "redis8-server");
    for (from, to) in [(new, OURS), (new, new), (OURS, old), ("valkey9-server", old), (old, "valkey9-server")]
    {
        assert_copied_from_the_future(from, to);
    }
}

#[test]
fn a_stream_whose_last_id_is_below_a_pending_entry_is_copied() {
    let lines = [
        "XADD s 1 f v",
        "XADD s 9 f v",
        "XGROUP CREATE s g 0",
        "XREADGROUP GROUP g a STREAMS s >",
        "XDEL s 9",
    ];
    for lowering in [&["XSETID s 9 MAXDELETEDID 0-1"][..], &["XSETID s 9 MAXDELETEDID 0-1", "XSETID s 1"]] {
        let (source, target) = (server(&[&lines[..], lowering].concat()), server(&[]));
        copy(&proxy(&source, |_| None), &address(&target), &[]).expect(0, "1 key written");
        for line in ["XINFO STREAM s", "XINFO GROUPS s", "XPENDING s g", "XADD s 2 f v"] {
            assert_eq!(ask(&source, line), ask(&target, line), "{line}");
        }
    }
}

#[test]
fn a_target_of_the_future_is_compared_and_repaired() {
    let (source, target) = (filled(OURS), server(&[]));
    let (present, future) = (address(&source), proxy(&target, |_| None));
    copy(&present, &future, &[]).expect(0, "16 keys written");
    source.client().run(&CHANGES);
    copy(&present, &future, &["--mirror"]).expect(0, "8 keys written");
    assert_eq!(digest(&target), digest(&source));
}

#[test]
fn a_value_arrives_in_pieces_and_is_seen_only_whole() {
    let (source, target) = (filled(OURS), server(&["RPUSH list old"]));
    let seen = Arc::new(Mutex::new(Vec::new()));
    let (mut client, noted) = (target.client(), seen.clone());
    let watched = proxy(&target, move |words| {
        let bytes = if words[0] == b"RESTORE" { 0 } else { words.concat().len() };
        noted.lock().unwrap().push((client.ask(&["LLEN", "list"]).integers()[0], bytes));
        None
    });
    copy(&proxy(&source, |_| None), &watched, &["--mirror"]).expect(0, EQUAL);
    let (mut lengths, sizes): (Vec<i64>, Vec<usize>) = seen.lock().unwrap().iter().copied().unzip();
    lengths.dedup();
    assert_eq!(lengths, [1, 2500]);
    assert!(sizes.iter().all(|bytes| *bytes < 1_100_000));
}

type Times = Arc<Mutex<BTreeMap<Vec<u8>, String>>>;

/// No server at hand has TTLs of members, so the proxy answers the two commands as Redis 8.12 documents them.
fn with_member_ttls(server: &Server, times: &Times) -> String {
    let times = times.clone();
    proxy(server, move |words| match (words, &mut *times.lock().unwrap()) {
        ([b"SPEXPIRETIME", _, b"MEMBERS", _, members @ ..], times) => {
            let each = members.iter().map(|it| format!(":{}\r\n", times.get(*it).map_or("-1", |it| it)));
            Some(format!("*{}\r\n{}", members.len(), String::from_iter(each)).into())
        }
        ([b"SPEXPIREAT", _, time, b"MEMBERS", b"1", member], times) => {
            times.insert(member.to_vec(), String::from_utf8_lossy(time).into());
            Some(b"*1\r\n:1\r\n".to_vec())
        }
        _ => None,
    })
}

#[test]
fn ttls_of_members_are_kept_or_the_key_is_refused() {
    let (source, target) = (server(&["SADD tags a b"]), server(&["SET tags old"]));
    let (given, kept) =
        (Times::new(Mutex::new([("a".into(), "4000000000000".into())].into())), Times::default());
    let future = with_member_ttls(&source, &given);
    let older =
        proxy(&target, |words| (words[0] == b"SPEXPIREAT").then(|| b"-ERR unknown command\r\n".to_vec()));
    copy(&future, &older, &["--mirror"]).expect(1, "SPEXPIREAT for the key 'tags'");
    assert_eq!((text(&target, "GET tags"), ask(&target, "DBSIZE").integers()), ("old".into(), vec![1]));
    copy(&future, &with_member_ttls(&target, &kept), &["--mirror"]).expect(0, EQUAL);
    assert_eq!(*kept.lock().unwrap(), *given.lock().unwrap());
}

#[test]
fn a_type_without_plain_commands_is_named_and_changes_nothing() {
    let (source, target) = (server(&["VADD points VALUES 2 1 2 a"]), server(&["SET points old"]));
    let said =
        copy(&proxy(&source, |_| None), &address(&target), &["--mirror"]).expect(1, "the key 'points'");
    assert!(said.contains("cannot copy the type vectorset"), "{said}");
    assert_eq!((text(&target, "GET points"), ask(&target, "DBSIZE").integers()), ("old".into(), vec![1]));
}

#[test]
fn a_list_that_shifts_between_its_pages_is_read_again_or_reported() {
    for (shifts, status, words) in [(2, 0, "complete: 1 key"), (usize::MAX, 1, "keeps changing")] {
        let (source, target) = (filled(OURS), server(&[]));
        let (mut client, mut shifting) = (source.client(), 0..shifts);
        let future = proxy(&source, move |words| {
            if words[0] == b"LRANGE" && shifting.next().is_some() {
                client.run(&["LMOVE list list LEFT RIGHT"]);
            }
            None
        });
        copy(&future, &address(&target), &["--pattern", "list"]).expect(status, words);
        assert_eq!(ask(&target, "DBSIZE").integers(), [i64::from(status == 0)]);
        assert!(status == 1 || ask(&target, "LRANGE list 0 -1") == ask(&source, "LRANGE list 0 -1"));
    }
}

#[test]
fn the_temporary_key_is_in_the_slot_of_its_key() {
    let source = server(&["MSET a 1 {b}c 2 d} 3 {}e 4"]);
    let target = Server::ours(&["--cluster-enabled", "yes"]);
    target.client().run(&["CLUSTER ADDSLOTSRANGE 0 16383"]);
    target.wait_until("the cluster is up", |_| text(&target, "CLUSTER INFO").contains("cluster_state:ok"));
    copy(&proxy(&source, |_| None), &address(&target), &[]).expect(0, "equal: 4 keys");
    assert_eq!(text(&target, "GET d}"), "3");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn an_older_redis_gets_a_newer_stream_and_keeps_its_key_if_it_lacks_a_command() {
    let lines =
        ["XADD stream IDMP p 1 * a b", "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >"];
    let (source, target) = (start("redis88-server", &lines), start("redis-server", &[]));
    let (new, old) = (address(&source), address(&target));
    copy(&new, &old, &[]).expect(0, "Left out: idempotent producers");
    copy(&new, &old, &["--compare"]).expect(0, "are equal");
    source.client().run(&["HSETEX timed PXAT 4000000000000 FIELDS 1 a b"]);
    target.client().run(&["SET timed old"]);
    copy(&new, &old, &["--mirror"]).expect(1, "HPEXPIREAT for the key 'timed'");
    assert_eq!((text(&target, "GET timed"), ask(&target, "DBSIZE").integers()), ("old".into(), vec![2]));
}
