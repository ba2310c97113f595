//! Tests the workloads of locks and jobs, and users' scripts, with the program `seawall-sim`.

#![allow(clippy::disallowed_methods, reason = "the tests write scripts for the program")]

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use clap::Parser;
use seawall_scenario::Scenario;
use seawall_sim::scenario::{Judgement, written};

/// The primary and its clients are cut off, while the others promote a replica.
const SPLIT: &str = "--topology sentinel --nodes 3 --quorum 2 --down-after-ms 1000 --clients 3 --operations 400 \
    --set=sentinel_fence_main_no --fault=partition_1_at_1_for_7";
const SINGLE: &str = "--topology single --clients 2 --operations 200";

#[derive(Parser)]
#[command(args_override_self = true)]
struct Words {
    #[command(flatten)]
    scenario: Scenario,
}

/// An underscore stands for a blank within a word.
fn words(line: &str) -> impl Iterator<Item = String> {
    line.split_whitespace().map(|word| word.replace('_', " "))
}

fn play(line: &str) -> written::Played {
    let scenario = Words::parse_from(words("play").chain(words(line))).scenario;
    assert_eq!(written::check(&scenario), Ok(()));
    written::play(&Arc::new(scenario), 1)
}

fn figures(line: &str) -> Vec<f64> {
    let played = play(line);
    assert_eq!(played.judgement, Judgement::Passed, "{played}");
    played.figures.iter().map(|figure| figure.value).collect()
}

/// The exit status of the program with a script, and all that it prints.
fn run_file(path: &Path, line: &str) -> (i32, String) {
    let mut program = Command::new(env!("CARGO_BIN_EXE_seawall-sim"));
    let output = program.arg("play").args(words(line)).arg("--client").arg(path).output().expect("it starts");
    let printed = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (output.status.code().expect("no signal ends it"), printed)
}

fn run(name: &str, script: &str) -> (i32, String) {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("{name}.lua"));
    std::fs::write(&path, script).expect("it can be written");
    run_file(&path, SINGLE)
}

#[test]
fn a_deposed_primary_gives_a_lock_a_second_holder_unless_clients_wait() {
    let split = figures(&format!("{SPLIT} --workload lock"));
    assert!(split[0] > 0.0 && split[1] > 0.0, "{split:?}");
    assert_eq!(figures(&format!("{SPLIT} --workload lock --wait 1,100")), [0.0, 0.0, 0.0]);
}

#[test]
fn redlock_has_two_holders_only_if_servers_forget() {
    let line = "--topology single --nodes 3 --workload redlock --keys 20 --lease-ms 9000 --hold-ms 6000 \
        --operations 140 --rate 20 --fault=kill_all_at_1.5_for_0.1";
    assert!(figures(&format!("{line} --persistence none"))[0] > 0.0);
    assert_eq!(figures(&format!("{line} --persistence always")), [0.0, 0.0]);
}

#[test]
fn jobs_are_lost_with_their_server_and_repeated_by_slow_workers() {
    let jobs = |more: &str| figures(&format!("{SINGLE} --workload jobs {more}"));
    assert_eq!(jobs(""), [0.0, 0.0]);
    let slow = jobs("--hold-ms 700 --lease-ms 100");
    assert!(slow[0] == 0.0 && slow[1] > 0.0, "{slow:?}");
    // A job is queued at 5.5 s, and no worker comes before the kill.
    let backlog = "--rate 4 --operations 44 --fault=kill_1_at_5.6_for_0.1";
    assert!(jobs(&format!("{backlog} --persistence none"))[0] > 0.0);
    assert_eq!(jobs(&format!("{backlog} --persistence always"))[0], 0.0);
}

#[test]
fn locks_and_jobs_run_in_a_cluster() {
    for (workload, count) in [("lock", 3), ("jobs", 2)] {
        let line = format!("--topology cluster --keys 4 --operations 200 --workload {workload}");
        assert_eq!(figures(&line), vec![0.0; count]);
    }
}

