//! What has other code on macOS than on Linux. `ci/test portable` runs these tests against a build of that code for Linux,
//! and sets `SEAWALL_TEST_PORTABLE`.

use std::process::{Command, Stdio};

use seawall::protocol::client::Value;

use crate::ports;
use crate::process::{Client, OURS, Server, TestDir, ok};

const REFUSAL: &str = "Only Linux has oom_score_adj";

fn is_portable() -> bool {
    cfg!(any(not(target_os = "linux"), feature = "portable"))
        || std::env::var_os("SEAWALL_TEST_PORTABLE").is_some()
}

fn program() -> String {
    std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into())
}

/// Runs the program to its end. Returns whether it has succeeded, and its standard error.
fn run(test_dir: &TestDir, arguments: &[&str]) -> (bool, String) {
    let mut command = Command::new(program());
    let output = command.args(arguments).current_dir(&test_dir.0).stdin(Stdio::null()).output().unwrap();
    (output.status.success(), String::from_utf8_lossy(&output.stderr).into_owned())
}

#[test]
fn a_server_goes_to_the_background_and_knows_its_memory_and_its_cpu_time() {
    let (test_dir, port) = (TestDir::new("background"), ports::free_port());
    let mut command = Command::new(program());
    command.args([
        "--port",
        &port.to_string(),
        "--bind",
        "127.0.0.1",
        "--daemonize",
        "yes",
        "--pidfile",
        "pid",
    ]);
    let mut starter = Server::of(command.current_dir(&test_dir.0), port).unwrap();
    assert!(starter.ended().success());
    let figure = |client: &mut Client, field| client.info(field).parse::<f64>().unwrap();
    starter.wait_until("it has used CPU time", |client| figure(client, "used_cpu_user_main_thread") > 0.0);
    let mut client = starter.client();
    let [id, memory, rss] =
        ["process_id", "total_system_memory", "used_memory_rss"].map(|it| figure(&mut client, it));
    client.ask(&["SHUTDOWN", "NOSAVE"]);
    assert_ne!(id, f64::from(starter.process_id()));
    assert!(0.0 < rss && rss < memory, "{rss} of {memory} bytes");
}

#[test]
fn only_linux_takes_oom_score_adj() {
    let test_dir = TestDir::new("oom");
    let (is_valid, complaint) = run(&test_dir, &["--check-config", "--oom-score-adj", "yes"]);
    let server = Server::ours(&[]);
    let set = |value| server.client().ask(&["CONFIG", "SET", "oom-score-adj", value]);
    assert_eq!(set("no"), ok());
    if !is_portable() {
        return assert_eq!((is_valid, set("yes")), (true, ok()), "{complaint}");
    }
    assert!(!is_valid && complaint.contains(REFUSAL), "{complaint}");
    assert!(matches!(set("yes"), Value::Error(text) if String::from_utf8_lossy(&text).contains(REFUSAL)));
    assert_eq!(
        run(&test_dir, &["--port", "0", "--oom-score-adj", "yes"]),
        (false, complaint.lines().next().unwrap().to_owned() + "\n")
    );
}

#[test]
fn only_linux_cuts_the_links_of_another_server() {
    let test_dir = TestDir::new("playground");
    std::fs::write(test_dir.0.join("script"), "cut node2 &\n").unwrap();
    let arguments = ["playground", "replicas", "--empty", "--script", "script", "--server", &program()];
    let (has_cut, complaint) = run(&test_dir, &arguments);
    assert_eq!(
        (has_cut, complaint.contains("share 127.0.0.1")),
        (!is_portable(), is_portable()),
        "{complaint}"
    );
}
