//! All types, between all products, and what the comparison sees of them.

use super::following::assert_followed;
use super::{EQUAL, ask, copy, digest, follow, server};
use crate::backup::PROMPT;
use crate::process::{OURS, Server, TestDir};
use crate::sample;

const PROGRAMS: [&str; 5] = [OURS, "redis-server", "redis8-server", "redis88-server", "valkey9-server"];

/// How a key is made, and a small change of it.
const VALUES: [(&str, &str); 19] = [
    ("SET text 1", "SET text 01"),
    ("SET ttl x PXAT 4000000000000", "PEXPIREAT ttl 4000000000001"),
    ("RPUSH list a b", "LMOVE list list LEFT RIGHT"),
    ("SADD set a 1", "SADD set 2"),
    ("ZADD zset 1 a", "ZADD zset 1.000000000000001 a"),
    ("HSET hash a b c d", "HSET hash a d c b"),
    ("HSETEX timed PXAT 4000000000000 FIELDS 1 a b", "HPEXPIREAT timed 4000000000001 FIELDS 1 a"),
    ("XADD stream 1-1 a b", "XSETID stream 2-2"),
    ("XGROUP CREATE groups g 0 MKSTREAM", "XGROUP CREATECONSUMER groups g c"),
    ("PFADD hll a", "PFADD hll b"),
    ("ARMSET array 1 a 5000 b", "ARMSET array 1 c"),
    ("VADD vectors VALUES 2 1 2 a", "VSETATTR vectors a {}"),
    ("JSON.SET json $ [1,{}]", "JSON.SET json $[0] 2"),
    ("BF.ADD bloom a", "BF.ADD bloom b"),
    ("CF.ADD cuckoo a", "CF.ADD cuckoo a"),
    ("CMS.INITBYDIM cms 10 2", "CMS.INCRBY cms a 1"),
    ("TOPK.RESERVE top 2", "TOPK.ADD top a"),
    ("TDIGEST.CREATE digest", "TDIGEST.ADD digest 1 2"),
    ("TS.ADD series 1 1", "TS.ADD series 2 1"),
];

pub fn start(program: &str, lines: &[&str]) -> Server {
    let directory = TestDir::new("copy");
    let server = Server::start(program, &directory.0, &PROMPT).owning(directory);
    server.client().run(lines);
    server
}

#[test]
fn all_types_are_copied_and_a_small_change_of_each_is_found() {
    let source = server(&VALUES.map(|it| it.0));
    let target = server(&[
        "CONFIG SET hash-max-listpack-entries 0 zset-max-listpack-entries 0 set-max-listpack-entries 0",
    ]);
    copy(&source, &target, &[]).expect(0, "19 keys written");
    source.client().run(&VALUES.map(|it| it.1));
    copy(&source, &target, &["--compare"]).expect(1, "19 unequal");
    source.client().run(&["TS.CREATE sums", "TS.CREATERULE series sums AGGREGATION sum 10"]);
    copy(&source, &target, &["--mirror"]).expect(0, "20 keys written");
    copy(&source, &target, &["--compare"]).expect(0, "equal: 20 keys");
    assert_eq!(digest(&target), digest(&source));
    let reads =
        ["JSON.GET json", "BF.EXISTS bloom b", "CF.COUNT cuckoo a", "CMS.QUERY cms a", "TOPK.LIST top"];
    for line in reads.iter().chain(&["TDIGEST.MAX digest", "TS.MADD series 3 1 series 20 1", "TS.GET sums"]) {
        assert_eq!(ask(&target, line), ask(&source, line), "{line}");
    }
}

#[test]
fn a_source_without_pexpiretime_keeps_its_ttls() {
    let (source, target) =
        (server(&["SET a 1 PXAT 4000000000000", "ACL SETUSER default -pexpiretime"]), server(&[]));
    copy(&source, &target, &[]).expect(0, EQUAL);
    assert!(ask(&target, "PEXPIRETIME a").integers()[0].abs_diff(4_000_000_000_000) <= 2000);
}

#[test]
fn many_large_values_are_not_held_at_once() {
    let [source, target] = [(); 2].map(|()| server(&["CONFIG SET rdbcompression no"]));
    source.client().run(&["DEBUG POPULATE 2000"]);
    let tool = follow(&source, &target, &[]);
    let before = tool.0.kilobytes("VmHWM:");
    let lines = Vec::from_iter((0..60).map(|it| format!("SETRANGE large:{it} 2000000 x")));
    tool.pause_for(|| source.client().run_together(&lines));
    target.wait_until("all have arrived", |client| client.ask(&["DBSIZE"]).integers() == [2060]);
    let growth = tool.0.kilobytes("VmHWM:") - before;
    assert!(growth < 90_000, "{growth} KB");
    tool.finish();
    let limited = server(&["CONFIG SET proto-max-bulk-len 1mb"]);
    copy(&source, &limited, &["--timeout", "5"]).expect(1, "RESTORE of the key");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn each_product_is_copied_into_each() {
    for from in PROGRAMS {
        let source = start(from, &[]);
        sample::fill(&mut source.client());
        let expected = sample::answers(&mut source.client());
        for to in PROGRAMS {
            let target = start(to, &[]);
            copy(&source, &target, &[]).expect(0, EQUAL);
            sample::assert_alike(
                &expected,
                &sample::answers(&mut target.client()),
                &format!("{from} to {to}"),
            );
        }
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn changes_of_redis_and_valkey_are_followed() {
    for program in ["redis-server", "redis88-server", "valkey9-server"] {
        assert_followed(&start(program, &["MSET a 1 b 2 c 3"]), "by CLIENT TRACKING");
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn newer_values_are_converted_or_named() {
    let source = start("redis88-server", &[VALUES[6].0, "XADD stream IDMP p 1 * a b"]);
    let valkey = start("valkey9-server", &[]);
    copy(&source, &valkey, &[]).expect(0, "Left out: idempotent producers");
    assert_eq!(ask(&valkey, "HPEXPIRETIME timed FIELDS 1 a").integers(), [4_000_000_000_000]);
    copy(&valkey, &start("redis8-server", &[]), &[]).expect(0, EQUAL);
    copy(&valkey, &start("redis-server", &[]), &[]).expect(1, "'timed'");
    source.client().run(&[VALUES[10].0, "XGROUP CREATE stream g 0", "XREADGROUP GROUP g c STREAMS stream >"]);
    source
        .client()
        .run_together(&Vec::from_iter((0..50).map(|it| format!("VADD vectors VALUES 3 {it} 1 7 e{it}"))));
    let (ours, back) = (server(&[]), start("redis88-server", &[]));
    copy(&source, &ours, &[]).expect(0, EQUAL);
    copy(&ours, &back, &[]).expect(0, EQUAL);
    assert_eq!(digest(&back), digest(&source));
    copy(&server(&[VALUES[12].0]), &start("redis-server", &[]), &[]).expect(1, "module");
}

#[test]
fn blessings_and_the_ttls_of_members_arrive() {
    let source = server(&["SADDEX s EX 1000 MEMBERS 1 a", "BLESS SET s NO-EVICT", "SET plain a"]);
    let target = server(&["SET plain a", "BLESS SET plain NO-EVICT"]);
    copy(&source, &target, &["--replace"]).expect(0, EQUAL);
    for line in ["SPEXPIRETIME s MEMBERS 1 a", "BLESS GET s", "BLESS GET plain"] {
        assert_eq!(ask(&target, line), ask(&source, line), "{line}");
    }
}
