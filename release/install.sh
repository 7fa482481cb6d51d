#!/usr/bin/env bash
# Pushes the images of this release to a registry, and installs or upgrades the operator in kubectl's current cluster.
#
#   ./install.sh REGISTRY [OPTION...] [options of helm upgrade]
#
#   REGISTRY      a host with an optional port and path, such as ghcr.io/you. Log in first, with skopeo or docker.
#   --insecure    allows a registry that has plain HTTP or an unknown certificate
#   --push-only   installs nothing
#
# The Helm release and its namespace are both named kv-operator. An upgrade keeps the values that you gave before.
# Needs skopeo, kubectl, and Helm 3.14 or later. Choose another cluster with KUBECONFIG or HELM_KUBECONTEXT.
set -eo pipefail # Bash 3 takes an empty array for an unset variable
version=@RELEASE@ etcd_version=@ETCD_VERSION@ images=(@IMAGES@)
folder=$(dirname "$(realpath "$0")")
installs=yes push_options=() helm_options=()

fail() {
    echo "install.sh: $*" >&2
    exit 1
}

usage() { sed -n '2,/^set /s/^# \?//p' "$0"; }

case ${1:-} in
    -h | --help) usage; exit ;;
    '' | -*) usage >&2; exit 2 ;;
esac
registry=${1%/}
for argument in "${@:2}"; do
    case $argument in
        --insecure) push_options+=(--dest-tls-verify=false) ;;
        --push-only) installs=no ;;
        -n* | --namespace* | --kube-* | --kubeconfig* | --dry-run*) fail "$argument is not supported. See --help." ;;
        *) helm_options+=("$argument") ;;
    esac
done

# Container tools send a name without a host to Docker Hub.
[[ $registry =~ ^(localhost|[^/]+[.:][^/]+)(/[a-z0-9._/-]+)?$ && $registry != *://* ]] ||
    fail "'$registry' is not a registry. Give a host without a scheme and a path in lower case, such as ghcr.io/you."
[ -f "$folder/SHA256SUMS" ] || fail "$folder is not a release. Run release/build.sh, and use the install.sh that it writes."
command -v skopeo > /dev/null || fail "install skopeo first."

chart=kv-operator-$version.tgz
archive_of() { echo "${1/:/-}.oci.tar"; }

for file in "$chart" $(for image in "${images[@]}"; do archive_of "$image"; done); do
    [ -f "$folder/$file" ] || fail "$file is missing in $folder."
    (cd "$folder" && sha256sum -- "$file") | grep -qxFf - "$folder/SHA256SUMS" ||
        fail "$file does not match its checksum. Copy it again."
done

install_operator() { # HELM-OPTION...
    helm upgrade --install kv-operator "$folder/$chart" --namespace kv-operator --create-namespace \
        --reset-then-reuse-values --set-string "image.registry=$registry,members.registry=$registry" \
        "${helm_options[@]}" "$@"
}

# With older CRDs, the API server drops newer fields from every object. The CRDs can outlast the Helm release.
check_definitions() {
    local present
    present=$(kubectl --context "${HELM_KUBECONTEXT:-}" get crd kvclusters.kvoperator.io --ignore-not-found \
        -o 'jsonpath={.metadata.labels.app\.kubernetes\.io/version}') ||
        fail "kubectl cannot read the installed CRDs. No image was pushed."
    [ "$(printf '%s\n' "$present" "$version" | sort -V | tail -n 1)" = "$version" ] ||
        fail "the cluster has the CRDs of release $present, and those of $version would drop fields from your objects." \
            "See \"Roll back the operator\" in docs/operate/upgrade.md of $present."
}

# A cluster that sets spec.version takes its image from the operator's repository. If that changed, its members would
# restart with an image that was never pushed there, or with other code under the same tag.
check_installation() {
    local manual="Use --push-only, and upgrade with Helm yourself." wanted present
    command -v helm > /dev/null || fail "install Helm first."
    wanted=$(install_operator --dry-run=server) || fail "Helm cannot install the operator. No image was pushed."
    grep -qF "image: $registry/kvoperator/kv-operator:$version" <<< "$wanted" &&
        grep -qF -- "--image-repository=$registry/kvoperator/kv-node" <<< "$wanted" ||
        fail "the Helm values name other images, by a repository, a tag or a digest. $manual"
    ! grep -qx 'kind: CustomResourceDefinition' <<< "$wanted" || check_definitions
    if ! present=$(helm get manifest kv-operator --namespace kv-operator 2>&1); then
        [[ $present != *"release: not found"* ]] || return 0
        fail "Helm cannot read the installed release. No image was pushed. $present"
    fi
    present=$(sed -n 's/.*--image-repository=//p' <<< "$present")
    [ "$present" = "$registry/kvoperator/kv-node" ] ||
        fail "members get their images from $present, and another registry would restart them." \
            "First copy the images that they run to $registry. $manual"
}

[ "$installs" = no ] || check_installation

# The tag of the etcd version is shared by several releases, and clusters may run it. Pushing it would change their
# code at the next restart of a pod, so an existing tag stays.
for image in "${images[@]}"; do
    source=oci-archive:$folder/$(archive_of "$image") target=docker://$registry/kvoperator
    echo "Pushing $registry/kvoperator/$image"
    skopeo copy --quiet --all "${push_options[@]}" "$source" "$target/$image" ||
        fail "could not push to $registry. Check that you are logged in. For a registry without TLS, add --insecure."
    shared=${image/:$version/:$etcd_version}
    tags=$(skopeo list-tags "${push_options[@]/--dest-/--}" "$target/${image%:*}") || continue
    grep -qF "\"${shared#*:}\"" <<< "$tags" || skopeo copy --quiet --all "${push_options[@]}" "$source" "$target/$shared"
done

[ "$installs" = no ] || install_operator --wait ||
    fail "the operator did not start. Run 'kubectl describe pods --namespace kv-operator'. If the nodes need a login" \
        "for the registry, set imagePullSecrets. Then run this script again."
