//! Copies from and into active-active regions.

use seawall::protocol::client::Value;

use super::{EQUAL, ask, copy, digest, follow, server, text, wait_until_equal};
use crate::backup::regions::{WRITES, pair, wait_for_peer};

#[test]
fn copied_keys_reach_the_peer_unless_a_type_is_refused() {
    let (source, [eu, us]) = (server(&WRITES), pair(&[]));
    source.client().run(&["TS.ADD events 1 1", "XADD log 1-1 a 1"]);
    eu.wait_until("the regions have format 2", |client| client.info("region_format") == "2");
    copy(&source, &eu, &[]).expect(1, "'events' of database 0 has the type TSDB-TYPE");
    assert_eq!(ask(&eu, "DBSIZE"), Value::Integer(0));
    copy(&source, &eu, &["--pattern", "[^e]*"]).expect(0, "complete: 9 keys");
    source.client().run(&["DEL events"]);
    wait_until_equal(&source, &us);
}

#[test]
fn a_copy_follows_the_writes_of_its_sources_peer() {
    let ([eu, us], target) = (pair(&WRITES), server(&[]));
    let tool = follow(&eu, &target, &[]);
    let changes = || eu.client().info("rdb_changes_since_last_save");
    let before = changes();
    us.client().run(&["INCR count", "DEL hash"]);
    wait_until_equal(&us, &target);
    assert_ne!(changes(), before, "the copy tells by this count whether clients still write");
    tool.finish();
}

#[test]
fn a_write_at_the_targets_peer_stops_the_copy_and_is_kept() {
    let (source, [eu, us]) = (server(&WRITES), pair(&[]));
    let tool = follow(&source, &eu, &[]);
    tool.pause_for(|| {
        us.client().run(&["SET theirs 1"]);
        wait_for_peer(&us);
        tool.0.signal("INT");
    });
    tool.expect(1, "Another client has written to the target");
    assert_eq!(text(&eu, "GET theirs"), "1");
}

#[test]
fn peers_are_compared_but_not_copied() {
    let [eu, us] = pair(&WRITES);
    copy(&eu, &us, &["--replace"]).expect(1, "name each other as active-active peers");
    copy(&eu, &us, &["--compare"]).expect(0, "Both sides are equal: 8 keys");
}

#[test]
fn expired_keys_that_a_region_hides_are_not_missed() {
    let ([eu, us], target) = (pair(&["MSET lasting 1 brief 1"]), server(&[]));
    us.signal("STOP");
    eu.client().run(&["PEXPIRE brief 200"]);
    eu.wait_until("the key is hidden", |client| client.info("region_hidden_keys") == "1");
    copy(&eu, &target, &[]).expect(0, EQUAL);
    assert_eq!(digest(&target), digest(&server(&["SET lasting 1"])));
}
