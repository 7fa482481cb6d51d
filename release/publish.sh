#!/usr/bin/env bash
# Publishes the release that build.sh has written to artifacts/release: pushes and signs the images and both charts,
# makes the registry their default, and adds SBOMs and signed checksums to the folder.
#
#   release/publish.sh REGISTRY [options of cosign, such as --key FILE]
#
# Log in to the registry first. Without a key, cosign signs with the identity of the workflow or of your browser.
set -euo pipefail
registry=${1:?usage: release/publish.sh REGISTRY [options of cosign]}
signing=(--yes "${@:2}")
source "$(dirname "$0")/common.sh"
require buildah helm jq cosign syft
export SYFT_CHECK_FOR_APP_UPDATE=false

out=artifacts/release
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
[ -f "$out/kv-operator-$version.tgz" ] || fail "$out does not hold release $version. Run release/build.sh first."
bash release/audit.sh

# The images come from buildah's storage, because the archives lack the health check. Any later build replaces them.
for image in "${images[@]}"; do
    archived=$(tar -xOf "$out/${image/:/-}.oci.tar" index.json | jq -r '.manifests[0].digest')
    buildah manifest push --quiet --all --format oci --digestfile "$scratch/digest" \
        "localhost/kv-release/$image" "oci-archive:$scratch/stored.tar" && [ "$(< "$scratch/digest")" = "$archived" ] ||
        fail "buildah's storage does not hold the $image of $out. Run release/build.sh without --local-bases or --docker."
done
rm -f "$out/digests.txt"

for image in "${images[@]}"; do
    buildah manifest push --all --format v2s2 --digestfile "$scratch/digest" \
        "localhost/kv-release/$image" "docker://$registry/kvoperator/$image"
    buildah manifest push --all --format v2s2 \
        "localhost/kv-release/$image" "docker://$registry/kvoperator/${image/:$version/:$etcd_version}"
    reference=$registry/kvoperator/${image%:*}@$(< "$scratch/digest")
    cosign sign --recursive "${signing[@]}" "$reference"
    echo "$image $reference" >> "$out/digests.txt"
    for architecture in "${architectures[@]}"; do
        [ -f "$out/kv-node-$version-linux-$architecture.tar.gz" ] || continue # not built

        # Merges the SBOM inside the image with the packages of its base image.
        syft scan --quiet "registry:$reference" --platform "linux/$architecture" --select-catalogers +sbom-cataloger \
            --output "cyclonedx-json=$out/${image/:/-}-$architecture.cdx.json"
    done
done

package_charts "$out" "$scratch" "$registry"
for chart in kv-operator kv-cluster; do
    pushed=$(helm push "$out/$chart"-*.tgz "oci://$registry/kvoperator/charts" 2>&1) || { echo "$pushed" >&2; exit 1; }
    reference=$registry/kvoperator/charts/$chart@$(sed -n 's/^Digest: //p' <<< "$pushed")
    cosign sign "${signing[@]}" "$reference"
    echo "$chart $reference" >> "$out/digests.txt"
done

write_checksums "$out"
cosign sign-blob "${signing[@]}" --bundle "$out/SHA256SUMS.sigstore.json" "$out/SHA256SUMS"
