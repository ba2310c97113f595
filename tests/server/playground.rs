//! `seawall playground`, driven by scripts. On a busy machine any replica can be promoted, and there can be more
//! failovers than faults, so the tests do not depend on names or times.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use crate::cli::running::Running;
use crate::process::{OURS, PATIENCE, TestDir};

fn playground(test_dir: &TestDir, arguments: &str) -> Command {
    let mut command = Command::new(std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.into()));
    command.arg("playground").args(arguments.split_whitespace());
    command.current_dir(&test_dir.0).env("TMPDIR", &test_dir.0).stdin(Stdio::null());
    command
}

/// Runs a script, and checks that the playground leaves no files.
fn run(arguments: &str, script: &[u8]) -> Output {
    let test_dir = TestDir::new("playground");
    std::fs::write(test_dir.0.join("script"), script).unwrap();
    let output = playground(&test_dir, &format!("{arguments} --script script")).output().unwrap();
    assert_eq!(std::fs::read_dir(&test_dir.0).unwrap().count(), 1, "{output:?}");
    output
}

/// What each line of a script has printed, after its echo.
fn play<const LINES: usize>(arguments: &str, script: [&str; LINES]) -> [String; LINES] {
    let output = run(arguments, script.join("\n").as_bytes());
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{arguments}: {text}{}", String::from_utf8_lossy(&output.stderr));
    let parts = text.split("playground> ").skip(1).map(|part| part.split_once('\n').unwrap().1.to_owned());
    parts.collect::<Vec<_>>().try_into().unwrap()
}

/// The number of writes that a report calls lost, and that of all.
fn lost(report: &str) -> (u64, u64) {
    let line = report.lines().find_map(|line| line.strip_prefix("  lost ")).expect(report);
    let words: Vec<&str> = line.split_whitespace().collect();
    let number = |at: usize| words[at].replace(',', "").parse().expect(report);
    (number(0), number(2))
}

fn has(printed: &str, texts: &[&str]) {
    texts.iter().for_each(|text| assert!(printed.contains(text), "no {text:?} in:\n{printed}"));
}

fn sentinels_replace_a_killed_primary() {
    let [_, _, report, read] = play("sentinel", ["SET a b", "WAIT 2 0", "kill primary", "GET a"]);
    has(&report, &["Killed node", "was elected to do the failover", " instead of node", "failed for "]);
    assert_eq!(read, "\"b\"\n");
}

fn a_cluster_replaces_a_killed_primary() {
    let [written, _, report, read] = play("cluster", ["SET a b", "WAIT 1 0", "kill primary3", "GET a"]);
    has(&written, &["which has slot 15495.\nOK"]);
    has(&report, &[" replaced node", "(votes of node", "s in shard 3"]);
    assert_eq!(read, "\"b\"\n");
}

#[test]
fn a_strong_cluster_replaces_a_killed_primary_and_loses_nothing() {
    let [_, report, read] = play("strong-cluster --shards 2", ["SET a b", "kill primary2", "GET a"]);
    has(&report, &["is elected as the primary", " instead of node"]);
    assert!(matches!(lost(&report), (0, 1..)) && read.ends_with("\"b\"\n"), "{report}{read}");
}

/// The one failover of real servers in `ci/test`. What a group promises does not depend on how busy the machine is.
#[test]
fn a_group_loses_nothing_in_a_partition_or_a_crash() {
    let [cut, _, killed] = play("group", ["cut primary", "heal", "kill primary"]);
    for report in [cut, killed] {
        has(&report, &["is elected as the primary", " instead of node"]);
        assert!(matches!(lost(&report), (0, 1..)), "{report}");
        assert!(!report.contains("failed for") && !report.contains("failing"), "{report}");
    }
}

#[test]
fn the_sidecar_of_a_group_keeps_a_connection_open_through_a_failover() {
    let test_dir = TestDir::new("playground");
    let mut dialogue = Dialogue::start(&test_dir, "group --empty");
    let welcome = dialogue.0.expect("A client writes");
    let address = welcome.split_once("redis://").expect(&welcome).1.split(' ').next().unwrap();
    let mut client = BufReader::new(TcpStream::connect(address).unwrap());
    client.get_ref().set_read_timeout(Some(PATIENCE)).unwrap();
    let mut count = || {
        let mut reply = String::new();
        client.get_mut().write_all(b"INCR count\r\n").unwrap();
        client.read_line(&mut reply).unwrap();
        reply
    };
    assert_eq!(count(), ":1\r\n");
    has(&dialogue.ask("cut primary"), &[" instead of node", "paused for "]);
    assert_eq!(count(), ":2\r\n");
    has(&dialogue.ask("heal"), &["Reconnected"]);
    has(&dialogue.ask("doctor"), &[" through 1 proxy."]);
}

