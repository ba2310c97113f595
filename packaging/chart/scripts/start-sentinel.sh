# shellcheck shell=bash
# Writes the configuration of this pod's sentinel, and becomes that sentinel.
# shellcheck source=common.sh
source /etc/seawall/common.sh

# The primary as the other sentinels know it, or else as a server does. At the first start it is the first server.
find_primary() {
    local host role upstream
    read -r _ host _ <<<"$(sentinel_views)"
    [ -z "$host" ] || { echo "$host"; return; }
    for host in $(other_servers); do
        read -r role upstream _ <<<"$(ask "$host" 6379 ROLE | tr '\n' ' ')"
        case "$role $upstream" in
        master* | 'slave 127.0.0.1') echo "$host"; return ;;
        slave*) echo "$upstream"; return ;;
        esac
    done
    head -n 1 /etc/seawall/servers
}

# Each start must name the same primary in the line `monitor`. Another address would discard the saved state.
if [ ! -s /data/first-primary ]; then
    find_primary >/data/first-primary
    sync /data/first-primary /data
fi

# A state file that an earlier version has written after a failover overrides the quorum of the configuration.
quorum=$(($(wc -l </etc/seawall/sentinels) / 2 + 1))
if grep -qsE "^sentinel monitor .* [^$quorum]\$" /data/state.conf; then
    sed -E "s/^(sentinel monitor .*) [0-9]+\$/\\1 $quorum/" /data/state.conf >/data/state.new
    sync /data/state.new
    mv /data/state.new /data/state.conf
fi

{
    echo 'sentinel resolve-hostnames yes'
    echo "sentinel monitor $PRIMARY_NAME $(</data/first-primary) 6379 $quorum"
    echo "sentinel announce-ip $self"
    echo "http-hosts $self"
    cat /etc/seawall/sentinel.conf
    with_password requirepass "sentinel auth-pass $PRIMARY_NAME"
} >/run/seawall/sentinel.conf
exec seawall /run/seawall/sentinel.conf --sentinel
