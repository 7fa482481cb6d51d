#!/usr/bin/env bash
# Downloads and unpacks Debian's etcd, for the tests that compare kv-node with it.
#
#   tests/tools/get-etcd.sh 3.5.30      prints ${KV_CACHE:-<repository>/.cache}/etcd-3.5.30
#
# That folder contains usr/bin/{etcd,etcdctl,etcdutl}. The script uses the mirrors in this machine's apt sources and
# replaces only the suite. If they no longer have the version, it tries a dated snapshot of Debian's archive.
# It installs nothing and does not change apt's state.
set -euo pipefail

version=${1:?usage: get-etcd.sh VERSION}
root=$(cd "$(dirname "$0")/../.." && pwd)
cache=${KV_CACHE:-$root/.cache}
target=$cache/etcd-$version
suites="sid trixie forky"
# On this day, sid had etcd 3.5.30 and trixie had 3.5.16. Move the date when the tests need a later version.
snapshot_day=20260701T000000Z

if [ -x "$target/usr/bin/etcd" ] && [ -x "$target/usr/bin/etcdctl" ]; then
    echo "$target"
    exit 0
fi

mkdir -p "$cache"
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
mkdir -p "$scratch"/{state/lists/partial,cache/archives/partial,download,tree}
apt_options=(
    -o Dir::Etc::sourcelist="$scratch/etcd.list" -o Dir::Etc::sourceparts=-
    -o Dir::State="$scratch/state" -o Dir::State::status=/dev/null -o Dir::Cache="$scratch/cache"
    -o APT::Sandbox::User=root -o Acquire::Check-Valid-Until=false -o Acquire::Languages=none
    -o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false -o Acquire::Retries=3
    -q=2
)

# Prints the Debian mirrors in the apt sources, except the security archive. A dated snapshot may be too old to have
# the requested version, so the undated path on the same host is printed too.
addresses() {
    local found
    found=$( {
        sed -nE 's/^URIs:[[:space:]]*//p' /etc/apt/sources.list.d/*.sources 2>/dev/null | tr -s ' ' '\n'
        cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null |
            sed -nE 's/^deb[[:space:]]+(\[[^]]*\][[:space:]]*)?([^[:space:]]+).*/\2/p'
    } | sed 's,/*$,,' | grep -E '/debian(/[0-9]{8}T[0-9]{6}Z)?$' | sort -u) || true
    [ -n "$found" ] || return 0
    echo "$found"
    echo "$found" | sed -nE 's,^([a-z]+://[^/]+)/.*[0-9]{8}T[0-9]{6}Z$,\1/debian,p'
}

# Prints that day's address in Debian's archive of snapshots. The apt sources of Debian's container images name that
# archive in a comment. On another machine, set KV_DEBIAN_SNAPSHOTS to its address, which ends with /archive/debian.
snapshot() {
    local archive=${KV_DEBIAN_SNAPSHOTS:-}
    : "${archive:=$(grep -rhsoE '[a-z]+://[^ ]+/archive/debian/' /etc/apt/sources.list* | sed 1q)}"
    [ -z "$archive" ] || echo "${archive%/}/$snapshot_day"
}

fetch() { # address suite
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $1 $2 main" > "$scratch/etcd.list"
    apt-get "${apt_options[@]}" update >"$scratch/log" 2>&1 || return 1
    local package full
    for package in etcd-server etcd-client; do
        full=$(apt-cache "${apt_options[@]}" madison "$package" | awk -F'|' -v want="$version" '
            { gsub(/ /, "", $2); if (index($2, want "-") == 1 || index($2, want "+") == 1) { print $2; exit } }')
        [ -n "$full" ] || return 1
        (cd "$scratch/download" && apt-get "${apt_options[@]}" download "$package=$full" >>"$scratch/log" 2>&1) || return 1
    done
}

for address in $(addresses) $(snapshot); do
    for suite in $suites; do
        if fetch "$address" "$suite"; then
            for package in "$scratch"/download/*.deb; do
                dpkg -x "$package" "$scratch/tree"
            done
            rm -rf "$target"
            mv "$scratch/tree" "$target"
            echo "$target"
            exit 0
        fi
        rm -f "$scratch"/download/*
    done
done

echo "get-etcd.sh: no suite of ($suites) offers etcd $version at the machine's mirrors or in a snapshot" >&2
tail -n 5 "$scratch/log" >&2 2>/dev/null || true
exit 1
