#!/usr/bin/env bash
# Pushes and signs the images of build.sh and both charts. Writes the files for the release page to artifacts/release.
#
#   release/publish.sh REGISTRY [options of cosign, such as --key FILE]
#
# Log in to the registry first. Without a key, cosign signs with the identity of the workflow or of your browser.
set -euo pipefail
registry=${1:?usage: release/publish.sh REGISTRY [options of cosign]}
signing=(--yes "${@:2}")
source "$(dirname "$0")/common.sh"
require buildah helm cosign syft
export SYFT_CHECK_FOR_APP_UPDATE=false

out=artifacts/release
scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
rm -rf "$out"
mkdir -p "$out"

for image in "${images[@]}"; do
    buildah manifest push --all --format v2s2 --digestfile "$scratch/digest" \
        "localhost/kv-release/$image" "docker://$registry/kvoperator/$image"
    buildah manifest push --all --format v2s2 \
        "localhost/kv-release/$image" "docker://$registry/kvoperator/${image/:$version/:$etcd_version}"
    reference=$registry/kvoperator/${image%:*}@$(< "$scratch/digest")
    cosign sign --recursive "${signing[@]}" "$reference"
    echo "$image $reference" >> "$out/digests.txt"
    for architecture in "${architectures[@]}"; do
        # Merges the SBOM inside the image with the packages of its base image.
        syft scan --quiet "registry:$reference" --platform "linux/$architecture" --select-catalogers +sbom-cataloger \
            --output "cyclonedx-json=$out/${image/:/-}-$architecture.cdx.json"
    done
done

# The published charts and manifests pull from the registry by default.
cp -r charts "$scratch"
sed -i "s|^  registry: \"\"|  registry: \"$registry\"|" "$scratch/charts/kv-operator/values.yaml"
bash charts/generate.sh "$scratch/charts"
sed '/^# Build and push them/d; s/ The images are not published yet\.//' "$scratch/charts/install.yaml" > "$out/install.yaml"
cp "$scratch/charts/uninstall.yaml" "$out"
for chart in kv-operator kv-cluster; do
    helm package "$scratch/charts/$chart" --destination "$out"
    pushed=$(helm push "$out/$chart"-*.tgz "oci://$registry/kvoperator/charts" 2>&1) || { echo "$pushed" >&2; exit 1; }
    reference=$registry/kvoperator/charts/$chart@$(sed -n 's/^Digest: //p' <<< "$pushed")
    cosign sign "${signing[@]}" "$reference"
    echo "$chart $reference" >> "$out/digests.txt"
done

[ ! -d artifacts/plugin ] || cp artifacts/plugin/* "$out"
(cd "$out" && sha256sum -- *) > "$scratch/SHA256SUMS"
mv "$scratch/SHA256SUMS" "$out"
cosign sign-blob "${signing[@]}" --bundle "$out/SHA256SUMS.sigstore.json" "$out/SHA256SUMS"
