# shellcheck shell=bash
# The steps that run each measurement at a tiny scale, so that it still works when someone needs its figures.
# They fail if a measurement gives no figures, and never because of a figure.

# tiny_parts PART...: no page changes.
tiny_parts() {
    mkdir -p "$target/performance"
    local figures
    figures=$(mktemp --directory --tmpdir="$target/performance")
    SEAWALL_PROFILE=$profile ci/performance "$@" Seawall="$(realpath "$ours")" --scale 0.001 --rounds 1 --json "$figures/figures.json"
    rm -r "$figures"
}

# prints_row ROW COMMAND...: these commands exit with status 1 for a missed target as for an error, so their last row decides.
prints_row() {
    local output status=0
    output=$("${@:2}") || status=$?
    printf '%s\n' "$output"
    [ "$status" -le 1 ] && grep -qE "^ *$1 +[0-9]" <<<"$output" && return
    echo "$2 has printed no figure for '$1'." >&2
    return 1
}

# step performance-parts: the parts of ci/performance, at a tiny scale
step_performance-parts() {
    local names
    build_programs
    names=$(ci/performance --list | grep -vx bursts | part_of "$1")
    # shellcheck disable=SC2086
    tiny_parts $names
}

# step performance-others: the commands that measure what no page shows, at a tiny scale
step_performance-others() {
    local servers
    build_programs
    servers=(ours="$(realpath "$ours")" redis=redis88-server)
    prints_row flushall-async ci/churn --seconds 1 --sizes 1000 "${servers[@]}"
    prints_row 'everysec, INCR by 16' ci/durability --keys 10000 --rounds 1 --scale 0.01 --dir "$target" "${servers[@]}"
    prints_row 'passed over the link' ci/replication --mb 5 --rounds 1 --scale 0.01 --link 1 --give-up 3 --dir "$target" "${servers[@]}"
}

# step performance-bursts: the one part of ci/performance that needs a release build
step_performance-bursts() {
    build_programs
    tiny_parts bursts
}
