# shellcheck shell=bash
# The steps that examine the code with other tools: rustdoc, the model checker and the sanitizers.

# step rustdoc: the documentation of the code, with its links
step_rustdoc() {
    PYTHONPATH=ci python3 -m lib.interface.pages
}

# step interface: no public Rust name of a release breaks, and docs/reference/rust.md offers each new one
step_interface() {
    PYTHONPATH=ci python3 -m unittest --quiet lib.interface.tests
    PYTHONPATH=ci python3 -m lib.interface
}

model=(--locked --manifest-path tests/model/Cargo.toml --target-dir "$target/model")

# step model: the core of strong mode and moves of slots in the model checker. Its package is no part of the workspace
step_model() {
    cargo clippy "${model[@]}" --all-targets -- -D warnings
    cargo test "${model[@]}"
}

# step sanitize-units: the tests of `unsafe` code under AddressSanitizer
step_sanitize-units() {
    ci/sanitize --units
}

# step sanitize-lua: the Lua machine with its C code under AddressSanitizer
step_sanitize-lua() {
    ci/sanitize --lua
}

# step sanitize-server: the transcripts against a server under AddressSanitizer
step_sanitize-server() {
    ci/sanitize --server
}

# step sanitize-modules: example modules and FalkorDB in a server under AddressSanitizer
step_sanitize-modules() {
    ci/sanitize --modules
}

# step miri: the `unsafe` code under Miri, if that is installed. It is in no tier
step_miri() {
    ci/memory-safety
}
