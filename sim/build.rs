//! Tells the simulator which cargo profile builds it, for the command that replays a seed, and lists the names of the
//! server's points and the transcripts.
#![allow(clippy::disallowed_methods, reason = "a build script is not simulated")]

#[path = "src/scenario/transcripts/sources.rs"]
mod sources;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn main() {
    list_points().expect("the server's sources can be read");
    // The variable PROFILE only tells `debug` from `release`. The name of any other profile appears only in
    // OUT_DIR, which is `.../PROFILE/build/.../out`.
    let out = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    let folder = out.iter().rev().skip_while(|part| *part != "build").nth(1);
    let profile = match folder.and_then(|folder| folder.to_str()) {
        Some("debug") => "dev",
        other => other.unwrap_or("release"),
    };
    list_transcripts(profile).expect("the transcripts can be read");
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
    // The tools are not simulated, and a change in one must not rebuild the simulator.
    if path.is_dir() && !path.ends_with("src/tools") {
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

/// Writes an array with the path and the text of each transcript to transcripts.rs. It is empty in the profiles for
/// development, which read the files when they run: an edited transcript then needs no build.
fn list_transcripts(profile: &str) -> std::io::Result<()> {
    let mut rows = Vec::new();
    if !matches!(profile, "dev" | "sweep") {
        sources::ROOTS.iter().for_each(|root| println!("cargo::rerun-if-changed=../{root}"));
        rows.extend(sources::read(Path::new(".."))?);
    }
    let out = PathBuf::from(std::env::var_os("OUT_DIR").unwrap_or_default());
    fs::write(out.join("transcripts.rs"), format!("{rows:?}"))
}
