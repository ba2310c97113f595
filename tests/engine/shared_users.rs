//! The exchange of shared users between shards, the merge of concurrent changes, and the limits.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use seawall::commands;
use seawall::config::Config;
use seawall::config::acl::PasswordHash;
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

/// Each right, with the rule that grants it and the requests that take it away.
const RIGHTS: [(&str, &[&str]); 9] = [
    ("on", &["off"]),
    (">a", &["<a", "resetpass"]),
    (">b", &["<b", "resetpass"]),
    ("+get", &["-get", "-@read", "nocommands"]),
    ("+@hash", &["-hset", "-@write"]),
    ("~k*", &["resetkeys"]),
    ("&news", &["resetchannels"]),
    ("db=1", &["db=2", "resetdbs"]),
    ("(+del ~other)", &["clearselectors"]),
];

fn has_right(shard: &TestEngine, right: usize) -> bool {
    let accounts = &shard.engine.accounts;
    let Some(user) = accounts.find(b"app").map(|user| &accounts[user].rules) else { return false };
    let allows = |name: &[u8], categories: [&[u8]; 2]| {
        user.root.commands.decide(name, |it| categories.contains(&it))
            == seawall::config::acl::Allowed::Always
    };
    match right {
        0 => user.is_on,
        1 | 2 => user.has_password(PasswordHash::of(&RIGHTS[right].0.as_bytes()[1..])),
        3 => allows(b"get", [b"read", b"string"]),
        4 => allows(b"hset", [b"write", b"hash"]),
        5 => user.root.keys.allows_pattern(b"k*"),
        6 => user.root.channels.allows_pattern(b"news"),
        7 => user.root.databases.as_ref().is_none_or(|all| all.contains(&1)),
        _ => !user.further.is_empty(),
    }
}

/// The revocations that each shard has heard of, by their step. Each has its right, and whether a grant has known it.
#[derive(Default)]
struct Knowledge {
    heard: [BTreeSet<usize>; 3],
    revocations: BTreeMap<usize, (usize, bool)>,
}

impl Knowledge {
    fn on_grant(&mut self, shard: usize, right: usize) {
        let known = self
            .revocations
            .iter_mut()
            .filter(|(step, it)| it.0 == right && self.heard[shard].contains(step));
        known.for_each(|(_, it)| it.1 = true);
    }

    fn forbids(&self, shard: usize, right: usize) -> bool {
        self.heard[shard].iter().any(|step| self.revocations[step] == (right, false))
    }
}

/// Applies the rules at two shards that do not know of each other, and returns the user that all then have.
fn merged(start: &str, one: &str, other: &str) -> String {
    let mut shards = [0, 1].map(shard);
    shards[0].run(&format!("ACL SETUSER app {start}"));
    assert_agreement(&mut shards);
    shards[0].run(&format!("ACL SETUSER app {one}"));
    shards[1].run(&format!("ACL SETUSER app {other}"));
    assert_agreement(&mut shards);
    let line =
        shards[0].run("ACL LIST").lines().find(|line| line.starts_with("user app")).unwrap().to_owned();
    ["a", "b", "c"]
        .iter()
        .fold(line, |line, it| line.replace(&PasswordHash::of(it.as_bytes()).to_string(), it))
}

#[test]
fn concurrent_changes_lose_only_what_a_revocation_has_not_left() {
    for (start, one, other, expected) in [
        ("on >a", "resetpass >b", "~k", "on #b ~k resetchannels -@all"),
        ("on >a", "<a", ">b", "on #b resetchannels -@all"),
        ("on >a", ">b", ">c", "on #a #c #b resetchannels -@all"),
        ("on >a", "resetpass >b", ">c", "on #b resetchannels -@all"),
        ("on >a", "resetpass >b", "resetpass >b", "on #b resetchannels -@all"),
        ("on >a", "<a", "nopass", "on resetchannels -@all"),
        ("off", "off", "on +get", "off resetchannels -@all +get"),
        ("+@all -@admin +info", "-keys", "-scan", "off resetchannels +@all -@admin +info -scan -keys"),
        ("~k ~l", "resetkeys %R~k ~l", "resetkeys ~k", "off %R~k resetchannels -@all"),
    ] {
        assert_eq!(
            merged(start, one, other),
            format!("user app {expected}"),
            "{start}, then {one} and {other}"
        );
    }
}

#[test]
fn a_revocation_wins_after_any_number_of_rotations_and_the_note_stays_small() {
    let mut shards = [0, 1].map(shard);
    shards[0].run("ACL SETUSER app on >p0");
    assert_agreement(&mut shards);
    shards[1].run("ACL SETUSER app off");
    (1..1000).for_each(|at| _ = shards[0].run(&format!("ACL SETUSER app >p{at} <p{}", at - 1)));
    assert_agreement(&mut shards);
    assert!(
        shards[1].run("ACL LIST").contains(&format!("user app off #{} reset", PasswordHash::of(b"p999")))
    );
    assert!(SharedUsers::of(&shards[1].engine).notes().all(|note| note.len() < 1024));
}

#[test]
fn a_note_has_a_bounded_number_of_writers_and_keeps_their_revocations() {
    let mut shards = [0, 1].map(shard);
    shards[0].run("ACL SETUSER app on >a");
    assert_agreement(&mut shards);
    shards[0].run("ACL SETUSER app <a");
    shards[1].run("ACL SETUSER app ~k");
    let [mut last, stale] = shards;
    for number in 2..300 {
        let mut pair = [last, shard(number)];
        exchange(&mut pair, 0, 1);
        pair[1].run(&format!("ACL SETUSER app resetchannels &c{number}"));
        [_, last] = pair;
    }
    let mut shards = [last, stale];
    assert_agreement(&mut shards);
    assert!(!has_right(&shards[1], 1) && has_right(&shards[1], 0));
    assert!(SharedUsers::of(&shards[1].engine).notes().all(|note| note.len() < 256 * 60));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, ..ProptestConfig::default() })]

    #[test]
    fn a_right_returns_only_by_a_grant_that_knew_its_revocation(
        steps in prop::collection::vec((0..3usize, 0..3usize, 0..RIGHTS.len(), 0..10), 0..200),
    ) {
        let (mut shards, mut knowledge) = ([0, 1, 2].map(shard), Knowledge::default());
        for (step, (one, other, right, kind)) in steps.into_iter().enumerate() {
            let (grant, revocations) = RIGHTS[right];
            // A new user has all databases.
            if kind < 7 && shards[one].engine.accounts.find(b"app").is_none() {
                knowledge.on_grant(one, 7);
            }
            let request = match kind {
                0..4 => format!("ACL SETUSER app {grant}"),
                6 if other == 0 => "ACL DELUSER app".to_owned(),
                4..7 => format!("ACL SETUSER app {}", revocations[other % revocations.len()]),
                _ => String::new(),
            };
            if request.is_empty() {
                exchange(&mut shards, one, other);
                knowledge.heard[other].extend(knowledge.heard[one].clone());
            } else if kind < 4 {
                shards[one].run(&request);
                knowledge.on_grant(one, right);
                prop_assert!(has_right(&shards[one], right));
            } else if !shards[one].ask(&request).starts_with('-') {
                knowledge.revocations.insert(step, (right, false));
                knowledge.heard[one].insert(step);
            }
            for (at, right) in (0..3).flat_map(|at| (0..RIGHTS.len()).map(move |right| (at, right))) {
                prop_assert!(!(knowledge.forbids(at, right) && has_right(&shards[at], right)), "{:?}", RIGHTS[right]);
            }
        }
        assert_agreement(&mut shards);
    }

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
