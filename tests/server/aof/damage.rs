//! Damaged AOFs. Seawall and a real server get the same files. They must load the same data or both refuse,
//! and leave the same files.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use seawall::protocol::client::Value;

use super::content::{Content, content};
use super::data::{OPTIONS, rewrite};
use super::files;
use crate::process::{Client, OURS, PATIENCE, Server, TestDir, copy_folder};

/// Damages a file.
type Change = fn(&mut Vec<u8>);
/// Damages the text of a manifest.
type Rewording = fn(String) -> String;

/// The result of a start.
#[derive(PartialEq, Debug)]
enum Outcome {
    Refused,
    Served(Content),
}

/// Starts a server and reads the data that it loaded.
fn outcome(program: &str, home: &Path, options: &[&str]) -> Outcome {
    // Seawall adds a checksum each second, so the remaining files would depend on how long the start takes.
    let ours: &[&str] = if program == OURS { &["--aof-checksum", "no"] } else { &[] };
    let mut server = Server::spawn(program, home, &[OPTIONS, options, ours].concat());
    let deadline = Instant::now() + PATIENCE;
    while Instant::now() < deadline {
        if server.has_ended() {
            return Outcome::Refused;
        }
        if let Some(mut client) = Client::open(server.port)
            && matches!(client.ask(&["PING"]), Value::Simple(_))
        {
            let found = content(&mut client);
            server.kill();
            return Outcome::Served(found);
        }
        std::thread::sleep(Duration::from_millis(5));
    }
    panic!("{program} neither serves nor ends");
}

/// Writes an AOF with a base, two incremental files, transactions and annotations. The last commands are a
/// transaction and a plain command.
fn make(home: &Path) {
    let server = Server::start("redis-server", home, OPTIONS);
    let mut client = server.client();
    let lines: Vec<String> = (0..50).map(|i| format!("RPUSH list:{} element-{i}", i % 7)).collect();
    client.run_together(&lines);
    rewrite(&mut client, true);
    client.run_together(&lines);
    client.run(&["SELECT 3", "SET other 1", "SELECT 0"]);
    client.run_together(&lines);
    client.run(&["MULTI", "SET a 1", "SET b 2", "INCR c", "EXEC", "SET last value"]);
    server.kill();
    files::split(home);
}

/// Damages copies of an AOF, and compares what both servers load and which files they leave. Returns the
/// result of Seawall.
fn compare(name: &str, options: &[&str], damage: impl Fn(&Path)) -> Outcome {
    let [(theirs, left_by_theirs), (ours, left_by_ours)] = both(name, options, damage);
    assert!(theirs == ours, "{name}: {:.2000}\nours: {:.2000}", show(&theirs), show(&ours));
    let lengths = |files: &[(String, Vec<u8>)]| -> Vec<(String, usize)> {
        files.iter().map(|(name, bytes)| (name.clone(), bytes.len())).collect()
    };
    assert_eq!(lengths(&left_by_theirs), lengths(&left_by_ours), "{name}: what is left");
    assert!(left_by_theirs == left_by_ours, "{name}: what is left has the same lengths and differs");
    ours
}

type Files = Vec<(String, Vec<u8>)>;

/// The results of a real server and of Seawall, with the files that they leave.
fn both(name: &str, options: &[&str], damage: impl Fn(&Path)) -> [(Outcome, Files); 2] {
    let made = TestDir::new(&format!("log-damage-{name}"));
    let sound = made.0.join("sound");
    fs::create_dir_all(&sound).unwrap();
    make(&sound);
    let mut outcomes: Vec<(Outcome, Files)> = Vec::new();
    for (number, program) in ["redis-server", OURS].into_iter().enumerate() {
        let home = made.0.join(number.to_string());
        copy_folder(&sound, &home);
        damage(&home);
        let outcome = outcome(program, &home, options);
        let mut left = Files::new();
        for entry in fs::read_dir(files::directory(&home)).unwrap().flatten() {
            // Only Seawall locks its AOF with a file.
            if entry.file_name() == "appendonly.aof.lock" {
                continue;
            }
            left.push((entry.file_name().to_string_lossy().into_owned(), fs::read(entry.path()).unwrap()));
        }
        left.sort();
        outcomes.push((outcome, left));
    }
    outcomes.try_into().ok().unwrap()
}

