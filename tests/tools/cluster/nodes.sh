# Nodes as seen from outside: their disk, their cable to the bridge and their power switch.

change_node() { # ACTION NAME
    [[ $2 =~ ^[a-z0-9]([-a-z0-9]{0,22}[a-z0-9])?$ ]] || fail "a node's name must be a DNS label of at most 24 characters"
    [ "$1" = add ] || [ -d "$dir/nodes/$2" ] || fail "there is no node $2"
    case $1 in
        add) create_node "$2" "reserved=$2:NoSchedule"; start_node "$2"; wait_for_node "$2" ;;
        remove) stop_node "$2"; kubectl delete node "$2" --ignore-not-found; rm -rf "$dir/nodes/$2" ;;
        on) start_node "$2"; wait_for_node "$2" ;;
        off) stop_node "$2" ;;
        disconnect) select_node "$2"; ip link set "$cable" nomaster ;;
        connect) select_node "$2"; ip link set "$cable" master nodes ;;
        *) fail "unknown action for a node: $1" ;;
    esac
}

select_node() { # NAME
    node=$1
    disk=$dir/nodes/$node
    index=$(grep -nx "$node" "$dir/node-names" | tail -n 1 | cut -d: -f1)
    address=$node_network$index
    pods=${pods_of_node/N/$index}
    cable=cable$index
}

create_node() { # NAME [TAINT]
    mkdir "$dir/nodes/$1" 2> /dev/null || fail "the node $1 already exists"
    echo "$1" >> "$dir/node-names" # appending is atomic, so nodes added at the same time get different line numbers
    select_node "$1"
    [ "$index" -lt 254 ] || fail "no address is left for $node; start a new cluster"
    mkdir "$disk"/{lib,log,cni,manifests}
    echo "${2:-}" > "$disk/taint"
    copy_images "$disk/lib/containerd"
    issue "kubelet-$node" "/O=system:nodes/CN=system:node:$node" "IP:$address"
    render containerd.toml > "$disk/containerd.toml"
    render kubelet.yaml > "$disk/kubelet.yaml"
    render pods.conflist > "$disk/cni/pods.conflist"
    ip route add "$pods" via "$address"
}

start_node() { # NAME
    select_node "$1"
    ! is_running "nodes/$node/power" || fail "the node $node is already on"
    ip netns add "$node"
    ip link add "$cable" type veth peer name eth0 address "$(printf 02:00:00:00:00:%02x "$index")" netns "$node"
    ip link set "$cable" master nodes up
    daemon "$node" "${call[@]}" isolate_node "$node"
    identity_of $! > "$disk/power.pid"
}

stop_node() { # NAME
    select_node "$1"
    [ -e "/run/netns/$node" ] || return 0
    ip link delete "$cable" # first, because a machine that loses power does not close its connections
    if is_running "nodes/$node/power"; then kill -KILL "$(pid_of "nodes/$node/power")"; fi
    wait_for "the processes of $node to end" remove_cgroups "$node"
    ip netns delete "$node"
}

wait_for_node() { wait_for "the node $1" is_node_ready "$1"; }

is_node_ready() {
    api GET "/api/v1/nodes/$1" | jq --exit-status 'any(.status.conditions[]; .type == "Ready" and .status == "True")
        and all(.spec.taints[]?; .key | test("not-ready|unreachable") | not)'
}

signal_container() { # NODE CONTAINER-ID SIGNAL
    ctr --address "$dir/nodes/$1/containerd.sock" --namespace k8s.io tasks kill --signal "$3" "${2#containerd://}"
}

throttle_peers() { # NODE [ADDRESS RATE]
    select_node "$1"
    [ $# = 3 ] || { tc qdisc delete dev "$cable" root; return; }
    tc qdisc add dev "$cable" root handle 1: htb
    tc class add dev "$cable" parent 1: classid 1:1 htb rate "$3"
    tc qdisc add dev "$cable" parent 1:1 bfifo limit 256k
    tc filter add dev "$cable" parent 1: protocol ip u32 match ip dst "$2" match ip sport 2380 0xffff flowid 1:1
}
