//! Tells the simulator which cargo profile builds it, for the command that replays a seed.

use std::path::PathBuf;

fn main() {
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
