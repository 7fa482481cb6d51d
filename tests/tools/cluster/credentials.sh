# The cluster's certificate authority, and a certificate and a kubeconfig for each component.

new_key() { openssl ecparam -name prime256v1 -genkey -noout -out "$dir/pki/$1.key"; }

make_credentials() {
    new_key ca
    new_key service-accounts
    openssl req -x509 -key "$dir/pki/ca.key" -subj /CN=kv-cluster -days 365 -out "$dir/pki/ca.crt"
    issue api-server /CN=kube-apiserver "IP:$gateway,IP:$first_service,DNS:kubernetes.default.svc"
    issue admin /O=system:masters/CN=admin
    local name
    for name in kube-controller-manager kube-scheduler kube-proxy; do issue "$name" "/CN=system:$name"; done
}

issue() { # NAME SUBJECT [ALTERNATIVE-NAMES]
    local file=$dir/pki/$1
    new_key "$1"
    openssl req -x509 -key "$file.key" -subj "$2" -days 365 -CA "$dir/pki/ca.crt" -CAkey "$dir/pki/ca.key" \
        -addext basicConstraints=CA:FALSE -addext "subjectAltName=${3:-DNS:$1}" -out "$file.crt"
    (umask 077 && render kubeconfig.yaml | sed "s|@USER@|$1|g" > "$file.conf")
}
