//! The default limit of the file on a small disk, which is a tmpfs in a namespace of the test.

use std::path::Path;
use std::process::Command;

use super::{SMALL, VALUE_BYTES, assert_values, figure, fill, value};
use crate::process::{OURS, Server, TestDir};

const DISK_VARIABLE: &str = "SEAWALL_TEST_DISK";
const MB: usize = 1 << 20;
/// The lowest limit is 128 MB. These values fit neither there nor, beside it, into `maxmemory`.
const KEYS: usize = 130 * MB / VALUE_BYTES;
/// The limit on a disk whose quarter is less.
const LIMIT_BYTES_MIN: usize = 128 * MB;

/// Runs the calling test again, with a disk of this size. It needs no root, but a system that allows user namespaces.
fn on_disk(megabytes: usize, test: impl FnOnce(&Path)) {
    if let Some(disk) = std::env::var_os(DISK_VARIABLE) {
        return test(disk.as_ref());
    }
    let (disk, name) = (TestDir::new("small-disk"), std::thread::current().name().unwrap().to_owned());
    let line = "mount -t tmpfs -o size=$0m none \"$SEAWALL_TEST_DISK\" && exec \"$@\"";
    let output = Command::new("unshare")
        .args(["--map-root-user", "--mount", "sh", "-c", line, &megabytes.to_string()])
        .arg(std::env::current_exe().unwrap())
        .args(["--include-ignored", "--exact", &name])
        .env(DISK_VARIABLE, &disk.0)
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(text.contains("1 passed"), "{text}");
}

fn start(disk: &Path, options: &[&str]) -> Server {
    Server::start(OURS, disk, &[SMALL, options].concat())
}

fn limit_bytes(server: &Server) -> usize {
    figure(&mut server.client(), "flex_max_storage_bytes")
}

/// A server without cold values that has written an RDB file, which is small.
fn saved(directory: &Path) -> Server {
    let server = Server::start(OURS, directory, &["--save", "", "--repl-diskless-sync-delay", "0"]);
    fill(&mut server.client(), KEYS);
    server.client().run(&["SAVE"]);
    server
}

/// The server has all values, has stayed near `maxmemory`, and takes a tenth more.
fn assert_healthy(server: &Server) {
    let client = &mut server.client();
    assert!(figure(client, "used_memory_peak") < 24 * MB, "{}", server.log());
    assert_values(client, (0..KEYS).step_by(500));
    client
        .run_together(&Vec::from_iter((KEYS..KEYS + KEYS / 10).map(|it| format!("SET {it} {}", value(it)))));
}

#[test]
#[ignore = "needs a user namespace: ci/test servers"]
fn the_files_of_a_server_do_not_lower_its_limit() {
    on_disk(800, |disk| {
        let options = ["--appendonly", "yes", "--rdbcompression", "no"];
        let server = start(disk, &options);
        let limit = limit_bytes(&server);
        fill(&mut server.client(), KEYS);
        // The keys may have caused a rewrite of the AOF, during which SAVE is refused.
        server.wait_until("it has saved", |client| match client.ask(&["SAVE"]).as_error() {
            Some(error) if error.starts_with(b"ERR Another child process") => false,
            Some(error) => panic!("{}", error.escape_ascii()),
            None => true,
        });
        server.kill();
        let server = start(disk, &options);
        assert_eq!(limit_bytes(&server), limit);
        assert_healthy(&server);
    });
}

#[test]
#[ignore = "needs a user namespace: ci/test servers"]
fn a_load_raises_the_default_limit_but_not_one_that_is_set() {
    on_disk(400, |disk| {
        saved(disk).kill();
        assert_healthy(&start(disk, &[]));
        assert_eq!(limit_bytes(&start(disk, &["--flex-max-storage", "128mb"])), LIMIT_BYTES_MIN);
        // A cache gets no more than it needs, or each start would raise its limit further.
        let cache = start(disk, &["--maxmemory-policy", "allkeys-lru"]);
        assert_values(&mut cache.client(), (0..KEYS).step_by(500));
        assert!((LIMIT_BYTES_MIN + 1..=LIMIT_BYTES_MIN + 32 * MB).contains(&limit_bytes(&cache)));
    });
}

#[test]
#[ignore = "needs a user namespace: ci/test servers"]
fn a_replica_raises_the_default_limit_for_a_full_resync_and_for_the_stream() {
    on_disk(400, |disk| {
        let test_dir = TestDir::new("flex-primary");
        let primary = saved(&test_dir.0);
        let replica = start(disk, &["--replicaof", &format!("127.0.0.1 {}", primary.port)]);
        replica.wait_until("it follows", |client| client.info("master_link_status") == "up");
        let (limit, client) = (limit_bytes(&replica), &mut primary.client());
        for first in (2 * KEYS..5 * KEYS / 2).step_by(100) {
            client.run_together(&Vec::from_iter(
                (first..first + 100).map(|it| format!("SET {it} {}", value(it))),
            ));
            client.run(&["WAIT 1 0"]);
        }
        replica.client().run(&["REPLICAOF NO ONE"]);
        assert!(limit_bytes(&replica) > limit);
        assert_healthy(&replica);
    });
}

#[test]
#[ignore = "needs a user namespace: ci/test servers"]
fn the_default_limit_is_not_raised_beyond_the_disk() {
    on_disk(160, |disk| {
        saved(disk).kill();
        assert!((LIMIT_BYTES_MIN + 1..160 * MB).contains(&limit_bytes(&start(disk, &[]))));
    });
}
