#!/usr/bin/env bash
# Downloads and unpacks Debian's Prometheus package, for the tests of the charts' alerts.
#
#   tests/tools/get-promtool.sh      prints ${KV_CACHE:-<repository>/.cache}/promtool
#
# That folder contains prometheus and promtool.
set -euo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
target=${KV_CACHE:-$root/.cache}/promtool

if [ ! -x "$target/promtool" ] || [ ! -x "$target/prometheus" ]; then
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    # apt normally downloads as an unprivileged user, which cannot write to root's temporary folder.
    (cd "$scratch" && apt-get -o APT::Sandbox::User=root -q=2 download prometheus > /dev/null)
    dpkg -x "$scratch"/prometheus_*.deb "$scratch/tree"
    mkdir -p "$target"
    cp "$scratch/tree/usr/bin/promtool" "$scratch/tree/usr/bin/prometheus" "$target"
fi
echo "$target"
