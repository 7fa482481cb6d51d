#!/usr/bin/env bash
# Unpacks a package from this machine's apt sources. It needs no root, installs nothing and does not change apt's state.
#
#   tests/tools/get-package.sh xz-utils      prints ${KV_CACHE:-<repository>/.cache}/packages/xz-utils
#
# A second argument names a Debian suite to use instead of the machine's. Dependencies are not fetched.
set -euo pipefail

package=${1:?usage: get-package.sh PACKAGE [SUITE]}
suite=${2:-}
root=$(cd -P "$(dirname "$0")/../.." && pwd)
cache=${KV_CACHE:-$root/.cache}/packages
target=$cache/$package
state=$cache/.apt$suite
sources=()

give_up() {
    echo "Cannot download the package $package: $1. Install it, then run this command again." >&2
    exit 1
}

# apt normally downloads as an unprivileged user, which cannot write to root's folders.
private_apt() {
    apt-get -q=2 -o Dir::State="$state" -o Dir::State::status=/dev/null -o Dir::Cache="$state" "${sources[@]}" \
        -o APT::Sandbox::User=root -o Acquire::Languages=none -o Acquire::Retries=3 "$@" >> "$scratch/log" 2>&1
}

# Keeps the machine's Debian mirror and replaces only the suite. A machine without such a mirror keeps its sources.
use_suite() {
    local mirror
    mirror=$(grep -hsv '^ *#' /etc/apt/sources.list /etc/apt/sources.list.d/* | tr -s ' \t' '\n' |
        grep -E '^[a-z+]+://.*/debian(/[0-9]{8}T[0-9]{6}Z)?/?$' | sed -n 1p) || true
    [ -n "$mirror" ] || return 0
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite main" > "$scratch/suite.list"
    sources=(-o Dir::Etc::sourcelist="$scratch/suite.list" -o Dir::Etc::sourceparts=-)
}

download() { (cd "$scratch" && private_apt download "$package"); }

if [ ! -d "$target" ]; then
    command -v apt-get > /dev/null || give_up "this machine has no apt-get"
    mkdir -p "$state"/{lists,archives}/partial
    scratch=$(mktemp -d "$target.XXXXXX")
    trap 'rm -rf "$scratch"' EXIT
    echo "Downloading the package $package into $cache" >&2
    [ -z "$suite" ] || use_suite
    if ! download; then
        private_apt update || true # one unreachable source does not matter if another has the package
        download || give_up "$(tail -n 1 "$scratch/log")"
    fi
    dpkg-deb -x "$scratch"/*.deb "$scratch/tree"
    mv "$scratch/tree" "$target"
fi
echo "$target"
