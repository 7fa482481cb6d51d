#!/usr/bin/env bash
# Gives the images of this release to kubectl's current cluster, and installs or upgrades the operator there.
#
#   ./install.sh REGISTRY [OPTION...] [options of helm upgrade]    pushes the images to a registry
#   ./install.sh --load [OPTION...] [options of helm upgrade]      loads the images into the nodes of kind or minikube
#
#   REGISTRY            a host with an optional port and path, such as ghcr.io/you. Run 'docker login' for it first.
#   --flat              pushes to REGISTRY/kv-node instead of REGISTRY/kvoperator/kv-node. Docker Hub implies it.
#   --pull-secret NAME  the pull secret of the operator and of all pods that it creates. Create it in the namespace
#                       kv-operator, and in each namespace that has a cluster.
#   --insecure          allows a registry that has plain HTTP or an unknown certificate. Docker also needs that
#                       registry in its setting insecure-registries.
#   --overwrite         replaces another build of this release in the registry. Members get it when they restart.
#   --push-only         only pushes or loads the images, and installs nothing
#
# The Helm release and its namespace are both named kv-operator. An upgrade keeps the values that you gave before.
# Needs kubectl, and Helm 3.14 or later. Choose another cluster with KUBECONFIG or HELM_KUBECONTEXT.
# The images are pushed with skopeo if it is installed. If skopeo is missing or its push fails, Docker pushes them.
[ "${BASH##*/}" = bash ] || exec bash "$0" "$@" # in case the script was started with sh
set -eo pipefail
version=@RELEASE@ etcd_version=@ETCD_VERSION@ images=(@IMAGES@) architectures=(@ARCHITECTURES@)
chart=kv-operator-$version.tgz
registry= loads=no installs=yes overwrites=no flat=no insecure=no secret= helm_options=()

script=$0
[ ! -L "$script" ] || script=$(readlink -f "$script")
folder=$(CDPATH= cd "$(dirname "$script")" && pwd)

fail() {
    echo "install.sh: $*" >&2
    exit 1
}

source "$folder/portable.sh"
source "$folder/nodes.sh"
source "$folder/oci.sh"
source "$folder/registry.sh"
source "$folder/installer/checks.sh"
source "$folder/installer/push.sh"
source "$folder/installer/skopeo.sh"
source "$folder/installer/docker.sh"
source "$folder/installer/load.sh"

parse_arguments() {
    local secret_pattern='^[a-z0-9][a-z0-9.-]*$'
    case ${1:-} in
        '' | -*) ;;
        *) registry=${1%/}; shift ;;
    esac
    while [ $# -gt 0 ]; do
        case $1 in
            -h | --help) print_usage "$script"; exit ;;
            --load) loads=yes ;;
            --flat) flat=yes ;;
            --pull-secret=*) set -- --pull-secret "${1#*=}" "${@:2}"; continue ;;
            --pull-secret)
                [[ $2 =~ $secret_pattern ]] || fail "--pull-secret needs the name of a Secret."
                secret=$2
                helm_options+=(--set-string "imagePullSecrets[0].name=$2,members.imagePullSecrets[0].name=$2")
                shift
                ;;
            --insecure) insecure=yes ;;
            --overwrite) overwrites=yes ;;
            --push-only) installs=no ;;
            -n* | --namespace*) fail "$1 is not supported, because the operator's namespace is always kv-operator." ;;
            --kube-* | --kubeconfig*) fail "$1 is not supported. Set KUBECONFIG or HELM_KUBECONTEXT instead." ;;
            --dry-run*) fail "$1 is not supported, because the images would be pushed. Use 'helm template' instead." ;;
            *) helm_options+=("$1") ;;
        esac
        shift
    done

    if [ "$loads" = yes ]; then
        [ -z "$registry" ] || fail "give either a registry or --load, but not both."
        registry=localhost # no public registry can serve a name that begins like this
    elif [ -z "$registry" ]; then
        print_usage "$script" >&2
        exit 2
    fi
}

install_operator() { # HELM-OPTION...
    helm upgrade --install kv-operator "$folder/$chart" --namespace kv-operator --create-namespace \
        --reset-then-reuse-values --set-string "image.registry=$registry,members.registry=$registry$names" \
        "${helm_options[@]}" "$@"
}

advice_for_failed_start() {
    if [ "$loads" = yes ]; then
        echo "If the pod lacks its image, check that the nodes have free disk space."
    elif [ -z "$secret" ]; then
        echo "${pull_advice}If the nodes need a login for the registry, add --pull-secret."
    else
        echo "${pull_advice}If the pull is refused, correct the server, user or password in the Secret $secret."
    fi
}

parse_arguments "$@"
push_advice="Check that you are logged in."
[ "$insecure" = yes ] || push_advice+=" For a registry without TLS, add --insecure."
choose_registry
check_files
if [ "$loads" = yes ]; then choose_loader; else choose_pusher; fi
[ "$installs" = no ] || check_installation

scratch=$(mktemp -d "${TMPDIR:-/var/tmp}/kv-install.XXXXXX")
trap 'remove_docker_names; rm -rf "$scratch"' EXIT
if [ "$loads" = yes ]; then load_images; else push_images; fi

[ "$installs" = no ] || install_operator --wait ||
    fail "the operator did not start. Run 'kubectl describe pods --namespace kv-operator'." \
        "$(advice_for_failed_start) Then run this script again."
