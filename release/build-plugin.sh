#!/usr/bin/env bash
# Builds kubectl-kv for each platform as one self-contained file, packs it, and writes the krew manifest kv.yaml.
#
#   release/build-plugin.sh FOLDER URL [PLATFORM...]
#
# URL is where the archives will be published. If it is empty, no manifest is written.
# A platform is written as linux/amd64; the default is all six.
set -eo pipefail
url=${2?usage: release/build-plugin.sh FOLDER URL [PLATFORM...]}
caller=$PWD
platforms=("${@:3}")
[ "${#platforms[@]}" -gt 0 ] || platforms=({linux,darwin,windows}/{amd64,arm64})
source "$(dirname "$0")/common.sh"
out=$(cd "$caller" && absolute_path "$1")
require dotnet

# The lock files know only Linux, so the build uses a copy of the sources. The package versions are pinned all the same.
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
pack --exclude packages.lock.json global.json Directory.* .editorconfig node operator | tar -xf - -C "$scratch"
mkdir -p "$out"

cat > "$scratch/kv.yaml" <<MANIFEST
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: kv
spec:
  version: v$version
  homepage: https://github.com/kvoperator/kvoperator
  shortDescription: Operate the etcd-compatible clusters of KvOperator
  description: Shows what is wrong with a KvCluster, runs etcdctl against it, and takes and restores its backups.
  caveats: For shell completion, save the output of "kubectl kv completion" as kubectl_complete-kv in your PATH.
  platforms:
MANIFEST

for platform in "${platforms[@]}"; do
    os=${platform%/*} architecture=${platform#*/} program=kubectl-kv
    [ "$os" != windows ] || program+=.exe
    runtime=$(sed 's/darwin/osx/; s/windows/win/; s/amd64/x64/; s|/|-|' <<< "$platform")
    archive=kubectl-kv-$version-$os-$architecture.tar.gz

    dotnet publish "$scratch/operator/Kv.Plugin" -c Release -v q --nologo -r "$runtime" --self-contained \
        -o "$scratch/$runtime" -p:PublishSingleFile=true -p:PublishTrimmed=true -p:DebugType=none \
        -p:RestorePackagesWithLockFile=false -p:RunAnalyzers=false -p:GenerateDocumentationFile=false \
        -p:WarningsNotAsErrors='"NU1900;NU1901;NU1902;NU1903;NU1904;NU1905"'
    cp LICENSE "$scratch/$runtime"
    pack -C "$scratch/$runtime" "$program" sbom.cdx.json LICENSE | gzip -n > "$out/$archive"
    cat >> "$scratch/kv.yaml" <<MANIFEST
    - selector: { matchLabels: { os: $os, arch: $architecture } }
      uri: ${url%/}/$archive
      sha256: $(sha256_of_input < "$out/$archive")
      bin: $program
MANIFEST
done
[ -z "$url" ] || mv "$scratch/kv.yaml" "$out"
