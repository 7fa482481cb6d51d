#!/usr/bin/env bash
# Builds the images with the exact commands in the docs, in the engine of with-docker.sh. That engine has no network, so
# the base images are those of make-base-images.sh, and one of them gets this machine's SDK and the restored packages.
#
#   tests/tools/build-with-docker.sh      leaves  localhost/kvoperator/kv-{node,operator}  in the engine
set -euo pipefail
cd "$(dirname "$0")/../.."
export KV_DOCKER_DIR=${KV_DOCKER_DIR:-$PWD/artifacts/docker}
storage=${KV_IMAGE_STORAGE:-$PWD/artifacts/images}
packages=$KV_DOCKER_DIR/packages

restore() { # PROJECT OPTION...
    dotnet restore "$@" --locked-mode -v q --disable-build-servers -p:NuGetAudit=false --packages "$packages" \
        --artifacts-path "$KV_DOCKER_DIR/restore"
}

prepare() {
    mkdir -p "$storage"
    bash tests/tools/make-base-images.sh "$storage"
    restore node/Kv.Server
    restore node/Kv.Backup.Cli
    restore operator/Kv.Operator
    restore_plugin
}

# A release has the plugin as one self-contained file, which needs packages that its lock file does not name. So these
# packages are restored for a copy of the projects, as in release/build-plugin.sh.
restore_plugin() {
    local copy=$KV_DOCKER_DIR/plugin
    rm -rf "$copy"
    mkdir "$copy"
    cp --parents global.json Directory.* {node,operator}/*/*.csproj "$copy"
    dotnet restore "$copy/operator/Kv.Plugin" -v q --disable-build-servers -p:NuGetAudit=false --packages "$packages" \
        --use-current-runtime -p:SelfContained=true -p:PublishSingleFile=true -p:PublishTrimmed=true \
        -p:RestorePackagesWithLockFile=false
}

buildah() { command buildah --root "$storage/root" --runroot "$storage/run" "$@"; }

# The engine keeps each base under buildah's ID for it, so that a base is loaded again only if it was made again.
load_bases() {
    local image exact archive=$KV_DOCKER_DIR/base.tar sdk
    for image in localhost/kv-{base,runtime}; do
        exact=$image:$(buildah inspect --type image --format '{{.FromImageID}}' "$image")
        if ! docker image inspect "$exact" &> /dev/null; then
            # Pruning keeps an outdated base for as long as it has a tag.
            docker image ls --format '{{.Repository}}:{{.Tag}}' "$image" | xargs --no-run-if-empty docker image rm
            rm -f "$archive"
            buildah push --quiet "$image" "docker-archive:$archive:$exact"
            docker load --input "$archive"
            rm "$archive"
        fi
        docker tag "$exact" "$image"
    done
    sdk=$(dirname "$(readlink -f "$(command -v dotnet)")")
    docker build --tag localhost/kv-sdk --build-context "sdk=$sdk" --build-context "packages=$packages" - <<'DOCKERFILE'
FROM localhost/kv-base
COPY --from=sdk . /usr/share/dotnet
COPY --from=packages . /root/.nuget/packages
DOCKERFILE
}

build_images() {
    local commands command runtime
    mapfile -t commands < <(grep -h '^docker build ' docs/start/install.md docs/standalone/run.md)
    [ "${#commands[@]}" = 3 ] || { echo "build-with-docker.sh: the docs do not build three images" >&2; exit 1; }
    for command in "${commands[@]}"; do
        runtime=localhost/kv-base # the node is self-contained and must run without .NET
        [[ $command != *Dockerfile.operator* ]] || runtime=localhost/kv-runtime
        # Keep the arguments for the node the same as in compose.bases.yaml.
        ${command//REGISTRY/localhost} --build-arg SDK_IMAGE=localhost/kv-sdk --build-arg RUNTIME_IMAGE="$runtime" \
            --build-arg NUGET_AUDIT=false
    done
    docker image prune --force
}

if [ "${1:-}" = --in-engine ]; then
    load_bases
    build_images
else
    prepare
    bash tests/tools/with-docker.sh bash tests/tools/build-with-docker.sh --in-engine
fi
