#!/usr/bin/env bash
# Runs `seawall-sim test`, and copies its report into the job's summary.
set -euo pipefail
scratch=$(mktemp -d "$RUNNER_TEMP/seawall-sim.XXXXXX")
# GitHub refuses a summary of more than 1 MiB.
summary_bytes_max=100000

# xargs knows quotes, and expands nothing.
xargs --no-run-if-empty printf '%s\0' <<<"$INPUT_OPTIONS" >"$scratch/options" ||
    { echo "seawall-sim action: 'options' cannot be split into words" >&2; exit 2; }
mapfile -d '' -t options <"$scratch/options"

status=0
seawall-sim test "${options[@]}" -- bash -eo pipefail -c "$INPUT_RUN" | tee "$scratch/report" || status=$?
echo "status=$status" >>"$GITHUB_OUTPUT"
{
    printf '### seawall-sim test\n\n'
    # Indented, since keys and values could close a fence.
    tail -c "$summary_bytes_max" "$scratch/report" | tr -d '\r' | sed 's/^/    /'
} >>"$GITHUB_STEP_SUMMARY"
exit "$status"
