# The checks that install.sh makes before it changes the registry or the cluster.

manual_way="Use --push-only, and upgrade with Helm yourself."

check_files() {
    local image
    [ -f "$folder/SHA256SUMS" ] ||
        fail "$folder is not a release. Run release/build.sh, and use the install.sh that it writes."
    check_file "$chart"
    for image in "${images[@]}"; do check_file "$(archive_of "$image")"; done
}

check_file() { # NAME
    [ -f "$folder/$1" ] || fail "$1 is missing in $folder."
    matches_checksum "$folder" "$1" || fail "$1 does not match its checksum. Copy it again."
}

check_installation() {
    local manifest
    has helm || fail "install Helm first."
    has kubectl || fail "install kubectl first."
    manifest=$(install_operator --dry-run=server) || fail "Helm cannot install the operator. No image was pushed."
    check_image_names "$manifest"
    ! grep -qx 'kind: CustomResourceDefinition' <<< "$manifest" || check_definitions
    check_repository_of_members
    check_architectures
    [ -z "$secret" ] || kubectl_get secret "$secret" --namespace kv-operator > /dev/null ||
        fail "cannot read the Secret $secret in the namespace kv-operator. Create both first. No image was pushed."
}

check_image_names() { # MANIFEST
    grep -qF "image: $path/kv-operator:$version" <<< "$1" && grep -qF -- "--image-repository=$path/kv-node" <<< "$1" ||
        fail "the Helm values name other images, by a repository, a tag or a digest." \
            "If you installed with --flat, give it again. Otherwise: $manual_way"
}

# Prints a release number in a form that sorts as text. Each number gets leading zeros, and a release gets a tilde,
# which puts it after its own release candidates.
sortable_release() { # RELEASE
    awk -v rest="$1" 'BEGIN {
        if (rest !~ /-/) rest = rest "~"
        while (match(rest, /[0-9]+/)) {
            printf "%s%09d", substr(rest, 1, RSTART - 1), substr(rest, RSTART, RLENGTH)
            rest = substr(rest, RSTART + RLENGTH)
        }
        print rest
    }'
}

# With older CRDs, the API server drops newer fields from every object. The CRDs can outlast the Helm release.
check_definitions() {
    local present
    present=$(kubectl_get crd kvclusters.kvoperator.io --ignore-not-found \
        -o 'jsonpath={.metadata.labels.app\.kubernetes\.io/version}') ||
        fail "kubectl cannot read the installed CRDs. No image was pushed."
    [ -n "$present" ] || return 0
    { sortable_release "$present"; sortable_release "$version"; } | LC_ALL=C sort -c 2> /dev/null ||
        fail "the cluster has the CRDs of release $present, and those of $version would drop fields from" \
            "your objects. See \"Roll back the operator\" in docs/operate/upgrade.md of $present."
}

# Prints the repositories of the members' images. Clusters keep running after the operator is uninstalled.
present_repositories() {
    local answer
    if answer=$(helm get manifest kv-operator --namespace kv-operator 2>&1); then
        sed -n 's/.*--image-repository=//p' <<< "$answer"
        return
    fi
    [[ $answer == *"release: not found"* ]] || { echo "$answer" >&2; return 1; }
    answer=$(kubectl_get kvclusters.kvoperator.io --all-namespaces -o 'go-template={{range .items}}
        {{- if and .spec.version (not .spec.image) .status.image}}{{println .status.image}}{{end}}{{end}}' 2>&1) ||
        { [[ $answer == *"doesn't have a resource type"* ]] && return; echo "$answer" >&2; return 1; }
    sed 's/:[^:/]*$//' <<< "$answer"
}

# A cluster that sets spec.version takes its image from the operator's repository. If that repository changed, the
# members would restart with an image that was never pushed there, or with other code under the same tag.
check_repository_of_members() {
    local repositories repository
    repositories=$(present_repositories) || fail "cannot find out which images members run. $manual_way"
    for repository in $repositories; do
        [ "$repository" = "$path/kv-node" ] ||
            fail "members get their images from $repository, and another registry would restart them." \
                "First copy the images that they run to $path. $manual_way"
    done
}

# A release that was built for a laptop can have another architecture than the cluster. Its pods would then fail with
# "exec format error", or could not pull their image. A user who may not list the nodes can still install.
check_architectures() {
    local found architecture lacking= usable=no
    found=$(node_architectures 2> /dev/null) || return 0
    for architecture in $found; do
        if contains "$architecture" "${architectures[@]}"; then usable=yes; else lacking="$lacking $architecture"; fi
    done
    [ -n "$lacking" ] || return 0

    local problem="the cluster has nodes for$lacking, but this release has images only for ${architectures[*]}."
    local cure="Build it again with 'release/build.sh --for-cluster'."
    [ "$usable" = yes ] || fail "$problem $cure If fitting nodes will be added on demand: $manual_way"
    echo "install.sh: warning: $problem $cure Otherwise keep the pods off those nodes with a node selector." >&2
}
