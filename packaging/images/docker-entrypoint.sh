#!/bin/bash
# Takes the arguments and the variables that the images of Redis, Valkey and Redis Stack take.
set -eu
shopt -s nullglob

AS_USER=(setpriv --reuid redis --regid redis --clear-groups --no-new-privs --)
STACK_CONFIG=/redis-stack.conf

# kind_of WORD...: prints `server`, `sentinel`, `tool` for another use of `seawall`, or `other`.
kind_of() {
    [ "$(command -v -- "$1")" -ef /usr/local/bin/seawall ] || { echo other; return; }
    case "${1##*/} ${2-}" in
    *-cli\ * | *-check-???\ *) echo other ;;
    "seawall "[a-z]*) if [ -f "$2" ]; then kind_of redis-server "${@:2}"; else echo tool; fi ;;
    *) if [[ $1 == *-sentinel || " $* " == *" --sentinel "* ]]; then echo sentinel; else echo server; fi ;;
    esac
}

# Adds to `words`. The command's own options override REDIS_ARGS, and VALKEY_EXTRA_FLAGS overrides both.
add_options_of_environment() {
    local head=("${words[0]}") options=("${words[@]:1}")
    if [[ ${options[0]:--} != -* ]]; then
        head+=("${options[0]}") options=("${options[@]:1}")
    elif [ -f "$STACK_CONFIG" ] && [[ ${REDIS_ARGS-} != /* ]]; then
        head+=("$STACK_CONFIG")
    fi
    set -f
    # shellcheck disable=SC2206  # Each variable has several words.
    words=("${head[@]}" ${REDIS_ARGS-} "${options[@]}" ${VALKEY_EXTRA_FLAGS-})
    set +f
}

# values_of PATTERN: the values that the configuration file, and then the options, give to such parameters.
values_of() {
    {
        [ ! -f "$config" ] || cat -- "$config"
        printf ' %s' "${words[@]}" '--' | sed 's/ --/\n/g'
    } | tr -d "\r\"'" | sed -nE "s/^\s*($1)\s+(.*\S)\s*\$/\2/Ip"
}

# give ACCESS PATH: makes the user the owner, unless it has that access (r or rw) already. Follows no link.
give() {
    local tests=(-r "$2")
    [ "$1" = r ] || tests+=(-a -w "$2")
    [ ! -d "$2" ] || tests+=(-a -x "$2")
    if [ -L "$2" ] || [ ! -e "$2" ] || "${AS_USER[@]}" test "${tests[@]}"; then return; fi
    # A read-only file is no reason not to start. The server says so if it needs more.
    { chmod "u+$1X" -- "$2" || true; chown --no-dereference redis -- "$2"; } 2>/dev/null ||
        echo "The user redis (999) cannot be given $2. SKIP_FIX_PERMS=1 skips this attempt." >&2
}

# give_in_volume ACCESS PATH: also gives the directories that lead to it. Fails for a path outside /data and the working directory.
give_in_volume() {
    local path
    path=$(realpath -m -- "$2")
    [[ $path/ == /data/* || ($PWD != / && $path/ == "$PWD"/*) ]] || return 1
    give_in_volume "$1" "${path%/*}/" || true
    give "$1" "$path"
}

# give_tree ACCESS PATH
give_tree() {
    local path
    [ -e "$2" ] || set -- "$1" "${2%/*}/" -maxdepth 0
    give_in_volume "$1" "$2" || return 0
    find "${@:2}" -xdev ! -user redis -print0 2>/dev/null | while IFS= read -r -d '' path; do give "$1" "$path"; done
}

# give_named ACCESS DIRECTORY PATTERN: gives the files that such parameters name.
give_named() {
    local path
    values_of "$3" | while IFS= read -r path; do
        [[ $path == /* ]] || path=$2/$path
        give_tree "$1" "$path"
    done
}

# A volume may be a project's or a home directory. So only the server's own files change their owner.
give_data() {
    local dir path
    dir=$(values_of dir | tail -n 1)
    dir=$(realpath -m -- "${dir:-.}")
    give_in_volume rw /data
    for path in "$dir"/{*.rdb,*.aof,appendonlydir,backupdir,nodes.conf*,group.{state,synced,reserve}*}; do
        give_tree rw "$path"
    done
    give_named rw "$dir" '[a-z]*filename|[a-z]*dirname|aclfile|logfile|pidfile|unixsocket|[a-z -]*-config-file'
    give_named r "$dir" 'include|tls-[a-z-]*-file|tls-ca-cert-dir'
}

# A sentinel saves its state in its file. A directory that also has other files is left alone.
give_config() {
    local access=r file
    [ -f "$config" ] || return 0
    file=$(realpath -- "$config")
    [ "$kind" != sentinel ] || access=rw
    if give_in_volume rw "$file" 2>/dev/null; then return; fi
    [ "$(ls -A -- "${file%/*}/")" != "${file##*/}" ] || give "$access" "${file%/*}"
    give "$access" "$file"
}

# Any argument of a tool may be a path, such as that of a backup.
give_arguments() {
    local word
    for word in "${words[@]:2}"; do
        give_tree rw "$(realpath -m -- "${word:-none}" 2>/dev/null)"
    done
}

# Root cannot if it lacks the capabilities, or if its user namespace has no such user.
may_change_user() {
    [ "$EUID" = 0 ] && [ -z "${SKIP_DROP_PRIVS-}" ] && "${AS_USER[@]}" true 2>/dev/null
}

case ${1--} in
-* | *.conf) set -- redis-server "$@" ;;
esac
words=("$@")
kind=$(kind_of "$@")
[[ $kind != server && $kind != sentinel ]] || add_options_of_environment
config=${words[1]-}

if [ "$kind" != other ] && may_change_user; then
    if [ -z "${SKIP_FIX_PERMS-}" ]; then
        give_data
        if [ "$kind" = tool ]; then give_arguments; else give_config; fi
    fi
    words=("${AS_USER[@]}" "${words[@]}")
fi

# Files are for the server's user alone, unless the container was given another mask.
[ "$(umask)" != 0022 ] || umask 0077
exec "${words[@]}"
