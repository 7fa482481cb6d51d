# TLS and a network policy, without backups or authentication. For production, use values-production.yaml.
spec:
  replicas: 3
  storage:
    size: 10Gi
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
