# Starts and ends the cluster. All of it lives in one set of PID, mount and network namespaces. When their first process
# dies, the kernel removes every process, mount and network device. A supervisor then deletes the cgroups and the folder.

up() {
    local nodes=3 owner=
    while [ $# -gt 0 ]; do
        [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || fail "up takes --nodes N and --owner PID"
        case $1 in
            --nodes) nodes=$2 ;;
            --owner) owner=$(identity_of "$2") || fail "there is no process $2" ;;
            *) fail "unknown option $1" ;;
        esac
        shift 2
    done
    check_requirements
    ! is_running namespaces || fail "a cluster is already running in $dir; end it with: $0 down"
    down
    ensure_images
    mkdir -m 700 "$dir"
    touch "$dir/made-by-cluster.sh"
    [ -z "${KV_CLUSTER_IPV6:-}" ] || touch "$dir/ipv6"
    mkdir "$dir"/{bin,logs,nodes,pki,volumes}
    trap 'report_daemons >&2; down' EXIT
    identity_of $$ > "$dir/owner.pid" # a start that is killed halfway is cleaned up too
    plan_cgroups
    daemon supervisor "${call[@]}" supervise
    link_programs
    wait_for "the namespaces" test -e "$dir/has-network" -a -s "$dir/namespaces.pid"
    export_images
    inside start_cluster "$nodes"
    echo "${owner:-$(< "$dir/supervisor.pid")}" > "$dir/owner.new"
    mv "$dir/owner.new" "$dir/owner.pid"
    trap - EXIT
    say "ready. Try '$0 run kubectl get nodes'; end it with '$0 down'."
}

start_cluster() { # NODE-COUNT
    local number
    make_credentials
    unpack_images
    start_control_plane
    start_provisioner
    for number in $(seq "$1"); do
        create_node "node-$number"
        start_node "node-$number"
    done
    for number in $(seq "$1"); do wait_for_node "node-$number"; done
    start_enforcer
    wait_for "the controllers" kubectl get serviceaccount default
}

down() {
    require_root
    [ -e "$dir" ] || return 0
    is_ours || rmdir "$dir" 2> /dev/null || fail "$dir is not a cluster's folder; set KV_CLUSTER_DIR to another"
    if is_running supervisor; then
        kill "$(pid_of supervisor)"
        wait_for "the cluster to end" test ! -e "$dir"
    elif is_ours; then
        clean_up
    fi
}

supervise() {
    identity_of $$ > "$dir/supervisor.pid"
    trap 'trap "" TERM; clean_up' EXIT
    setpriv --pdeathsig KILL unshare --net --pid --mount-proc --kill-child "${call[@]}" hold_namespaces &
    identity_of $! > "$dir/namespaces.pid"
    while is_running namespaces && is_running owner; do sleep 1; done
}

hold_namespaces() {
    mount -t tmpfs tmpfs /run
    ip link set lo up
    # Without a fixed address, a bridge takes that of one of its ports and changes it as nodes come and go.
    ip link add nodes address 02:00:00:00:00:fe type bridge
    ip address add "$gateway/$node_bits" dev nodes $at_once
    ip link set nodes up
    echo 1 > "/proc/sys/net/$forwarding"
    touch "$dir/has-network"
    sleep infinity &
    wait # as process 1, the shell also reaps orphans
}

clean_up() {
    if is_running namespaces; then kill -KILL "$(pid_of namespaces)"; fi
    wait_for "the nodes to end" remove_cgroups
    wait_for "$dir to be deleted" rm -rf --one-file-system "$dir"
}

# Process IDs are reused, so a process is recorded with its start time. Fails for a process that has ended.
identity_of() { # PID
    local stat fields
    { read -r stat < "/proc/$1/stat"; } 2> /dev/null || return 1
    read -ra fields <<< "${stat##*) }"
    [ "${fields[0]}" != Z ] && echo "$1 ${fields[19]}"
}

pid_of() { cut -d' ' -f1 "$dir/$1.pid"; }

is_running() { [ -s "$dir/$1.pid" ] && is_alive "$(< "$dir/$1.pid")"; }

is_alive() { [ "$(identity_of "${1% *}")" = "$1" ]; }

is_ours() { [ -O "$dir" ] && [ -e "$dir/made-by-cluster.sh" ]; }

require_running() {
    require_root
    is_ours && is_running namespaces || fail "no cluster is running in $dir; start one with: $0 up"
    use_programs
}

inside() { # FUNCTION ARGUMENT...
    local ns
    ns=/proc/$(pid_of namespaces)/ns
    env -i PATH="$PATH" HOME="$dir" KV_CLUSTER_DIR="$dir" \
        nsenter --net="$ns/net" --mount="$ns/mnt" --pid="$ns/pid_for_children" "${call[@]}" "$@"
}

# Replaces this process, so that signals reach the command. A proxy cannot be reached from the cluster's network.
become() { # COMMAND...
    unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
    export KV_SCENARIOS_CLUSTER=1 KV_SCENARIOS_IMAGE=$node_image KV_CLUSTER_GATEWAY=$gateway
    exec nsenter --net="/proc/$(pid_of namespaces)/ns/net" "$@"
}

run() { (become "$@"); }
