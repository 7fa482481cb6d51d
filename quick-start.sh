#!/usr/bin/env bash
# Starts a three-member cluster in the sandbox, writes and reads a key, and sets up etcdctl and kubectl for it.
#
#   ./quick-start.sh         starts the cluster. To use it in a shell, then run: source .sandbox/env
#   ./quick-start.sh down    stops the cluster, and deletes its data
#
# If you source this script instead, it also sets the variables in your shell, and "down" unsets them.
# Needs Linux and the .NET SDK, but no root. Without user namespaces or kubectl, it starts three plain members instead
# of the sandbox. The files are in ./.sandbox.
# Set KV_SANDBOX_PROGRAM to use a kv-sandbox that is already built.

# The work is done in a child process, so that a failure does not end the user's shell.
if [ "${BASH_SOURCE[0]:-}" != "$0" ]; then
    bash "${BASH_SOURCE[0]:-$0}" "$@" || return
    case ${1:-up} in
        up) source .sandbox/env ;;
        down)
            case ${KUBECONFIG:-} in */.sandbox/kubeconfig) unset KUBECONFIG ;; esac
            unset ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY
            hash -r
            ;;
    esac
    return
fi

set -euo pipefail
root=$(cd -P "$(dirname "$0")" && pwd)
source "$root/tests/tools/prerequisites.sh"
sandbox=${KV_SANDBOX_PROGRAM:-$root/artifacts/bin/Kv.Sandbox/release/kv-sandbox}
node=${KV_NODE:-${sandbox%/*}/kv-node}
folder=$(pwd -P)/.sandbox

fail() {
    echo "$*" >&2
    exit 1
}

check_machine() {
    local docker="With only Docker, run 'docker compose up --build --wait'. See docs/start/docker.md."
    [ "$(uname -s)" = Linux ] || fail "kv-node runs only on Linux. $docker"
    need_dotnet || fail "$docker"
    [[ $'\n'$(dotnet --list-sdks) == *$'\n'11.0.* ]] || fail "Install the .NET 11 SDK (dotnet-sdk-11.0). $docker"
}

# Sets obstacle to the reason why the sandbox cannot run here, with its cure.
find_obstacle() {
    local error setting=kernel.apparmor_restrict_unprivileged_userns
    obstacle=
    if ! has unshare; then
        obstacle="The sandbox needs unshare, from the package util-linux."
    elif ! error=$(unshare --user --map-root-user --mount true 2>&1); then
        obstacle="The sandbox needs user namespaces, which this machine refuses ($error)."
        obstacle+=$'\n'"On Ubuntu, this allows them for all users until a reboot: sudo sysctl $setting=0"
    elif ! need_kubectl || ! kubectl version --client &> /dev/null; then
        obstacle="The sandbox needs kubectl on the PATH."
    fi
}

build() {
    [ -z "${KV_SANDBOX_PROGRAM:-}" ] || return 0
    echo "Building the programs. The first build takes a minute or two."
    dotnet build "$root/tests/Kv.Sandbox" -c Release -v q --nologo -clp:NoSummary
}

# etcdctl is a script, so that the variables that kv-node needs stay out of the user's shell.
write_environment() { # [VARIABLE VALUE]...
    mkdir "$folder/bin"
    printf '#!/usr/bin/env bash\nDOTNET_ROOT=%q LD_LIBRARY_PATH=%q exec %q etcdctl "$@"\n' \
        "$DOTNET_ROOT" "${LD_LIBRARY_PATH:-}" "$node" > "$folder/bin/etcdctl"
    chmod +x "$folder/bin/etcdctl"
    {
        echo 'unset ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY'
        printf 'export PATH=%q:"$PATH"\n' "$folder/bin"
        printf 'export %s=%q\n' "$@"
    } > "$folder/env"
}

# Copies each line of the input as soon as it arrives, and drops everything from the line that begins with the text.
print_until() { # TEXT
    local line
    while IFS= read -r line && [[ $line != "$1"* ]]; do printf '%s\n' "$line"; done
    cat > /dev/null
}

start_sandbox() {
    local address kubectl certificates=$folder/certificates/default/demo
    kubectl=$(readlink -f "$(command -v kubectl)")
    # The sandbox suggests commands with flags that would conflict with the variables set here.
    "$sandbox" up "$root/docs/examples/cluster.yaml" --detach | print_until 'Commands to try:'
    address=$("$kubectl" --kubeconfig "$folder/kubeconfig" --cache-dir "$folder/kubectl-cache" \
        get service demo -o jsonpath='{.spec.clusterIP}')
    write_environment KUBECONFIG "$folder/kubeconfig" ETCDCTL_ENDPOINTS "https://$address:2379" \
        ETCDCTL_CACERT "$certificates/ca.crt" ETCDCTL_CERT "$certificates/tls.crt" ETCDCTL_KEY "$certificates/tls.key"
    ln -s "$kubectl" "$folder/bin/kubectl"
}

# Waits for the member's own log line, because an answer on its port could come from another program.
await_member() { # NAME PROCESS
    local end=$((SECONDS + 120))
    until grep -qs 'ready to serve client requests' "$folder/$1.log"; do
        if ! kill -0 "$2" 2> /dev/null || [ "$SECONDS" -ge "$end" ]; then
            tail -n 3 "$folder"/*.log >&2
            fail "The member $1 did not start."
        fi
        sleep 0.2
    done
}

# kv-sandbox down finds these members as it finds its own processes: by the file pid and the variable KV_SANDBOX.
start_plain_members() {
    local network=http://127.$((RANDOM % 250 + 1)).$((RANDOM % 250)) client=23790 peer=23800 n members=()
    [ ! -f "$folder/pid" ] || "$sandbox" down > /dev/null
    [ -z "$(ls -A "$folder" 2> /dev/null)" ] || fail "$folder contains files that are not from a sandbox. Move it."
    mkdir -p "$folder"
    trap '"$sandbox" down > /dev/null' EXIT
    unset "${!ETCD_@}" # they could point to the data of another etcd
    for n in 1 2 3; do
        KV_SANDBOX=$folder setsid "$node" --name "m$n" --data-dir "$folder/m$n" \
            --initial-cluster "m1=$network.1:$peer,m2=$network.2:$peer,m3=$network.3:$peer" \
            --{listen,initial-advertise}-peer-urls="$network.$n:$peer" \
            --{listen,advertise}-client-urls="$network.$n:$client" &> "$folder/m$n.log" < /dev/null &
        members[n]=$!
        printf %s $! > "$folder/pid"
    done
    for n in 1 2 3; do await_member "m$n" "${members[n]}"; done
    write_environment ETCDCTL_ENDPOINTS "$network.1:$client,$network.2:$client,$network.3:$client"
    trap - EXIT
}

# Any process counts, because a user may have killed a plain member to see the others go on.
is_running() {
    local processes='[0-9]*' variables
    [ -f "$folder/env" ] || return 1
    [ ! -f "$folder/kubeconfig" ] || processes=$(< "$folder/pid")
    # A process can end, or belong to another user, so some of these files cannot be read.
    variables=$(cat /proc/$processes/environ 2> /dev/null | tr '\0' '\n') || true
    [[ $'\n'$variables$'\n' == *$'\n'"KV_SANDBOX=$folder"$'\n'* ]]
}

up() {
    check_machine
    need_nghttp2
    if is_running; then
        echo "Using the cluster that is running in $folder."
    else
        find_obstacle
        [ -z "$obstacle" ] || printf '%s\n' "$obstacle" "Starting three plain members instead."
        build
        if [ -z "$obstacle" ]; then start_sandbox; else start_plain_members; fi
    fi
    source "$folder/env"
    echo '$ etcdctl put hello world; etcdctl get hello'
    etcdctl put hello world
    etcdctl get hello
    echo
    if [ -f "$folder/kubeconfig" ]; then
        echo "The cluster is ready. To use etcdctl and kubectl with it, run: source .sandbox/env"
        echo "Then try 'kubectl get kvc,pods' or 'etcdctl member list'."
    else
        echo "The cluster is ready, without the operator, kubectl and TLS. To use etcdctl, run: source .sandbox/env"
        echo "Then try 'etcdctl endpoint status -w table'."
    fi
    echo "To stop the cluster and delete its data, run: $0 down"
}

case ${1:-up}:$# in
    up:[01]) up ;;
    down:1) if [ -x "$sandbox" ]; then need_dotnet; "$sandbox" down; else echo "There is no sandbox in $folder."; fi ;;
    -h:1 | --help:1) sed -n '2,/^$/s/^# \{0,1\}//p' "$0" ;;
    *) echo "usage: ./quick-start.sh [down]" >&2; exit 2 ;;
esac
