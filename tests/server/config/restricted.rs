//! A process that the system restricts: in the threads that it may start, and in how it reaches its supervisor.
//! `ci/sandbox` tests filters of system calls.
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::process::Command;

use seawall::protocol::client::Value;
use seawall::runtime::Runtime;
use seawall::runtime::tokio::Tokio;

use super::pipes::{Started, log};
use crate::process::{OURS, PATIENCE, Server, TestDir};

/// Words before a command that make it subject to the limit on processes, from which root is exempt.
fn as_user() -> &'static str {
    let is_root = std::fs::metadata("/proc/self").unwrap().uid() == 0;
    if is_root { "setpriv --reuid 65534 --regid 65534 --clear-groups" } else { "" }
}

fn succeeds(line: &str) -> bool {
    Command::new("bash").args(["-c", line]).output().unwrap().status.success()
}

/// A directory for that user, with the program in it.
fn users_directory(name: &str) -> TestDir {
    let test_dir = TestDir::new(name);
    std::fs::set_permissions(&test_dir.0, std::fs::Permissions::from_mode(0o777)).unwrap();
    let program = std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.to_owned());
    let (path, user) = (test_dir.0.display(), as_user());
    let line = format!("cp '{program}' '{path}/program' && {user} prlimit '{path}/program' --version");
    assert!(succeeds(&line), "this needs util-linux: {line}");
    test_dir
}

#[test]
fn a_running_server_needs_no_further_thread() {
    let test_dir = users_directory("no-threads");
    let primary_dir = TestDir::new("no-threads-primary");
    let primary = Server::start(OURS, &primary_dir.0, &["--repl-diskless-sync-delay", "0"]);
    primary.client().run(&["SET c 3"]);
    let line = format!(
        "touch conf; exec {} ./program conf --port $port --bind 127.0.0.1 --save 3600 1 >log 2>&1",
        as_user()
    );
    let mut server = Started::by(&line, &test_dir.0);
    let mut client = server.client().unwrap_or_else(|| panic!("{}", log(&test_dir)));
    assert!(succeeds(&format!("{} prlimit --pid {} --nproc=1:1", as_user(), server.process.id())));
    client.run(&["SET a 1", "SAVE", "CONFIG REWRITE", "CONFIG SET appendonly yes", "SET b 2"]);
    client.run(&[&format!("REPLICAOF localhost {}", primary.port)]);
    primary.wait_until("the replica has found its primary", |_| client.info("master_link_status") == "up");
    primary.wait_until("the AOF is written", |_| client.info("aof_rewrite_in_progress") == "0");
    client.send(&["SHUTDOWN", "FORCE"]);
    assert!(server.process.wait().unwrap().success(), "{}", log(&test_dir));
}

#[test]
fn config_set_of_threads_that_the_system_refuses_changes_nothing() {
    for (limit, why) in
        [("--nproc=1:1", "Unable to start"), ("--nofile=1040:1040", "try with maxclients 980")]
    {
        let test_dir = users_directory("refused-threads");
        let options = "--port $port --bind 127.0.0.1 --maxclients 1000 --io-threads 1";
        let mut server =
            Started::by(&format!("exec {} ./program {options} >log 2>&1", as_user()), &test_dir.0);
        let mut client = server.client().unwrap_or_else(|| panic!("{}", log(&test_dir)));
        let before = client.ask(&["CONFIG", "GET", "io-threads", "io-threads-always-active"]);
        assert!(succeeds(&format!("{} prlimit --pid {} {limit}", as_user(), server.process.id())));
        let reply = client.ask(&["CONFIG", "SET", "io-threads", "8", "io-threads-always-active", "yes"]);
        assert!(
            matches!(&reply, Value::Error(text) if text.escape_ascii().to_string().contains(why)),
            "{reply:?}"
        );
        assert_eq!(client.ask(&["CONFIG", "GET", "io-threads", "io-threads-always-active"]), before);
        client.run(&["SET a 1", "GET a"]);
    }
}

#[test]
fn a_server_without_threads_says_so_and_does_not_start() {
    let test_dir = users_directory("never-threads");
    let line =
        format!("exec {} prlimit --nproc=1 ./program --port $port --bind 127.0.0.1 >log 2>&1", as_user());
    let mut server = Started::by(&line, &test_dir.0);
    assert!(server.client().is_none());
    assert_eq!(server.process.wait().unwrap().code(), Some(1), "{}", log(&test_dir));
    assert!(log(&test_dir).contains("Raise the limit on processes"), "{}", log(&test_dir));
}

#[test]
fn systemd_is_notified_through_an_abstract_socket() {
    let (test_dir, name) = (TestDir::new("abstract"), format!("seawall-test-{}", std::process::id()));
    let systemd = UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(&name).unwrap()).unwrap();
    systemd.set_read_timeout(Some(PATIENCE)).unwrap();
    let _server =
        Started::by(&format!("export NOTIFY_SOCKET=@{name}; seawall --supervised systemd"), &test_dir.0);
    let mut buffer = [0; 4096];
    let mut next = || systemd.recv(&mut buffer).map(|length| buffer[..length].to_vec()).unwrap();
    while !next().ends_with(b"\nREADY=1\n") {}
}

/// As for a file that is mounted by itself, which cannot be replaced either.
#[test]
fn a_sentinel_writes_its_file_in_place_in_a_directory_of_another_user() {
    let test_dir = users_directory("in-place");
    let (directory, file) = (test_dir.0.join("etc"), test_dir.0.join("etc/sentinel.conf"));
    let allow = |path, mode| std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).unwrap();
    std::fs::create_dir(&directory).unwrap();
    std::fs::write(&file, "sentinel monitor cache 127.0.0.1 1 2\n").unwrap();
    allow(&file, 0o666);
    allow(&directory, 0o555);
    let options = "--sentinel --port $port --bind 127.0.0.1";
    let line = format!("exec {} ./program etc/sentinel.conf {options} >log 2>&1", as_user());
    let mut sentinel = Started::by(&line, &test_dir.0);
    let mut client = sentinel.client().unwrap_or_else(|| panic!("{}", log(&test_dir)));
    let reply = client.ask(&["SENTINEL", "SET", "cache", "parallel-syncs", "7"]);
    allow(&directory, 0o755);
    assert!(reply.is_ok(), "{reply:?}");
    assert!(std::fs::read_to_string(&file).unwrap().contains("sentinel parallel-syncs cache 7\n"));
}

/// A time namespace adds to one clock what a suspension of the machine would.
#[test]
fn the_clock_of_leases_counts_the_time_in_which_the_machine_was_suspended() {
    const SUSPENDED_SECONDS: u64 = 1_000_000_000;
    let unshare = format!("unshare --time --boottime {SUSPENDED_SECONDS}");
    let own = std::env::current_exe().unwrap();
    if std::env::var_os("SEAWALL_TEST_SUSPENDED").is_some() {
        assert!(Tokio::now().0 / 1_000_000_000 >= SUSPENDED_SECONDS);
    } else if succeeds(&format!("{unshare} true")) {
        let name = std::thread::current().name().unwrap().to_owned();
        let run = format!("SEAWALL_TEST_SUSPENDED=1 {unshare} '{}' --exact {name}", own.display());
        assert!(succeeds(&format!("{run} | grep '1 passed'")));
    }
}
