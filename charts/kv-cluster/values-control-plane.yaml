# TLS and a network policy, without backups or authentication. For production, use values-production.yaml.

# The volume holds two full databases and the log. For another size, also set spec.storage.quota, as in
# docs/reference/sizing.md. The size is in Mi so that a size of your own, such as 20Gi, never gets this quota.
quotaBySize: { 20480Mi: 7680Mi }
spec:
  replicas: 3
  storage:
    size: 20480Mi
  tls:
    client:
      # Clients connect with the certificate in the Secret NAME-user-tls.
      requireClientCertificate: true
      # If you enable etcd authentication, give these two users the root role.
      operatorUser: kv-operator
      snapshotUser: kv-snapshot
    peer: {}
  # Refuses an upgrade that drops TLS, for example one that lacks this file.
  tlsProtection: true
  # Closes the peer port to other pods. To restrict the client port too, add clientsFrom.
  networkPolicy:
    enabled: true
