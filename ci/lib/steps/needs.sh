# shellcheck shell=bash
# What the steps of the long tier need installed and built before they run.

need_root() {
    [ "$(id -u)" -eq 0 ] || { echo 'This step needs root.' >&2; exit 2; }
}

# Checks and installs what a step needs.
require() {
    case $1 in
    servers-* | sentinels | faults-* | proofs-* | flex-scale | flex-bound* | operations | strong-cluster-* | shards-* | packages-*) need_root ;;&
    chart-upgrades | licenses | systemd | containers-* | kubernetes-* | arm64-* | portable | access | outbox | proxy-* | regions | region-* | *modules* | performance-parts-*) need_root ;;&
    access | outbox) ci/install peers && ci/install "$1" ;;
    proxy-*) ci/install proxy ;;
    regions | region-members | sentinels) ci/install peers ;;
    *modules*) ci/install peers && ci/install modules ;;
    arm64-*) ci/install arm64 ;;
    performance-parts-*) ci/install peers && ci/install flex ;;
    performance-*) ci/install peers ;;
    servers-* | flex-scale | flex-transcripts | compression) ci/install peers ;;
    clients | flex-clients | search-programs) ci/install clients ;;
    strong-cluster-clients)
        has javac || { echo 'This step needs a JDK.' >&2; exit 2; }
        ci/install clients
        ;;
    console) ci/install peers ;;&
    harnesses-serve | monitoring | console) ci/install monitoring ;;
    shards-* | packages-* | chart-upgrades | licenses | systemd | containers-* | kubernetes-*) ci/install packages ;;
    esac
}

# Builds each choice of packages that steps test. A step that compiles would make the other one wait for Cargo's lock.
prepare_all() {
    ci/install
    cargo_test --workspace --no-run
    cargo_test "${crates_with_properties[@]}" --no-run
    cargo_test "${harnesses[@]/#/--package=}" --no-run
    cargo_test --package seawall --no-run
    cargo_test --package seawall --test server --no-run
    build_programs
}

# Does what is no part of a step's time. These builds have their own directories.
prepare() {
    [[ " ${with_servers[*]} " != *" $1 "* ]] || ci/install peers
    require "$1"
    case $1 in
    sanitize-*) ci/sanitize --build ;;
    arm64-*) ci/test-packages arm64 ;;
    macos) step_macos ;;
    portable) build_portable ;;
    regions) PYTHONPATH=ci python3 -c 'from lib import cases; from lib.access.upgrade import RELEASE; cases.build_release(RELEASE)' ;;
    region-members) PYTHONPATH=ci python3 -c 'from lib import cases; from lib.regions.upgrade import RELEASE; cases.build_release(RELEASE)' ;;
    proxy-restarts) PYTHONPATH=ci python3 -c 'from lib import cases; from lib.proxy.restarts import RELEASE; cases.build_release(RELEASE)' ;;
    modules-others) PYTHONPATH=ci python3 -c 'from lib.modules.catalog import PARTS, install; install(*PARTS)' ;;
    model) cargo test "${model[@]}" --no-run; cargo check "${model[@]}" --all-targets ;;
    performance-bursts) cargo bench --locked --package seawall-benches --bench handover --no-run ;;
    newcomer) cargo test --locked --no-run ;;
    esac
}
