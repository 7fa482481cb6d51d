#!/usr/bin/env bash
# Runs inside the image build. Installs gcc and the static nghttp2 library for the target architecture, and prints the
# options that dotnet publish needs to use them.
#
#   install-linker.sh amd64|arm64 APT-FOLDER      APT-FOLDER is a copy of /etc/apt from an image of that architecture
set -euo pipefail
architecture=$1
case $architecture in
    amd64) runtime=linux-x64 triplet=x86_64-linux-gnu ;;
    arm64) runtime=linux-arm64 triplet=aarch64-linux-gnu ;;
    *) echo "kv-node cannot be built for '$architecture'; use linux/amd64 or linux/arm64" >&2; exit 1 ;;
esac

install() {
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"
} > /dev/null

if [ "$architecture" = "$(dpkg --print-architecture)" ]; then
    if ! command -v gcc > /dev/null || [ ! -e "/usr/lib/$triplet/libnghttp2.a" ]; then
        install gcc libc6-dev libnghttp2-dev
    fi
    nghttp2=$(dpkg-query --show --showformat '${Version}' libnghttp2-dev)
else
    install "gcc-${triplet/_/-}" "libc6-dev-$architecture-cross"
    # Ubuntu serves each architecture from a different archive, so the library comes from the target's own sources.
    target_apt=(apt-get -qq -o "Dir::Etc=$2" -o "APT::Architecture=$architecture"
        -o "APT::Architectures=$architecture" -o APT::Sandbox::User=root)
    cd "$(mktemp -d)"
    "${target_apt[@]}" update >&2
    "${target_apt[@]}" download libnghttp2-dev >&2
    dpkg --extract ./*.deb files
    cp "files/usr/lib/$triplet/libnghttp2.a" "/usr/$triplet/lib"
    nghttp2=$(dpkg --field ./*.deb Version)
fi
rm -rf /var/lib/apt/lists/*

printf '%s\n' "--runtime=$runtime" "-p:CppCompilerAndLinker=$triplet-gcc" "-p:ObjCopyName=$triplet-objcopy" \
    "-p:Nghttp2Version=$nghttp2" "-p:Nghttp2Distribution=$(. /etc/os-release && echo "$ID")"
