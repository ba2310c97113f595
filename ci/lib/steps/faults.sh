# shellcheck shell=bash
# The steps that put real servers under faults or extreme requests.

# step fresh-extremes: ten minutes of extreme arguments, with new seeds
step_fresh-extremes() {
    build_programs
    ci/fuzz extremes --ours "$ours" --seed $(($(first_seed) + ${1%/*})) --for "$((600 / ${1#*/}))s"
}

# step kills-single: a real server that is killed under load
step_kills-single() {
    ci/kill 120 --mode always
    ci/kill 40 --mode rdb
}

# step kills-replicated: a primary and two replicas that are killed, stopped and promoted
step_kills-replicated() {
    ci/kill --replicated 24
}

# step kills-orderly: real servers that are shut down under load
step_kills-orderly() {
    ci/kill --orderly --prove
    ci/kill --orderly 30
}

# step faults-harness: the harness's network and disks
step_faults-harness() {
    cargo_test --workspace --test integration -- --ignored "${needing_root[@]}"
}

# step faults-quick: real deployments under partitions, power loss and operators
step_faults-quick() {
    ci/jepsen --quick
}

# step faults-tools: 100 backups, restores and copies under faults, behind balancers and beside unrelated servers
step_faults-tools() {
    local runs=$((100 / ${1#*/}))
    ci/jepsen --tools --seed $((1 + runs * (${1%/*} - 1))) --runs "$runs"
}

# step proofs-kills: ci/kill must find its injected bugs
step_proofs-kills() {
    ci/kill --prove
}

# step proofs-known: ci/jepsen must find the known losses of Redis
step_proofs-known() {
    ci/jepsen --known
}

# step operations: a group between network namespaces, with full disks, with cut logs, and while slots move
step_operations() {
    build_programs
    ci/group-operations --ours "$ours" example full-disk cut-log move
}

# step strong-cluster-faults: slots that move under all faults
step_strong-cluster-faults() {
    ci/jepsen --group --cluster append --jobs 2
}

# step strong-cluster-clients: client libraries while shards come and go. Needs a JDK
step_strong-cluster-clients() {
    build_programs
    ci/cluster-clients --ours "$ours"
}
