# shellcheck shell=bash
# The steps that run Cargo's tests beyond those of the landing tier.

crates_with_properties=("${landing_packages[@]}" --exclude seawall --exclude seawall-sim --exclude seawall-simulated --exclude seawall-released)

# The long tier runs ignored tests too: those that are slow, or need other programs. Only these are left to other steps, or run by hand.
# An ignored transcript does not fit the server under test, and stays out.
all_tests=(--include-ignored --skip million::)
needing_root=(network:: mounted::)
needing_chromium=(page::)

# step servers: all tests with real servers, also those with Redis and Valkey
step_servers() {
    local names
    names=$(cargo_test --package seawall --test server -- "${all_tests[@]}" --list | sed -n 's/: test$//p' | part_of "$1")
    # shellcheck disable=SC2086
    SEAWALL_TEST_REDIS=yes cargo_test --package seawall --test server -- --include-ignored --exact $names
}

# step harnesses-serve: the tests of `seawall-sim serve` and of the reports' pages. It installs Chromium
step_harnesses-serve() {
    cargo_test --workspace --test integration -- --include-ignored serve:: "${needing_chromium[@]}"
}

# step harnesses-crates: the tests of the harnesses, and the slow ones of the simulator
step_harnesses-crates() {
    cargo_test "${harnesses[@]/#/--package=}"
    # Other modules have the names of those that need root, so only the ignored tests are filtered.
    cargo_test "${harnesses[@]/#/--package=}" -- --ignored "${needing_root[@]/#/--skip=}" "${needing_chromium[@]/#/--skip=}"
    cargo_test --package seawall-sim -- --ignored --skip serve::
}

# with_new_cases OPTION...: runs these tests with new cases for their properties.
with_new_cases() {
    local -x PROPTEST_RNG_SEED=${PROPTEST_RNG_SEED:-$(first_seed)}
    echo "Again with: PROPTEST_RNG_SEED=$PROPTEST_RNG_SEED ci/test $step_name"
    cargo_test "$@" -- "${all_tests[@]}"
}

# step properties-engine: the tests of the engine, with new cases for their properties
step_properties-engine() {
    with_new_cases --package seawall --test engine
}

# step properties-crates: the tests of each crate, with new cases for their properties
step_properties-crates() {
    with_new_cases "${crates_with_properties[@]}"
}

# step transcripts: the transcripts against redis-server
step_transcripts() {
    SEAWALL_TRANSCRIPT_SERVER=redis-server cargo_test --test transcripts
}

# step group: the transcripts against the primary of a group
step_group() {
    # These two need a commit within a TTL of 30 or 100 ms, which a busy disk does not allow.
    local timed=(--skip transactions/watch-expiry --skip tracking/default)
    SEAWALL_TRANSCRIPT_GROUP=yes cargo_test --test transcripts -- "${timed[@]}"
}

# step newcomer: the README's test command as a newcomer runs it, without optimisation. It must reuse the playground's build
step_newcomer() {
    local before
    cargo build --locked --bin seawall
    before=$(stat --format %y "$target/debug/seawall")
    SEAWALL_PROFILE=dev ci/cargo-test
    [ "$(stat --format %y "$target/debug/seawall")" = "$before" ] || { echo 'cargo test has built the server again.' >&2; return 1; }
}
