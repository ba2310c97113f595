# shellcheck shell=bash
# The steps that put the proxy's clients through failovers. The landing tier has the short cases, in the step one-address.

# step proxy-counts: three client libraries count through 100 faults behind a sidecar, and through ten behind HAProxy
step_proxy-counts() {
    build_programs
    ci/proxy --ours "$ours" counts
}

# step proxy-jobs: Celery, BullMQ, Sidekiq and libraries with public bugs, behind a sidecar
step_proxy-jobs() {
    build_programs
    ci/proxy --ours "$ours" jobs faulty
}

# step proxy-restarts: remembered replies through a restart of all members, a rolling restart, and an upgrade
step_proxy-restarts() {
    build_programs
    ci/proxy --ours "$ours" restarts
}

# step proxy-memory: many connections, a client that never reads, and short connections
step_proxy-memory() {
    build_programs
    ci/proxy --ours "$ours" memory
}

# step proxy-speed: the proxy's measurements at a tiny scale. No figure fails it
step_proxy-speed() {
    build_programs
    prints_row "a follower's proxy port" ci/proxy --ours "$ours" --rounds 1 --turn 0.1 speed/writes
    prints_row FAILOVER ci/proxy --ours "$ours" --rounds 1 speed/pause
}
