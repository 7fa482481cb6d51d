# The contents of a release. Sourced by the other scripts.

cd "$(dirname "${BASH_SOURCE[0]}")/.."
version=$(sed -nE 's/.*<Release>([^<]+)<.*/\1/p' Directory.Build.props)
images=("kv-node:$version" "kv-node:$version-etcd" "kv-operator:$version")
etcd_version=3.7.1 # each image also gets this tag in place of the release
architectures=(amd64 arm64)

require() { # PROGRAM...
    local program
    for program in "$@"; do
        command -v "$program" > /dev/null || { echo "$0: $program is not installed" >&2; exit 1; }
    done
}
