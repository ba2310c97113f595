//! Compiles the functions that Rust cannot define.

fn main() {
    println!("cargo::rerun-if-changed=variadic.c");
    cc::Build::new().file("variadic.c").compile("seawall_variadic");
}
