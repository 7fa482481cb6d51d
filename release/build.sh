#!/usr/bin/env bash
# Builds the images for amd64 and arm64 with buildah, as localhost/kv-release/NAME:TAG.
#
#   release/build.sh [options of buildah build]
set -euo pipefail
source "$(dirname "$0")/common.sh"
require buildah
host=linux/$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')

for image in "${images[@]}"; do
    program=${image%:*}
    list=localhost/kv-release/$image
    options=(--file "Dockerfile.${program#kv-}")
    [[ $image != *-etcd ]] || options+=(--target etcd)
    buildah manifest rm "$list" &> /dev/null || true # left by an earlier build
    for architecture in "${architectures[@]}"; do
        # The OCI format has no field for the health check. Older versions of buildah do not set the platform
        # arguments, and a stage without --platform inherits the platform of the stage before it.
        buildah build --layers --format docker --platform "linux/$architecture" --manifest "$list" \
            --build-arg BUILDPLATFORM="$host" --build-arg TARGETPLATFORM="linux/$architecture" \
            --build-arg TARGETARCH="$architecture" "${options[@]}" "$@" .
    done
done
