#!/usr/bin/env bash
# Unpacks Docker's engine, client, buildx and Compose from Debian 13, whose programs also run on Debian 12. Nothing is
# installed, so a Docker of this machine stays as it is. The engine also needs containerd, runc and iptables.
#
#   tests/tools/get-docker.sh      prints a folder with links to the programs
set -euo pipefail
cd "$(dirname "$0")/../.."

target=${KV_CACHE:-$PWD/.cache}/docker
mkdir -p "$target"
for file in docker.io/usr/sbin/docker{d,-proxy} docker-cli/usr/bin/docker \
    docker-buildx/usr/libexec/docker/cli-plugins/docker-buildx \
    docker-compose/usr/libexec/docker/cli-plugins/docker-compose; do
    [ ! -e "$target/${file##*/}" ] || continue
    package=$(bash tests/tools/get-package.sh "${file%%/*}" trixie)
    ln -sfr "$package/${file#*/}" "$target"
done
echo "$target"
