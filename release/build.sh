#!/usr/bin/env bash
# Builds the whole release into one folder: the images as OCI archives, the charts, the plugin, a tarball for hosts,
# install.sh and checksums. It needs Docker and Helm, and runs on Linux, on macOS, and on Windows with WSL.
#
#   release/build.sh [OPTION...] [options of docker build, or of buildah build]
#
# By default, it builds the images for amd64 and arm64, and the plugin for every system. The first four options are
# quicker, because they build fewer images, and the plugin only for this machine.
#
#   --for-cluster        builds the images for the nodes of kubectl's current cluster
#   --architecture LIST  builds the images for amd64, for arm64, or for amd64,arm64
#   --this-machine       builds the images for this machine's architecture
#   --local-bases        the same, and pulls no base image: makes larger ones from this machine's Debian and .NET.
#                        Needs root and buildah.
#   --out FOLDER         where to write the release; default: artifacts/release. The folder must be empty, or hold an
#                        earlier release.
#   --docker             builds with Docker even if this machine has buildah and the .NET SDK, which are used otherwise
#   --url URL            where the files will be published; adds the plugin's krew manifest
#
# With --local-bases, KV_IMAGE_STORAGE can name the images that tests/tools/build-images.sh has already built.
[ "${BASH##*/}" = bash ] || exec bash "$0" "$@" # in case the script was started with sh
set -eo pipefail
caller=$PWD
source "$(dirname "$0")/common.sh"
source release/nodes.sh
source release/oci.sh
machine=$(uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/')
system=$(uname -s | tr 'A-Z' 'a-z')
out=$PWD/artifacts/release bases=pulled builder= url= plugins=() build_options=()

parse_arguments() {
    while [ $# -gt 0 ]; do
        case $1 in
            --out=* | --url=* | --architecture=*) set -- "${1%%=*}" "${1#*=}" "${@:2}"; continue ;;
            --out) out=$(cd "$caller" && absolute_path "${2:?--out needs a folder}"); shift ;;
            --url) url=${2:?--url needs a URL}; shift ;;
            --docker) builder=docker ;;
            --for-cluster) build_for_cluster ;;
            --architecture) build_for ${2//,/ }; shift ;;
            --this-machine) build_for "$machine" ;;
            --local-bases) bases=local; build_for "$machine" ;;
            -h | --help) print_usage release/build.sh; exit ;;
            *) build_options+=("$1") ;;
        esac
        shift
    done
    [[ ${build_options[0]:--} == -* ]] || fail "unexpected argument ${build_options[0]}. To name a folder, use --out."
    [ "${#build_options[@]}" = 0 ] ||
        echo "${build_options[0]} is not an option of this script (see --help), so it is passed to the image builder."
}