#[test]
fn a_user_of_a_group_survives_a_failover() {
    for (topology, kill) in [("group", "kill primary"), ("strong-cluster --shards 1", "kill primary1")] {
        let [_, _, user] = play(topology, ["ACL SETUSER app on", kill, "ACL GETUSER app"]);
        has(&user, &["shared"]);
    }
}

#[test]
fn regions_take_writes_during_a_cut_and_add_them_up_afterwards() {
    let script =
        ["cut us", "eu INCRBY n 3", "us INCRBY n 4", "heal", "all GET n", "ap FT.SEARCH shop:products torch"];
    let [cut, _, apart, healed, sums, found] = play("regions --regions 3", script);
    has(&cut, &["eu lacks ", "us lacks "]);
    assert_eq!(apart, "(integer) 4\n");
    has(&healed, &["eu, us and ap have the same writes"]);
    assert!(matches!([lost(&cut), lost(&healed)], [(0, 1..), (0, 1..)]), "{cut}{healed}");
    assert_eq!(sums.matches("\"7\"").count(), 3, "{sums}");
    has(&found, &["Head torch"]);
}

#[test]
fn a_wiped_region_loses_only_what_it_had_not_sent() {
    let script = [
        "us SET sent 1",
        "us REGION WAIT 1 0",
        "cut us",
        "us SET unsent 1",
        "wait",
        "kill us",
        "wipe us &",
        "heal",
        "us MGET sent unsent",
    ];
    let [.., killed, _, healed, read] = play("regions --empty", script);
    has(&killed, &[" s in us", "not known"]);
    assert!(matches!(lost(&healed), (count @ 1.., all) if count < all), "{healed}");
    assert_eq!(read, "1) \"1\"\n2) (nil)\n");
}

/// The replica is cut off, so it lacks what the primary acknowledges meanwhile.
fn a_promotion_by_hand_loses_what_a_cut_has_held_back() {
    let script = ["SET a b", "WAIT 1 0", "cut node2", "kill node1", "node2 REPLICAOF NO ONE", "wait", "wait"];
    let [_, _, cut, killed, _, promoted, later] = play("replicas --replicas 1", script);
    assert!(matches!(lost(&cut), (0, 1..)), "{cut}");
    has(&killed, &["node2 REPLICAOF NO ONE", "have been failing for ", "not known"]);
    has(&promoted, &["node2 instead of node1"]);
    let (count, all) = lost(&promoted);
    assert!(0 < count && count < all, "{promoted}");
    assert_eq!(lost(&later).0, 0, "a loss is reported once");
}

/// The restart makes node2 a replica of node1 again, so neither can ever get a link.
fn replicas_that_follow_each_other_are_not_waited_for() {
    let script = ["node2 REPLICAOF NO ONE", "node1 REPLICAOF node2", "restart node2"];
    let [_, _, restarted] = play("replicas --replicas 1", script);
    has(&restarted, &["All nodes are replicas", "REPLICAOF NO ONE"]);
}

fn a_single_server_keeps_its_writes_unless_it_is_wiped() {
    let script = ["CONFIG SET appendfsync always", "wait", "kill node1 &", "restart", "wipe node1"];
    let [_, _, _, restarted, wiped] = play("single", script);
    let (count, before) = lost(&restarted);
    assert!(count == 0 && before > 0, "{restarted}");
    assert!(lost(&wiped).0 >= before, "{wiped}");
}

/// They run at once, so that the test takes little time. That also shows that playgrounds do not collide.
#[test]
fn each_topology_survives_a_fault_and_reports_it() {
    let plays = [
        sentinels_replace_a_killed_primary,
        a_cluster_replaces_a_killed_primary,
        a_promotion_by_hand_loses_what_a_cut_has_held_back,
        replicas_that_follow_each_other_are_not_waited_for,
        a_single_server_keeps_its_writes_unless_it_is_wiped,
    ];
    std::thread::scope(|scope| plays.into_iter().for_each(|play| drop(scope.spawn(play))));
}

