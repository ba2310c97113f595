//! Lists the names of the server's points.
#![allow(clippy::disallowed_methods, reason = "a build script is not simulated")]

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

fn main() {
    list_points().expect("the server's sources can be read");
    println!("cargo::rerun-if-changed=build.rs");
}

/// Writes the names of `sometimes!` and `buggify!` to points.txt. A run knows only those that it has met.
fn list_points() -> std::io::Result<()> {
    let mut names = BTreeSet::new();
    add_points(Path::new("../../src"), &mut names)?;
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
