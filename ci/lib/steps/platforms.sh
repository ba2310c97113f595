# shellcheck shell=bash
# The steps for macOS that need no Mac: docs/platforms.md.

# It has a directory of its own, so that it does not replace the program that other steps test.
build_portable() {
    cargo build --locked --bin seawall --features portable --target-dir "$target/portable"
}

# with_one_address COMMAND...: runs it in a network that has only 127.0.0.1, as the loopback of a Mac does.
with_one_address() {
    local setup='ip link set lo up && ip address del 127.0.0.1/8 dev lo && ip address add 127.0.0.1/32 dev lo'
    unshare --net sh -c "$setup"' && exec "$@"' sh "$@"
}

# step macos: clippy and a cross build for aarch64-apple-darwin
step_macos() {
    SEAWALL_PROFILE=dev ci/macos
}

# step portable: the code for macOS, built for Linux, in the transcripts, the playground and kills with an AOF
step_portable() {
    build_portable
    build_programs
    local -x SEAWALL_TEST_PROGRAM SEAWALL_TEST_PORTABLE=yes
    SEAWALL_TEST_PROGRAM=$(realpath "$target/portable/debug/seawall")
    cargo_test --test transcripts
    cargo_test --package seawall --test server -- platform:: config::samples::
    RUSTC_WRAPPER=$PWD/ci/rustc with_one_address cargo test "${flags[@]}" --package seawall --test server -- --include-ignored playground::
    ci/kill 30 --mode always --server "$SEAWALL_TEST_PROGRAM"
}
