# shellcheck shell=bash
# Brings this pod's node into the cluster and into its shard, and keeps it in touch with pods whose addresses change.
# Each step follows from what the nodes say now, so the script can be ended and started again at any time.
# shellcheck source=common.sh
source /etc/seawall/common.sh

SLOTS=16384
# Pods are named RELEASE-shard-SHARD-NUMBER.
shard_name=${POD_NAME%-*}
shard=${shard_name##*-}
first=$shard_name-0.$POD_DOMAIN

own_line() {
    nodes "$1" | awk '$3 ~ /myself/'
}

tell() {
    note "CLUSTER $*"
    ask 127.0.0.1 6379 CLUSTER "$@" >/dev/null
}

reachable_hosts() {
    nodes 127.0.0.1 | awk '$3 !~ /fail|noaddr|handshake/ && $8 == "connected" { print $2 }'
}

# Nodes know each other by IP address. If all pods are replaced at once, only their host names still lead to them.
meet_missing() {
    local host ip name
    for host in $(other_servers | grep -vxFf <(reachable_hosts)); do
        read -r ip _ < <(getent ahosts "$host") || continue
        # An outdated answer of the DNS may lead to a pod of another cluster.
        read -r _ name _ <<<"$(own_line "$ip")"
        [ "$name" != "$host" ] || tell MEET "$ip" 6379 || true
    done
}

# Forgets a node that has failed and has no slots, if its pod was removed, or has lost its volume and is another node now.
forget_replaced() {
    local id
    for id in $(nodes 127.0.0.1 | awk -v domain=".$POD_DOMAIN" '
        NF == 1 { is_listed[$1] = 1; next }
        $3 !~ /fail|noaddr|handshake/ { is_alive[$2] = 1 }
        $3 ~ /fail(,|$)/ && NF == 8 && index($2, domain) { host[$1] = $2 }
        END { for (id in host) if (host[id] in is_alive || !(host[id] in is_listed)) print id }' /etc/seawall/servers -); do
        tell FORGET "$id" || true
    done
}

# What each pod of this shard says of itself. Fails if one does not answer.
shard_lines() {
    local host status=0
    for host in $(own_set); do
        own_line "$host" || status=1
    done
    return "$status"
}

# has_orphan LINES: whether a replica follows a node that is in no pod any more. It has the shard's data.
has_orphan() {
    awk '{ is_here[$1] = 1; follows[$4] = 1 } END { for (id in follows) if (id != "-" && !(id in is_here)) exit 0; exit 1 }' <<<"$1"
}

# has_owner FIRST LAST: whether CLUSTER NODES, on the standard input, has an owner for a slot of this range.
has_owner() {
    awk -v first="$1" -v last="$2" '
        { for (i = 9; i <= NF; i++) if ($i !~ /^\[/) { n = split($i, ends, "-"); if (ends[1] <= last && ends[n] >= first) found = 1 } }
        END { exit !found }'
}

# In a new cluster each shard takes its own share. One that is added later finds all slots owned, and stays empty.
take_slots() {
    local shards from to host view is_complete=true
    shards=$(count_shards)
    from=$((shard * SLOTS / shards)) to=$(((shard + 1) * SLOTS / shards - 1))
    for host in $(other_servers); do
        view=$(nodes "$host") || is_complete=false
        if has_owner "$from" "$to" <<<"$view"; then
            note 'This shard has no slots. The Job of the upgrade gives it some.'
            return 0
        fi
    done
    "$is_complete" || { note 'Waiting for all pods, to be sure that the cluster is new.'; return 1; }
    tell ADDSLOTSRANGE "$from" "$to"
}

# Fails while this node has no place in its shard. A replica has one when it has copied its primary.
join_shard() {
    local flags slots lines owner is_complete=true
    read -r _ _ flags _ _ _ _ _ slots <<<"$(own_line 127.0.0.1)"
    [ -n "$flags" ] || return 1
    [ -z "$slots" ] || return 0
    if [[ $flags == *slave* ]]; then
        ! "$is_new" || has_info 127.0.0.1 '^master_link_status:up'
        return
    fi
    is_new=true
    lines=$(shard_lines) || is_complete=false
    owner=$(awk 'NF > 8 { print $1; exit }' <<<"$lines")
    if [ -n "$owner" ]; then
        tell REPLICATE "$owner"
    elif ! "$is_complete"; then
        note 'Waiting for all pods of this shard.'
    elif has_orphan "$lines"; then
        note 'Waiting until the replica that has the data of this shard is promoted. Its CLUSTER INFO says why it is not.'
    elif [ "$self" != "$first" ]; then
        tell REPLICATE "$(awk -v first="$first" '$2 == first { print $1 }' <<<"$lines")"
    else
        take_slots
        return
    fi
    return 1
}

is_new=false
while true; do
    meet_missing
    if [ -e /run/seawall/joined ] || { join_shard && is_in_dns && touch /run/seawall/joined; }; then
        forget_replaced
        pause 5
    else
        pause 2
    fi
done
