//! `--check-config`, suggestions for mistyped names, and the names of links.

use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::process::{OURS, Server, TestDir};

/// The exit status, and all that the program has printed.
fn run(program: impl AsRef<Path>, test_dir: &TestDir, line: &str, input: &str) -> (Option<i32>, String) {
    let typed = TestDir::new("typed");
    std::fs::write(typed.0.join("input"), input).unwrap();
    let input = Stdio::from(std::fs::File::open(typed.0.join("input")).unwrap());
    let other = std::env::var("SEAWALL_TEST_PROGRAM").ok().filter(|_| program.as_ref() == Path::new(OURS));
    let mut command = Command::new(other.as_ref().map_or(program.as_ref(), Path::new));
    let output = command.args(line.split(' ')).current_dir(&test_dir.0).stdin(input).output().unwrap();
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn with_file(text: &str) -> TestDir {
    let test_dir = TestDir::new("dry-run");
    std::fs::write(test_dir.0.join("a.conf"), text).unwrap();
    test_dir
}

#[test]
fn a_check_changes_and_creates_nothing() {
    let sentinel = "sentinel monitor m 127.0.0.1 1 2\nlogfile log\n";
    for (text, line) in [
        (
            "appendonly yes\ncluster-enabled yes\nlogfile log\npidfile pid\nunixsocket s\ndaemonize yes\n",
            "a.conf --check-config",
        ),
        (
            "appendonly yes\ngroup main 127.0.0.1:1 127.0.0.1:2 127.0.0.1:3\n",
            "--check-config a.conf --port 1",
        ),
        (sentinel, "a.conf --sentinel --check-config"),
        (&format!("{sentinel}sentinel state-config-file state\n"), "--sentinel a.conf --check-config"),
    ] {
        let test_dir = with_file(text);
        assert_eq!(
            run(OURS, &test_dir, line, ""),
            (Some(0), "The configuration is valid.\n".into()),
            "{text}"
        );
        assert_eq!(std::fs::read_dir(&test_dir.0).unwrap().count(), 1, "{text}");
        assert_eq!(std::fs::read_to_string(test_dir.0.join("a.conf")).unwrap(), text);
    }
}

#[test]
fn a_check_passes_beside_the_running_server() {
    let test_dir = with_file("appendonly yes\n");
    let server = Server::start(OURS, &test_dir.0, &["a.conf"]);
    assert_eq!(run(OURS, &test_dir, &format!("a.conf --port {} --check-config", server.port), "").0, Some(0));
}

#[test]
fn a_check_refuses_what_a_start_refuses() {
    for (text, reason) in [
        ("maxmemory much", "argument must be a memory value"),
        ("user a +nothing", "Unknown command"),
        ("dir gone", "Can't chdir to 'gone'"),
        ("logfile gone/log", "Can't open the log file"),
        ("port 0", "not listen anywhere"),
        ("port 0\nunixsocket gone/s", "Unix socket"),
        ("tls-port 1\ntls-cert-file gone\ntls-key-file gone", "Failed to configure TLS"),
        ("http-port PORT", "127.0.0.1:"),
        ("group main 127.0.0.1", "Set 'appendonly yes'"),
        ("cluster-enabled yes\nreplicaof 127.0.0.1 1", "not allowed in cluster mode"),
        ("cluster-enabled yes\ncluster-port PORT", "127.0.0.1:"),
        (
            "cluster-enabled yes\ncluster-port BUS\ncluster-config-file a.conf",
            "Corrupted cluster config file",
        ),
        ("appendonly yes\nappenddirname a.conf", "Not a directory"),
        ("sentinel monitor m 127.0.0.1 1 2", "not in sentinel mode"),
    ] {
        let [port, bus] = [(); 2].map(|()| crate::ports::free_port().to_string());
        let test_dir = with_file(
            &format!("bind 127.0.0.1\nport PORT\n{text}\n").replace("PORT", &port).replace("BUS", &bus),
        );
        for line in ["a.conf --check-config", "a.conf"] {
            let (status, said) = run(OURS, &test_dir, line, "");
            assert!(status == Some(1) && said.contains(reason), "{text}: {line}: {said}");
        }
    }
}

/// A link to itself cannot be opened, even by root. It stands for a file of another user.
#[test]
fn data_that_cannot_be_opened_stop_the_check_and_the_start() {
    const MANIFEST: &str = "appendonlydir/appendonly.aof.manifest";
    for (text, name) in [
        ("", "dump.rdb"),
        ("appendonly yes", "dump.rdb"),
        ("appendonly yes", "appendonly.aof"),
        ("appendonly yes", "appendonlydir/appendonly.aof.1.incr.aof"),
        ("preload-file rdb:DIR/old.rdb", "old.rdb"),
    ] {
        let test_dir = with_file("");
        let text = text.replace("DIR", test_dir.0.to_str().unwrap());
        let text = format!("bind 127.0.0.1\nport {}\n{text}\n", crate::ports::free_port());
        std::fs::write(test_dir.0.join("a.conf"), text).unwrap();
        let file = name.trim_start_matches("appendonlydir/");
        if file != name {
            std::fs::create_dir(test_dir.0.join("appendonlydir")).unwrap();
            std::fs::write(test_dir.0.join(MANIFEST), format!("file {file} seq 1 type i\n")).unwrap();
        }
        symlink(file, test_dir.0.join(name)).unwrap();
        for line in ["a.conf --check-config", "a.conf"] {
            let (status, said) = run(OURS, &test_dir, line, "");
            assert!(status == Some(1) && said.contains(&format!("{file}: ")), "{name}: {line}: {said}");
        }
        assert_eq!(test_dir.0.join(MANIFEST).exists(), file != name, "no new AOF hides the old data");
    }
}

#[test]
fn a_check_warns_of_what_has_no_effect_or_would_fail_later() {
    let (status, said) =
        run(OURS, &with_file("vm-enabled no\npidfile gone/pid\n"), "a.conf --check-config", "");
    assert!(status == Some(0) && said.contains("Warning: a.conf:1: 'vm-enabled no' is obsolete"), "{said}");
    assert!(said.contains("Warning: Can't write the PID file gone/pid"), "{said}");
    assert!(run(OURS, &with_file(""), "--check-config", "").1.contains("Warning: No file was named"));
}

fn checked(text: &str) -> (Option<i32>, String) {
    run(OURS, &with_file(text), "a.conf --check-config", "")
}

#[test]
fn check_and_start_warn_of_a_parameter_that_lacks_another() {
    for (text, warning, remedy) in [
        (
            "aof-history-seconds 86400",
            "a.conf:1: 'aof-history-seconds 86400' has no effect",
            "appendonly yes",
        ),
        ("appendfsync always", "without 'appendonly yes'", "appendonly yes"),
        ("maxmemory-policy allkeys-lru", "evicts nothing", "maxmemory 1gb"),
        ("masteruser copier", "without 'masterauth'", "masterauth pw"),
        ("http-hosts a.example", "without 'http-port'", "http-port 1"),
        ("maxmemory 2", "less than 1MB", "maxmemory 2gb"),
    ] {
        let ((status, said), test_dir) = (checked(text), with_file(text));
        assert!(status == Some(0) && said.contains(warning), "{said}");
        let server = Server::start(OURS, &test_dir.0, &["a.conf"]);
        server.wait_until(warning, |_| server.log().contains(warning));
        assert_eq!(checked(&format!("{text}\n{remedy}")).1, "The configuration is valid.\n");
    }
    let server = Server::ours(&["--appendonly", "yes", "--aof-history-seconds", "60"]);
    server.client().run(&["CONFIG SET appendonly no"]);
    server.wait_until("it warns", |_| server.log().contains("'aof-history-seconds' has no effect"));
}

#[test]
fn bundled_modules_are_skipped_with_a_warning_and_stay_in_the_file() {
    let text = "loadmodule /lib/rediscompat.so\nloadmodule /lib/redisearch.so OSS_GLOBAL_PASSWORD hunter2\n\
        loadmodule /lib/redisgears.so v8-plugin-path /lib/v8.so\nloadmodule libsearch.so\nsearch-timeout 500\n\
        search-oss-global-password hunter2\n";
    let ((status, said), test_dir) = (checked(text), with_file(text));
    assert_eq!(
        (status, said.matches("Warning: ").count(), said.contains("hunter2")),
        (Some(0), 6, false),
        "{said}"
    );
    Server::start(OURS, &test_dir.0, &["a.conf"]).client().run(&["CONFIG REWRITE"]);
    assert!(std::fs::read_to_string(test_dir.0.join("a.conf")).unwrap().starts_with(text));
}

#[test]
fn a_check_lists_all_mistakes() {
    let server = "maxmemroy 1gb\nport 1\ninclude gone\nrequirepass=hunter2\nuser a hunter2\nusr b >hunter2\nuser c +gett\n\
        user d +sett\nrename-command none a\ndir gone\n\x1b[2J";
    let sentinel = "prot 1\nsentinel monitor m 127.0.0.1 1 2\nsentinel parallel-sync m 1\n\
        sentinel monitor n 127.0.0.1 1 0\nsentinel parallel-syncs n 1\nsentinel failover-timeout m 0";
    for (text, mode, expected) in
        [(server, "", &[1, 3, 4, 5, 6, 7, 8, 9, 10, 11][..]), (sentinel, " --sentinel", &[1, 3, 4, 6])]
    {
        let (status, said) = run(OURS, &with_file(text), &format!("a.conf --check-config{mode}"), "");
        let mut lines: Vec<u32> =
            said.lines().filter_map(|it| it.split_once("at line ")?.1.parse().ok()).collect();
        lines.sort_unstable();
        assert_eq!((status, &lines[..]), (Some(1), expected), "{said}");
        assert!(!said.contains("hunter2") && !said.contains('\x1b'), "{said}");
    }
    for endless in ["include a.conf\n".repeat(9), "nonsense\n".repeat(100_000)] {
        assert!(checked(&endless).1.ends_with("There may be more mistakes.\n"));
    }
}

#[test]
fn a_wrong_value_is_shown_in_a_valid_form() {
    for (wrong, valid) in [
        ("maxmemory 1.5gb", "maxmemory 1536mb"),
        ("maxmemory 0.5G", "maxmemory 500m"),
        ("maxmemory 256Mi", "maxmemory 256mb"),
        ("repl-backlog-size 2 GiB", "repl-backlog-size 2gb"),
        ("maxmemory 1tb", "maxmemory 1024gb"),
        ("maxmemory 80%", "maxmemory 512mb"),
        ("save 900 1 # a quarter of an hour", "save 900 1"),
        ("appendonly: true", "appendonly yes"),
        ("maxmemory-policy = allkeys_lru", "maxmemory-policy allkeys-lru"),
        ("tcp-keepalive 5m", "tcp-keepalive 300"),
    ] {
        let (status, said) = checked(wrong);
        assert!(status == Some(1) && said.contains(&format!("'{valid}'")), "{said}");
        assert_eq!(checked(valid).0, Some(0));
    }
}

#[test]
fn the_nearest_name_is_suggested() {
    for (text, line, suggestion) in [
        ("maxmemroy 1gb", "a.conf", Some("maxmemory")),
        ("APPEND_ONLY yes", "a.conf --check-config", Some("appendonly")),
        ("requirepas hunter2", "a.conf", Some("requirepass")),
        ("sentinel auth-pas m hunter2", "a.conf --sentinel", Some("auth-pass")),
        ("", "--prot 1", Some("port")),
        ("", "a.conf --check-conf", Some("check-config")),
        ("", "docter 127.0.0.1:1", Some("seawall doctor")),
        ("", "help", Some("seawall --help")),
        ("", "redis.conf", None),
        ("listen_addresses *", "a.conf", None),
        ("include", "a.conf", None),
    ] {
        let (status, said) = run(OURS, &with_file(text), line, "");
        let found = said.split_once("Did you mean '").and_then(|(_, rest)| rest.strip_suffix("'?\n"));
        assert_eq!((status, found, said.contains("hunter2")), (Some(1), suggestion, false), "{said}");
    }
}

fn link(test_dir: &TestDir, name: &str) -> PathBuf {
    symlink(OURS, test_dir.0.join(name)).unwrap();
    test_dir.0.join(name)
}

#[test]
fn links_behave_as_the_programs_of_their_names() {
    let test_dir = with_file("sentinel monitor m 127.0.0.1 1 2\n");
    assert_eq!(run(link(&test_dir, "seawall-sentinel"), &test_dir, "a.conf --check-config", "").0, Some(0));
    Server::start(OURS, &test_dir.0, &[]).client().run(&["SET a 1", "SAVE"]);
    for name in ["redis-check-rdb", "valkey-check-rdb"] {
        let link = link(&test_dir, name);
        assert_eq!(
            [run(&link, &test_dir, "dump.rdb", "").0, run(&link, &test_dir, "a.conf", "").0],
            [Some(0), Some(1)]
        );
        assert!(run(&link, &test_dir, "--version", "").1.starts_with("Seawall server"));
    }
}

#[test]
fn the_version_has_the_form_of_redis_on_request() {
    let test_dir = TestDir::new("version");
    let version = |program: &Path, format: &str| {
        let output = Command::new(program).arg("--version").env("SEAWALL_VERSION_FORMAT", format).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    let (ours, [redis, valkey]) =
        (Path::new(OURS), ["redis-server", "valkey-server"].map(|it| link(&test_dir, it)));
    for line in [version(&redis, ""), version(&valkey, ""), version(ours, "redis")] {
        // Test runners take what stands between these two for three numbers.
        let numbers = line.split_once(" v=").and_then(|it| it.1.split_once(" sha=")).expect(&line).0;
        assert_eq!(numbers, seawall::config::REDIS_VERSION);
    }
    for line in [version(ours, ""), version(&redis, "seawall")] {
        assert!(
            line.starts_with(concat!("Seawall server v=", env!("CARGO_PKG_VERSION"), " redis=")),
            "{line}"
        );
    }
}

#[test]
fn a_link_named_check_aof_asks_before_it_cuts() {
    const WHOLE: &str = "*2\r\n$3\r\nDEL\r\n$1\r\na\r\n";
    for name in ["redis-check-aof", "valkey-check-aof"] {
        let test_dir = with_file(&format!("{WHOLE}*2\r\n$3"));
        let link = link(&test_dir, name);
        for (line, answer, status) in [
            ("a.conf", "y\n", 1),
            ("--fix a.conf", "n\n", 1),
            ("--fix a.conf", "", 1),
            ("--fix a.conf", "y\n", 0),
            ("--fix a.conf", "", 0),
        ] {
            assert_eq!(run(&link, &test_dir, line, answer).0, Some(status), "{line}: {answer}");
            assert_eq!(std::fs::read_to_string(test_dir.0.join("a.conf")).unwrap() == WHOLE, status == 0);
        }
    }
}

#[test]
fn the_help_lists_the_tools() {
    let (_, said) = run(OURS, &with_file(""), "--help", "");
    for tool in ["playground", "doctor", "backup", "restore", "--check-config"] {
        assert!(said.lines().any(|line| line.split(' ').next() == Some(tool)), "{said}");
    }
}
