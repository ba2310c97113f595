//! Tells the simulator which cargo profile builds it, for the command that replays a seed, and lists the names of the
//! server's points and the transcripts.
#![allow(clippy::disallowed_methods, reason = "a build script is not simulated")]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn main() {
    list_points().expect("the server's sources can be read");
    list_transcripts().expect("the transcripts can be read");
    // The variable PROFILE only tells `debug` from `release`. The name of any other profile appears only in
    // OUT_DIR, which is `.../PROFILE/build/.../out`.
    let out = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    let folder = out.iter().rev().skip_while(|part| *part != "build").nth(1);
    let profile = match folder.and_then(|folder| folder.to_str()) {
        Some("debug") => "dev",
        other => other.unwrap_or("release"),
    };
    println!("cargo::rustc-env=SEAWALL_SIM_PROFILE={profile}");
    println!("cargo::rerun-if-changed=build.rs");
}

/// Writes the names of `sometimes!` and `buggify!` to points.txt. A run knows only those that it has met.
fn list_points() -> std::io::Result<()> {
    let mut names = BTreeSet::new();
    add_points(Path::new("../src"), &mut names)?;
    let out = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(out.join("points.txt"), Vec::from_iter(names).join("\n"))
}

fn add_points(path: &Path, names: &mut BTreeSet<String>) -> std::io::Result<()> {
    if path.is_dir() {
        return fs::read_dir(path)?.try_for_each(|entry| add_points(&entry?.path(), names));
    }
    if path.extension().is_some_and(|extension| extension == "rs") && !path.ends_with("base/probe.rs") {
        println!("cargo::rerun-if-changed={}", path.display());
        let text = fs::read_to_string(path)?;
        let calls = ["sometimes!(", "buggify!("].into_iter().flat_map(|start| text.split(start).skip(1));
        names.extend(calls.filter_map(|call| call.split('"').nth(1)).map(str::to_owned));
    }
    Ok(())
}

/// Writes an array with the path and the text of each transcript to transcripts.rs.
fn list_transcripts() -> std::io::Result<()> {
    let mut rows = BTreeSet::new();
    for root in ["tests/transcripts", "sim/transcripts"] {
        println!("cargo::rerun-if-changed=../{root}");
        for folder in fs::read_dir(format!("../{root}"))?.flatten().filter(|entry| entry.path().is_dir()) {
            for file in fs::read_dir(folder.path())?.flatten() {
                let path = format!("{root}/{}/{}", folder.file_name().display(), file.file_name().display());
                if path.ends_with(".txt") {
                    rows.insert(format!("({path:?}, {:?}),\n", fs::read_to_string(file.path())?));
                }
            }
        }
    }
    let out = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(out.join("transcripts.rs"), format!("[{}]", String::from_iter(rows)))
}