build_for() { # ARCHITECTURE...
    local architecture
    [ $# -gt 0 ] || fail "--architecture needs amd64, arm64, or amd64,arm64."
    for architecture in "$@"; do
        contains "$architecture" amd64 arm64 ||
            fail "there are no images for $architecture. Choose with --architecture amd64, arm64, or amd64,arm64."
    done
    architectures=($(printf '%s\n' "$@" | sort -u))
    plugins=("$system/$machine")
}

build_for_cluster() {
    local found advice="To build without asking it, replace --for-cluster with --architecture amd64 or arm64."
    require kubectl
    found=$(cd "$caller" && node_architectures) || fail "kubectl cannot list the nodes of your cluster. $advice"
    [ -n "$found" ] || fail "your cluster has no Linux nodes at the moment. $advice"
    build_for $found
}

# Each builder's file defines prepare_builder, write_image, write_tar and write_plugins.
choose_builder() {
    if [ "$bases" = local ]; then
        [ -z "$builder" ] || fail "--local-bases needs buildah, so leave out --docker."
        [ "${#build_options[@]}" = 0 ] || fail "--local-bases does not take ${build_options[0]}."
        [ "${architectures[*]}" = "$machine" ] || fail "--local-bases builds only for this machine, which is $machine."
        builder=buildah
    elif [ -z "$builder" ] && has buildah && has dotnet; then
        builder=buildah
    else
        builder=docker
    fi
    source "release/builders/$builder.sh"
}

# On Linux, the script of the tests can fetch Helm from npm.
need_helm() {
    if ! has helm && [ "$system/$machine" = linux/amd64 ] && has npm; then
        PATH=$(bash tests/tools/get-kubectl.sh):$PATH
    fi
    require helm
}

is_part_of_release() { # NAME
    [[ $1 != SHA256SUMS* ]] || return 0
    grep -qs '  kv-operator-.*\.tgz$' "$out/SHA256SUMS" || return 1
    grep -qxF -- "$1" <<< "$(cut -c 67- "$out/SHA256SUMS")"
}

# Sets the array "earlier" to the files of an earlier release in the folder. Fails if the folder has any other file,
# because that file is not ours to delete. The Finder of macOS leaves a .DS_Store in each folder that it has shown.
find_earlier_files() {
    local file name
    earlier=()
    [ ! -e "$out/digests.txt" ] ||
        fail "$out holds the digests and signatures of a published release. Move it, or use --out."
    for file in "$out"/* "$out"/.[!.]* "$out"/..?*; do
        name=${file##*/}
        [ -e "$file" ] || continue
        ! contains "$name" "${draft##*/}" .DS_Store || continue
        is_part_of_release "$name" ||
            fail "$out contains $name, which is not part of a release. Move it, or choose another folder with --out."
        earlier+=("$file")
    done
}

# Sets the array "image_options" to the options that choose an image's Dockerfile and stage.
choose_dockerfile() { # IMAGE
    local program=${1%:*}
    image_options=(--file "Dockerfile.${program#kv-}")
    [[ $1 != *-etcd ]] || image_options+=(--target etcd)
}

# The programs for hosts are taken from the image, so that both are the same build.
write_tarball() { # ARCHITECTURE
    local name=kv-node-$version-linux-$1 files=$scratch/tarball-$1 layout blobs layer
    echo "Packing $name"
    layout=$(unpack_image "$draft" "kv-node:$version")
    blobs=$(blobs_of_image "$layout" "$1") || fail "the image kv-node:$version was not built for $1."
    mkdir "$files"
    for layer in $(sed 1d <<< "$blobs"); do
        ! grep -q '^app/' <<< "$(tar -tzf "$layout/$layer")" || tar -xzf "$layout/$layer" -C "$files" app
    done
    mv "$files/app" "$files/$name"
    cp -R release/host "$files/$name/systemd"
    chmod a-x "$files/$name/systemd"/* # in a checkout on a drive of Windows, every file is executable
    cp LICENSE release/README.txt "$files/$name"
    ln -s kv-node "$files/$name/etcdctl"
    ln -s kv-node "$files/$name/etcdutl"
    chmod -R u+rwX,go=rX "$files/$name"
    chmod go= "$files/$name/systemd"/*.env # these files are for passwords, and a copy keeps the mode
    write_tar "$files" "$name" | gzip -n > "$draft/$name.tar.gz"
}

parse_arguments "$@"
choose_builder
need_helm

# The release is written to a draft first, so that a build that fails, even on a full disk, leaves the earlier release.
draft=$out/.kv-release-draft
find_earlier_files
prepare_builder
scratch=$(mktemp -d "${TMPDIR:-/var/tmp}/kv-release.XXXXXX")
trap 'rm -rf "$scratch" "$draft"' EXIT
rm -rf "$draft"
mkdir -p "$draft"

for image in "${images[@]}"; do
    echo "Building the image $image for ${architectures[*]}"
    write_image "$image"
done
for architecture in "${architectures[@]}"; do write_tarball "$architecture"; done
echo "Building the plugin"
write_plugins
package_charts "$draft" "$scratch"
write_installer "$draft"
write_checksums "$draft"

find_earlier_files
[ "${#earlier[@]}" = 0 ] || rm "${earlier[@]}"
mv "$draft"/* "$out"
echo "Release $version is in $out."
echo "To install it, run './install.sh REGISTRY' there. For kind or minikube, run './install.sh --load' instead."
