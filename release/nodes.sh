# Reads from the Kubernetes cluster that the operator is installed in. Shared by build.sh and install.sh.

# Helm chooses its cluster by HELM_KUBECONTEXT, so kubectl must ask the same one.
kubectl_get() { kubectl --context "${HELM_KUBECONTEXT:-}" get "$@"; }

# Prints each architecture of the cluster's Linux nodes once, on a line of its own.
node_architectures() {
    kubectl_get nodes --selector kubernetes.io/os=linux --request-timeout=30s \
        -o 'jsonpath={range .items[*]}{.status.nodeInfo.architecture}{"\n"}{end}' | sort -u
}
