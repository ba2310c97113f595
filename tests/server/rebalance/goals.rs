//! A plan ends with status 0 only if its goal holds, whatever other programs do meanwhile.

use std::process::{Command, Stdio};

use super::{KINDS, Kind, Shard, assert_complete, command, tool};

/// Stops a drain of `source` during its first move, runs `meanwhile`, and returns why the drain then fails.
fn disturbed_drain(source: &Shard, meanwhile: impl FnOnce()) -> String {
    source.run("CONFIG SET slot-migration-max-bytes-per-second 1000");
    let mut drain = command(&format!("rebalance {source} --drain {source}"));
    let drain = drain.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
    let signal = |name: &str| {
        assert!(Command::new("kill").args([name, &drain.id().to_string()]).status().unwrap().success())
    };
    source.wait_for("INFO safety", "slot_migrations:1");
    signal("-STOP");
    source.resume_move();
    source.wait_for("INFO safety", "slot_migrations:0");
    let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(meanwhile));
    signal("-CONT");
    let output = drain.wait_with_output().unwrap();
    assert!(outcome.is_ok() && output.status.code() == Some(1), "{output:?}");
    String::from_utf8(output.stderr).unwrap()
}

/// The first has the lowest slots, and enough data in each part of them that a slow move lasts for minutes.
fn cluster<const N: usize>(kind: Kind) -> [Shard; N] {
    let shards: [Shard; N] =
        std::array::from_fn(|at| if at == 0 { Shard::filled(kind) } else { Shard::start(kind) });
    let value = String::from_iter((0..2000_u32).map(|it| it.wrapping_mul(2_654_435_761).to_string()));
    shards[0]
        .server
        .client()
        .run_together(&Vec::from_iter((0..150).map(|it| format!("SET large:{it} {value}"))));
    tool(0, &format!("cluster create {}", shards.each_ref().map(Shard::to_string).join(" ")), "Done");
    shards
}

#[test]
fn a_drain_fails_if_its_shard_has_got_other_slots() {
    for kind in KINDS {
        let [a, b] = cluster(kind);
        let why = disturbed_drain(&a, || {
            b.wait_for(
                &format!("CLUSTER MIGRATESLOTS SLOTSRANGE 16000 16001 NODE {}", a.text("CLUSTER MYID")),
                "OK",
            );
        });
        assert!(why.contains(&format!("{a} has 2 slots instead of 0")), "{why}");
        tool(0, &format!("rebalance {a} --drain {a}"), "16384 slots");
        assert_complete(&[&b.server]);
    }
}

#[test]
fn a_drain_does_not_fill_a_shard_that_another_has_drained() {
    for kind in KINDS {
        let [a, b, c] = cluster(kind);
        let plan = tool(0, &format!("rebalance {a} --drain {a} --dry-run"), "2. Move");
        let last = if plan.lines().last().unwrap().contains(&format!("to {b}:")) { &b } else { &c };
        let other = format!("rebalance {a} --drain {last}");
        let why = disturbed_drain(&a, || drop(tool(0, &other, "Done")));
        assert!(why.contains("another program"), "{why}");
        tool(0, &other, "Nothing to do.");
    }
}
