//! AOFs are loaded by real servers and come back, in every form: only incremental files, a base in each
//! format, several incremental files, and the single file of versions before Redis 7.

use std::path::Path;

use super::content::{Content, assert_same, content};
use super::data::{Kinds, OPTIONS, deeds, fill, rewrite};
use super::files;
use crate::process::{OURS, Server, TestDir, copy_folder};

/// The form of the AOF that the other server gets.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Shape {
    Increment,
    DumpBase,
    LogBase,
    SeveralIncrements,
}

const SHAPES: [Shape; 4] = [Shape::Increment, Shape::DumpBase, Shape::LogBase, Shape::SeveralIncrements];

/// Whether this server has hash fields with an expiry, in the same RDB format as Seawall.
fn knows_timed_fields(program: &str) -> bool {
    program == OURS || program == "redis8-server"
}

/// Whether this server writes RDB files that Redis 7.0 can read, if the data allows that.
fn reads_7_0(program: &str) -> bool {
    program == OURS || program == "redis-server"
}

/// The data that an AOF written by this server must give. A real server's AOF does not contain everything
/// that the server held, so its own result counts.
pub fn expected(program: &str, test_dir: &TestDir, held: Content) -> Content {
    if program == OURS {
        return held;
    }
    let home = test_dir.0.join("expected");
    copy_folder(&files::directory(&test_dir.0), &files::directory(&home));
    let server = Server::start(program, &home, OPTIONS);
    content(&mut server.client())
}

/// One server writes an AOF. The other one loads it, continues and rewrites it. Then the first one loads
/// that.
fn there_and_back(one: &str, other: &str) {
    for shape in SHAPES {
        let timed_fields = knows_timed_fields(one) && knows_timed_fields(other);
        let idle_consumers = one != "redis-server" && other != "redis-server";
        let pending_and_gone = idle_consumers && shape != Shape::LogBase;
        let kinds = Kinds { timed_fields, pending_and_gone, idle_consumers };
        let name = |path: &str| Path::new(path).file_name().unwrap().to_string_lossy().into_owned();
        let test_dir = TestDir::new(&format!("log-{}-{}-{shape:?}", name(one), name(other)));
        let server = Server::start(one, &test_dir.0, OPTIONS);
        let mut client = server.client();
        fill(&mut client, kinds);
        match shape {
            Shape::DumpBase => rewrite(&mut client, true),
            Shape::LogBase => rewrite(&mut client, false),
            Shape::Increment | Shape::SeveralIncrements => {}
        }
        deeds(&mut client, "first:", kinds);
        let held = content(&mut client);
        server.kill();
        if shape == Shape::SeveralIncrements {
            files::split(&test_dir.0);
        }
        files::check(&test_dir.0, reads_7_0(one) && kinds.is_of_7_0());
        let before = expected(one, &test_dir, held);

        let server = Server::start(other, &test_dir.0, OPTIONS);
        let mut client = server.client();
        assert_same(&before, &content(&mut client), &format!("{shape:?} of {one} loaded by {other}"));
        deeds(&mut client, "second:", kinds);
        rewrite(&mut client, shape != Shape::LogBase);
        deeds(&mut client, "third:", kinds);
        let held = content(&mut client);
        server.kill();
        files::check(&test_dir.0, reads_7_0(other) && kinds.is_of_7_0());
        let before = expected(other, &test_dir, held);

        let server = Server::start(one, &test_dir.0, OPTIONS);
        let back = content(&mut server.client());
        assert_same(&before, &back, &format!("{shape:?} of {one} back from {other}"));
    }
}

#[test]
fn ours_stay_ours() {
    there_and_back(OURS, OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn logs_go_to_redis_7_and_back() {
    there_and_back(OURS, "redis-server");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn logs_of_redis_7_come_and_go_back() {
    there_and_back("redis-server", OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn logs_go_to_redis_8_and_back() {
    there_and_back(OURS, "redis8-server");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn logs_of_redis_8_come_and_go_back() {
    there_and_back("redis8-server", OURS);
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn logs_go_to_valkey_and_back() {
    there_and_back(OURS, "valkey9-server");
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn logs_of_valkey_come_and_go_back() {
    there_and_back("valkey9-server", OURS);
}

/// The single file that Redis wrote before version 7: commands, or a part in RDB format followed by commands.
#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn an_old_log_is_taken_over() {
    for preamble in [false, true] {
        let made = TestDir::new(&format!("log-old-made-{preamble}"));
        let server = Server::start("redis-server", &made.0, OPTIONS);
        let mut client = server.client();
        fill(&mut client, Kinds::COMMON);
        rewrite(&mut client, preamble);
        deeds(&mut client, "first:", Kinds::COMMON);
        let held = content(&mut client);
        server.kill();
        let before = expected("redis-server", &made, held);
        let bytes: Vec<u8> = files::entries(&made.0)
            .iter()
            .flat_map(|(name, ..)| std::fs::read(files::directory(&made.0).join(name)).unwrap())
            .collect();
        let mut manifests = Vec::new();
        for program in ["redis-server", OURS] {
            let test_dir = TestDir::new(&format!("log-old-{preamble}-{}", program.len()));
            std::fs::write(test_dir.0.join("appendonly.aof"), &bytes).unwrap();
            for life in ["at first", "again"] {
                let server = Server::start(program, &test_dir.0, OPTIONS);
                let mut client = server.client();
                let mut expected = before.clone();
                if life == "again" {
                    expected.insert("0/later".to_owned(), content(&mut client)["0/later"].clone());
                }
                assert_same(&expected, &content(&mut client), &format!("{program} loads an old log {life}"));
                client.run(&["SET later 1"]);
                server.kill();
            }
            assert!(!test_dir.0.join("appendonly.aof").exists());
            manifests.push(std::fs::read_to_string(files::manifest(&test_dir.0)).unwrap());
        }
        assert_eq!(manifests[0], manifests[1]);
    }
}
