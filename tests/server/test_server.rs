//! `seawall test-server`: its clock, the state after a reset, and its end.

use std::io::{BufRead, BufReader, Write};
use std::process::{Child, ChildStdout, Command, Output, Stdio};
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use crate::process::{Client, OURS, PATIENCE, Server, TestDir, ok};

/// The tool with `--control`.
struct Tool {
    process: Child,
    output: BufReader<ChildStdout>,
    url: String,
    test_dir: TestDir,
}

impl Tool {
    fn start(arguments: &[&str]) -> Tool {
        Tool::of(Command::new(OURS).args(["test-server", "--control"]).args(arguments))
    }

    fn of(command: &mut Command) -> Tool {
        let test_dir = TestDir::new("test-server");
        command.env("TMPDIR", &test_dir.0).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut process = command.spawn().unwrap();
        let output = BufReader::new(process.stdout.take().unwrap());
        let mut tool = Tool { process, output, url: String::new(), test_dir };
        tool.url = tool.read_line();
        tool
    }

    fn read_line(&mut self) -> String {
        let mut line = String::new();
        self.output.read_line(&mut line).unwrap();
        line.trim_end().to_owned()
    }

    fn answer(&mut self, line: &str) -> String {
        writeln!(self.process.stdin.as_ref().unwrap(), "{line}").unwrap();
        self.read_line()
    }

    /// The URL stays the same after each line.
    fn tell(&mut self, line: &str) {
        let answer = self.answer(line);
        assert!(answer.starts_with(&format!("OK REDIS_URL={} ", self.url)), "{line}: {answer}");
    }

    fn port(&self) -> u16 {
        port_of(&self.url)
    }

    fn client(&self) -> Client {
        Client::open(self.port()).unwrap()
    }

    /// A client for each address in one of the variables.
    fn clients(&mut self, variable: &str) -> Vec<Client> {
        let answer = self.answer("env");
        let addresses = answer.split(' ').find_map(|it| it.strip_prefix(variable)?.strip_prefix('='));
        addresses.unwrap().split(',').map(|it| Client::open(port_of(it)).unwrap()).collect()
    }

    fn has_files(&self) -> bool {
        std::fs::read_dir(&self.test_dir.0).unwrap().next().is_some()
    }
}

impl Drop for Tool {
    /// `wait` closes the input first.
    fn drop(&mut self) {
        let _ = self.process.wait();
    }
}

fn port_of(address: &str) -> u16 {
    address.rsplit_once(':').expect(address).1.parse().unwrap()
}

fn text(reply: &Value) -> String {
    String::from_utf8_lossy(reply.as_bytes().or(reply.as_error()).unwrap_or_default()).into_owned()
}

fn number(client: &mut Client, line: &str) -> i64 {
    let reply = client.ask(&Vec::from_iter(line.split(' ')));
    reply.as_integer().unwrap_or_else(|| panic!("{line}: {reply:?}"))
}

