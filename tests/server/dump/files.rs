//! RDB files of real servers are read with the same content, and real servers load ours.

use std::path::Path;
use std::process::Command;

use seawall::dump::{self, Form};
use seawall::persistence::rdb::{Check, Loader, Options, Part, Saver, Used};
use seawall::protocol::client::Value as Reply;
use seawall::types::Value;

use super::cases::{CASES, Case};
use super::peers::{Ours, SERVERS, Server, Theirs, words};
use super::values::{limits, view};
use crate::process::TestDir;

/// Programs that check RDB files, with the latest format version that each knows.
const CHECKERS: &[(&str, u16)] = &[
    ("redis-check-rdb", 10),
    ("redis8-check-rdb", 12),
    ("redis86-check-rdb", 13),
    ("redis88-check-rdb", 14),
];
pub const LIBRARY: &str = "#!lua name=lib\nredis.register_function('f', function() return 1 end)";
pub const FAR_MS: i64 = 4_000_000_000_123;

/// Reads a file in pieces of this length, and passes each part to `each`.
fn each_part(file: &[u8], length: usize, mut each: impl FnMut(Part<'_>)) {
    let mut loader = Loader::new(limits(), file.len() as u64, true);
    for chunk in file.chunks(length) {
        loader.feed(chunk);
        while let Some(part) = loader.next().unwrap_or_else(|broken| panic!("{broken}")) {
            each(part);
        }
    }
    assert_eq!(loader.position(), file.len() as u64, "the file was read to its end");
}

fn save(theirs: &mut Theirs, folder: &TestDir) -> Vec<u8> {
    assert!(theirs.run(&words("SAVE")).is_ok());
    std::fs::read(folder.dump()).expect("the server has saved a file")
}

/// Creates every value that the server supports, under the name of its case. Returns the replies that verify
/// them.
fn fill(theirs: &mut Theirs) -> Vec<(&'static Case, Vec<Reply>)> {
    let mut made = Vec::new();
    for case in CASES {
        let Some(told) = theirs.make(case) else { continue };
        theirs.run(&words(&format!("RENAME k {}", case.name)));
        made.push((case, told));
    }
    made
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn files_of_other_servers_are_read() {
    for (program, _) in SERVERS {
        let folder = TestDir::new(program);
        let mut theirs = Theirs::start_in(&folder, program, &["--maxmemory-policy", "allkeys-lru"]);
        let made = fill(&mut theirs);
        theirs.run(&words(&format!("PEXPIREAT long-text {FAR_MS}")));
        theirs.run(&["FUNCTION", "LOAD", LIBRARY].map(|word| word.as_bytes().to_vec()));
        theirs.run_all("SELECT 3; SET other 5; SELECT 0");
        let file = save(&mut theirs, &folder);
        let mut ours = Ours::new();
        for length in [13, 4096] {
            let (mut database, mut others, mut told) = (0, Vec::new(), 0);
            each_part(&file, length, |part| match part {
                Part::Database(number) => database = number,
                Part::Library(code) => others.push(String::from_utf8_lossy(&code).into_owned()),
                Part::Entry { key, value, expiry_ms, used } if database == 0 => {
                    let (case, said) =
                        made.iter().find(|(case, _)| case.name.as_bytes() == &*key).expect("it was made");
                    let payload = dump::payload(view(&value), dump::VERSION_MIN, false);
                    assert_eq!(
                        ours.restore(&payload, case.asked).as_ref(),
                        Ok(said),
                        "{} of {program}",
                        case.name
                    );
                    assert_eq!(expiry_ms, (case.name == "long-text").then_some(FAR_MS));
                    assert!(matches!(used, Used::IdleSeconds(_)));
                    told += 1;
                }
                Part::Entry { key, value, .. } => others.push(format!("{database} {key:?} {value:?}")),
                Part::Aux { .. } | Part::Sizes { .. } | Part::End => {}
            });
            assert_eq!(told, made.len(), "{program}");
            assert_eq!(others, [LIBRARY.to_owned(), format!("3 {:?} Int(5)", b"other")]);
        }
        check(&file, made.len() + 1);
    }
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn frequencies_of_other_servers_are_read() {
    for (program, _) in SERVERS {
        let folder = TestDir::new(&format!("lfu-{program}"));
        let mut theirs = Theirs::start_in(&folder, program, &["--maxmemory-policy", "allkeys-lfu"]);
        theirs.run(&words("SET k v"));
        let mut frequencies = Vec::new();
        each_part(&save(&mut theirs, &folder), 100, |part| {
            if let Part::Entry { used, .. } = part {
                frequencies.push(used);
            }
        });
        assert!(matches!(frequencies[..], [Used::Frequency(1..)]), "{program}: {frequencies:?}");
    }
}

fn check(file: &[u8], keys: usize) {
    let mut check = Check::new(limits(), file.len() as u64, 0);
    check.feed(file);
    let report = check.finish();
    assert!(report.is_sound(), "{report}");
    assert!(report.to_string().contains(&format!("[info] {keys} keys read")), "{report}");
}

/// A file with every case that one of these versions can represent. Also returns the cases with the expected
/// replies.
fn ours(versions: &[u16], options: Options) -> (Vec<u8>, Vec<(&'static Case, Vec<Reply>)>) {
    let (mut ours, mut saver, mut made) = (Ours::new(), Saver::new(options), Vec::new());
    saver.aux("redis-ver", b"7.2.0");
    saver.library(LIBRARY.as_bytes());
    saver.database(0, CASES.len(), 1);
    for case in CASES {
        let told = ours.make(case).expect("we know all values");
        let payload = ours.dump();
        let body = dump::footer::open(&payload).expect("a payload has a footer");
        let value = dump::value(body, &limits()).expect("we read what we write");
        if versions.contains(&Form::of(view(&value), dump::VERSION_MIN).version()) {
            let expiry_ms = (case.name == "long-text").then_some(FAR_MS);
            saver.entry(case.name.as_bytes(), view(&value), expiry_ms, Used::IdleSeconds(7));
            made.push((case, told));
        }
    }
    saver.database(3, 1, 0);
    saver.entry(b"12345", Value::Int(5), None, Used::Unknown);
    saver.end();
    let mut file = saver.take();
    if let Some(header) = saver.final_header() {
        file[..header.len()].copy_from_slice(&header);
    }
    (file, made)
}

#[test]
#[ignore = "needs Redis and Valkey: ci/test servers"]
fn our_files_are_loaded_by_other_servers() {
    for (program, versions) in SERVERS {
        for (compress, checksum) in [(false, true), (true, true), (true, false)] {
            let folder = TestDir::new(&format!("ours-{compress}-{checksum}-{program}"));
            let (file, made) =
                ours(versions, Options { compress, checksum, readers: dump::VERSION_MIN, header: None });
            std::fs::write(folder.dump(), &file).expect("the file can be written");
            let mut theirs = Theirs::start_in(&folder, program, &[]);
            for (case, told) in &made {
                let expiry = theirs.run(&words(&format!("PEXPIRETIME {}", case.name))).as_integer();
                assert_eq!(expiry, Some(if case.name == "long-text" { FAR_MS } else { -1 }), "{}", case.name);
                theirs.run(&words(&format!("RENAME {} k", case.name)));
                assert_eq!(&theirs.run_all(case.asked), told, "our {} in {program}", case.name);
                theirs.run(&words("DEL k"));
            }
            assert_eq!(theirs.run_all("DBSIZE; FCALL f 0")[..], [Reply::Integer(0), Reply::Integer(1)]);
            assert_eq!(theirs.run_all("SELECT 3; GET 12345")[1].as_bytes(), Some(&b"5"[..]));
            check(&file, made.len() + 1);
            let newest = versions.iter().filter(|version| **version < 80).max();
            for (checker, _) in
                CHECKERS.iter().filter(|(_, known)| newest.is_some_and(|version| version <= known))
            {
                checked_by(checker, &folder.dump());
            }
        }
    }
}

fn checked_by(program: &str, file: &Path) {
    let output = Command::new(program).arg(file).output().expect(program);
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success() && said.contains("RDB looks OK"), "{program}: {said}");
}
