# shellcheck shell=bash
# What the chart's scripts share. /etc/seawall/servers and /etc/seawall/sentinels list the host names of the pods.
set -euo pipefail
export TMPDIR=/run/seawall
# Process 1 ignores signals for which it has no handler.
trap 'exit 0' TERM INT

self=$POD_NAME.$POD_DOMAIN
read -ra tls_options <<<"${TLS_OPTIONS:-}"

# ask HOST PORT WORD...: prints the reply. Fails after an error, or if there is no reply in time.
ask() {
    timeout 3 redis-cli "${tls_options[@]}" -e --raw -h "$1" -p "$2" "${@:3}" 2>/dev/null </dev/null | tr -d '\r'
}

# has_info HOST PATTERN: whether that server answers, and a line of its INFO matches.
has_info() {
    local info
    info=$(ask "$1" 6379 INFO) && grep -qE "$2" <<<"$info"
}

# is_empty HOST: whether that server answers, has loaded its files, and has no keys and no shared users.
is_empty() {
    local info
    info=$(ask "$1" 6379 INFO default safety) && ! grep -qE '^(loading:1|db[0-9]+:|shared_users:[1-9])' <<<"$info"
}

other_servers() {
    grep -vxF "$self" /etc/seawall/servers
}

count_shards() {
    cut -d. -f1 /etc/seawall/servers | grep -c -- '-0$'
}

# The pods of this pod's StatefulSet: its group, or its shard.
own_set() {
    grep -E "^${POD_NAME%-*}-[0-9]+\\." /etc/seawall/servers
}

# nodes HOST: its CLUSTER NODES, with a host name in place of each address. Slots begin at the ninth field.
nodes() {
    ask "$1" 6379 CLUSTER NODES | awk 'NF { split($2, parts, ","); $2 = parts[2] == "" ? "-" : parts[2]; print }'
}

# Prints the epoch, the primary, its flags and the number of replicas for each sentinel that answers, the latest epoch first.
sentinel_views() {
    local host
    while read -r host; do
        ask "$host" 26379 SENTINEL MASTER "$PRIMARY_NAME" |
            awk 'NR % 2 { name = $0; next } { it[name] = $0 } END { if (NR) print it["config-epoch"], it["ip"], it["flags"], it["num-slaves"] }' || true
    done </etc/seawall/sentinels | sort -rn
}

# Whether the DNS has this pod's new address. Until then the pod must not be ready: an update or a drain would stop the next one,
# which could hand its role to a host name that clients cannot reach. After 60 s, a broken DNS no longer holds the pod up.
# A question in the first seconds would come before Kubernetes has published the address, and "no such name" would be cached.
is_in_dns() {
    ((SECONDS >= 60)) || { ((SECONDS >= 5)) && grep -qwF "$POD_IP" <<<"$(getent -s dns ahosts "$self.")"; }
}

# pause SECONDS: a sleep that a signal ends.
pause() {
    sleep "$1" &
    wait $!
}

# note WORD...: logs the sentence, unless it was the last one.
note() {
    [ "$*" = "${last_note:-}" ] || echo "$*" >&2
    last_note=$*
}

# with_password DIRECTIVE...: prints each with the password, if there is one. As escapes, any bytes stay one word.
with_password() {
    [ -n "${REDISCLI_AUTH+set}" ] || return 0
    [ -n "$REDISCLI_AUTH" ] || { note 'The password in the Secret is empty. To have none, set auth.enabled=false.'; exit 1; }
    local directive escaped
    escaped=$(printf %s "$REDISCLI_AUTH" | od -An -v -tx1 | tr -d '\n' | sed 's/ /\\x/g')
    for directive in "$@"; do
        printf '%s "%s"\n' "$directive" "$escaped"
    done
}
