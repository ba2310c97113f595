//! Each parameter works, or the log says that it has no effect.
use std::path::Path;

use seawall::config::row::Support;
use seawall::config::rows;

use crate::process::{OURS, Server, TestDir};

/// The server's code without comments, tests and the declarations of parameters.
fn code(path: &Path) -> String {
    if path.ends_with("config/rows") || path.to_string_lossy().ends_with("tests.rs") {
        return String::new();
    }
    if path.is_dir() {
        return std::fs::read_dir(path).unwrap().map(|entry| code(&entry.unwrap().path())).collect();
    }
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let text = text.split("\nmod tests {").next().unwrap();
    text.lines().map(str::trim).filter(|line| !line.starts_with("//")).collect::<Vec<_>>().join(" ")
}

fn reads_field(code: &str, path: &str) -> bool {
    let access = format!(".{}", path.rsplit('.').next().unwrap());
    code.match_indices(&access).map(|(at, _)| &code[at + access.len()..]).any(|rest| {
        !rest.starts_with(|next: char| next.is_alphanumeric() || "_(".contains(next))
            && !rest.starts_with(" = ")
    })
}

#[test]
fn the_code_reads_every_parameter_that_causes_no_warning() {
    let code = code(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"));
    let unread =
        rows::all().filter(|row| row.support() == Support::Supported).filter(|row| match row.field {
            Some(field) => !reads_field(&code, field.path),
            None => !code.contains(&format!("\"{}\"", row.name)),
        });
    let unread: Vec<&str> = unread.map(|row| row.name).collect();
    assert!(unread.is_empty(), "implement these, or mark their rows as moot: {unread:?}");
}

#[test]
fn the_log_names_settings_without_effect() {
    let test_dir = TestDir::new("without-effect");
    let options = ["--logfile", "log", "--dynamic-hz", "no", "--lazyfree-lazy-user-del", "yes"];
    let server = Server::start(OURS, &test_dir.0, &options);
    server.client().run(&[
        "CONFIG SET crash-log-enabled no timeout 100 maxmemory-eviction-tenacity 50 slave-lazy-flush yes",
        "CONFIG SET dynamic-hz yes rdbcompression lzf notify-keyspace-events KEAoc",
        "CONFIG SET tls-alt-key-file-pass sesame notify-keyspace-events Sh",
    ]);
    let log = std::fs::read_to_string(test_dir.0.join("log")).unwrap();
    let warnings = log.lines().filter(|line| line.ends_with("no effect"));
    let named: Vec<&str> =
        warnings.map(|line| line.split('\'').nth(1).unwrap().split(' ').next().unwrap()).collect();
    let expected = "dynamic-hz lazyfree-lazy-user-del crash-log-enabled maxmemory-eviction-tenacity replica-lazy-flush \
        tls-alt-key-file-pass";
    assert_eq!(named.join(" "), expected, "{log}");
    assert!(!log.contains("sesame"));
}
