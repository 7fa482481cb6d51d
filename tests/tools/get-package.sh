#!/usr/bin/env bash
# Unpacks a package from this machine's apt sources. It needs no root, installs nothing and does not change apt's state.
#
#   tests/tools/get-package.sh xz-utils      prints ${KV_CACHE:-<repository>/.cache}/packages/xz-utils
#
# Further arguments are other names of the same package. Its dependencies are not fetched.
set -euo pipefail

package=${1:?usage: get-package.sh PACKAGE [OTHER-NAME...]}
root=$(cd -P "$(dirname "$0")/../.." && pwd)
cache=${KV_CACHE:-$root/.cache}/packages
target=$cache/$package

give_up() {
    echo "Cannot download the package $package: $1. Install it, then run this command again." >&2
    exit 1
}

# apt normally downloads as an unprivileged user, which cannot write to root's folders.
private_apt() {
    apt-get -q=2 -o Dir::State="$cache/.apt" -o Dir::State::status=/dev/null -o Dir::Cache="$cache/.apt" \
        -o APT::Sandbox::User=root -o Acquire::Languages=none -o Acquire::Retries=3 "$@" >> "$scratch/log" 2>&1
}

download() {
    local name
    for name; do
        (cd "$scratch" && private_apt download "$name") && return
    done
    return 1
}

if [ ! -d "$target" ]; then
    command -v apt-get > /dev/null || give_up "this machine has no apt-get"
    mkdir -p "$cache"/.apt/{lists,archives}/partial
    scratch=$(mktemp -d "$target.XXXXXX")
    trap 'rm -rf "$scratch"' EXIT
    echo "Downloading the package $package into $cache" >&2
    if ! download "$@"; then
        private_apt update || true # one unreachable source does not matter if another has the package
        download "$@" || give_up "$(tail -n 1 "$scratch/log")"
    fi
    dpkg-deb -x "$scratch"/*.deb "$scratch/tree"
    mv "$scratch/tree" "$target"
fi
echo "$target"