/// Compares only the loaded data. In these cases a real server leaves files that are wrong: the next start
/// loads commands that were dropped, or the server truncates files that it then refuses.
fn compare_outcome(name: &str, options: &[&str], damage: impl Fn(&Path)) -> Outcome {
    let [(theirs, _), (ours, _)] = both(name, options, damage);
    assert!(theirs == ours, "{name}: {:.2000}\nours: {:.2000}", show(&theirs), show(&ours));
    ours
}

fn show(outcome: &Outcome) -> String {
    format!("{outcome:?}")
}

fn change(path: &Path, change: impl FnOnce(&mut Vec<u8>)) {
    let mut bytes = fs::read(path).unwrap();
    change(&mut bytes);
    fs::write(path, bytes).unwrap();
}

fn last(home: &Path) -> std::path::PathBuf {
    files::last_file(home)
}

fn of(home: &Path, index: usize) -> std::path::PathBuf {
    files::directory(home).join(&files::entries(home)[index].0)
}

/// The position of the last command with this name.
fn last_of(bytes: &[u8], name: &[u8]) -> usize {
    let commands = files::commands(bytes);
    commands.iter().rev().find(|(_, words)| words[0].eq_ignore_ascii_case(name)).unwrap().0
}

const LOAD: &[&str] = &["--aof-load-truncated", "yes"];
const REFUSE: &[&str] = &["--aof-load-truncated", "no"];

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_torn_end_is_cut_if_that_is_wanted() {
    for (number, bytes) in [1, 2, 3, 8, 13, 25].into_iter().enumerate() {
        let cut = |home: &Path| {
            change(&last(home), |file| {
                let at = last_of(file, b"SET");
                file.truncate(at + bytes);
            });
        };
        let loaded = compare(&format!("torn-{number}"), LOAD, cut);
        let Outcome::Served(content) = loaded else { panic!("a torn end was refused") };
        assert!(content.contains_key("0/a") && !content.contains_key("0/last"));
        assert_eq!(compare(&format!("torn-no-{number}"), REFUSE, cut), Outcome::Refused);
    }
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_transaction_that_does_not_end_is_cut_if_that_is_wanted() {
    for (number, name) in [b"EXEC".as_slice(), b"INCR"].into_iter().enumerate() {
        for torn in [0, 7] {
            let cut = |home: &Path| {
                change(&last(home), |file| {
                    let at = last_of(file, name);
                    file.truncate(at + torn);
                });
            };
            // If the AOF ends within a transaction, a real server leaves the MULTI in the file. The next
            // start takes all later commands for a part of the transaction.
            let loaded = compare_outcome(&format!("multi-{number}-{torn}"), LOAD, cut);
            let Outcome::Served(content) = loaded else { panic!("a transaction without end was refused") };
            assert!(content.contains_key("0/list:1") && !content.contains_key("0/a"));
            let refused = compare(&format!("multi-no-{number}-{torn}"), REFUSE, cut);
            assert_eq!(refused, Outcome::Refused);
        }
    }
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn what_is_damaged_in_the_middle_is_refused() {
    let damages: [(&str, Change); 6] = [
        ("no-command", |file| {
            let at = last_of(file, b"MULTI");
            file[at] = b'x';
        }),
        ("no-word", |file| {
            let at = last_of(file, b"MULTI");
            file[at + 4] = b'x';
        }),
        ("no-number", |file| {
            let at = last_of(file, b"MULTI");
            file[at + 1] = b'x';
        }),
        ("text-behind", |file| file.extend(b"what is this?\r\n")),
        ("unknown-command", |file| file.extend(b"*1\r\n$4\r\nNONE\r\n")),
        ("no-words", |file| {
            let at = last_of(file, b"MULTI");
            file[at + 1] = b'0';
        }),
    ];
    for (name, damage) in damages {
        let refused = compare(name, LOAD, |home| change(&last(home), damage));
        assert_eq!(refused, Outcome::Refused, "{name}");
    }
}

/// After power loss a file may have grown while its data was not written. Then it ends with zeros. Redis
/// refuses such a file.
#[test]
#[ignore = "needs Redis: ci/test servers"]
fn zeros_at_the_end_are_torn() {
    let zeros = |home: &Path| change(&last(home), |file| file.extend([0; 100]));
    let [(theirs, _), (ours, left)] = both("zeros", LOAD, zeros);
    assert_eq!(theirs, Outcome::Refused);
    assert!(matches!(ours, Outcome::Served(_)));
    assert!(!left.iter().any(|(_, bytes)| bytes.ends_with(&[0; 100])));
    let [(theirs, _), (ours, _)] = both("zeros-no", REFUSE, zeros);
    assert_eq!((theirs, ours), (Outcome::Refused, Outcome::Refused));
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn only_the_last_file_may_be_torn() {
    for (number, index) in [0, 1].into_iter().enumerate() {
        let cut = |home: &Path| change(&of(home, index), |file| file.truncate(file.len() - 3));
        // A real server truncates the file even though it refuses it.
        assert_eq!(compare_outcome(&format!("earlier-{number}"), LOAD, cut), Outcome::Refused);
    }
    // A transaction must not extend into the next file.
    let open = |home: &Path| change(&of(home, 1), |file| file.extend(b"*1\r\n$5\r\nMULTI\r\n"));
    assert_eq!(compare_outcome("earlier-multi", LOAD, open), Outcome::Refused);
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn missing_files_are_missed() {
    for index in 0..3 {
        let remove = |home: &Path| fs::remove_file(of(home, index)).unwrap();
        assert_eq!(compare(&format!("missing-{index}"), LOAD, remove), Outcome::Refused);
    }
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn files_may_be_empty() {
    for index in 1..3 {
        let empty = |home: &Path| change(&of(home, index), Vec::clear);
        assert!(matches!(compare(&format!("empty-{index}"), LOAD, empty), Outcome::Served(_)));
    }
    compare("empty-base", LOAD, |home| change(&of(home, 0), Vec::clear));
    compare("empty-manifest", LOAD, |home| fs::write(files::manifest(home), "").unwrap());
}

#[test]
#[ignore = "needs Redis: ci/test servers"]
fn a_manifest_that_is_wrong_is_refused() {
    let texts: [(&str, Rewording); 9] = [
        ("cut", |text| text[..text.len() - 4].to_owned()),
        ("no-end-of-line", |text| text.trim_end().to_owned()),
        ("two-bases", |text| text.replace("type i", "type b")),
        ("unknown-type", |text| text.replace("type i", "type x")),
        ("falling", |text| {
            let mut lines: Vec<&str> = text.lines().collect();
            lines.swap(1, 2);
            lines.join("\n") + "\n"
        }),
        ("nonsense", |text| format!("{text}nonsense\n")),
        ("path", |text| text.replacen("file ", "file ../", 1)),
        ("number", |text| text.replacen("seq 1", "seq one", 1)),
        ("long-line", |text| format!("{text}# {}\n", "x".repeat(2000))),
    ];
    for (name, damage) in texts {
        compare(&format!("manifest-{name}"), LOAD, |home| {
            let text = fs::read_to_string(files::manifest(home)).unwrap();
            fs::write(files::manifest(home), damage(text)).unwrap();
        });
    }
}

/// Annotations are ignored, even if they are not timestamps.
#[test]
#[ignore = "needs Redis: ci/test servers"]
fn remarks_are_passed_over() {
    let remark = |home: &Path| {
        change(&last(home), |file| {
            let at = last_of(file, b"MULTI");
            file.splice(at..at, b"#TS:1700000000\r\n# anything\r\n".iter().copied());
            file.extend(b"#TS:1800000000\r\n");
        });
    };
    assert!(matches!(compare("remarks", LOAD, remark), Outcome::Served(_)));
    let torn = |home: &Path| change(&last(home), |file| file.extend(b"#TS:18000"));
    // A real server leaves the torn annotation. What it writes next becomes a part of that line.
    compare_outcome("torn-remark", LOAD, torn);
}

/// If a command fails while the AOF is loaded, a real server ignores that, and its effect is missing. Seawall
/// does not start.
#[test]
#[ignore = "needs Redis: ci/test servers"]
fn commands_that_fail_are_not_passed_over() {
    let fail = |home: &Path| {
        change(&last(home), |file| file.extend(b"*3\r\n$4\r\nSADD\r\n$6\r\nlist:1\r\n$1\r\nx\r\n"));
    };
    let [_, (ours, _)] = both("failing", LOAD, fail);
    assert_eq!(ours, Outcome::Refused);
    let arity = |home: &Path| change(&last(home), |file| file.extend(b"*1\r\n$3\r\nSET\r\n"));
    compare("arity", LOAD, arity);
    let inline = |home: &Path| change(&last(home), |file| file.extend(b"SET inline 1\r\n"));
    compare("inline", LOAD, inline);
}

/// A rewrite that was interrupted by a crash has created the next incremental file, but written nothing to
/// it.
#[test]
fn what_is_torn_before_an_empty_increment_is_cut_on_request() {
    let test_dir = TestDir::new("log-fixed-before-empty");
    let directory = files::directory(&test_dir.0);
    fs::create_dir_all(&directory).unwrap();
    let (first, second) = (directory.join("a.1.incr.aof"), directory.join("a.2.incr.aof"));
    fs::write(&first, "*1\r\n$4\r\nPING\r\n*2\r\n$3\r\nGE").unwrap();
    fs::write(&second, "").unwrap();
    let manifest = "file a.1.incr.aof seq 1 type i\nfile a.2.incr.aof seq 2 type i\n";
    fs::write(directory.join("a.manifest"), manifest).unwrap();
    let fixed = || Command::new(OURS).arg("--check-aof").arg("--fix").arg(&directory).status().unwrap();
    assert!(fixed().success());
    assert_eq!(fs::read(&first).unwrap(), b"*1\r\n$4\r\nPING\r\n");
    // If the next file contains something, this one was complete before. So its end is missing because of
    // damage, and it is not truncated.
    fs::write(&first, "*1\r\n$4\r\nPING\r\n*2").unwrap();
    fs::write(&second, "*1\r\n$4\r\nPING\r\n").unwrap();
    assert!(!fixed().success());
}

/// Redis writes no checksums, so it loads the wrong value.
#[test]
fn a_wrong_bit_within_a_value_is_found() {
    let test_dir = TestDir::new("log-wrong-bit");
    let mut server = Server::start(OURS, &test_dir.0, OPTIONS);
    let mut client = server.client();
    client.run(&["SET a right", "SET b 2"]);
    client.send(&["SHUTDOWN"]);
    server.ended();
    change(&last(&test_dir.0), |file| {
        let at = file.windows(5).position(|bytes| bytes == b"right").unwrap();
        file[at] ^= 1;
    });
    assert_eq!(outcome(OURS, &test_dir.0, &[]), Outcome::Refused);
    // A deliberate change is refused too, until the checksums are removed.
    change(&last(&test_dir.0), |file| {
        let text = String::from_utf8(std::mem::take(file)).unwrap();
        let lines = text.split_inclusive('\n').filter(|line| !line.starts_with("#SUM:"));
        *file = lines.collect::<String>().into_bytes();
    });
    let server = Server::start(OURS, &test_dir.0, OPTIONS);
    assert_eq!(server.client().ask(&["GET", "a"]), Value::Bulk(b"sight".to_vec()));
}
