//! The commit for which a seed holds.
//!
//! It is looked up when it is needed. A build script would have the simulator compiled again after each commit.
#![allow(clippy::disallowed_methods, reason = "the command line tool itself is not simulated")]

use std::path::Path;
use std::process::Command;
use std::sync::LazyLock;

/// The directories whose files decide what a seed does.
const SOURCES: [&str; 7] = [
    "src",
    "sim/src",
    "sim/core",
    "jepsen/checker/src",
    "jepsen/scenario/src",
    "jepsen/disk/model/src",
    "Cargo.lock",
];

static COMMIT: LazyLock<Option<String>> = LazyLock::new(look_up);

/// The commit of the checkout in which this program was built, with a remark if the program may differ from it.
pub fn commit() -> Option<String> {
    COMMIT.clone()
}

fn look_up() -> Option<String> {
    let commit = git(&["rev-parse", "--short=12", "HEAD"], &[])?;
    let remark = match git(&["status", "--porcelain"], &SOURCES)?.is_empty() {
        _ if is_outdated()? => " (the sources have changed since this program was built)",
        true => "",
        false => " (with changes that are not committed)",
    };
    Some(format!("{}{remark}", commit.trim()))
}

fn is_outdated() -> Option<bool> {
    let modified = |path: &Path| path.metadata().ok()?.modified().ok();
    let built = modified(&std::env::current_exe().ok()?)?;
    let files = git(&["ls-files"], &SOURCES)?;
    Some(files.lines().any(|file| modified(&checkout().join(file)).is_some_and(|at| at > built)))
}

fn checkout() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/.."))
}

fn git(words: &[&str], paths: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .arg("--no-optional-locks")
        .args(words)
        .args(paths)
        .current_dir(checkout())
        .output()
        .ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}
