#!/usr/bin/env bash
# Builds both images by the very lines of README.md, without a Docker engine: buildah does it, on bases of this machine's own
# Debian and .NET, and nothing is pulled.
#
#   tests/tools/build-images.sh STORAGE [FOLDER]      leaves  localhost/kvoperator/kv-{node,operator}  in STORAGE
#
# STORAGE is a folder of buildah's for this alone; its layers serve the next build. Into FOLDER goes what the image of the
# node has, to be run without it.
set -euo pipefail
storage=${1:?usage: build-images.sh STORAGE [FOLDER]}
folder=${2:-}
cd "$(dirname "$0")/../.."
mkdir -p "$storage"
bash tests/tools/make-base-images.sh "$storage"

# The SDK is lent and not copied, and so are the packages that have been restored: nothing is fetched.
sdk=$(dirname "$(readlink -f "$(command -v dotnet)")")
packages=$HOME/.nuget
mkdir -p "$packages"

buildah() { command buildah --root "$storage/root" --runroot "$storage/run" "$@"; }

docker() { # build -f FILE -t TAG .
    local runtime=localhost/kv-base # the node brings all that it needs, and must run where there is no .NET
    case "$*" in *Dockerfile.operator*) runtime=localhost/kv-runtime ;; esac
    shift
    buildah build --layers --isolation chroot --pull-never --format docker --build-arg SDK_IMAGE=localhost/kv-base \
        --build-arg RUNTIME_IMAGE="$runtime" --build-arg NUGET_AUDIT=false \
        --volume "$sdk:/usr/share/dotnet:ro" --volume "$packages:$packages" "$@" >&2
}

mapfile -t commands < <(grep '^docker build ' README.md)
[ "${#commands[@]}" = 2 ] || { echo "build-images.sh: README.md does not say how to build two images" >&2; exit 1; }
variant=$(grep '^docker build ' docs/standalone.md)
for command in "${commands[@]}" "$variant"; do
    eval "${command//REGISTRY/localhost}" < /dev/null
done

if [ -n "$folder" ]; then
    tag=$(sed -nE 's/.* -t REGISTRY([^ ]*kv-node[^ ]*) .*/localhost\1/p' <<< "${commands[*]}")
    container=$(buildah from --pull-never "$tag")
    rm -rf "$folder"
    mkdir -p "$folder"
    cp -r "$(buildah mount "$container")/app/." "$folder"
    buildah rm "$container" > /dev/null
fi