fn wait_until(what: &str, mut holds: impl FnMut() -> bool) {
    let began = Instant::now();
    while !holds() {
        assert!(began.elapsed() < PATIENCE, "waited in vain until {what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn block(tool: &Tool, line: &str) -> Client {
    let (mut client, mut observer) = (tool.client(), tool.client());
    let before: u64 = observer.info("blocked_clients").parse().unwrap();
    client.send(&Vec::from_iter(line.split(' ')));
    wait_until("the client is blocked", || observer.info("blocked_clients") == (before + 1).to_string());
    client
}

fn is_closed(client: &mut Client) -> bool {
    text(&client.receive()).starts_with("the connection has ended")
}

#[test]
fn an_ordinary_server_refuses_to_move_its_clock() {
    let server = Server::ours(&[]);
    let mut client = server.client();
    client.run(&["SET key value EX 1000"]);
    for request in [&["DEBUG", "CLOCK", "ADVANCE", "2000000"][..], &["DEBUG", "CLOCK", "RESET"]] {
        assert!(text(&client.ask(request)).starts_with("ERR The clock can be moved only in a server that"));
    }
    assert_eq!(number(&mut client, "EXISTS key"), 1);
}

#[test]
fn keys_and_fields_have_expired_when_the_clock_has_moved_by_their_ttl() {
    let mut tool = Tool::start(&["--set", "notify-keyspace-events Ex"]);
    let (mut client, mut subscriber) = (tool.client(), tool.client());
    subscriber.run(&["SUBSCRIBE __keyevent@0__:expired"]);
    client.run_together(&Vec::from_iter((0..20_000).map(|it| format!("SET key{it} value EX 3600"))));
    client.run(&["SET longer value EX 7200", "HSET hash field value", "HEXPIRE hash 3600 FIELDS 1 field"]);
    tool.tell("advance 3600");
    assert_eq!(number(&mut client, "DBSIZE"), 1);
    assert!((3000..=3600).contains(&number(&mut client, "TTL longer")));
    assert_eq!(text(&subscriber.receive().as_values().unwrap()[0]), "message");
}

#[test]
fn a_pipeline_sees_its_own_jump() {
    let tool = Tool::start(&[]);
    let mut client = tool.client();
    let lines = ["SET key value PX 60000", "DEBUG CLOCK ADVANCE 60000", "EXISTS key"];
    client.send_all(&lines.map(|line| line.split(' ').collect()));
    assert_eq!([(); 3].map(|()| client.receive()), [ok(), ok(), Value::Integer(0)]);
}

#[test]
fn a_jump_counts_against_the_timeouts_of_blocked_clients() {
    let mut tool = Tool::start(&[]);
    let lines = ["BLPOP list 3600", "BLPOP other 3600.3", "BLPOP list 7200", "BLPOP list 0"];
    let [mut over, mut nearly_over, mut longer, mut endless] = lines.map(|line| block(&tool, line));
    tool.tell("advance 3600");
    tool.client().run(&["RPUSH list first second"]);
    for (client, element) in [(&mut longer, "first"), (&mut endless, "second")] {
        assert_eq!(text(&client.receive().as_values().unwrap()[1]), element);
    }
    assert_eq!([over.receive(), nearly_over.receive()], [Value::Null, Value::Null]);
}

#[test]
fn a_blocked_reader_claims_what_has_become_idle_during_a_jump() {
    let mut tool = Tool::start(&[]);
    tool.client().run(&[
        "XGROUP CREATE s g $ MKSTREAM",
        "XADD s 1-1 f v",
        "XREADGROUP GROUP g one STREAMS s >",
    ]);
    let mut reader = block(&tool, "XREADGROUP GROUP g two BLOCK 2000000 CLAIM 1000000 STREAMS s >");
    tool.tell("advance 3000");
    assert_eq!(reader.receive().as_values().map(<[_]>::len), Some(1));
}

#[test]
fn a_jump_counts_as_idle_time() {
    let mut tool = Tool::start(&["--set", "timeout 100000"]);
    let (mut idle, mut busy) = (tool.client(), tool.client());
    idle.run(&["SET key value", "CLIENT SETNAME idle"]);
    tool.tell("advance 90000");
    assert!(number(&mut busy, "OBJECT IDLETIME key") >= 90_000);
    let list = text(&busy.ask(&["CLIENT", "LIST", "IDLE", "90000"]));
    assert!(list.lines().count() == 1 && list.contains(" name=idle age=900"), "{list}");
    let mut blocked = block(&tool, "BLPOP list 150000");
    tool.tell("advance 20000");
    assert!(is_closed(&mut idle));
    assert_eq!(number(&mut busy, "EXISTS key"), 1);
    tool.tell("advance 140000");
    assert_eq!((blocked.receive(), number(&mut blocked, "EXISTS key")), (Value::Null, 1));
}

#[test]
fn a_reset_removes_data_and_waiting_clients_and_keeps_idle_ones() {
    let mut tool = Tool::start(&[]);
    let (mut client, mut subscriber, mut blocked) =
        (tool.client(), tool.client(), block(&tool, "BLPOP list 0"));
    let library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
    assert_eq!(text(&client.ask(&["FUNCTION", "LOAD", library])), "lib");
    client.run(&[
        "FT.CREATE index SCHEMA title TEXT",
        "FT.ALIASADD alias index",
        "SELECT 3",
        "SET key value",
        "CONFIG GET port",
    ]);
    subscriber.run(&["SUBSCRIBE channel"]);
    let mut in_transaction = tool.client();
    in_transaction.run(&["MULTI"]);
    tool.tell("advance 86400");
    tool.tell("reset");
    assert!(is_closed(&mut subscriber) && is_closed(&mut in_transaction));
    assert_eq!(blocked.receive(), Value::Null);
    assert_eq!((number(&mut client, "DBSIZE"), client.info("keyspace_hits")), (0, "0".into()));
    client.run(&["SELECT 0"]);
    for request in [&["FUNCTION", "LIST"][..], &["FT._LIST"]] {
        assert_eq!(client.ask(request).as_values(), Some(&[][..]));
    }
    let soon = std::time::UNIX_EPOCH.elapsed().unwrap().as_secs() + 3600;
    client.run(&[
        "FT.CREATE other SCHEMA title TEXT",
        "FT.ALIASADD alias other",
        &format!("SET key value EXAT {soon}"),
    ]);
    assert_eq!(number(&mut client, "EXISTS key"), 1);
}

#[test]
fn a_reset_releases_each_blocking_command_of_a_pipeline() {
    let mut tool = Tool::start(&[]);
    let (mut worker, mut client) = (tool.client(), tool.client());
    worker.send_all(&[
        vec!["BLPOP", "jobs", "0"],
        vec!["BLPOP", "jobs", "0"],
        vec!["BLPOP", "jobs", "0"],
        vec!["SET", "late", "1"],
    ]);
    wait_until("the worker is blocked", || client.info("blocked_clients") == "1");
    tool.tell("reset");
    client.run(&["RPUSH jobs next"]);
    assert_eq!((number(&mut client, "LLEN jobs"), number(&mut client, "EXISTS late")), (1, 0));
    assert_eq!(
        [worker.receive(), worker.receive(), worker.receive()],
        [Value::Null, Value::Null, Value::Null]
    );
}

#[test]
fn a_reset_starts_a_new_process_after_changes_beyond_the_data() {
    let mut tool = Tool::start(&[]);
    let tests: [&[&str]; 9] = [
        &["CONFIG SET maxmemory 1"],
        &["CONFIG SET maxmemory 1", "CONFIG RESETSTAT"],
        &["MULTI", "ACL SETUSER other on", "EXEC"],
        &["CONFIG SET requirepass secret", "CLIENT KILL TYPE normal"],
        &["DEBUG SET-ACTIVE-EXPIRE 0"],
        &["FT.DICTADD words word"],
        &["CLIENT PAUSE 600000 WRITE"],
        &["SET key value", "SAVE"],
        &["CONFIG SET appendonly yes", "SET key value"],
    ];
    for lines in tests {
        let mut client = tool.client();
        let run_id = client.info("run_id");
        client.run(lines);
        tool.tell("reset");
        assert_ne!(tool.client().info("run_id"), run_id, "{lines:?}");
        assert_eq!(number(&mut tool.client(), "DBSIZE"), 0, "{lines:?}");
    }
    tool.client().ask(&["SHUTDOWN"]);
    tool.tell("reset");
    tool.client().run(&["PING"]);
}

#[test]
fn a_reset_leaves_a_server_alone_that_has_taken_the_port() {
    let mut tool = Tool::start(&[]);
    let (mut client, test_dir) = (tool.client(), TestDir::new("other"));
    client.run(&["CONFIG SET port 0", "CLIENT KILL TYPE normal"]);
    let other = Server::start_at(OURS, &test_dir.0, tool.port(), &["--enable-debug-command", "yes"]);
    // With this one call of DEBUG, its statistics look like those of the tool's own server.
    other.client().run(&["SET key value", "DEBUG STRINGMATCH-LEN a a"]);
    let answer = tool.answer("reset");
    assert!(answer.starts_with("OK ") && !answer.contains(&format!("{} ", tool.url)), "{answer}");
    assert_eq!(number(&mut other.client(), "EXISTS key"), 1);
}

#[test]
fn a_reset_empties_the_change_feed() {
    let mut tool = Tool::start(&["--set", "change-feed ~*"]);
    tool.client().run(&["SET earlier value"]);
    tool.tell("reset");
    let reply = tool.client().ask(&["XRANGE", "__feed__", "-", "+"]);
    assert!(reply.as_values().is_some_and(|entries| entries.len() <= 1), "{reply:?}");
}

/// The key `b` has slot 3300, which the first shard of a cluster owns.
fn moves_all_clocks_and_resets_in_place(topology: &str) -> Tool {
    let mut tool = Tool::start(&[topology, "--set", "requirepass \"a b@c\""]);
    assert!(tool.url.starts_with("redis://default:a%20b%40c@127.0.0.1:"), "{}", tool.url);
    let mut nodes = tool.clients("REDIS_NODES");
    nodes.iter_mut().for_each(|node| assert_eq!(node.ask(&["AUTH", "a b@c"]), ok()));
    for _ in 0..2 {
        nodes[0].run(&["SET b value EX 3600", "SET {b}lasting value"]);
        tool.tell("advance 3600");
        assert_eq!((number(&mut nodes[0], "EXISTS b"), number(&mut nodes[0], "EXISTS {b}lasting")), (0, 1));
        tool.tell("reset");
        nodes.iter_mut().for_each(|node| assert_eq!(node.info("keyspace_misses"), "0"));
        assert_eq!(number(&mut nodes[0], "DBSIZE"), 0);
    }
    tool
}

#[test]
fn several_servers_with_sentinels_are_restored_after_a_failover() {
    let mut tool = moves_all_clocks_and_resets_in_place("sentinel");
    let primary_port = |tool: &mut Tool| {
        let reply = tool.clients("REDIS_SENTINELS")[0].ask(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"]);
        text(&reply.as_values().unwrap()[1]).parse::<u16>().unwrap()
    };
    let port = tool.port();
    tool.clients("REDIS_SENTINELS")[0].run(&["SENTINEL FAILOVER main"]);
    wait_until("another server is the primary", || primary_port(&mut tool) != port);
    tool.tell("reset");
    assert_eq!(primary_port(&mut tool), port);
}

#[test]
fn several_servers_form_a_cluster() {
    moves_all_clocks_and_resets_in_place("cluster").tell("restart");
}

#[test]
fn several_servers_form_a_group() {
    moves_all_clocks_and_resets_in_place("group").tell("restart");
}

#[test]
fn a_server_in_an_endless_script_ends_when_the_tool_is_killed() {
    let mut tool = Tool::start(&["--set", "busy-reply-threshold 1"]);
    let (mut client, mut other) = (tool.client(), tool.client());
    client.send(&["EVAL", "while true do end", "0"]);
    wait_until("the script runs", || text(&other.ask(&["GET", "key"])).starts_with("BUSY"));
    tool.process.kill().unwrap();
    assert!(is_closed(&mut client));
}

#[test]
fn the_tool_ends_and_leaves_no_files_when_its_parent_is_killed() {
    let mut tool = Tool::of(Command::new("sh").args(["-c", "\"$0\" test-server & read line", OURS]));
    let mut client = tool.client();
    assert!(client.ask(&["SAVE"]) == ok() && tool.has_files());
    tool.process.kill().unwrap();
    assert!(is_closed(&mut client));
    assert!(tool.read_line().is_empty() && !tool.has_files());
}

fn run(arguments: &[&str]) -> Output {
    let test_dir = TestDir::new("test-server");
    let output =
        Command::new(OURS).arg("test-server").args(arguments).env("TMPDIR", &test_dir.0).output().unwrap();
    assert_eq!(std::fs::read_dir(&test_dir.0).unwrap().count(), 0, "{output:?}");
    output
}

#[test]
fn a_command_gets_the_url_and_gives_the_status() {
    let output = run(&["--", "sh", "-c", "\"$0\" cli -u \"$REDIS_URL\" PING; exit 7", OURS]);
    assert_eq!((output.status.code(), &output.stdout[..]), (Some(7), &b"PONG\n"[..]));
    let output = run(&["--", "sh", "-c", "kill $PPID; exec sleep 600"]);
    assert_eq!(output.status.code(), Some(128 + 15));
}

#[test]
fn mistakes_are_named() {
    let other = Server::ours(&[]);
    let port = other.port.to_string();
    for (arguments, why) in [
        (["--set", "maxmemory lots"], "maxmemory lots"),
        (["--set", "hz 10\nDIR /"], "--set cannot have 'dir'"),
        (["--set", "rename-command CONFIG \"\""], "must not rename administrative commands"),
        (["--port", &port], "Cannot listen on port"),
        (["--", "no-such-program"], "Cannot run no-such-program"),
    ] {
        let output = run(&arguments);
        assert!(
            output.status.code() == Some(1) && String::from_utf8_lossy(&output.stderr).contains(why),
            "{output:?}"
        );
    }
    let mut tool = Tool::start(&[]);
    for line in ["advance -1", "advance nan", "advance 1e12", "advance", "", "flush"] {
        assert!(tool.answer(line).starts_with("ERR "), "{line}");
    }
    tool.tell("reset");
}
