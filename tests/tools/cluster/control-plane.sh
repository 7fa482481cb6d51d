# The API server, the controllers, the scheduler and DNS. Kubernetes keeps its objects in a kv-node.

start_control_plane() {
    local pki=$dir/pki store=http://127.0.0.1:6479
    # Not on the default port, which kubectl port-forward needs.
    daemon store kv-node --data-dir "$dir/store" --listen-client-urls "$store" --advertise-client-urls "$store"
    # Tests inject sidecars with a MutatingAdmissionPolicy, which needs no webhook server.
    daemon kube-apiserver kube-apiserver --etcd-servers "$store" \
        --advertise-address "$gateway" --service-cluster-ip-range "$services" \
        --encryption-provider-config "$tools/cluster/config/encryption.yaml" \
        --authorization-mode Node,RBAC --client-ca-file "$pki/ca.crt" \
        --tls-cert-file "$pki/api-server.crt" --tls-private-key-file "$pki/api-server.key" \
        --kubelet-preferred-address-types InternalIP --kubelet-certificate-authority "$pki/ca.crt" \
        --kubelet-client-certificate "$pki/admin.crt" --kubelet-client-key "$pki/admin.key" \
        --service-account-issuer https://kubernetes.default.svc \
        --service-account-key-file "$pki/service-accounts.key" \
        --service-account-signing-key-file "$pki/service-accounts.key" \
        --feature-gates MutatingAdmissionPolicy=true --runtime-config admissionregistration.k8s.io/v1beta1=true
    wait_for "the API server" api GET /readyz
    # A lost node is noticed after 25 s instead of 50 s, and eviction is not throttled when tests lose several at once.
    daemon kube-controller-manager kube-controller-manager --kubeconfig "$pki/kube-controller-manager.conf" \
        --leader-elect=false --secure-port 0 --use-service-account-credentials --root-ca-file "$pki/ca.crt" \
        --service-account-private-key-file "$pki/service-accounts.key" --flex-volume-plugin-dir "$dir/plugins" \
        --node-monitor-grace-period 25s --node-eviction-rate 10 --unhealthy-zone-threshold 1
    daemon kube-scheduler kube-scheduler --kubeconfig "$pki/kube-scheduler.conf" --leader-elect=false --secure-port 0
    render Corefile > "$dir/Corefile"
    daemon coredns coredns -conf "$dir/Corefile"
}

# For frequent calls: curl starts much faster than kubectl.
api() { # METHOD PATH [JSON]
    local type=json
    [ "$1" != PATCH ] || type=merge-patch+json
    curl --silent --show-error --fail --no-buffer --globoff --max-time 60 \
        --cacert "$dir/pki/ca.crt" --cert "$dir/pki/admin.crt" --key "$dir/pki/admin.key" \
        --request "$1" --header "Content-Type: application/$type" ${3:+--data "$3"} "https://$api_host:6443$2"
}
