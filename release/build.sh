#!/usr/bin/env bash
# Builds the images for amd64 and arm64 with buildah, as localhost/kv-release/NAME:TAG.
#
#   release/build.sh [options of buildah build]
set -euo pipefail
source "$(dirname "$0")/common.sh"
require buildah

for image in "${images[@]}"; do
    program=${image%:*}
    list=localhost/kv-release/$image
    options=(--file "Dockerfile.${program#kv-}")
    [[ $image != *-etcd ]] || options+=(--target etcd)
    buildah manifest rm "$list" &> /dev/null || true # left by an earlier build
    for architecture in "${architectures[@]}"; do
        # The OCI format has no field for the health check. TARGETARCH is explicit so that it is in the cache key.
        buildah build --layers --format docker --platform "linux/$architecture" --manifest "$list" \
            --build-arg TARGETARCH="$architecture" "${options[@]}" "$@" .
    done
done
