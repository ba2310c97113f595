# shellcheck shell=bash
# Adds this pod's server to the group if the group was formed without it, which is so after `group.members` has grown.
# The pod is ready only when this script has made /run/seawall/joined.
# shellcheck source=common.sh
source /etc/seawall/common.sh

# While the DNS has old addresses, a new pod may miss a primary that serves. An update must not stop the next pod then.
# After this time the group is taken to have none, so that an update can mend it.
PRIMARY_TIMEOUT_S=60

group_has_primary() {
    local host
    for host in $(own_set | grep -vxF "$self"); do
        ! has_info "$host" '^group_state:primary' || return 0
    done
    return 1
}

# GROUP JOIN drops a server's data, and undoes GROUP LEAVE. So only a new, empty server gets it.
until has_info 127.0.0.1 '^group_state:(primary|follower|outside)'; do
    if has_info 127.0.0.1 '^group_state:forming' && is_empty 127.0.0.1 && group_has_primary; then
        note 'Asking the group to add this server.'
        ask 127.0.0.1 6379 GROUP JOIN >/dev/null || true
    fi
    ((SECONDS < PRIMARY_TIMEOUT_S)) || touch /run/seawall/joined
    pause 1
done
until is_in_dns; do
    note 'Waiting until the DNS has the address of this pod.'
    pause 1
done
touch /run/seawall/joined
note 'This server belongs to a group. Nothing more is to be done.'
pause infinity
