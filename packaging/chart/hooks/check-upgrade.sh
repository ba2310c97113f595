# shellcheck shell=bash
# The checks of templates/checks.yaml and region.yaml, for tools that only render the chart. It runs before they apply anything.
# The folder `live` has the ConfigMap of the running deployment, and is empty before the first install. The variables describe the new one.
# SETS has a line for each StatefulSet: its name, its number of pods, and the checksum of its pod template.
set -euo pipefail
PROBE_TIMEOUT_S=5

refuse() {
    echo "$*" >&2
    exit 1
}

# live KEY: prints that entry of the ConfigMap. An earlier chart may not have written it.
live() {
    [ ! -e "live/$1" ] || cat "live/$1"
}

# hosts_of SET: the host names that its pods have now, from the lowest number up.
hosts_of() {
    { live servers; live sentinels; } | grep -E "^$1-[0-9]+\\." || true
}

# An alias changes the name, and the selectors of Services. An earlier chart wrote no entry `dependency`, and gave its pods no label.
check_alias() {
    if [ ! -e live/mode ] && [ -e former/mode ] && { [ ! -e former/dependency ] || [ "$(<former/dependency)" = "$ALIAS" ]; }; then
        refuse "This would start an empty deployment $NAME in place of $FORMER_NAME. Set fullnameOverride to the name that is meant."
    fi
    if [ -e live/mode ] && [ ! -e live/dependency ] && ! "$HAS_POD_LABEL"; then
        refuse "The Services of $NAME would lose its running pods, which lack the label seawall/deployment." \
            "Add it first, as Seawall's docs/kubernetes.md says under Argo CD."
    fi
}

check_mode() {
    [ "$(live mode)" = "$MODE" ] || refuse "This release has the mode $(live mode), and cannot change to $MODE." \
        'Repeat the values that you installed it with, or install another release and move the data.'
}

# check_count SET COUNT
check_count() {
    local count
    count=$(hosts_of "$1" | wc -l)
    ((count <= $2)) || "$ALLOW_SCALE_DOWN" || refuse "This would shrink $1 from $count pods to $2." \
        "Take them out first, as Seawall's docs/kubernetes.md says under Scale, and then set allowScaleDown=true."
}

check_counts() {
    local set count
    while read -r set count _; do
        # With Sentinel, a primary that is removed hands its role over, and replicas have no vote.
        [ "$MODE $set" = "sentinel $NAME" ] || check_count "$set" "$count"
    done <<<"$SETS"
    # A chart without this script cannot drain a shard.
    [ "$MODE" != cluster ] || [ -e live/change-shards.sh ] || check_count "$NAME-shard-$(wc -l <<<"$SETS")" 0
}

# Only the chart sets this line, so it tells whether the running pods have TLS.
has_live_tls() {
    grep -qx 'tls-cert-file /tls/tls.crt' live/server.conf
}

# readiness HOST: prints the status of /readyz, or nothing if the pod does not answer. The request has no secret, so TLS is not verified.
readiness() {
    # shellcheck disable=SC2016
    local client=(bash -c 'exec 3<>"/dev/tcp/$0/9121" && cat >&3 && cat <&3' "$1")
    ! has_live_tls || client=(openssl s_client -quiet -connect "$1:9121")
    printf 'GET /readyz HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$1" |
        timeout "$PROBE_TIMEOUT_S" "${client[@]}" 2>/dev/null | awk 'NR == 1 { print $2 }' || true
}

check_tls() {
    local host had_tls=false
    ! has_live_tls || had_tls=true
    [ "$had_tls" != "$HAS_TLS" ] || return 0
    for host in $(live servers; live sentinels); do
        [ -z "$(readiness "$host")" ] || refuse 'This would turn TLS on or off, and pods with and without it cannot reach each other.' \
            "Repeat the release's tls.existingSecret, or stop all pods first, as Seawall's docs/kubernetes.md says under TLS."
    done
}

check_region_name() {
    [[ $(live region) =~ ^($REGION)?$ ]] || "$ALLOW_REGION_CHANGE" ||
        refuse "This release is the region $(live region), and would leave its deployment under that name for good." \
            "Repeat region.name, or follow Seawall's docs/kubernetes.md under Regions and set region.allowChange=true."
}

# With Sentinel, a server that is no region yet cannot follow one that is.
check_region_start() {
    local host
    [ -n "$REGION" ] && [ "$MODE" = sentinel ] && ! grep -qiE '^\s*region\s' live/server.conf || return 0
    for host in $(live servers); do
        [ -z "$(readiness "$host")" ] ||
            refuse 'This would make running servers a region one by one, and a failover among them could lose writes.' \
                "Stop all pods first, as Seawall's docs/kubernetes.md says under Regions."
    done
}

# Running pods and their clients have the password of an earlier rendering.
check_password() {
    ! "$GENERATES_PASSWORD" || refuse 'Each rendering generates another password, and this one would replace that of the running release.' \
        "Copy the password from the Secret $NAME-login into a Secret with another name, and set auth.existingSecret to that."
}

# The rendering assumed a new deployment, for which `auto` means on.
check_shared_users() {
    [ "$SHARED_USERS" != if-supported ] || [[ $(live shared-users) =~ ^(yes|if-supported)$ ]] ||
        refuse 'This would turn shared users on. Set auth.sharedUsers to true, or to false to leave them off.'
}

# An update goes from the highest number down. It waits neither for pods with lower numbers, nor for the disruption budget.
check_readiness() {
    local set checksum host down
    ! "$ALLOW_UNREADY_PODS" || return 0
    while read -r set _ checksum; do
        [[ $(live sets) != *"$checksum"* ]] || continue
        down=
        for host in $(hosts_of "$set"); do
            if [ "$(readiness "$host")" != 200 ]; then
                down=${host%%.*}
            elif [ -n "$down" ]; then
                refuse "$down is not ready, and this upgrade would stop ${host%%.*} without waiting for it." \
                    'Wait until it is ready. If it needs this upgrade, set allowUnreadyPods=true, and expect an outage.'
            fi
        done
    done <<<"$SETS"
}

[ -z "$ALIAS" ] || check_alias
if [ -e live/mode ]; then
    check_mode
    check_password
    check_counts
    check_tls
    check_region_name
    check_region_start
    check_shared_users
    check_readiness
fi
echo 'The chart has no objection to these values.'
