#!/usr/bin/env bash
# Publishes the release that build.sh has written to artifacts/release: pushes and signs the images and both charts,
# makes the registry their default, and adds SBOMs and signed checksums to the folder.
#
#   release/publish.sh REGISTRY [--flat] [options of cosign, such as --key FILE]
#
#   --flat  pushes to REGISTRY/kv-node instead of REGISTRY/kvoperator/kv-node. Docker Hub implies it.
#
# Log in to the registry first. Without a key, cosign signs with the identity of the workflow or of your browser.
set -euo pipefail
registry=${1:?usage: release/publish.sh REGISTRY [--flat] [options of cosign]}
registry=${registry%/} flat=no signing=(--yes) push_advice="Check that you are logged in."
for option in "${@:2}"; do
    if [ "$option" = --flat ]; then flat=yes; else signing+=("$option"); fi
done
source "$(dirname "$0")/common.sh"
source release/registry.sh
choose_registry
require skopeo helm jq cosign syft
export SYFT_CHECK_FOR_APP_UPDATE=false

out=artifacts/release
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
[ -f "$out/kv-operator-$version.tgz" ] || fail "$out does not hold release $version. Run release/build.sh first."
bash release/audit.sh

for image in "${images[@]}"; do
    matches_checksum "$out" "${image/:/-}.oci.tar" ||
        fail "the archive of $image does not match its checksum. Run release/build.sh again."
done
rm -f "$out/digests.txt"

is_in_storage() { # IMAGE ARCHIVE
    buildah manifest push --quiet --all --format oci --digestfile "$scratch/digest" \
        "localhost/kv-release/$1" "oci-archive:$scratch/stored.tar" &> /dev/null &&
        [ "$(< "$scratch/digest")" = "$(tar -xOf "$2" index.json | jq -r '.manifests[0].digest')" ]
}

for image in "${images[@]}"; do
    # buildah leaves the health check out of its archives, so its storage is preferred if it holds the same build.
    archive=$out/${image/:/-}.oci.tar
    if is_in_storage "$image" "$archive"; then
        push=(buildah manifest push --all --format v2s2 --digestfile "$scratch/digest" "localhost/kv-release/$image")
    else
        echo "Pushing $image from its archive. If buildah wrote that, the image has no health check for Docker."
        push=(skopeo copy --all --digestfile "$scratch/digest" "oci-archive:$archive")
    fi
    for name in "${image/:$version/:$etcd_version}" "$image"; do
        "${push[@]}" "docker://$path/$name" || fail "could not push to $path. $push_advice"
    done
    reference=$path/${image%:*}@$(< "$scratch/digest")
    cosign sign --recursive "${signing[@]}" "$reference"
    echo "$image $reference" >> "$out/digests.txt"
    for architecture in "${architectures[@]}"; do
        [ -f "$out/kv-node-$version-linux-$architecture.tar.gz" ] || continue # not built

        # Merges the SBOM inside the image with the packages of its base image.
        syft scan --quiet "registry:$reference" --platform "linux/$architecture" --select-catalogers +sbom-cataloger \
            --output "cyclonedx-json=$out/${image/:/-}-$architecture.cdx.json"
    done
done

package_charts "$out" "$scratch" "$registry" "$flat"
for chart in kv-operator kv-cluster; do
    # Without a path of its own, the operator's chart would replace its image, which has the same name and tag.
    [ "$allows_paths" = yes ] || { echo "$host has no path for charts, so $chart is only in $out."; continue; }
    pushed=$(helm push "$out/$chart"-*.tgz "oci://$path/charts" 2>&1) ||
        fail "could not push to $path/charts/$chart. Log in with Helm. On ECR, create that repository first. $pushed"
    reference=$path/charts/$chart@$(sed -n 's/^Digest: //p' <<< "$pushed")
    cosign sign "${signing[@]}" "$reference"
    echo "$chart $reference" >> "$out/digests.txt"
done

write_checksums "$out"
cosign sign-blob "${signing[@]}" --bundle "$out/SHA256SUMS.sigstore.json" "$out/SHA256SUMS"
