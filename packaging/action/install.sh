#!/usr/bin/env bash
# Puts seawall-sim on the PATH of a job's later steps. It asks no registry for that name, which anybody could own there.
set -euo pipefail
home=$(mktemp -d "$RUNNER_TEMP/seawall-sim.XXXXXX")
program=$home/bin/seawall-sim

give_up() {
    echo "seawall-sim action: $*" >&2
    exit 2
}

is_at_version_tag() {
    [[ -n $ACTION_REPOSITORY && $ACTION_REF =~ ^v[0-9]+\.[0-9]+\.[0-9]+(-[0-9A-Za-z.]+)?$ ]]
}

node_cpu() {
    uname -m | sed 's/x86_64/x64/; s/aarch64/arm64/'
}

from_file() {
    case $1 in
    *.whl) unzip -p "$1" '*.data/scripts/seawall-sim' ;;
    *-npm.tar.gz) tar --extract --gzip --to-stdout "package/programs/linux-$(node_cpu)/bin/seawall-sim" <"$1" ;;
    *.tar.gz) tar --extract --gzip --to-stdout --wildcards '*/bin/seawall-sim' <"$1" ;;
    *) cat <"$1" ;;
    esac >"$program" || give_up "cannot take seawall-sim from $1"
}

from_pattern() {
    local IFS='' files
    shopt -s nullglob
    # shellcheck disable=SC2206 # The pattern is to be matched. With an empty IFS it is not split.
    files=($1)
    [[ ${#files[@]} -eq 1 && -f ${files[0]} ]] || give_up "'from' must be release, source, or match exactly one file: $1"
    from_file "${files[0]}"
}

from_release() {
    local archive
    is_at_version_tag || give_up "'from: release' needs the action at a version's tag, as in OWNER/REPOSITORY/packaging/action@vVERSION"
    archive=seawall-${ACTION_REF#v}-linux-$(uname -m).tar.gz
    gh release download "$ACTION_REF" --repo "$ACTION_REPOSITORY" --dir "$home" --pattern "$archive" --pattern SHA256SUMS
    (cd "$home" && sha256sum --check --ignore-missing SHA256SUMS) || give_up "$archive does not have the release's checksum"
    from_file "$home/$archive"
}

from_source() {
    local target
    target=$(realpath -m "${CARGO_TARGET_DIR:-$home/target}")
    # Cargo finds `--cfg madsim` only from within the repository, and flags in the environment would replace it.
    cd "$GITHUB_ACTION_PATH/../.."
    unset RUSTFLAGS CARGO_ENCODED_RUSTFLAGS GH_TOKEN
    cargo build --locked --profile sweep --package seawall-sim --bin seawall-sim --target-dir "$target"
    from_file "$target/sweep/seawall-sim"
}

[ "$(uname -s)" = Linux ] || give_up 'it needs a Linux runner'
mkdir "$home/bin"
case $INPUT_FROM in
'') if is_at_version_tag; then from_release; else from_source; fi ;;
release) from_release ;;
source) from_source ;;
*) from_pattern "$INPUT_FROM" ;;
esac
chmod +x "$program"
"$program" --version | grep '^seawall-sim ' || give_up 'the program is not seawall-sim, or does not run on this machine'
echo "$home/bin" >>"$GITHUB_PATH"
echo "program=$program" >>"$GITHUB_OUTPUT"
