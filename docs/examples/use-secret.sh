# Copies a client certificate from a Secret to a private temporary folder, and points etcdctl at it.
#
#   source docs/examples/use-secret.sh SECRET [--namespace NAMESPACE]
#
# To delete the copy: rm -r "$kv_certs"
kv_certs=$(mktemp -d) || return
for kv_file in ca.crt tls.crt tls.key; do
    kubectl get secret "$@" -o "go-template={{index .data \"$kv_file\" | base64decode}}" > "$kv_certs/$kv_file" || return
done
export ETCDCTL_CACERT="$kv_certs/ca.crt" ETCDCTL_CERT="$kv_certs/tls.crt" ETCDCTL_KEY="$kv_certs/tls.key"
