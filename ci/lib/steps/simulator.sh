# shellcheck shell=bash
# The steps that run the simulator.

sweep() {
    build_programs
    "$programs/seawall-sim" sweep ${SEAWALL_JOBS:+--jobs "$SEAWALL_JOBS"} "$@"
}

# step seeds: five seeds of each scenario
step_seeds() {
    ci/sweep 0..5
}

# step hunt: new seeds of all scenarios for 30 minutes. Every twentieth runs twice, and must have the same trace
step_hunt() {
    ci/sweep --part "$1" --hunt
}

# step fresh: forty new seeds of each scenario
step_fresh() {
    local first
    first=$(first_seed)
    ci/sweep --part "$1" "$first..$((first + 40))"
}

# step points: new seeds, until every named point of the server is met
step_points() {
    ci/sweep --points "$(first_seed)"
}

# step determinism: two runs of a seed must have the same trace
step_determinism() {
    ci/sweep --part "$1" --determinism
}

# step bugs: every injected bug must be found
step_bugs() {
    ci/sweep --part "$1" --bugs
}

# step shrunk: the shrunk files must pass, and fail with their injected bugs
step_shrunk() {
    ci/shrink --regressions
}

# step pairs: every pair of activities, in both orders and six roles, with new seeds
step_pairs() {
    local scenario period first part=${1%/*} count=${1#*/}
    # A seed's remainder by the scenario's period chooses its pairs, so each part has its own remainders.
    for scenario in pairs:120 regions-pairs:80 loadable-pairs:126; do
        period=${scenario#*:} first=$((($(first_seed) + period - 1) / period * period))
        sweep --scenario "${scenario%:*}" --seeds "$((first + period * (part - 1) / count))..$((first + period * part / count))"
    done
}

# step flex-lanes: in the simulator, I/O threads with cold values
step_flex-lanes() {
    # About one seed in thirty has a client leave while its request waits for both the SSD and an I/O thread.
    sweep --scenario lanes --vary flex:yes --seeds 0..150
}