/// Reads the output up to the first line with this text, and returns that line.
fn line_with(child: &mut Child, text: &str) -> String {
    // A buffer of one byte takes nothing away from the next call.
    let lines = BufReader::with_capacity(1, child.stdout.as_mut().unwrap()).lines();
    lines.map(Result::unwrap).find(|line| line.contains(text)).expect(text)
}

/// The processes whose working directory is, or was, below this one.
fn processes_below(test_dir: &TestDir) -> usize {
    let all = std::fs::read_dir("/proc").unwrap().flatten();
    let directories = all.filter_map(|process| std::fs::read_link(process.path().join("cwd")).ok());
    let own = test_dir.0.canonicalize().unwrap();
    directories.filter(|directory| directory.starts_with(&own)).count()
}

#[test]
fn nodes_and_files_end_with_a_playground_that_is_killed() {
    let test_dir = TestDir::new("playground");
    let mut child =
        playground(&test_dir, "replicas").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut input = child.stdin.take().unwrap();
    input.write_all(b"stop node2 &\nkill node3 &\n").unwrap();
    let address = line_with(&mut child, "  node3 ").split_whitespace().nth(1).unwrap().to_owned();
    line_with(&mut child, "Killed node3");
    let (refusal, running) = (TcpStream::connect(address).map_err(|e| e.kind()), processes_below(&test_dir));
    child.kill().unwrap();
    child.wait().unwrap();
    assert_eq!(refusal.err(), Some(std::io::ErrorKind::ConnectionRefused));
    assert_eq!(running, 4, "the playground, the owner of its directory, and two nodes");
    wait_until_nothing_is_left(&test_dir);
}

fn wait_until_nothing_is_left(test_dir: &TestDir) {
    let deadline = Instant::now() + PATIENCE;
    while processes_below(test_dir) > 0 || std::fs::read_dir(&test_dir.0).unwrap().count() > 0 {
        assert!(Instant::now() < deadline, "processes or files are left");
        std::thread::sleep(Duration::from_millis(10));
    }
}

#[test]
fn wrong_input_is_named_before_anything_starts() {
    let cases: [(&str, &[u8], &str); 11] = [
        ("regions --regions 6", b"", "from 2 to 5"),
        ("regions --replicas 1", b"", "a region is one server"),
        ("regions --server redis-server", b"", "no active-active regions"),
        ("group --regions 2", b"", "has no regions"),
        ("group --replicas 1", b"", "three members or more"),
        ("sentinel --shards 2", b"", "Only a cluster has shards"),
        ("cluster --shards 200 --replicas 200", b"", "at most 12"),
        ("--server ./none", b"", "no program './none'"),
        ("single", b"\xef\xbb\xbf# one\r\nPING\r\nkill nod1\r\n", "script:3: 'nod1' is no name"),
        ("single", b"SET a \"b", "script:1: A quote is not closed"),
        ("single", b"kill \"\\x1b[2J\"", "'\\u{1b}[2j' is no name"),
    ];
    for (arguments, script, message) in cases {
        let output = run(arguments, script);
        has(&String::from_utf8_lossy(&output.stderr), &[message]);
        assert!(!output.status.success() && output.stdout.is_empty(), "{output:?}");
    }
}

#[test]
fn a_script_ends_at_a_line_that_does_not_fit() {
    let output = run("single", b"INCR a b\nkill node1 node2\nPING");
    has(&String::from_utf8_lossy(&output.stderr), &["script:2: There is no node2"]);
    let printed = String::from_utf8_lossy(&output.stdout);
    has(&printed, &["(error) ERR wrong number"]);
    assert!(!output.status.success() && printed.ends_with("> kill node1 node2\n"), "{printed}");
}

/// A playground whose next line depends on what it has printed.
struct Dialogue(Running);

impl Dialogue {
    fn start(test_dir: &TestDir, arguments: &str) -> Dialogue {
        Dialogue(Running::with_pipes(playground(test_dir, arguments)))
    }

