# The contents of a release. Sourced by the other scripts.

cd "$(dirname "${BASH_SOURCE[0]}")/.."
version=$(sed -nE 's/.*<Release>([^<]+)<.*/\1/p' Directory.Build.props)
images=("kv-node:$version" "kv-node:$version-etcd" "kv-operator:$version")
etcd_version=3.7.1 # each image also gets this tag in place of the release
architectures=(amd64 arm64)

fail() {
    echo "$0: $*" >&2
    exit 1
}

require() { # PROGRAM...
    local program missing=()
    for program in "$@"; do type -P "$program" > /dev/null || missing+=("$program"); done
    [ "${#missing[@]}" = 0 ] || fail "install these programs first: ${missing[*]}"
}

# Writes both charts and the plain manifests. With a registry, they pull from it by default.
package_charts() { # FOLDER SCRATCH [REGISTRY FLAT]
    local out=$1 copy=$2/charts registry=${3:-} chart
    cp -r charts "$copy"
    sed -i "s|^  registry: \"\"|  registry: \"$registry\"|" "$copy/kv-operator/values.yaml"
    [ "${4:-no}" = no ] || sed -i 's|^  repository: kvoperator/|  repository: |' "$copy/kv-operator/values.yaml"
    bash charts/generate.sh "$copy"
    [ -z "$registry" ] || sed -i '/^# The images are not published/d' "$copy/install.yaml"
    cp "$copy"/{install.yaml,uninstall.yaml,kv-cluster/values-{production,standby}.yaml} "$out"
    for chart in kv-operator kv-cluster; do helm package "$copy/$chart" --destination "$out" > /dev/null; done
}

write_checksums() { # FOLDER
    local sums
    sums=$(cd "$1" && rm -f SHA256SUMS* && sha256sum -- *)
    echo "$sums" > "$1/SHA256SUMS"
}
