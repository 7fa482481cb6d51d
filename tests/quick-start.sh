#!/usr/bin/env bash
# Starts a three-member cluster in the sandbox, writes and reads a key, and sets up etcdctl and kubectl for it.
#
#   source tests/quick-start.sh         start it, and set up this shell
#   source tests/quick-start.sh down    stop it, delete its data, and unset the variables
#
# Needs Linux with user namespaces and the .NET SDK, but no root. The sandbox's files are in ./.sandbox, and other
# shells can source .sandbox/env. Set KV_SANDBOX_PROGRAM to use a kv-sandbox that is already built.

# The work is done in a child process, so that a failure does not end the user's shell.
if [ "${BASH_SOURCE[0]:-}" != "$0" ]; then
    bash "${BASH_SOURCE[0]:-$0}" "$@" || return
    case ${1:-up} in
        up) source .sandbox/env ;;
        down) unset KUBECONFIG ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY; hash -r ;;
    esac
    return
fi

set -euo pipefail
root=$(cd -P "$(dirname "$0")/.." && pwd)
source "$root/tests/tools/prerequisites.sh"
sandbox=${KV_SANDBOX_PROGRAM:-$root/artifacts/bin/Kv.Sandbox/release/kv-sandbox}
folder=$PWD/.sandbox

build() {
    [ -z "${KV_SANDBOX_PROGRAM:-}" ] || return 0
    echo "Building the sandbox, the operator and the node. The first build takes a minute or two."
    dotnet build "$root/tests/Kv.Sandbox" -c Release -v q --nologo
}

# etcdctl is a script, so that the variables that kv-node needs stay out of the user's shell.
write_programs() {
    mkdir "$folder/bin"
    ln -s "$(readlink -f "$(command -v kubectl)")" "$folder/bin/kubectl"
    printf '#!/usr/bin/env bash\nDOTNET_ROOT=%q LD_LIBRARY_PATH=%q exec %q etcdctl "$@"\n' \
        "$DOTNET_ROOT" "${LD_LIBRARY_PATH:-}" "${KV_NODE:-${sandbox%/*}/kv-node}" > "$folder/bin/etcdctl"
    chmod +x "$folder/bin/etcdctl"
}

write_environment() {
    local address certificates=$folder/certificates/default/demo
    address=$(kubectl --kubeconfig "$folder/kubeconfig" --cache-dir "$folder/kubectl-cache" \
        get service demo -o jsonpath='{.spec.clusterIP}')
    {
        printf 'export PATH=%q:"$PATH"\n' "$folder/bin"
        printf 'export %s=%q\n' KUBECONFIG "$folder/kubeconfig" ETCDCTL_ENDPOINTS "https://$address:2379" \
            ETCDCTL_CACERT "$certificates/ca.crt" ETCDCTL_CERT "$certificates/tls.crt" \
            ETCDCTL_KEY "$certificates/tls.key"
    } > "$folder/env"
}

up() {
    need_nghttp2
    need_kubectl
    has unshare || { echo "unshare is not on the PATH. Install the package util-linux." >&2; exit 1; }
    if [ -f "$folder/env" ] && grep -qsaF "KV_SANDBOX=" "/proc/$(< "$folder/pid")/environ"; then
        echo "Using the sandbox that is running in $folder."
    else
        build
        # The sandbox suggests commands with flags that would conflict with the variables set here.
        "$sandbox" up "$root/docs/examples/cluster.yaml" --detach | sed -u '/^Commands to try:/,$d'
        write_programs
        write_environment
    fi
    source "$folder/env"
    echo '$ etcdctl put hello world; etcdctl get hello'
    etcdctl put hello world
    etcdctl get hello
    echo
    echo "The cluster is ready. Try 'kubectl get kvc,pods' or 'etcdctl member list'."
    echo "If you did not source this script, or in another shell, first run: source $folder/env"
    echo "To stop the cluster and delete its data: source $0 down"
}

need_dotnet
case ${1:-up}:$# in
    up:[01]) up ;;
    down:1) if [ -x "$sandbox" ]; then "$sandbox" down; else echo "There is no sandbox in $folder."; fi ;;
    -h:1 | --help:1) sed -n '2,/^$/s/^# \?//p' "$0" ;;
    *) echo "usage: source tests/quick-start.sh [down]" >&2; exit 2 ;;
esac
