# shellcheck shell=bash
# The long tier: its steps and their parts. ci/test sources this file. inputs.toml says when each step is due.

source ci/lib/steps/analysis.sh
source ci/lib/steps/cargo.sh
source ci/lib/steps/faults.sh
source ci/lib/steps/features.sh
source ci/lib/steps/flex.sh
source ci/lib/steps/modules.sh
source ci/lib/steps/needs.sh
source ci/lib/steps/packages.sh
source ci/lib/steps/peers.sh
source ci/lib/steps/performance.sh
source ci/lib/steps/platforms.sh
source ci/lib/steps/proxy.sh
source ci/lib/steps/sim-test.sh
source ci/lib/steps/simulator.sh

# A step that only computes runs beside one with real servers.
computing=(memory-safety model hunt bugs shrunk pairs properties rustdoc interface flex-lanes macos)
waiting=(sanitize-server sanitize-modules servers newcomer harnesses transcripts group operations kills faults proofs interop endurance sentinels threads flex compression clusters strong-cluster shards secured access outbox proxy regions region-members region-traffic region-faults modules sandbox fresh-extremes clients search sim-test manual book bucket-policy console monitoring performance packages chart-upgrades licenses systemd containers kubernetes arm64 portable)
# The hunt does the work of these within a time. They are in no tier, and run only if they are named.
on_request=(fresh points determinism)

# No step should take more than ten minutes of one core. These names run their parts.
declare -A parts=(
    [simulation]='fresh points determinism bugs shrunk'
    [memory-safety]='sanitize-units sanitize-lua sanitize-server sanitize-modules'
    [properties]='properties-engine properties-crates'
    [harnesses]='harnesses-serve harnesses-crates'
    [kills]='kills-single kills-replicated kills-orderly'
    [faults]='faults-harness faults-quick faults-tools'
    [proofs]='proofs-kills proofs-known'
    [threads]='threads-transcripts threads-kills threads-interop'
    [flex]='flex-scale flex-bound flex-bound-group flex-bound-extremes flex-lanes flex-transcripts flex-clients'
    [strong-cluster]='strong-cluster-faults strong-cluster-clients'
    [proxy]='proxy-counts proxy-jobs proxy-restarts proxy-memory proxy-speed'
    [modules]='modules-others modules-traces modules-suite modules-embeddings modules-faults'
    [shards]='shards-cluster shards-strong'
    [sim-test]='sim-test-findings sim-test-right sim-test-pairs sim-test-sound sim-test-histories sim-test-libraries'
    [containers]='containers-docker containers-podman containers-addresses'
    [kubernetes]='kubernetes-group kubernetes-strong-cluster kubernetes-others kubernetes-upgrade kubernetes-rendered'
    [search]='search-suites search-programs search-cache'
    [performance]='performance-parts performance-others performance-bursts'
)
# These have the parts NAME-1 to NAME-N, which deal the work out among them. Their function gets K/N. To split one further, raise N.
declare -A part_counts=([hunt]=4 [fresh]=12 [determinism]=3 [bugs]=8 [pairs]=2 [servers]=5 [fresh-extremes]=2 [search-suites]=2 [faults-tools]=4 [arm64]=4 [performance-parts]=5 [packages]=2)
# The steps that try new seeds.
seeded=(endurance fresh points pairs properties fresh-extremes flex-bound-extremes modules-traces)
# The most that one of them tries. A prime, so that scenarios which choose a case by the seed's remainder get to all cases.
seeds_of_a_step=251
# A part of the hunt tries at most this number of seeds, which is a prime too. ci/lib/sweep/schedule.py keeps to it.
seeds_of_a_hunt=10007
steps_of_a_job=6

# A part that computes can belong to a name whose other parts have real servers, and the reverse. Its own name decides.
mapfile -t with_servers < <(expand "${waiting[@]}" | grep -vxFf <(printf '%s\n' "${computing[@]}"))
mapfile -t without_servers < <(expand "${computing[@]}" | grep -vxFf <(printf '%s\n' "${waiting[@]}"))
long=("${without_servers[@]}" "${with_servers[@]}")

first_seed() {
    echo "${SEAWALL_SEED:-$EPOCHSECONDS}"
}

# run_long STEP...: these steps, and then the long tier.
run_long() {
    keep_going "$@" peers
    aside nice -n 19 ci/test --keep-going "${without_servers[@]}"
    keep_going "${with_servers[@]}"
    step 'the computing steps, which have a summary of their own'
    collect || fail_step
    end_step
}

plan() {
    local name kind seeds with_seeds known
    with_seeds=$(expand "${seeded[@]}")
    known=$(expand "${long[@]}" "${on_request[@]}")
    for name in $(expand "${@:-${long[@]}}"); do
        function_of "$name" >/dev/null
        kind=computing seeds=0
        grep -qxF "$name" <<<"$known" || { echo "ci/test: '$name' is no step of the long tier" >&2; exit 2; }
        [[ " ${with_servers[*]} " != *" $name "* ]] || kind=servers
        ! grep -qxF "$name" <<<"$with_seeds" || seeds=$seeds_of_a_step
        [[ $name != hunt-* ]] || seeds=$seeds_of_a_hunt
        echo "$name $kind $seeds"
    done
}

jobs_as_json() {
    xargs -n "$steps_of_a_job" <<<"${long[*]}" | sed 's/.*/"&"/' | paste -sd , | sed 's/.*/[&]/'
}
