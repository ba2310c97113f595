//! How a process uses its configuration: supervision, background mode, sources of the configuration, and
//! interaction with the system.
use std::net::TcpListener;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use crate::ports;
use crate::process::{Client, OURS, PATIENCE, Server, TestDir, ok};

/// The messages to systemd, up to the end of the process.
struct Notifications(UnixDatagram);

impl Notifications {
    fn open(test_dir: &Path) -> Notifications {
        let socket = UnixDatagram::bind(test_dir.join("notify")).unwrap();
        socket.set_read_timeout(Some(PATIENCE)).unwrap();
        Notifications(socket)
    }

    fn next(&self) -> String {
        let mut buffer = [0; 4096];
        let length = self.0.recv(&mut buffer).expect("systemd is told something");
        String::from_utf8_lossy(&buffer[..length]).into_owned()
    }

    fn wait_for(&self, line: &str) {
        while !self.next().lines().any(|told| told == line) {}
    }

    fn rest(&self) -> String {
        self.0.set_nonblocking(true).unwrap();
        let mut buffer = [0; 4096];
        let mut all = Vec::new();
        while let Ok(length) = self.0.recv(&mut buffer) {
            all.extend_from_slice(&buffer[..length]);
            all.push(b'\n');
        }
        String::from_utf8(all).unwrap()
    }
}

fn supervised(test_dir: &Path, port: u16) -> Command {
    let mut command = Command::new(OURS);
    command.args(["--port", &port.to_string(), "--bind", "127.0.0.1", "--supervised", "systemd"]);
    command.env("NOTIFY_SOCKET", test_dir.join("notify")).current_dir(test_dir);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    command
}

#[test]
fn systemd_hears_of_a_node_that_serves_and_of_its_end() {
    let test_dir = TestDir::new("supervised");
    let server = Server::start(OURS, &test_dir.0, &["--save", ""]);
    server.client().run(&["DEBUG POPULATE 50000 key 8", "SAVE"]);
    server.kill();
    let systemd = Notifications::open(&test_dir.0);
    let port = ports::free_port();
    let mut process = supervised(&test_dir.0, port).spawn().unwrap();
    systemd.wait_for("READY=1");
    let mut client = Client::open(port).expect("it listens");
    assert_eq!(client.ask(&["DBSIZE"]), Value::Integer(50_000));
    client.send(&["SHUTDOWN"]);
    systemd.wait_for("STOPPING=1");
    assert!(process.wait().unwrap().success());
}

#[test]
fn a_node_that_cannot_read_its_data_is_never_ready() {
    let test_dir = TestDir::new("unready");
    std::fs::write(test_dir.dump(), b"REDIS0009 and no more than that").unwrap();
    let systemd = Notifications::open(&test_dir.0);
    let status = supervised(&test_dir.0, ports::free_port()).status().unwrap();
    assert!(!status.success());
    let told = systemd.rest();
    assert!(told.contains("STATUS=") && !told.contains("READY=1"), "{told}");
}

/// Without a supervisor in the environment, `supervised` does not keep a process in the foreground. After the
/// fork, jemalloc must still have the threads that return memory to the system.
#[test]
fn a_background_process_keeps_its_allocator_threads() {
    let test_dir = TestDir::new("background");
    let port = ports::free_port();
    let pid_file = test_dir.0.join("pid");
    let mut command = supervised(&test_dir.0, port);
    command.env_remove("NOTIFY_SOCKET").args(["--daemonize", "yes", "--pidfile"]).arg(&pid_file);
    assert!(command.status().unwrap().success(), "the process that was started ends at once");
    let deadline = Instant::now() + PATIENCE;
    let mut client = loop {
        match Client::open(port) {
            Some(client) => break client,
            None => assert!(Instant::now() < deadline, "nothing listens"),
        }
        std::thread::sleep(Duration::from_millis(2));
    };
    let process = client.info("process_id");
    let names = |process: &str| {
        let threads = std::fs::read_dir(format!("/proc/{process}/task")).unwrap();
        // A thread may have ended since the directory was read.
        let name = |thread: std::fs::DirEntry| std::fs::read_to_string(thread.path().join("comm")).ok();
        threads.filter_map(|thread| name(thread.ok()?)).collect::<Vec<_>>()
    };
    // A new thread sets its name when it first runs.
    let is_there = |threads: &[String]| threads.iter().any(|name| name.starts_with("jemalloc"));
    let mut threads = names(&process);
    while !is_there(&threads) && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(2));
        threads = names(&process);
    }
    client.send(&["SHUTDOWN", "NOSAVE"]);
    assert!(is_there(&threads), "{threads:?}");
}

