# shellcheck shell=bash
# The steps that run Seawall beside Redis, Valkey and their client libraries.

# step peers: installs Redis 7.0 to 8.8 and Valkey 9.1, for the long tier
step_peers() {
    ci/install peers
}

# step interop: replication with other servers, and all cases of ci/newer
step_interop() {
    build_programs
    ci/interop --quick --ours "$ours"
    ci/newer --ours "$ours" known unknown files links defaults redis88
}

# step sentinels: failovers with the sentinels of Seawall, Redis and Valkey, also in mixed groups
step_sentinels() {
    build_programs
    SEAWALL_PROFILE=$profile ci/failovers --rounds 5 --ours "$ours"
    SEAWALL_PROFILE=$profile ci/failovers --prove --ours "$ours"
}

# step clusters: clusters with other servers
step_clusters() {
    build_programs
    ci/clusters --quick --ours "$ours"
}

# step secured: users and TLS
step_secured() {
    build_programs
    ci/secured --quick --ours "$ours"
}

# step clients: client libraries
step_clients() {
    build_programs
    SERVER=$ours ci/clients
}

# step endurance: six new workloads beside Redis, each for a minute
step_endurance() {
    local seed
    build_programs
    seed=$(first_seed)
    ci/endurance --ours "$ours" --seeds "$seed..$((seed + 6))"
}
