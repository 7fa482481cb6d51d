#!/usr/bin/env bash
# Pushes the images of this release to a registry, and installs or upgrades the operator in kubectl's current cluster.
#
#   ./install.sh REGISTRY [OPTION...] [options of helm upgrade]
#
#   REGISTRY            a host with an optional port and path, such as ghcr.io/you. Log in first, with skopeo or docker.
#   --flat              pushes to REGISTRY/kv-node instead of REGISTRY/kvoperator/kv-node. Docker Hub implies it.
#   --pull-secret NAME  the pull secret of the operator and of all pods that it creates. Create it in the namespace
#                       kv-operator, and in each namespace that has a cluster.
#   --insecure          allows a registry that has plain HTTP or an unknown certificate
#   --overwrite         replaces another build of this release in the registry. Members get it when they restart.
#   --push-only         installs nothing
#
# The Helm release and its namespace are both named kv-operator. An upgrade keeps the values that you gave before.
# Needs skopeo, kubectl, and Helm 3.14 or later. Choose another cluster with KUBECONFIG or HELM_KUBECONTEXT.
set -eo pipefail # Bash 3 takes an empty array for an unset variable
version=@RELEASE@ etcd_version=@ETCD_VERSION@ images=(@IMAGES@)
folder=$(dirname "$(realpath "$0")")
installs=yes overwrites=no flat=no secret= push_options=() helm_options=()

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
shift
while [ $# -gt 0 ]; do
    case $1 in
        --flat) flat=yes ;;
        --pull-secret=*) set -- --pull-secret "${1#*=}" "${@:2}"; continue ;;
        --pull-secret)
            [[ $2 =~ ^[a-z0-9][a-z0-9.-]*$ ]] || fail "--pull-secret needs the name of a Secret."
            secret=$2
            helm_options+=(--set-string "imagePullSecrets[0].name=$2,members.imagePullSecrets[0].name=$2")
            shift
            ;;
        --insecure) push_options+=(--dest-tls-verify=false) ;;
        --overwrite) overwrites=yes ;;
        --push-only) installs=no ;;
        -n* | --namespace* | --kube-* | --kubeconfig* | --dry-run*) fail "$1 is not supported. See --help." ;;
        *) helm_options+=("$1") ;;
    esac
    shift
done

push_advice="Check that you are logged in."
[ "${#push_options[@]}" -gt 0 ] || push_advice+=" For a registry without TLS, add --insecure."
source "$folder/registry.sh" # build.sh puts the file in place of this line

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
        --reset-then-reuse-values --set-string "image.registry=$registry,members.registry=$registry$names" \
        "${helm_options[@]}" "$@"
}

get() { kubectl --context "${HELM_KUBECONTEXT:-}" get "$@"; }

# With older CRDs, the API server drops newer fields from every object. The CRDs can outlast the Helm release.
check_definitions() {
    local present
    present=$(get crd kvclusters.kvoperator.io --ignore-not-found \
        -o 'jsonpath={.metadata.labels.app\.kubernetes\.io/version}') ||
        fail "kubectl cannot read the installed CRDs. No image was pushed."
    # With a tilde, sort puts a release candidate before its release.
    printf '%s\n' "$present" "$version" | tr - '~' | sort -V -C ||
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
    answer=$(get kvclusters.kvoperator.io --all-namespaces -o 'go-template={{range .items}}
        {{- if and .spec.version (not .spec.image) .status.image}}{{println .status.image}}{{end}}{{end}}' 2>&1) ||
        { [[ $answer == *"doesn't have a resource type"* ]] && return; echo "$answer" >&2; return 1; }
    sed 's/:[^:/]*$//' <<< "$answer"
}

# A cluster that sets spec.version takes its image from the operator's repository. If that changed, its members would
# restart with an image that was never pushed there, or with other code under the same tag.
check_installation() {
    local manual="Use --push-only, and upgrade with Helm yourself." wanted present
    command -v helm > /dev/null || fail "install Helm first."
    wanted=$(install_operator --dry-run=server) || fail "Helm cannot install the operator. No image was pushed."
    grep -qF "image: $path/kv-operator:$version" <<< "$wanted" &&
        grep -qF -- "--image-repository=$path/kv-node" <<< "$wanted" ||
        fail "the Helm values name other images, by a repository, a tag or a digest." \
            "If you installed with --flat, give it again. Otherwise: $manual"
    ! grep -qx 'kind: CustomResourceDefinition' <<< "$wanted" || check_definitions
    present=$(present_repositories) || fail "cannot find out which images members run. $manual"
    ! present=$(grep -vxF -m 1 -e "$path/kv-node" -e '' <<< "$present") ||
        fail "members get their images from $present, and another registry would restart them." \
            "First copy the images that they run to $path. $manual"
    [ -z "$secret" ] || get secret "$secret" --namespace kv-operator > /dev/null ||
        fail "cannot read the Secret $secret in the namespace kv-operator. Create both first. No image was pushed."
}

digest_of() { skopeo inspect --raw "${push_options[@]/--dest-/--}" "$1" | sha256sum | cut -c -64; }

# Prints the digest that a tag has in the registry, or nothing if the registry says that the tag is missing.
pushed_digest() { # IMAGE
    local answer absent='(manifest|name) unknown|unknown: .*not found'
    if answer=$(digest_of "$target/$1" 2>&1); then
        echo "${answer: -64}"
    elif [[ ! $answer =~ $absent ]]; then
        echo "${answer%$'\n'*}" >&2
        fail "cannot find out whether $registry has $1. Run this script again when the registry works."
    fi
}

push() { # IMAGE TARGET
    echo "Pushing $path/$2"
    skopeo copy --quiet --all "${push_options[@]}" "oci-archive:$folder/$(archive_of "$1")" "$target/$2" ||
        fail "could not push to $path. $push_advice"
}

[ "$installs" = no ] || check_installation

# If a tag moves, members that run it get other code at their next restart, without a snapshot.
target=docker://$path missing=()
for image in "${images[@]}"; do
    built=$(digest_of "oci-archive:$folder/$(archive_of "$image")") pushed=
    if [ "$overwrites" = no ] && ! pushed=$(pushed_digest "$image" 2> /dev/null); then
        # Some registries deny access to a repository that does not exist yet. This creates it, and moves no tag.
        push "$image" "${image%:*}@sha256:$built"
        pushed=$(pushed_digest "$image")
    fi
    if [ -z "$pushed" ]; then
        missing+=("$image")
    elif [ "$pushed" != "$built" ]; then
        grep -qs "^$image .*:$pushed$" "$folder/digests.txt" || # publish.sh can push another format
            fail "$registry has another build of $image, which members may run. To replace it, add --overwrite."
    fi
done
for image in "${missing[@]}"; do push "$image" "$image"; done

# Several releases share the tag of the etcd version, so it is only pushed where it is missing.
for image in "${images[@]}"; do
    shared=${image/:$version/:$etcd_version}
    pushed=$(pushed_digest "$shared")
    [ -n "$pushed" ] || push "$image" "$shared"
done

login_advice="If the nodes need a login for the registry, add --pull-secret."
[ -z "$secret" ] || login_advice="If the pull is refused, correct the server, user or password in the Secret $secret."
[ "$installs" = no ] || install_operator --wait ||
    fail "the operator did not start. Run 'kubectl describe pods --namespace kv-operator'." \
        "$pull_advice$login_advice Then run this script again."
