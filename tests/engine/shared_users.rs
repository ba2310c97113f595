//! The exchange of shared users between shards, and their limits.

use proptest::prelude::*;
use seawall::commands;
use seawall::config::Config;
use seawall::engine::access::SharedUsers;
use seawall::protocol::client::Decoder;
use seawall::runtime::{Now, UnixTime};

use crate::test_engine::{NOW, TestEngine};

/// Their clocks are hours apart.
fn shard(number: u64) -> TestEngine {
    let mut config = Config::default();
    config.acl_shared = true;
    let now = Now { wall: UnixTime(NOW.wall.0 + number as i64 * 3_600_000_000), ..NOW };
    TestEngine::with(config, commands::table(), number, now)
}

/// Returns the number of requests that carried users.
fn exchange(shards: &mut [TestEngine], from: usize, to: usize) -> usize {
    let (check, mut decoder) = (SharedUsers::of(&shards[from].engine).check_request(), Decoder::default());
    decoder.feed(&shards[to].send(&check).1);
    let digests = decoder.next().unwrap().unwrap();
    let requests = SharedUsers::of(&shards[from].engine).merge_requests(digests.as_values().unwrap());
    requests.iter().for_each(|request| assert_eq!(shards[to].reply(request), "+OK\r\n"));
    requests.len()
}

fn assert_agreement(shards: &mut [TestEngine]) {
    (1..shards.len()).for_each(|other| _ = exchange(shards, other, 0));
    (1..shards.len()).for_each(|other| _ = exchange(shards, 0, other));
    for other in 1..shards.len() {
        assert_eq!(exchange(shards, other, 0), 0);
        assert_eq!(shards[other].run("ACL LIST"), shards[0].run("ACL LIST"));
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]

    #[test]
    fn shards_agree_and_a_later_deletion_wins_whatever_the_clocks_say(
        steps in prop::collection::vec((0..3usize, 0..3usize, 0..3), 0..30),
    ) {
        let mut shards = [0, 1, 2].map(shard);
        for (at, (one, other, kind)) in steps.into_iter().enumerate() {
            match kind {
                0 => _ = shards[one].run(&format!("ACL SETUSER u{other} on >p{at}")),
                1 => _ = shards[one].run(&format!("ACL DELUSER u{other}")),
                _ => _ = exchange(&mut shards, one, other),
            }
        }
        assert_agreement(&mut shards);
        shards[0].run("ACL DELUSER u0 u1 u2");
        assert_agreement(&mut shards);
        prop_assert_eq!(SharedUsers::of(&shards[2].engine).count(), 0);
    }
}

#[test]
fn users_and_deletions_are_bounded_and_shards_still_agree() {
    let mut shards = [0, 1].map(shard);
    for (number, shard) in shards.iter_mut().enumerate() {
        (0..10_000).for_each(|at| _ = shard.run(&format!("ACL SETUSER u{number}-{at} on ~* &* +@all")));
        assert!(shard.ask("ACL SETUSER more").contains("more than 10000 shared users"));
        shard.run(&format!("ACL SETUSER u{number}-0 off"));
        (1..10_000).for_each(|at| _ = shard.run(&format!("ACL DELUSER u{number}-{at}")));
    }
    assert_agreement(&mut shards);
    let users = SharedUsers::of(&shards[0].engine);
    assert_eq!((users.count(), users.notes().len()), (2, 10_002));
}

#[test]
fn rules_beyond_the_limit_are_refused() {
    let (mut shard, pattern) = (shard(0), "k".repeat(3 << 20));
    (0..5).for_each(|at| _ = shard.run(&format!("ACL SETUSER u{at} ~{pattern}")));
    assert!(shard.ask(&format!("ACL SETUSER more ~{pattern}")).contains("more than 16 MB"));
    assert_eq!(shard.run("ACL GETUSER more"), "$-1\r\n");
}