#[test]
fn a_loss_that_no_fault_explains_breaks_the_promise() {
    let why = |line: &str| match play(&format!("{SINGLE} {line}")).judgement {
        Judgement::Failed(why) => why,
        other => panic!("{line}: {other:?}"),
    };
    // On this server INCR counts down.
    let backwards = "--workload lock --set=rename-command_INCR_unused --set=rename-command_DECR_INCR";
    assert!(why(backwards).contains("came with the token -2 after -1"));
    // This server acknowledges LPUSH, and stores nothing.
    let forgetful = "--workload jobs --set=rename-command_LPUSH_unused --set=rename-command_LPUSHX_LPUSH";
    assert!(why(forgetful).contains("job 0 is lost"));
}

#[test]
fn the_examples_do_what_they_say() {
    let example = |name: &str| Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(name);
    let (status, printed) = run_file(&example("invoices.lua"), SPLIT);
    assert!(
        status == 1 && printed.contains("FAILED with --seed 1") && printed.contains("went to clients"),
        "{printed}"
    );
    assert!(printed.contains("The servers have kept their promises"), "{printed}");
    let cluster = "--topology cluster --operations 400 --fault=partition_primaries_at_1_for_5";
    let [one, other] = [(); 2].map(|()| run_file(&example("transfers.lua"), cluster));
    assert!(one.0 == 0 && one.1.contains("transfers, and the sum is 0"), "{}", one.1);
    assert_eq!(one, other);
}

#[test]
fn a_script_learns_what_became_of_its_requests() {
    let script = "\u{feff}timeout = 0.5\r
        function run(client)
          local key = 'k' .. client
          assert(call('SET', key, 2^53) == 'OK' and call('GET', key) == '9007199254740992' and call('GET', 'no') == false)
          assert(select(2, call('LPUSH', key, 1)) == 'refused')
          local began, _, failure = now(), call('BLPOP', 'list', 0)
          assert(failure == 'unknown' and now() - began >= 0.5)
          assert(select(2, call('WAIT', 0, 0)) == 'refused')
          assert(call('WATCH', key) and call('DEL', key) and transaction({'SET', key, 1}) == false)
          assert(call('WATCH', key) and not call('BLPOP', 'list', 0))
          assert(select(2, transaction({'SET', key, 1})) == 'refused')
          local is_ok, replies = pcall(transaction, {'INCR', key}, {'LPOP', key})
          assert(is_ok and replies[1] == 1 and replies[2].err)
          assert(not (io or os or require or dofile or loadfile or loadstring or debug) and tostring({}) == 'table')
          note(client * 10, 'text')
        end
        function check(notes)
          print('\\27[2J')
          return #notes == clients and notes[1][1] == notes[1].client * 10 and call('GET', 'k2') == '1'
        end";
    let (status, printed) = run("outcomes", script);
    assert!(
        status == 0 && printed.contains("4 unknown (no reply)") && !printed.contains('\x1b'),
        "{printed}"
    );
}

#[test]
fn a_mistyped_command_is_named() {
    let (_, printed) = run("mistyped", "function run(client) call('GTE', 'key' .. client) end");
    assert!(printed.contains("refused (ERR unknown command 'GTE')"), "{printed}");
}

#[test]
fn a_mistake_in_a_script_gets_its_file_and_line() {
    for (name, line, status, message) in [
        ("syntax", "x = = 1", 2, "unexpected symbol"),
        ("nil", "local y = z.a", 2, "attempt to index"),
        ("table", "error({})", 2, "a table"),
        ("argument", "call('GET', nil)", 2, "word 2"),
        ("multi", "call('multi')", 2, "use transaction"),
        ("note", "note({})", 2, "note takes"),
        ("sleep", "sleep(-1)", 2, "sleep takes"),
        ("loop", "while true do pcall(function() while true do end end) end", 2, "endless loop"),
        ("forever", "while true do sleep(10) end", 2, "does not return"),
        ("memory", "local s = ('x'):rep(2^20) while true do s = s .. s end", 2, "256 MiB"),
        ("assertion", "assert(1 == 2, 'no')", 1, "assertion failed: no"),
    ] {
        let (found, printed) = run(name, &format!("function run()\n  sleep(1)\n  sleep(1) {line}\nend\n"));
        assert!(found == status && printed.contains(&format!("{name}.lua:3: ")), "{found}: {printed}");
        assert!(printed.contains(message), "{printed}");
    }
    assert!(matches!(run("empty", ""), (2, printed) if printed.contains("there is no function run")));
}
