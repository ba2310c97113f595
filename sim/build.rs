//! Tells the simulator which cargo profile builds it, for the command that replays a seed, and lists the transcripts.
#![allow(clippy::disallowed_methods, reason = "a build script is not simulated")]

#[path = "src/scenario/transcripts/sources.rs"]
mod sources;

use std::fs;
use std::path::{Path, PathBuf};

fn main() {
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