    /// The echo of a second command marks the end of the first one's output.
    fn ask(&mut self, line: &str) -> String {
        self.0.exchange(&format!("{line}\nstatus\n"), &[&format!("playground> {line}\n")]);
        self.0.expect("playground> status").replace("playground> status", "")
    }

    fn repeat_until(&mut self, line: &str, holds: impl Fn(&str) -> bool) {
        let deadline = Instant::now() + PATIENCE;
        while let Some(printed) = Some(self.ask(line)).filter(|printed| !holds(printed)) {
            assert!(Instant::now() < deadline, "{line}: {printed}");
        }
    }
}

#[test]
fn the_fence_ends_the_losses_of_a_client_that_is_cut_off() {
    let test_dir = TestDir::new("playground");
    let mut dialogue = Dialogue::start(&test_dir, "sentinel --empty");
    has(&dialogue.ask("cut primary sentinel1 client"), &[" instead of node"]);
    dialogue.repeat_until("wait 2", |report| report.contains("have been failing") && lost(report).0 == 0);
    has(&dialogue.ask("sentinel1 SENTINEL REPORT main"), &["writes wait at the primary"]);
    let healed = dialogue.ask("heal");
    assert!(healed.contains("failed for ") && !healed.contains("have been failing"), "{healed}");
}

/// A thousand writes take ten seconds or more, which is long after a fence would have begun.
#[test]
fn without_the_fence_a_client_that_is_cut_off_loses_each_write() {
    let test_dir = TestDir::new("playground");
    let mut dialogue = Dialogue::start(&test_dir, "sentinel --empty");
    dialogue.ask("sentinels SENTINEL SET main fence no");
    let (_, at_failover) = lost(&dialogue.ask("cut primary sentinel1 client"));
    let (count, all) = lost(&dialogue.ask("wait 1"));
    assert_eq!(count, all - at_failover);
    dialogue.repeat_until("wait 1", |report| matches!(lost(report), (1.., all) if all > at_failover + 1000));
}

/// Runs the queries that `samples` lists, and returns their replies.
fn sample_replies(arguments: &str) -> Vec<String> {
    let test_dir = TestDir::new("playground");
    let mut dialogue = Dialogue::start(&test_dir, arguments);
    let list = dialogue.ask("samples");
    let queries = list.lines().skip(1).map(|line| line.trim().split_once(' ').unwrap().1.trim());
    let replies = Vec::from_iter(queries.map(|query| dialogue.ask(query)));
    for nothing in ["(error)", "(nil)", "(empty", "(integer) 0", "[]"] {
        assert!(!replies.concat().contains(nothing), "{arguments}: {replies:#?}");
    }
    replies
}

#[test]
fn each_sample_query_finds_data_in_each_topology() {
    for topology in
        ["single", "replicas", "sentinel", "cluster", "group", "strong-cluster --shards 2", "regions"]
    {
        // The sum of a warehouse's sales needs the orders of all shards.
        has(&sample_replies(topology).concat(), &["Storm jacket", "Head torch", "\"6777\""]);
    }
    assert_eq!(play("single --empty", ["KEYS shop:*", "FT._LIST"]), ["(empty array)\n"; 2]);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn servers_without_modules_get_the_other_samples() {
    for server in ["redis-server", "valkey9-server"] {
        assert_eq!(sample_replies(&format!("single --server {server}")).len(), 6);
    }
}

#[test]
fn the_doctor_sees_both_sides_of_a_cut() {
    let [_, findings] = play("sentinel", ["cut primary", "doctor"]);
    has(&findings, &["Sentinel, 6 nodes", "DANGER two-primaries"]);
}

#[test]
fn the_console_gives_new_links_and_ends_with_a_playground_that_is_killed() {
    let test_dir = TestDir::new("playground");
    let mut dialogue = Dialogue::start(&test_dir, "single");
    let printed = [(); 2].map(|()| dialogue.ask("console"));
    let [first, second] =
        printed.each_ref().map(|it| it.split_once("http://").unwrap().1.split_once("/#").unwrap());
    assert!(first.0 == second.0 && first.1 != second.1, "{printed:?}");
    TcpStream::connect(first.0).unwrap();
    assert_eq!(
        processes_below(&test_dir),
        4,
        "the playground, the owner of its directory, a node, the console"
    );
    drop(dialogue);
    wait_until_nothing_is_left(&test_dir);
}
