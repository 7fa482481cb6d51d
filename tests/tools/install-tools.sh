#!/usr/bin/env bash
# Installs the Debian packages that the gate needs (as root or with sudo), and downloads its other tools into the cache.
# No service is started. If something is unavailable, the script names it, and the tests that need it fail.
#
#   tests/tools/install-tools.sh [--all] [PACKAGE...]
#
# --all adds the tools of the tests outside the gate. The named packages are installed too.
set -uo pipefail
cd "$(dirname "$0")/../.."

etcd_versions=(3.5.30 3.5.16) # answers are compared with the first; the second writes stale member lists

as_root() {
    if [ "$(id -u)" = 0 ]; then "$@"; else sudo -n "$@"; fi
}

# A package may start its service when it is installed; policy-rc.d is Debian's way to prevent that.
install_packages() (
    # An interrupted test run must not leave packages half installed, so leave its mark and its session.
    ulimit -S -x hard
    policy=/usr/sbin/policy-rc.d
    if [ ! -e "$policy" ]; then
        trap 'as_root rm -f "$policy"' EXIT
        printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null && as_root chmod +x "$policy"
    fi
    as_root apt-get update -qq &&
        as_root setsid --wait env DEBIAN_FRONTEND=noninteractive RUNLEVEL=1 \
            apt-get install -y -qq --no-install-recommends "$@" >/dev/null
)

# Debian's own Node.js is too old, so this script cannot install it.
wanted=$(< .node-version) found=$(node --print 'parseInt(process.versions.node)' 2> /dev/null)
[ "${found:-0}" -ge "$wanted" ] || { echo "The tests need Node.js $wanted or later on the PATH." >&2; exit 1; }

all=no tools=(s3rver minio kubernetes-models kubectl promtool actionlint kubernetes coredns eetcd)
[ "${1:-}" != --all ] || { all=yes tools+=(azurite seaweedfs clients docker); shift; }
missing=("$@")
command -v etcd >/dev/null || missing+=(etcd-server)
command -v etcdctl >/dev/null || missing+=(etcd-client)
command -v gcc >/dev/null && command -v objcopy >/dev/null || missing+=(gcc libc6-dev)
[ -e /usr/include/nghttp2/nghttp2.h ] || missing+=(libnghttp2-dev)
command -v h2load >/dev/null || missing+=(nghttp2-client)
command -v xz >/dev/null || missing+=(xz-utils)
command -v curl >/dev/null || missing+=(curl)
command -v age >/dev/null || missing+=(age)
command -v zstd >/dev/null || missing+=(zstd)
command -v jq >/dev/null || missing+=(jq)
command -v lua5.1 >/dev/null || missing+=(lua5.1)
command -v unzip >/dev/null || missing+=(unzip)
command -v buildah >/dev/null || missing+=(buildah)
command -v debootstrap >/dev/null || missing+=(debootstrap)
command -v ip >/dev/null || missing+=(iproute2)
/usr/bin/python3 -c 'import seccomp' 2>/dev/null || missing+=(python3-seccomp)
if [ "$all" = yes ]; then
    command -v chromium >/dev/null || missing+=(chromium fonts-dejavu-core)
    ruby -e 'require "grpc"' 2>/dev/null || missing+=(ruby ruby-grpc)
    command -v strace >/dev/null || missing+=(strace)
    command -v busybox >/dev/null || missing+=(busybox)
    command -v skopeo >/dev/null || missing+=(skopeo)
    command -v docker-registry >/dev/null || missing+=(docker-registry)
    /usr/bin/python3 -c 'import etcd3' 2>/dev/null || missing+=(python3-etcd3)
    compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || missing+=(postgresql)
    /usr/bin/python3 -c 'import etcd, idna, psycopg2, psutil, yaml, dateutil' 2>/dev/null || # for Patroni
        missing+=(python3-etcd python3-idna python3-psycopg2 python3-psutil python3-yaml python3-dateutil)
fi
if [ "${#missing[@]}" -gt 0 ]; then
    echo "installing ${missing[*]}"
    install_packages "${missing[@]}" || echo "could not install ${missing[*]}: tests that need them will fail"
fi

for version in "${etcd_versions[@]}"; do
    bash tests/tools/get-etcd.sh "$version" > /dev/null || echo "no etcd $version: tests that need it will fail"
done
# The Patroni of Debian 12 cannot log in to a current etcd.
[ "$all" = no ] || bash tests/tools/get-package.sh patroni sid > /dev/null ||
    echo "no Patroni: tests that need it will fail"
for tool in "${tools[@]}"; do
    bash "tests/tools/get-$tool.sh" > /dev/null || echo "no $tool: tests that need it will fail"
done
