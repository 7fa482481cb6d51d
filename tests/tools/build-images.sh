#!/usr/bin/env bash
# Builds both images with the exact commands in the docs, using buildah instead of Docker. The base images come from
# this machine's Debian and .NET, so nothing is pulled.
#
#   tests/tools/build-images.sh STORAGE [FOLDER]      leaves  localhost/kvoperator/kv-{node,operator}  in STORAGE
#
# STORAGE is a dedicated buildah folder; the next build reuses its layers. The node image's files are extracted into
# FOLDER, so that the node can run without a container.
set -euo pipefail
storage=${1:?usage: build-images.sh STORAGE [FOLDER]}
folder=${2:-}
source "$(dirname "$0")/../../release/common.sh" # changes to the root of the repository
mkdir -p "$storage"
bash tests/tools/make-base-images.sh "$storage"

# The SDK and the restored packages are mounted, not copied, so nothing is downloaded.
sdk=$(dirname "$(readlink -f "$(command -v dotnet)")")
packages=$HOME/.nuget
mkdir -p "$packages"

buildah() { command buildah --root "$storage/root" --runroot "$storage/run" "$@"; }

docker() { # build -f FILE -t TAG .
    local runtime=localhost/kv-base # the node is self-contained and must run without .NET
    case "$*" in *Dockerfile.operator*) runtime=localhost/kv-runtime ;; esac
    shift
    buildah build --layers --isolation chroot --pull-never --format docker --build-arg SDK_IMAGE=localhost/kv-base \
        --build-arg RUNTIME_IMAGE="$runtime" --build-arg NUGET_AUDIT=false \
        --volume "$sdk:/usr/share/dotnet:ro" --volume "$packages:$packages" "$@" >&2
}

mapfile -t commands < <(grep '^docker build ' docs/start/install.md)
[ "${#commands[@]}" = 2 ] || { echo "build-images.sh: install.md does not say how to build two images" >&2; exit 1; }
variant=$(grep '^docker build ' docs/standalone/run.md)
for command in "${commands[@]}" "$variant"; do
    eval "${command//REGISTRY/localhost}" < /dev/null
    # As in a release, each image is tagged with both the release and the etcd version.
    built=$(sed -E 's/.* -t REGISTRY([^ ]*) .*/localhost\1/' <<< "$command")
    suffix=
    [[ $built != *-etcd ]] || suffix=-etcd
    buildah tag "$built" "${built%:*}:$version$suffix" "${built%:*}:$etcd_version$suffix"
done

if [ -n "$folder" ]; then
    tag=$(sed -nE 's/.* -t REGISTRY([^ ]*kv-node[^ ]*) .*/localhost\1/p' <<< "${commands[*]}")
    container=$(buildah from --pull-never "$tag")
    rm -rf "$folder"
    mkdir -p "$folder"
    cp -r "$(buildah mount "$container")/app/." "$folder"
    buildah rm "$container" > /dev/null
fi
