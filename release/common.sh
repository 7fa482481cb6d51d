# The contents of a release. Sourced by the other scripts, which then run in the root of the repository.

cd "$(dirname "${BASH_SOURCE[0]}")/.."
source release/portable.sh
version=$(sed -nE 's/.*<Release>([^<]+)<.*/\1/p' Directory.Build.props)
images=("kv-node:$version" "kv-node:$version-etcd" "kv-operator:$version")
etcd_version=3.7.1 # each image also gets this tag in place of the release
architectures=(amd64 arm64)

fail() {
    echo "$0: $*" >&2
    exit 1
}

require() { # PROGRAM...
    local program missing=
    for program in "$@"; do type -P "$program" > /dev/null || missing="$missing $program"; done
    [ -z "$missing" ] || fail "install these programs first:$missing"
}

# Writes both charts, their values files and the plain manifests. With a registry, they pull from it by default.
package_charts() { # FOLDER SCRATCH [REGISTRY FLAT]
    local out=$1 copy=$2/charts registry=${3:-} chart
    cp -R charts "$copy"
    edit_file "$copy/kv-operator/values.yaml" "s|^  registry: \"\"|  registry: \"$registry\"|"
    [ "${4:-no}" = no ] || edit_file "$copy/kv-operator/values.yaml" 's|^  repository: kvoperator/|  repository: |'
    bash charts/generate.sh "$copy"
    [ -z "$registry" ] || edit_file "$copy/install.yaml" '/^# The images are not published/d'
    cp "$copy"/{install.yaml,uninstall.yaml} "$copy"/*/values-*.yaml "$out"
    for chart in kv-operator kv-cluster; do helm package "$copy/$chart" --destination "$out" > /dev/null; done
}

# Writes install.sh as a single file, because people copy a release without the checkout. Each file that the script
# sources takes the place of its "source" line.
write_installer() { # FOLDER
    local line source_line='^source "\$folder/(.*)"$'
    while IFS= read -r line; do
        if [[ $line =~ $source_line ]]; then
            cat "release/${BASH_REMATCH[1]}"
            echo
        else
            printf '%s\n' "$line"
        fi
    done < release/install.sh |
        sed -e "s/@RELEASE@/$version/; s/@ETCD_VERSION@/$etcd_version/" \
            -e "s/@IMAGES@/${images[*]}/; s/@ARCHITECTURES@/${architectures[*]}/" > "$1/install.sh"
    chmod +x "$1/install.sh"
}

write_checksums() { # FOLDER
    local file sums
    rm -f "$1"/SHA256SUMS*
    sums=$(for file in "$1"/*; do echo "$(sha256_of_input < "$file")  ${file##*/}"; done)
    echo "$sums" > "$1/SHA256SUMS"
}
