apiVersion: v1
kind: Config
current-context: kv-cluster
contexts:
- name: kv-cluster
  context: { cluster: kv-cluster, user: "@USER@" }
clusters:
- name: kv-cluster
  cluster: { server: "https://@API@:6443", certificate-authority: "@DIR@/pki/ca.crt" }
users:
- name: "@USER@"
  user: { client-certificate: "@DIR@/pki/@USER@.crt", client-key: "@DIR@/pki/@USER@.key" }
