#!/usr/bin/env bash
# Runs a release on other machines than this one. Needs Debian on amd64, and root. See tests/README.md.
#
#   tests/tools/machines.sh RELEASE-FOLDER [OPTION...] [PART...]
#
#   guest           the tarball's units under systemd and cgroups v2, with power cuts on ext4 and XFS
#   arm64           the arm64 node in an emulator, with the data of the amd64 node
#   zsh             the pages on production and on a disaster in zsh, against a bucket with a region
#
#   --cuts N        the number of power cuts; default: 20
#   --arm64 FOLDER  a published arm64 node, for a release that has no arm64 tarball
#
# Without a part, all three run. None of them has a route to another host.
set -Eeuo pipefail
tools=$(cd -P "$(dirname "$0")" && pwd)
source "$tools/machines/common.sh"
export cuts=20 arm64= release scratch
parts=()

[ -f "${1:-}/SHA256SUMS" ] || { sed -n '2,/^set /s/^# \?//p' "$0" >&2; exit 2; }
release=$(realpath "$1")
while shift && [ $# -gt 0 ]; do
    case $1 in
        --cuts) [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || fail "--cuts needs a number."; cuts=$2; shift ;;
        --arm64) [ -x "${2:-}/kv-node" ] || fail "--arm64 needs a folder with kv-node."; arm64=$(realpath "$2"); shift ;;
        guest | arm64 | zsh) parts+=("$1") ;;
        *) fail "unknown argument $1" ;;
    esac
done
[ "${#parts[@]}" -gt 0 ] || parts=(arm64 zsh guest)
[ "$(id -u)" = 0 ] || fail "this needs root."

failed=()
for part in "${parts[@]}"; do
    scratch=$(mktemp -d "${TMPDIR:-/var/tmp}/kv-$part.XXXXXX") SECONDS=0
    if bash -Eeuo pipefail -c 'tools=$1; source "$tools/machines/common.sh"; source "$0"; main' \
        "$tools/machines/$part.sh" "$tools"; then
        echo "$part: passed in $SECONDS s"
        rm -rf --one-file-system "$scratch"
    else
        echo "$part: FAILED. Its logs and data are in $scratch."
        failed+=("$part")
    fi
done
[ "${#failed[@]}" = 0 ] || fail "failed: ${failed[*]}"
