# shellcheck shell=bash
# Gives the slots to the first SHARDS shards. Helm runs it before it removes pods, and after it has added some.
# /etc/seawall shows the release as it is at that moment. The script can be ended and started again at any time.
# shellcheck source=common.sh
source /etc/seawall/common.sh
# Helm deletes the pods if this script succeeds.
trap 'exit 1' TERM INT

tool() {
    seawall "$@" "${tls_options[@]}" --wait 300 &
    wait $!
}

# pods_of SHARD: their host names.
pods_of() {
    grep -E "^[^.]*-shard-$1-[0-9]+\\." /etc/seawall/servers
}

# has_joined HOST: whether that server answers, and belongs to its group or to the cluster.
has_joined() {
    if [ "$MODE" = cluster ]; then
        [[ $(ask "$1" 6379 CLUSTER INFO) == *cluster_state:ok* ]]
    else
        has_info "$1" '^group_state:(primary|follower)'
    fi
}

# find_pod SHARD: waits for a pod that has joined, and prints its host name.
find_pod() {
    local host
    while true; do
        for host in $(pods_of "$1"); do
            ! has_joined "$host" || { echo "$host"; return; }
        done
        note "Waiting for a pod of shard $1."
        pause 2
    done
}

# set_groups OPTION...: for a strong cluster.
set_groups() {
    local shard addresses=()
    for ((shard = 0; shard < SHARDS; shard++)); do
        addresses+=("$(find_pod "$shard"):6379")
    done
    tool cluster create "$@" "${addresses[@]}"
}

# primaries HOST: the shard, the ID and the number of slot ranges of each that runs or has slots.
primaries() {
    nodes "$1" | awk '$3 ~ /master/ && (NF > 8 || $3 !~ /fail(,|$)/) {
        sub(/-[0-9]+\..*/, "", $2); sub(/.*-/, "", $2); print $2, $1, NF - 8 }'
}

# is_settled PRIMARIES: whether each shard that stays has one, and those of deleted pods have failed.
# A new pod is a primary until it has joined, and must get no slots.
is_settled() {
    local found
    found=$(awk -v kept="$SHARDS" -v listed="$(count_shards)" '$1 < kept || $1 >= listed { print $1 }' <<<"$1" | sort -n)
    [ "$found" = "$(seq 0 $((SHARDS - 1)))" ]
}

# Sets `entry` to a host, and `view` to its primaries.
wait_for_primaries() {
    until entry=$(find_pod 0) && view=$(primaries "$entry") && is_settled "$view"; do
        note 'Waiting until each shard has one primary, and there is no other.'
        pause 2
    done
}

# For a cluster with the bus. The containers `join` introduce new nodes, and forget those that are gone.
set_primaries() {
    local drained
    wait_for_primaries
    while true; do
        mapfile -t drained < <(awk -v shards="$SHARDS" '$1 >= shards { print "--drain=" $2 }' <<<"$view")
        tool rebalance "$entry:6379" "${drained[@]}"
        wait_for_primaries
        # The tool can succeed without having seen a primary that has just joined.
        awk -v shards="$SHARDS" '($1 < shards) != ($3 > 0) { found = 1 } END { exit !found }' <<<"$view" || return 0
        pause 2
    done
}

# set_shards OPTION...: the options are for a strong cluster.
set_shards() {
    if [ "$MODE" = cluster ]; then set_primaries; else set_groups "$@"; fi
}

all_have_slots() {
    local info
    until info=$(ask "$(find_pod 0)" 6379 CLUSTER INFO); do pause 2; done
    grep -qx "cluster_size:$SHARDS" <<<"$info"
}

if (($(count_shards) > SHARDS)); then
    set_shards --remove-others
elif [ "$(</etc/seawall/checksum)" != "$CHECKSUM" ]; then
    note 'No shard has to be drained before this change.'
elif "$MUST_BALANCE" || ! all_have_slots; then
    set_shards
fi
