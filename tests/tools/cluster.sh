#!/usr/bin/env bash
# Runs a real Kubernetes with several nodes on this machine, without Docker. Needs Linux and root.
#
#   cluster.sh up [--nodes N] [--owner PID]   start it (3 nodes); with an owner, it ends when that process does
#   cluster.sh demo                           start it, then install the operator and a store with Helm
#   cluster.sh run COMMAND...                 run a command in its network, with kubectl, helm and KUBECONFIG
#   cluster.sh report [NAMESPACE]             print nodes, events, pod statuses and logs
#   cluster.sh node add|remove NAME           add a node with the taint reserved=NAME:NoSchedule, or remove a node
#   cluster.sh node off|on NAME               kill all processes of a node, or boot it again
#   cluster.sh node disconnect|connect NAME   take a running node off the network, or put it back
#   cluster.sh throttle NODE [IPV4 RATE]      slow down what other nodes' peer ports send to a pod, or end that
#   cluster.sh signal NODE CONTAINER SIGNAL   send a signal to a container, given by its ID
#   cluster.sh previous FOLDER                give the nodes the last release's images, and the folder its charts
#   cluster.sh packages                       print the Debian packages that are still missing
#   cluster.sh down                           end it and delete all its data
#
#   KV_CLUSTER_DIR     the folder for its state; default: /var/tmp/kv-cluster
#   KV_CLUSTER_IPV6    if set, "up" gives nodes, pods and Services only IPv6 addresses
#   KV_IMAGE_STORAGE   the images that build-images.sh has built; default: build them now
set -euo pipefail
tools=$(cd "$(dirname "$0")" && pwd)
source "$tools/cluster/common.sh"

usage() {
    sed -n '2,/^set /s/^# \?//p' "$0"
}

demo() {
    up
    run helm install kv-operator "$root/charts/kv-operator" --namespace kv-operator --create-namespace --wait \
        --set image.registry=localhost --set members.registry=localhost > /dev/null
    run helm install store "$root/charts/kv-cluster" > /dev/null
    run kubectl wait --for=condition=Ready kvc/store --timeout=5m
    run kubectl get kvc,pods -o wide
}

case "${1:-}:$#" in
    up:*) up "${@:2}" ;;
    demo:1) demo ;;
    down:1) down ;;
    throttle:2 | throttle:4) run "${call[@]}" throttle_peers "${@:2}" ;;
    packages:1) missing_packages ;;
    run:1) fail "run needs a command" ;;
    run:*) require_running; become "${@:2}" ;;
    report:[12]) require_running; inside report "${@:2}" ;;
    node:3) require_running; inside change_node "$2" "$3" ;;
    previous:2) require_running; ensure_images; load_previous "$2" ;;
    signal:4) require_running; signal_container "${@:2}" ;;
    -h:1 | --help:1) usage ;;
    *) usage >&2; exit 2 ;;
esac
