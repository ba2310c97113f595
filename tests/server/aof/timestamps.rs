//! Timestamp annotations. They are written if the configuration says so, and an AOF can be truncated at one
//! of them.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::content::{assert_same, content};
use super::data::{Kinds, OPTIONS, deeds, fill};
use super::files;
use super::travel::expected;
use crate::process::{OURS, Server, TestDir, copy_folder};

fn times(bytes: &[u8]) -> Vec<u64> {
    let text = String::from_utf8_lossy(bytes).into_owned();
    let time = |line: &str| line.strip_prefix("#TS:")?.trim_end().parse().ok();
    text.lines().filter_map(time).collect()
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn times_are_written_and_passed_over() {
    for (one, other) in [(OURS, "redis-server"), ("redis-server", OURS)] {
        let test_dir = TestDir::new(&format!("log-times-{}", one.len()));
        let options = [OPTIONS, &["--aof-timestamp-enabled", "yes"]].concat();
        let server = Server::start(one, &test_dir.0, &options);
        let mut client = server.client();
        fill(&mut client, Kinds::COMMON);
        deeds(&mut client, "first:", Kinds::COMMON);
        let held = content(&mut client);
        server.kill();
        let times = times(&fs::read(files::last_file(&test_dir.0)).unwrap());
        assert!(!times.is_empty() && times.is_sorted(), "{one}: {times:?}");
        files::check(&test_dir.0, true);
        let before = expected(one, &test_dir, held);
        let server = Server::start(other, &test_dir.0, &options);
        assert_same(&before, &content(&mut server.client()), &format!("{other} loads times of {one}"));
    }
}

/// Writes an AOF whose batches have timestamps one second apart.
fn make(home: &Path) {
    let server = Server::start("redis-server", home, OPTIONS);
    let mut client = server.client();
    client.run(&["SET a 1", "MULTI", "SET b 1", "SET b 2", "EXEC", "SET c 1", "SET d 1"]);
    server.kill();
    let path = files::last_file(home);
    let bytes = fs::read(&path).unwrap();
    let (mut timed, mut time, mut is_within) = (Vec::new(), 1_700_000_000, false);
    let commands = files::commands(&bytes);
    for (index, (begin, words)) in commands.iter().enumerate() {
        if !is_within {
            time += 1;
            timed.extend(format!("#TS:{time}\r\n").into_bytes());
        }
        let end = commands.get(index + 1).map_or(bytes.len(), |(next, _)| *next);
        timed.extend(&bytes[*begin..end]);
        match words[0].to_ascii_uppercase().as_slice() {
            b"MULTI" => is_within = true,
            b"EXEC" => is_within = false,
            _ => {}
        }
    }
    fs::write(path, timed).unwrap();
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_log_is_cut_at_a_time() {
    for time in [1_700_000_002_u64, 1_700_000_003, 1_700_000_004, 1_800_000_000] {
        let test_dir = TestDir::new(&format!("log-cut-{time}"));
        let (theirs, ours) = (test_dir.0.join("theirs"), test_dir.0.join("ours"));
        fs::create_dir_all(&theirs).unwrap();
        make(&theirs);
        copy_folder(&theirs, &ours);
        let time = time.to_string();
        let output = Command::new("redis-check-aof")
            .args(["--truncate-to-timestamp", &time])
            .arg(files::manifest(&theirs))
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        let output = Command::new(OURS)
            .arg("--check-aof")
            .arg(files::directory(&ours))
            .args(["--truncate-to-timestamp", &time])
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        let left = |home: &Path| fs::read(files::last_file(home)).unwrap();
        assert_eq!(left(&theirs).len(), left(&ours).len(), "cut at {time}");
        let server = Server::start(OURS, &ours, OPTIONS);
        let cut = content(&mut server.client());
        let server = Server::start("redis-server", &theirs, OPTIONS);
        assert_same(&content(&mut server.client()), &cut, "after the cut");
    }
}

#[test]
fn only_the_aof_of_a_stopped_server_is_cut_and_its_end_is_kept() {
    let test_dir = TestDir::new("log-cut-locked");
    let server = Server::start(OURS, &test_dir.0, &[OPTIONS, &["--aof-timestamp-enabled", "yes"]].concat());
    server.client().run(&["CONFIG SET appendfsync always", "SET a 1"]);
    let file = files::last_file(&test_dir.0);
    let whole = fs::read(&file).unwrap();
    let check = |path: &Path, options: &[&str]| {
        let program = std::env::var("SEAWALL_TEST_PROGRAM").unwrap_or(OURS.to_owned());
        Command::new(program).arg("--check-aof").arg(path).args(options).output().unwrap()
    };
    let cut = ["--truncate-to-timestamp", "1"];
    for path in [files::directory(&test_dir.0), files::manifest(&test_dir.0), file.clone()] {
        for options in [&cut[..], &["--fix"]] {
            let said = check(&path, options);
            assert!(said.stderr.starts_with(b"A server is using this AOF"), "{said:?}");
        }
        assert!(check(&path, &[]).status.success());
    }
    server.kill();
    let whole = [whole, b"#TS:4102444800\r\n*1\r\n$4\r\nPING\r\n".to_vec()].concat();
    for number in 1..=2 {
        fs::write(&file, &whole).unwrap();
        assert!(check(&file, &["--truncate-to-timestamp", "4102444799"]).status.success());
        let kept = fs::read(file.with_added_extension(format!("removed-{number}"))).unwrap();
        assert!(!kept.is_empty() && [fs::read(&file).unwrap(), kept].concat() == whole);
    }
}