#[test]
fn file_and_options_are_read_as_one() {
    let test_dir = TestDir::new("sources");
    let file = test_dir.0.join("redis.conf");
    std::fs::write(&file, "save 900 1\nrequirepass wrong\n").unwrap();
    let options =
        ["--save", "60 1000", "--requirepass", "", "--client-output-buffer-limit", r#""pubsub" 0 0 0"#];
    let server = Server::start(OURS, &test_dir.0, &[&[file.to_str().unwrap()], &options[..]].concat());
    let mut client = server.client();
    let mut get = |name| client.ask(&["CONFIG", "GET", name]);
    let pair = |name: &str, value: &str| {
        Value::Array([name, value].map(|text| Value::Bulk(text.as_bytes().to_vec())).to_vec())
    };
    assert_eq!(get("save"), pair("save", "900 1 60 1000"));
    let limits = "normal 0 0 0 slave 268435456 67108864 60 pubsub 0 0 0";
    assert_eq!(get("client-output-buffer-limit"), pair("client-output-buffer-limit", limits));
}

#[test]
fn a_host_name_is_an_address_to_listen_on() {
    let test_dir = TestDir::new("name");
    // Only the lower-case name is known without a lookup.
    let server = Server::start(OURS, &test_dir.0, &["--bind", "LOCALHOST"]);
    assert_eq!(server.client().ask(&["PING"]), Value::Simple(b"PONG".to_vec()));
}

#[test]
fn a_primary_sees_the_address_that_was_chosen() {
    let test_dir = TestDir::new("source");
    let primary = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = primary.local_addr().unwrap().port().to_string();
    let options = ["--bind-source-addr", "127.0.0.2", "--replicaof", "127.0.0.1", &port];
    let _replica = Server::start(OURS, &test_dir.0, &options);
    let (_, from) = primary.accept().unwrap();
    assert_eq!(from.ip().to_string(), "127.0.0.2");
}

#[test]
fn what_the_system_refuses_is_named_with_its_line() {
    let test_dir = TestDir::new("refused");
    let file = test_dir.0.join("redis.conf");
    for (line, reason) in [
        ("dir /nowhere/at/all", "Can't chdir to '/nowhere/at/all': No such file or directory"),
        ("logfile /nowhere/at/all.log", "Can't open the log file: No such file or directory"),
    ] {
        std::fs::write(&file, format!("port 0\n{line}\n")).unwrap();
        let output = Command::new(OURS).arg(&file).current_dir(&test_dir.0).output().unwrap();
        let said = String::from_utf8(output.stderr).unwrap();
        assert!(said.contains(&format!("redis.conf, at line 2\n>>> '{line}'\n{reason}")), "{said}");
    }
}

#[test]
fn linux_is_told_how_soon_to_end_the_process() {
    let test_dir = TestDir::new("score");
    let score = |process: u32| std::fs::read_to_string(format!("/proc/{process}/oom_score_adj")).unwrap();
    let before: i32 = score(std::process::id()).trim().parse().unwrap();
    let options = ["--oom-score-adj", "relative", "--oom-score-adj-values", "1", "2", "3"];
    let server = Server::start(OURS, &test_dir.0, &options);
    let expected = |above: i32| format!("{}\n", (before + above).min(1000));
    assert_eq!(score(server.process_id()), expected(1));
    let mut client = server.client();
    assert_eq!(client.ask(&["CONFIG", "SET", "oom-score-adj-values", "3 4 5"]), ok());
    assert_eq!(score(server.process_id()), expected(3));
    // No server listens on this port.
    assert_eq!(client.ask(&["REPLICAOF", "127.0.0.1", "1"]), ok());
    server.wait_until("a replica has its own score", |_| score(server.process_id()) == expected(4));
}

#[test]
fn saved_users_outlast_a_restart_and_a_wrong_file_changes_nothing() {
    let test_dir = TestDir::new("acl-file");
    let (file, options) = (test_dir.0.join("users.acl"), ["--aclfile", "users.acl"]);
    std::fs::write(&file, "").unwrap();
    let server = Server::start(OURS, &test_dir.0, &options);
    server.client().run(&["ACL SETUSER app on >secret ~a* +@read (+set ~b)", "ACL SAVE"]);
    let users = server.client().ask(&["ACL", "LIST"]);
    assert!(!std::fs::read_to_string(&file).unwrap().contains("secret"));
    server.kill();

    let server = Server::start(OURS, &test_dir.0, &options);
    std::fs::write(&file, "user other on\nuser app +@all -flushal\n").unwrap();
    let refusal = server.client().ask(&["ACL", "LOAD"]);
    assert!(
        refusal.as_error().unwrap().starts_with(b"ERR users.acl:2: Error in applying operation '-flushal'")
    );
    assert_eq!(server.client().ask(&["ACL", "LIST"]), users);
    server.kill();
    assert!(!Server::spawn(OURS, &test_dir.0, &options).ended().success());
}

#[test]
fn a_limit_below_the_memory_in_use_is_named_in_the_log() {
    let test_dir = TestDir::new("low-limit");
    let server = Server::start(OURS, &test_dir.0, &["--logfile", "log"]);
    let warnings = || {
        let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
        log.matches("is smaller than the current memory usage (").count()
    };
    let mut client = server.client();
    client.run(&["CONFIG SET maxmemory 10gb"]);
    assert_eq!(warnings(), 0);
    client.run(&["CONFIG SET maxmemory 1000"]);
    assert_eq!(warnings(), 1);
    client.run(&["CONFIG SET maxmemory 0"]);
    assert_eq!(warnings(), 1);
}
