# shellcheck shell=bash
# Writes the configuration of this pod's server, and becomes that server.
# shellcheck source=common.sh
source /etc/seawall/common.sh

# How long a server waits for a primary that is away. It covers a new pod, and a name server that caches for 30 s.
PRIMARY_TIMEOUT_S=90

has_files() {
    compgen -G '/data/*.rdb' >/dev/null || compgen -G '/data/*/*.manifest' >/dev/null
}

others_are_empty() {
    local host
    for host in $(other_servers); do
        is_empty "$host" || return 1
    done
}

# is_majority LINES: whether there is a line for most sentinels.
is_majority() {
    ((2 * $(grep -c . <<<"$1") > $(wc -l </etc/seawall/sentinels)))
}

# is_present HOST VIEWS: whether that server has loaded its data and is not stopping, and most sentinels are connected to it.
is_present() {
    local info
    is_majority "$(grep -F " $1 " <<<"$2" | grep -v disconnected)" &&
        info=$(ask "$1" 6379 INFO) && ! grep -qE '^(loading:1|shutdown_in_milliseconds:)' <<<"$info"
}

# is_new VIEWS: whether this server has no data, and no sentinel knows a replica that it could promote.
is_new() {
    ! has_files && ! grep -qv ' 0$' <<<"$1"
}

# Sets `primary` to the one that the sentinels name. A pod's number and its earlier role say nothing after a failover.
find_primary() {
    local views asked_at=$SECONDS
    while true; do
        views=$(sentinel_views)
        read -r _ primary _ <<<"$views"
        if ! is_majority "$views"; then
            note 'Waiting for a majority of the sentinels, to ask them for the primary.'
            asked_at=$SECONDS
        elif [ "$primary" = "$self" ]; then
            if has_files || others_are_empty; then return 0; fi
            note 'This pod is named as the primary, and has no data.' \
                'Waiting until the sentinels promote a replica, or all other servers run and are empty.'
        elif is_new "$views" || is_present "$primary" "$views" || ((SECONDS - asked_at >= PRIMARY_TIMEOUT_S)); then
            return 0
        else
            note "Waiting up to $PRIMARY_TIMEOUT_S s for the primary $primary, which may have writes that this server lacks."
        fi
        pause 1
    done
}

# A new release may name an older image, which would not start with the line.
line_of_shared_users() {
    if [ "${SHARED_USERS:-no}" = no ]; then
        # A group would share its users without the line.
        [[ $(seawall --check-config --acl-shared no 2>&1) = *'Bad directive'* ]] || echo 'acl-shared no'
    elif [[ $SHARED_USERS = if-supported && $(seawall --check-config --acl-shared yes 2>&1) = *'Bad directive'* ]]; then
        note 'This image has no shared users. ACL SETUSER lasts only until the pod restarts.'
    else
        echo 'acl-shared yes'
    fi
}

lines_of_mode() {
    case $MODE in
    group) with_password group-sentinel-pass ;;
    strong-cluster)
        echo "group ${POD_NAME%-*} $(own_set | paste -sd ' ')"
        with_password group-sentinel-pass
        ;;
    cluster) printf '%s\n' "cluster-announce-ip $POD_IP" "cluster-announce-hostname $self" ;;
    sentinel)
        echo "replica-announce-ip $self"
        find_primary
        # No server starts as a primary, since the sentinels may be choosing another at this moment.
        # The one that they name follows itself, until they have compared its data and given it the role.
        [ "$primary" != "$self" ] || primary=127.0.0.1
        echo "replicaof $primary 6379"
        ;;
    esac
}

{
    [ -z "${MEMORY_LIMIT_BYTES:-}" ] || echo "maxmemory $((MEMORY_LIMIT_BYTES * MAXMEMORY_PERCENT / 100))"
    echo "http-hosts $self"
    line_of_shared_users
    cat /etc/seawall/server.conf
    with_password requirepass masterauth
    lines_of_mode
} >/run/seawall/server.conf
exec seawall /run/seawall/server.conf
