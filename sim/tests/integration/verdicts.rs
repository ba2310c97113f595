//! Failed runs explain themselves: in sentences, on a page, and in JUnit and JSON.
#![allow(clippy::disallowed_methods, reason = "tests of a program that writes files")]

use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use seawall_config::Config;
use seawall_runtime::Runtime;
use seawall_sim::bugs::Bug;
use seawall_sim::client::Client;
use seawall_sim::events::{self, FaultKind, Record, Request, Rule};
use seawall_sim::explain::{Page, explain};
use seawall_sim::scenario::{self, Settings};
use seawall_sim::server::Process;
use seawall_sim::{Options, SimRuntime, Simulation};
use serde_json::Value;

const S: Duration = Duration::from_secs(1);
const HOSTILE: &str = "</pre></title><script>alert('&')</script>\u{1b}[2J";

/// The exit status of the program, and all that it prints.
fn program(line: &str) -> (i32, String) {
    let output = Command::new(env!("CARGO_BIN_EXE_seawall-sim"))
        .args(line.split(' '))
        .current_dir(directory())
        .output();
    let output = output.expect("the program starts");
    (
        output.status.code().expect("it exits"),
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into(),
    )
}

fn directory() -> PathBuf {
    let directory = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("verdicts");
    std::fs::create_dir_all(&directory).expect("a directory");
    directory
}

fn take_file(name: &str) -> String {
    let text = std::fs::read_to_string(directory().join(name)).expect("the file was written");
    std::fs::remove_file(directory().join(name)).expect("it can be removed");
    text
}

/// The explanation of the first failure that a bug causes, from the JSON of a sweep.
fn failure_of(bug: &str) -> Value {
    let (status, printed) = program(&format!("sweep --bug {bug} --seeds 0..200 --jobs 1 --json {bug}.json"));
    assert_eq!(status, 0, "{printed}");
    let results: Value = serde_json::from_str(&take_file(&format!("{bug}.json"))).expect("JSON");
    let cases = results["scenarios"][0]["cases"].as_array().expect("cases");
    let runs = cases.iter().flat_map(|case| case["runs"].as_array().expect("runs"));
    runs.max_by_key(|run| run["seed"].as_u64()).expect("a failed run")["failure"].clone()
}

fn has(value: &Value, part: &str) -> bool {
    value.as_str().is_some_and(|text| text.contains(part))
}

#[test]
fn faults_have_nodes_a_begin_and_an_end() {
    let (_, record) = events::record(Request::outline(), || {
        Simulation::run(1, Options::default(), |sim| async move {
            let [a, b, c] = [("a", 1), ("b", 2), ("c", 3)]
                .map(|(name, ip)| sim.add_node(name, [10, 0, 0, ip], std::future::pending));
            sim.partition(&[a], &[b, c]);
            sim.power_loss(b);
            SimRuntime::sleep(S).await;
            sim.restart(b);
            sim.change_link(b, c, |link| link.rate = Some(100));
            SimRuntime::sleep(S).await;
            sim.heal();
            sim.crash(c);
        })
    });
    let describe = |fault: &events::Fault| {
        (record.describe_fault(fault), fault.until.map(|until| (until - fault.from).as_secs_f64().round()))
    };
    let expected = [
        ("partition of a from b, c", Some(2.0)),
        ("power loss of b", Some(1.0)),
        ("thin link from b to c (100 bytes a second)", Some(1.0)),
        ("kill of c", None),
    ];
    assert_eq!(
        record.faults.iter().map(describe).collect::<Vec<_>>(),
        expected.map(|(text, lasted)| (text.to_owned(), lasted))
    );
    assert_eq!(record.faults[0].kind, FaultKind::Partition);
}

#[test]
fn recording_does_not_change_the_trace() {
    let run =
        || (scenario::find("cluster-failures").expect("it exists").run)(Settings { seed: 1, plant: None });
    let (report, record) = events::record(Request::everything(), run);
    assert_eq!(report.trace_hash, run().trace_hash);
    let log: String = record.events.iter().map(|event| record.line(event)).collect();
    for part in [
        "is a replica of server-",
        "completes a full resync",
        "claims",
        "Ready to accept connections",
        "reached: ",
    ] {
        assert!(log.contains(part), "{part}");
    }
}

/// A server gets a key and a log line with markup. Returns a verdict that has markup too.
fn hostile_run() -> String {
    let run = Simulation::run(1, Options::default(), |sim| async move {
        sim.add_node(HOSTILE, [10, 0, 0, 1], || async {
            Process::default().run(None, Config::default(), |_| ()).await.unwrap_or_default()
        });
        SimRuntime::sleep(S).await;
        let mut client = Client::connect(([10, 0, 0, 1], 6379).into(), S).await.expect("it listens");
        let script =
            "redis.log(redis.LOG_WARNING, 'logged ' .. ARGV[1]) return redis.call('set', KEYS[1], ARGV[1])";
        client.call(&["EVAL", script, "1", HOSTILE, HOSTILE]).await.expect("it answers");
        Rule::new("markup", "Text stays text.").broken(HOSTILE).machine(HOSTILE).key(HOSTILE).into()
    });
    run.finished()
}

