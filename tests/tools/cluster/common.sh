# Settings and functions that all parts of cluster.sh use.

root=$(cd "$tools/../.." && pwd)
dir=$(realpath -m "${KV_CLUSTER_DIR:-/var/tmp/kv-cluster}")
call=(bash "$tools/cluster/call.sh")
export KV_CLUSTER_DIR=$dir KUBECONFIG=$dir/pki/admin.conf KUBECACHEDIR=$dir/cache PATH=$PATH:/usr/sbin:/sbin

# These addresses exist only in the cluster's network namespaces. Node N is 172.30.0.N and its pods are in 10.88.N.0/24.
node_network=172.30.0
pod_network=10.88
service_network=10.96
gateway=$node_network.254 # the bridge; the API server and DNS listen here

for part in requirements lifetime cgroups credentials images control-plane volumes policies nodes node-boot report; do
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
    sed "s|@DIR@|$dir|g; s|@GATEWAY@|$gateway|g; s|@PODS@|${pods:-}|g; s|@NODE@|${node:-}|g" "$tools/cluster/config/$1"
}
