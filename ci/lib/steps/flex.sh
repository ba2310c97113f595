# shellcheck shell=bash
# The steps that test real servers with cold or compressed values.

# step flex-scale: ten times the memory, and a full disk
step_flex-scale() {
    build_programs
    ci/flex --ours "$ours" --dir "$target" scale full-disk
}

# step flex-bound: a primary and a replica in cgroups, under requests that name more than their memory
step_flex-bound() {
    build_programs
    ci/flex --ours "$ours" --dir "$target" bound
}

# step flex-bound-group: the same for a group
step_flex-bound-group() {
    build_programs
    ci/flex --ours "$ours" --dir "$target" bound-group
}

# step flex-bound-extremes: extreme arguments against both, with a new seed
step_flex-bound-extremes() {
    build_programs
    SEAWALL_SEED=$(first_seed) ci/flex --ours "$ours" --dir "$target" extremes group-extremes
}

# step flex-transcripts: transcripts and random commands with every value cold
step_flex-transcripts() {
    local cold
    build_programs
    cold=$(ci/all-cold "$ours")
    # These expect that values take memory, that maxmemory can be 0, or that a pipeline runs without a break.
    local unfit=(maxmemory/crowd maxmemory/lfu-order maxmemory/noeviction-fill server/config string/beyond-memory tracking/broadcast)
    SEAWALL_TEST_PROGRAM=$cold cargo_test --test transcripts -- --exact "${unfit[@]/#/--skip=}"
    "$programs/seawall-differential" --ours "$cold" 60
    rm -r "$cold.values"
}

# step flex-clients: client libraries with every value cold
step_flex-clients() {
    local cold
    build_programs
    cold=$(ci/all-cold "$ours")
    SERVER=$cold ci/clients
    rm -r "$cold.values"
}

# step compression: transcripts and random commands with every value compressed
step_compression() {
    local compressed
    build_programs
    compressed=$(ci/all-compressed "$ours")
    # These expect that a run of one letter takes as much memory as it is long.
    local unfit=(cluster/slot-stats maxmemory/crowd maxmemory/lfu-order maxmemory/noeviction-fill server/bigkeys server/memory)
    SEAWALL_TEST_PROGRAM=$compressed cargo_test --test transcripts -- --exact "${unfit[@]/#/--skip=}"
    "$programs/seawall-differential" --ours "$compressed" 60
}
