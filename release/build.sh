#!/usr/bin/env bash
# Builds the whole release into one folder: the images as OCI archives, the charts, the plugin, a tarball for hosts,
# install.sh and checksums.
#
#   release/build.sh [OPTION...] [options of buildah build, or of docker buildx build]
#
#   --out FOLDER    where to write it; default: artifacts/release. The folder must be empty, or hold an earlier release.
#   --this-machine  builds only for this machine's system and architecture, which takes half the time
#   --local-bases   the same, and pulls no base image: makes larger ones from this machine's Debian and .NET. Needs root.
#   --docker        builds the images with Docker's buildx; the default if there is Docker, but no buildah
#   --url URL       where the files will be published; adds the plugin's krew manifest
#
# With --local-bases, KV_IMAGE_STORAGE can name the images that tests/tools/build-images.sh has already built.
set -euo pipefail
caller=$PWD script=$(realpath "$0")
source "$(dirname "$0")/common.sh"
machine=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
out=$PWD/artifacts/release bases=pulled builder=buildah url= plugins=() storage=() build_options=()

parse_arguments() {
    while [ $# -gt 0 ]; do
        case $1 in
            --out) out=$(cd "$caller" && realpath -m "${2:?--out needs a folder}"); shift ;;
            --url) url=${2:?--url needs a URL}; shift ;;
            --docker) builder=docker ;;
            --local-bases) bases=local ;&
            --this-machine) architectures=("$machine") plugins=("linux/$machine") ;;
            -h | --help) sed -n '2,/^set /s/^# \?//p' "$script"; exit ;;
            *) build_options+=("$1") ;;
        esac
        shift
    done
    [[ ${build_options[0]:--} == -* ]] || fail "unexpected argument ${build_options[0]}. To name a folder, use --out."
    [[ $bases == pulled || ${#build_options[@]} == 0 ]] || fail "--local-bases does not take ${build_options[0]}."
    [[ $bases == pulled || $builder == buildah ]] || fail "--local-bases needs buildah, so leave out --docker."
    [[ $bases == local || -n $(type -P buildah) || -z $(type -P docker) ]] || builder=docker
}

buildah() { command buildah "${storage[@]}" "$@"; }

# Lists the files of an earlier release in the folder. Fails if it has any other file, because that is not ours to delete.
earlier_files() {
    local name
    [ -d "$out" ] || return 0
    [ ! -e "$out/digests.txt" ] ||
        fail "$out holds the digests and signatures of a published release. Move it, or use --out."
    while read -r name; do
        [[ $name == SHA256SUMS* ]] || { grep -qs '  kv-operator-.*\.tgz$' "$out/SHA256SUMS" &&
            cut -c 67- "$out/SHA256SUMS" | grep -qxF -- "$name"; } ||
            fail "$out contains $name, which is not part of a release. Move it, or choose another folder with --out."
        echo "$out/$name"
    done < <(ls -A --ignore "${draft##*/}" "$out")
}

# Each of these two functions adds the images to the manifest lists localhost/kv-release/NAME:TAG.
build_on_pulled_bases() { # IMAGE
    local program=${1%:*} architecture options
    options=(--file "Dockerfile.${program#kv-}")
    [[ $1 != *-etcd ]] || options+=(--target etcd)
    for architecture in "${architectures[@]}"; do
        # The OCI format has no field for the health check. Older versions of buildah do not set the platform
        # arguments, and a stage without --platform inherits the platform of the stage before it.
        buildah build --layers --format docker --platform "linux/$architecture" --manifest "localhost/kv-release/$1" \
            --build-arg BUILDPLATFORM="linux/$machine" --build-arg TARGETPLATFORM="linux/$architecture" \
            --build-arg TARGETARCH="$architecture" "${options[@]}" "${build_options[@]}" . ||
            fail "could not build $1. If the base images cannot be pulled here, add --local-bases."
    done
}

build_on_local_bases() { # IMAGE
    buildah manifest create "localhost/kv-release/$1" > /dev/null
    buildah manifest add "localhost/kv-release/$1" "containers-storage:localhost/kvoperator/$1" > /dev/null
}

use_local_bases() {
    local folder
    [ "$(id -u)" = 0 ] || fail "--local-bases needs root."
    folder=$(realpath -m "${KV_IMAGE_STORAGE:-artifacts/images}")
    storage=(--root "$folder/root" --runroot "$folder/run")
    [ -z "${KV_IMAGE_STORAGE:-}" ] || return 0
    require debootstrap
    dotnet restore KvOperator.sln --locked-mode -v q --nologo
    bash tests/tools/build-images.sh "$folder"
}

# The name inside an archive is the one that kind and containerd give the image when they load it.
write_image_with_buildah() { # IMAGE
    buildah manifest rm "localhost/kv-release/$1" &> /dev/null || true # left by an earlier build
    "build_on_${bases}_bases" "$1"
    buildah manifest push --quiet --all --format oci "localhost/kv-release/$1" \
        "oci-archive:$draft/${1/:/-}.oci.tar:localhost/kvoperator/$1"
}

write_image_with_docker() { # IMAGE
    local program=${1%:*} platforms options
    options=(--file "Dockerfile.${program#kv-}")
    [[ $1 != *-etcd ]] || options+=(--target etcd)
    printf -v platforms 'linux/%s,' "${architectures[@]}"
    docker buildx build --builder kv-release --platform "${platforms%,}" --provenance=false \
        --output "type=oci,dest=-,name=localhost/kvoperator/$1" "${options[@]}" "${build_options[@]}" . \
        > "$draft/${1/:/-}.oci.tar" || fail "could not build $1."
}

# With Docker's classic image store, the default builder writes neither OCI archives nor several platforms.
# This builder stays, because it holds the cache.
use_docker() {
    docker buildx version > /dev/null || fail "install Docker's buildx plugin, or buildah."
    docker buildx inspect kv-release &> /dev/null ||
        docker buildx create --name kv-release --driver docker-container > /dev/null ||
        fail "could not create the builder kv-release. Check that Docker runs, and that you may use it."
}

# The programs for hosts are those of the image, so that both are the same build.
write_tarball() { # ARCHITECTURE
    local name=kv-node-$version-linux-$1 layout=$scratch/layout-$1 manifest layer
    echo "Packing $name"
    mkdir -p "$layout/files"
    tar -xf "$draft/kv-node-$version.oci.tar" -C "$layout"
    blob() { echo "$layout/blobs/${1/://}"; }
    manifest=$(jq -r '.manifests[0].digest' "$layout/index.json")
    # For a single platform, Docker writes no list.
    jq -e .layers "$(blob "$manifest")" > /dev/null || manifest=$(jq -er --arg wanted "$1" \
        '.manifests[] | select(.platform.architecture == $wanted).digest' "$(blob "$manifest")")
    for layer in $(jq -r '.layers[].digest' "$(blob "$manifest")"); do
        ! grep -q '^app/' <<< "$(tar -tf "$(blob "$layer")")" || tar -xf "$(blob "$layer")" -C "$layout/files" app
    done
    mv "$layout/files/app" "$layout/$name"
    cp -r release/host "$layout/$name/systemd"
    cp LICENSE release/README.txt "$layout/$name"
    ln -s kv-node "$layout/$name/etcdctl"
    ln -s kv-node "$layout/$name/etcdutl"
    tar -czf "$draft/$name.tar.gz" -C "$layout" --owner 0 --group 0 --mode 'u+rwX,go=rX' "$name"
}

parse_arguments "$@"
command -v helm > /dev/null || PATH=$(bash tests/tools/get-kubectl.sh):$PATH
require "$builder" helm dotnet jq tar sha256sum
helm version > /dev/null || fail "install Helm first." # the fetched one runs only on amd64
# A build that fails, even on a full disk, leaves the earlier release as it is.
draft=$out/.kv-release-draft
earlier_files > /dev/null
scratch=$(mktemp -d "${TMPDIR:-/var/tmp}/kv-release.XXXXXX")
trap 'rm -rf "$scratch" "$draft"' EXIT
rm -rf "$draft"
mkdir -p "$draft"

[ "$bases" = pulled ] || use_local_bases
[ "$builder" = buildah ] || use_docker
for image in "${images[@]}"; do
    echo "Building the image $image"
    "write_image_with_$builder" "$image"
done
for architecture in "${architectures[@]}"; do write_tarball "$architecture"; done
echo "Building the plugin"
bash release/build-plugin.sh "$draft" "$url" "${plugins[@]}"
package_charts "$draft" "$scratch"
sed "s/@RELEASE@/$version/; s/@ETCD_VERSION@/$etcd_version/; s/@IMAGES@/${images[*]}/" release/install.sh |
    sed -e '/^source .*registry\.sh/{r release/registry.sh' -e 'd}' > "$draft/install.sh"
chmod +x "$draft/install.sh"
write_checksums "$draft"

earlier=$(earlier_files)
[ -z "$earlier" ] || xargs -d '\n' rm <<< "$earlier"
mv "$draft"/* "$out"
echo "Release $version is in $out. To install it, run install.sh REGISTRY there."
