//! Sets `cfg(portable)`, which selects the code that needs nothing of Linux's own: on other systems, and on Linux with the
//! feature `portable`, so that it can be tested there.
#![allow(clippy::disallowed_methods, reason = "a build script is not simulated")]

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(portable)");
    let is_linux = std::env::var("CARGO_CFG_TARGET_OS").is_ok_and(|system| system == "linux");
    if !is_linux || std::env::var_os("CARGO_FEATURE_PORTABLE").is_some() {
        println!("cargo::rustc-cfg=portable");
    }
}
