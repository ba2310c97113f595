# shellcheck shell=bash
# Takes one backup, named by its time: below S3_URL, or in BACKUP_DIRECTORY, where the last KEEP stay.
# shellcheck source=common.sh
source /etc/seawall/common.sh
# A backup that is interrupted has failed.
trap 'exit 1' TERM INT

# Prints the address of a pod that answers. Its choice is random, so that the next attempt may ask another.
find_address() {
    local host list=servers port=6379
    [ "$MODE" != sentinel ] || list=sentinels port=26379
    for host in $(shuf "/etc/seawall/$list"); do
        ! ask "$host" "$port" PING >/dev/null || { echo "$host:$port"; return; }
    done
    note "None of the $list answers, so there is no backup."
    return 1
}

# back_up_to DESTINATION OPTION...
back_up_to() {
    local address
    address=$(find_address)
    seawall backup "${tls_options[@]}" "${@:2}" "$address" "$1" &
    wait $!
}

# remove_old NEW: a backup loses its name before its files, so whatever has such a name is complete.
remove_old() {
    local old
    for old in $(compgen -G '????-??-??T??-??-??Z' | grep -xE '[0-9TZ-]+' | grep -vxF "$1" | sort -r | tail -n "+$KEEP"); do
        note "Removing the backup $old."
        mv -T "$old" .incomplete
        rm -r .incomplete
    done
}

back_up_to_volume() {
    mkdir -p "$BACKUP_DIRECTORY"
    cd "$BACKUP_DIRECTORY"
    # Kubernetes lets a Job that is started by hand run beside a scheduled one.
    exec 9>.lock
    flock --nonblock 9 || { note 'Another backup is running.'; return 1; }
    rm -rf .incomplete
    back_up_to .incomplete
    mv -T .incomplete "$1"
    sync .
    note "It is now $BACKUP_DIRECTORY/$1."
    remove_old "$1"
}

name=$(date -u +%Y-%m-%dT%H-%M-%SZ)
if [ -n "${S3_URL:-}" ]; then
    options=()
    [ -z "${S3_SSE:-}" ] || options+=(--sse "$S3_SSE")
    [ -z "${S3_SSE_KMS_KEY_ID:-}" ] || options+=(--sse-kms-key-id "$S3_SSE_KMS_KEY_ID")
    [ -z "${S3_STORAGE_CLASS:-}" ] || options+=(--storage-class "$S3_STORAGE_CLASS")
    TMPDIR=/backups back_up_to "${S3_URL%/}/$name" "${options[@]}"
else
    back_up_to_volume "$name"
fi
