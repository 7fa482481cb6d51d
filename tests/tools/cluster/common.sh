# Settings and functions that all parts of cluster.sh use.

root=$(cd "$tools/../.." && pwd)
dir=$(realpath -m "${KV_CLUSTER_DIR:-/var/tmp/kv-cluster}")
call=(bash "$tools/cluster/call.sh")
export KV_CLUSTER_DIR=$dir KUBECONFIG=$dir/pki/admin.conf KUBECACHEDIR=$dir/cache PATH=$PATH:/usr/sbin:/sbin

# These addresses exist only in the cluster's network namespaces. Node N is 172.30.0.N and its pods are in 10.88.N.0/24.
# The gateway is the bridge, where the API server and DNS listen.
if [ -n "${KV_CLUSTER_IPV6:-}" ] || [ -e "$dir/ipv6" ]; then
    node_network=fd30:: node_bits=64 gateway=fd30::254 api_host=[fd30::254] any_address=::/0 at_once=nodad
    pods_of_node=fd88:0:0:N::/64 all_pods=fd88::/48 services=fd96::/112 first_service=fd96::1
    forwarding=ipv6/conf/all/forwarding
else
    node_network=172.30.0. node_bits=24 gateway=172.30.0.254 api_host=172.30.0.254 any_address=0.0.0.0/0 at_once=
    pods_of_node=10.88.N.0/24 all_pods=10.88.0.0/16 services=10.96.0.0/16 first_service=10.96.0.1
    forwarding=ipv4/ip_forward
fi

for part in requirements lifetime cgroups credentials images previous control-plane volumes policies nodes node-boot \
    report; do
    source "$tools/cluster/$part.sh"
done

say() { echo "cluster.sh: $*" >&2; }

fail() {
    say "$*"
    exit 1
}

wait_for() { # WHAT COMMAND...
    local deadline=$((SECONDS + 180)) output
    until output=$("${@:2}" 2>&1); do
        [ "$SECONDS" -lt "$deadline" ] || fail "timed out waiting for $1. $output"
        sleep 0.3
    done
}

daemon() { # LOG-NAME COMMAND...; leaves the process ID in $!
    setsid "${@:2}" >> "$dir/logs/$1.log" 2>&1 < /dev/null &
}

render() { # TEMPLATE
    sed "s|@DIR@|$dir|g; s|@GATEWAY@|$gateway|g; s|@PODS@|${pods:-}|g; s|@NODE@|${node:-}|g
        s|@API@|$api_host|g; s|@ANY@|$any_address|g" "$tools/cluster/config/$1"
}
