# Enforces the ingress rules of NetworkPolicies. All traffic to a pod is forwarded by its node, except the node's own.

start_enforcer() { daemon policies "${call[@]}" enforce_policies; }

enforce_policies() {
    local policies=/apis/networking.k8s.io/v1/networkpolicies rules state applied=
    while sleep 0.5; do
        rules=$({ api GET $policies && api GET /api/v1/namespaces && api GET /api/v1/pods; } |
            jq --slurp --raw-output --from-file "$tools/cluster/policies.jq") || continue
        state=$rules$(cat "$dir"/nodes/*/power.pid) || continue # a node that has booted has no rules
        [ "$state" = "$applied" ] || { load_rules "$rules" && applied=$state; } || continue
        # Listing pods is costly, so wait until there is a policy.
        [[ $rules == *DROP* ]] || read -r < <(api GET "$policies?watch=true&timeoutSeconds=20" 2> /dev/null) || true
    done
}

# The rules go in the mangle table, because kube-proxy accepts some packets at the top of the filter table.
load_rules() { # RULES
    local network
    for network in /run/netns/*; do
        nsenter --net="$network" iptables-restore --noflush <<< "$1" || return
    done
}
