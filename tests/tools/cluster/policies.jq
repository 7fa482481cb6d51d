# Turns the lists [NetworkPolicies, namespaces, pods] into input for iptables-restore.

def matches($selector):
    if $selector.matchExpressions then error("matchExpressions is not supported") else . end
    | .metadata.labels as $labels
    | all($selector.matchLabels // {} | to_entries[]; $labels[.key] == .value);

(.[1].items | INDEX(.metadata.name)) as $namespaces
| [.[2].items[] | select(.status.podIP and (.status.phase | IN("Pending", "Running")))] as $pods
| def pods_of($peer; $namespace):
    $pods[] | select(matches($peer.podSelector)) | select(.metadata.namespace |
        if $peer.namespaceSelector then $namespaces[.] | matches($peer.namespaceSelector) else . == $namespace end);

def source($namespace):
    if .ipBlock.except then error("ipBlock.except is not supported")
    else .ipBlock.cidr // pods_of(.; $namespace).status.podIP end;

def port($pod):
    "-p \(.protocol | ascii_downcase)" + (.port as $port |
        if $port == null then ""
        elif $port | type == "number" then " --dport \($port):\(.endPort // $port)"
        else " --dport \($pod.spec.containers[].ports[]? | select(.name == $port).containerPort)" end);

[.[0].items[] | select(.spec.policyTypes | index("Ingress"))
    | {ingress: .spec.ingress, pod: pods_of(.spec; .metadata.namespace)}] as $isolated
| "*mangle",
  "-F FORWARD",
  "-A FORWARD -m conntrack --ctstate ESTABLISHED,RELATED -j ACCEPT",
  ($isolated[] | .pod as $pod | .ingress[]?
    | (if .from then .from[] | source($pod.metadata.namespace) else "0.0.0.0/0" end) as $source
    | (if .ports then .ports[] | port($pod) else "" end) as $port
    | "-A FORWARD -s \($source) -d \($pod.status.podIP) \($port) -j ACCEPT"),
  "-A FORWARD -d \($isolated[].pod.status.podIP) -j DROP",
  "COMMIT"
