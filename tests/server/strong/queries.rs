//! Queries for all shards, while slots move.

use super::shards::{Shard, cluster, expect, text};

const QUERIES: [&str; 3] =
    ["FT.SEARCH all * SORTBY n LIMIT 0 99", "FT.SEARCH all * LIMIT 0 0", "TS.MGET FILTER x=y"];

fn fill(shard: &Shard) {
    let writes =
        (0..60).flat_map(|n| [format!("HSET doc:{n} n {n}"), format!("TS.ADD series:{n} 1 {n} LABELS x y")]);
    shard.client().run_together(&Vec::from_iter(writes));
    shard.client().run(&["FT.CREATE index SCHEMA n NUMERIC", "FT.ALIASADD all index"]);
}

#[test]
fn answers_are_whole_or_refused_while_slots_move() {
    let [first, second] = cluster("strong-queries", 1);
    fill(&first);
    let answers = |shard: &Shard| QUERIES.map(|query| text(&mut shard.client(), query));
    let whole = answers(&first);
    assert_eq!(whole[1], "[60]");
    for (source, range, target) in
        [(&first, "0 7999", &second), (&second, "0 4000", &first), (&first, "8000 16383", &second)]
    {
        source.begin_move(range, target);
        source.members[0].wait_until("the move ends", |client| {
            for (answer, whole) in answers(&first).iter().zip(&whole) {
                assert!(answer == whole || answer.starts_with("TRYAGAIN"), "{answer}");
            }
            text(client, "INFO safety").contains("slot_migrations:0")
        });
        source.wait_for_move();
        assert_eq!([answers(source), answers(target)], [whole.clone(), whole.clone()]);
    }
}

#[test]
fn a_new_shard_has_the_indexes_when_it_serves_its_first_slots() {
    let [first, second] = cluster("strong-definitions", 1);
    // Only the move can bring them then.
    second.client().run(&["ACL SETUSER member -@search"]);
    fill(&first);
    first.client().run(&[
        "SETRANGE b 900000 x",
        "SETRANGE {b}2 900000 x",
        "CONFIG SET slot-migration-max-bytes-per-second 1",
    ]);
    first.begin_move("0 16383", &second);
    second.members[0]
        .wait_until("the first index arrives", |client| text(client, "FT._LIST").contains("index"));
    first.client().run(&["FT.CREATE late SCHEMA n TAG", "CONFIG SET slot-migration-max-bytes-per-second 0"]);
    first.wait_for_move();
    expect(&mut second.client(), "FT.SEARCH all * LIMIT 0 0", "[60]");
    expect(&mut second.client(), "FT.SEARCH late * LIMIT 0 0", "[60]");
}

#[test]
fn a_failover_of_another_shard_gives_no_error_but_tryagain() {
    let [first, second] = cluster("strong-query-failover", 3);
    fill(&first);
    first.begin_move("0 7999", &second);
    first.wait_for_move();
    first.client().run(&["FAILOVER"]);
    let former = format!(":{}@0 slave", first.members[0].port);
    second.members[0].wait_until("the successor answers", |client| {
        let (is_replaced, answer) =
            (text(client, "CLUSTER NODES").contains(&former), text(client, QUERIES[1]));
        assert!(answer == "[60]" || answer.starts_with("TRYAGAIN"), "{answer}");
        is_replaced && answer == "[60]"
    });
}