#[test]
fn keys_and_log_lines_with_markup_stay_text() {
    let (verdict, outline): (String, Record) = events::record(Request::outline(), hostile_run);
    let explanation = explain(&outline, &verdict, || drop(hostile_run()));
    let page = Page { title: HOSTILE.into(), printed: verdict, footer: vec![("replay", HOSTILE.into())] };
    let page = page.of_failure(&explanation);
    assert!(page.contains("logged &lt;/pre&gt;") && page.contains("holds &quot;&lt;/pre&gt;"), "{page}");
    assert!(
        !page.contains("<script") && !page.contains('\u{1b}') && !explanation.to_string().contains('\u{1b}')
    );
}

#[test]
fn the_steps_of_each_member_are_recorded_while_twins_start() {
    let (_, log) = program("run --scenario group --seed 1 --log");
    let followed = log.lines().filter_map(|line| {
        let (server, epoch) = line.split_once("  Following ")?;
        Some((server.rsplit(' ').next()?, epoch.rsplit(' ').next()?.strip_suffix('.')?))
    });
    let followed = Vec::from_iter(followed);
    assert!(followed.iter().any(|(server, _)| *server == "server-0"), "{followed:?}");
    for (server, epoch) in followed {
        let (subject, time) = (format!("{server}  is "), format!(" in epoch {epoch},"));
        assert!(log.lines().any(|it| it.contains(&subject) && it.contains(&time)), "{server}{time}");
    }
}

#[test]
fn a_lost_write_names_the_step_that_removed_it() {
    let failure = failure_of("empty-primary");
    assert_eq!(failure["promise"], "P9");
    assert!(has(&failure["story"]["cause"], "server-0 starts without the write"), "{failure:#}");
    assert!(has(&failure["shrink"], "shrink --scenario cluster-failures"));
}

#[test]
fn differing_data_name_the_key_and_both_values() {
    let failure = failure_of("unreplicated-drop");
    assert_eq!(failure["check"], "same-data");
    let (witness, cause) = (&failure["story"]["witness"], &failure["story"]["cause"]);
    assert!(has(witness, "nothing on server-") && has(witness, "a list of "), "{failure:#}");
    // The primary is compared with a replica, or with its own earlier data, whichever the checker meets first.
    let is_with_itself = has(witness, " before");
    let step = if is_with_itself { "not in its replication stream" } else { "misses that server-" };
    assert!(has(cause, step) && has(cause, "by itself"), "{failure:#}");
}

#[test]
fn files_with_other_data_name_both_values_and_the_state_of_the_server() {
    let failure = failure_of("forgotten-expiry");
    let story = &failure["story"];
    assert!(
        has(&story["witness"], " ms in memory, and ") && has(&story["witness"], " in the files"),
        "{story:#}"
    );
    assert_eq!(story["cause"], "");
    let steps = story["steps"].as_array().expect("steps");
    for (label, part) in [("activities: ", "save"), ("settings: ", "list-max-listpack-size ")] {
        assert!(steps.iter().any(|step| has(step, label) && has(step, part)), "{story:#}");
    }
}

#[test]
fn a_bug_is_not_shown_by_the_check_for_another() {
    let finding = Rule::new("same-data", "").broken("node 1 holds other data");
    assert!(Bug::EvictingReplica.is_shown_by(&finding) && !Bug::VoteBeforeSave.is_shown_by(&finding));
}

#[test]
fn a_sweep_writes_junit_and_a_page_and_ends_with_three_lines() {
    let (status, printed) =
        program("sweep --bug late-flush --seeds 0..200 --junit new/flush.xml --report flush.html");
    assert_eq!(status, 0, "{printed}");
    let last: Vec<&str> = printed.lines().rev().take(3).collect();
    assert!(
        last[2].starts_with("total") && last[1] == "problems  flush-durable (P3) in durability-flush",
        "{printed}"
    );
    let xml = take_file("new/flush.xml");
    for part in [
        "name=\"P3\"",
        "type=\"flush-durable\"",
        "failures=\"1\" errors=\"0\"",
        "-- run --scenario durability-flush --seed",
    ] {
        assert!(xml.contains(part), "{part}: {xml}");
    }
    assert!(take_file("flush.html").contains("<rect class=\"cause\""));
}

#[test]
fn an_inconclusive_run_is_an_error() {
    let (status, printed) = program("play replicated --operations 5 --junit few.xml --report few.html");
    assert_eq!(status, 3, "{printed}");
    let xml = take_file("few.xml");
    assert!(
        xml.contains("failures=\"0\" errors=\"1\"")
            && xml.contains("play replicated --operations 5 --seed 1"),
        "{xml}"
    );
    assert!(take_file("few.html").contains("class=\"plot track\""));
}

#[test]
fn mistakes_in_the_options_are_named_before_any_run() {
    let mistakes = [
        ("sweep --for 10", "such as 90s"),
        ("sweep --seeds 5..", "add --for"),
        ("sweep --for 1h --junit .", "--junit .: this is a directory"),
        ("run --scenario lanes --seed 1 --json a --junit a", "the same file"),
    ];
    for (line, message) in mistakes {
        let (status, printed) = program(line);
        assert!(status == 2 && printed.contains(message), "{line}: {printed}");
    }
}
