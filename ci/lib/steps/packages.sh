# shellcheck shell=bash
# The steps that test the packages, from the archive to the chart.

test_packages() {
    build_programs
    ci/test-packages --ours "$ours" "$@"
}

# step version: the chart and the manual name the version of Cargo.toml
step_version() {
    ci/release --check-version
}

# step packages: the archive, the slim image, the units, the chart, the wheel, the npm package, and a whole release. It installs a Debian root
step_packages() {
    local tests
    tests=$(PYTHONPATH=ci python3 -c 'from lib.package_tests.main import QUICK; print(*QUICK, sep="\n")' | part_of "$1")
    # shellcheck disable=SC2086
    test_packages $tests
}

# step chart-upgrades: upgrades from the chart of a release, also as a dependency with aliases
step_chart-upgrades() {
    test_packages chart-upgrades
}

# step licenses: each package lists its libraries, with their licenses
step_licenses() {
    test_packages licenses
}

# step systemd: the deb's units, in a Debian that boots in a container
step_systemd() {
    test_packages systemd
}

# step sandbox: the system call filter of Debian's unit
step_sandbox() {
    build_programs
    ci/sandbox --ours "$ours"
}

# step containers-docker: the images under Docker, with Compose files for each kind of deployment
step_containers-docker() {
    test_packages docker
}

# step containers-podman: the images under Podman, with those Compose files
step_containers-podman() {
    test_packages podman
}

# step containers-addresses: two containers swap their IP addresses
step_containers-addresses() {
    test_packages docker-addresses
}

# step shards-cluster: upgrades of the chart that change the number of shards of a cluster
step_shards-cluster() {
    build_programs
    ci/test-packages --ours "$ours" cluster-shards
}

# step shards-strong: upgrades of the chart that change the number of shards of a strong cluster
step_shards-strong() {
    build_programs
    ci/test-packages --ours "$ours" strong-cluster-shards
}

in_kubernetes() {
    build_programs
    PYTHONPATH=ci python3 -m lib.kubernetes --ours "$ours" "$@"
}

# step kubernetes-group: the chart's group in a real Kubernetes, while pods are deleted and an image is rolled out
step_kubernetes-group() {
    in_kubernetes group group-rollout
}

# step kubernetes-strong-cluster: the chart's strong cluster, under those events
step_kubernetes-strong-cluster() {
    in_kubernetes strong-cluster strong-cluster-rollout
}

# step kubernetes-others: the chart's Sentinel, Cluster and console
step_kubernetes-others() {
    in_kubernetes sentinel cluster console
}

# step kubernetes-upgrade: two deployments of a released chart in one release are upgraded under a quota, and drained
step_kubernetes-upgrade() {
    in_kubernetes upgrade
}

# step kubernetes-rendered: two deployments from `helm template` under a quota, with the hook that checks upgrades
step_kubernetes-rendered() {
    in_kubernetes rendered
}

# step arm64: the transcripts against a cross build, under QEMU. Some need an idle machine
step_arm64() {
    local name names status=0
    ci/test-packages arm64
    names=$(cargo_test --test transcripts -- --list | sed -n 's/: test$//p' | grep -vxFf ci/lib/package_tests/too-slow-for-qemu | part_of "$1")
    # One at a time: an emulated server that shares its core misses the transcripts' timeouts.
    for name in $names; do
        SEAWALL_TEST_PROGRAM=$(realpath "$target/arm64/seawall") cargo_test --quiet --test transcripts -- --exact "$name" || status=1
    done
    return "$status"
}
