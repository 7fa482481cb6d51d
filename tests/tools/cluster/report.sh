# What to look at after a failure.

report() { # [NAMESPACE]
    local scope=(--all-namespaces) log
    [ $# = 0 ] || scope=(--namespace "$1")
    set +e # print as much as is available
    kubectl get nodes
    kubectl get pods,persistentvolumeclaims,jobs "${scope[@]}" -o wide
    echo "--- events"
    kubectl events "${scope[@]}" | tail -n 60
    echo "--- statuses"
    kubectl get pods "${scope[@]}" -o json | jq -c '.items[] | {pod: .metadata.name} +
        (.status | .initContainerStatuses[]?, .containerStatuses[]? | {name, ready, restartCount, state, lastState})'
    kubectl get kvclusters,kvsnapshots,kvrestores,kvusers "${scope[@]}" -o json | jq -c '.items[] | {name: .metadata.name, status}'
    # Read from the nodes' disks, because kubectl cannot get logs from a node that is off.
    for log in "$dir"/nodes/*/log/pods/${1:-*}_*/*/*.log; do print_tail "$log"; done
    [ $# = 1 ] || report_daemons
}

report_daemons() {
    local log
    for log in "$dir"/logs/*.log; do print_tail "$log"; done
}

print_tail() { # FILE
    [ -s "$1" ] || return 0
    echo "--- ${1#"$dir"/}"
    tail -n 15 "$1" | cut -c 1-400
}
