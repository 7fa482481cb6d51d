#!/usr/bin/env bash
# Makes base images for the image build test without pulling any. One is Debian (from debootstrap) with the tools that
# link the node. The other adds this machine's .NET runtime and omits the files that the small .NET images lack.
#
#   tests/tools/make-base-images.sh STORAGE      leaves  localhost/kv-base  and  localhost/kv-runtime  in STORAGE
#
# STORAGE is a dedicated buildah folder. The debootstrap output is cached in ${KV_CACHE:-<repository>/.cache}.
set -euo pipefail

storage=${1:?usage: make-base-images.sh STORAGE}
root=$(cd "$(dirname "$0")/../.." && pwd)
cache=${KV_CACHE:-$root/.cache}
suite=$(. /etc/os-release && echo "$VERSION_CODENAME")
tarball=$cache/debian-$suite-linker.tar

# Use the same Debian mirror as this machine.
mirror() {
    {
        sed -nE 's/^URIs:[[:space:]]*([^[:space:]]+).*/\1/p' /etc/apt/sources.list.d/*.sources 2>/dev/null
        cat /etc/apt/sources.list /etc/apt/sources.list.d/*.list 2>/dev/null |
            sed -nE 's/^deb[[:space:]]+(\[[^]]*\][[:space:]]*)?([^[:space:]]+).*/\2/p'
    } | sed 's,/*$,,' | grep -E '/debian(/[0-9]{8}T[0-9]{6}Z)?$' | head -n 1
}

if [ ! -f "$tarball" ]; then
    mkdir -p "$cache"
    scratch=$(mktemp -d)
    trap 'rm -rf "$scratch"' EXIT
    debootstrap --variant=minbase --include=ca-certificates,libssl3,gcc,libc6-dev,libnghttp2-dev \
        "$suite" "$scratch/tree" "$(mirror)" >&2
    # Each copy of an image hashes all its bytes, so leave out the large files that nothing uses.
    tar -C "$scratch/tree" -cf "$tarball.part" --exclude='./var/cache/apt/*' --exclude='./var/lib/apt/lists/*' \
        --exclude='./usr/share/doc/*' --exclude='./usr/share/man/*' --exclude='./usr/share/locale/*' \
        --exclude='./dev/*' --exclude='*lto-dump*' --exclude=lto1 --exclude='lib*san.*' .
    mv "$tarball.part" "$tarball"
fi

buildah() { command buildah --root "$storage/root" --runroot "$storage/run" "$@"; }

if buildah inspect --type image localhost/kv-runtime > /dev/null 2>&1; then
    exit 0
fi

dotnet=$(dirname "$(readlink -f "$(command -v dotnet)")")
made=$(buildah from scratch)
buildah add -q "$made" "$tarball" / > /dev/null
# Point to the path where a build mounts the SDK, and run the SDK without ICU, and with the settings of tests/run.sh.
buildah config --env PATH=/usr/sbin:/usr/bin:/sbin:/bin:/usr/share/dotnet \
    --env DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 --env DOTNET_TieredPGO=0 --env DOTNET_EnableWriteXorExecute=0 "$made"
buildah commit -q "$made" localhost/kv-base > /dev/null
for part in dotnet host shared; do
    if [ -d "$dotnet/$part" ]; then
        buildah copy -q "$made" "$dotnet/$part" "/usr/share/dotnet/$part" > /dev/null
    else
        buildah copy -q "$made" "$dotnet/$part" /usr/share/dotnet/ > /dev/null
    fi
done
# Omit time zones, as the small .NET images that ours are built on do.
rm -r "$(buildah mount "$made")/usr/share/zoneinfo"
buildah umount "$made" > /dev/null
buildah commit -q "$made" localhost/kv-runtime > /dev/null
buildah rm "$made" > /dev/null
