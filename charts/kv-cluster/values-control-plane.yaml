# TLS and a network policy, without backups or authentication. For production, use values-production.yaml.
spec:
  replicas: 3
  storage:
    # 20 GiB hold two databases of 7.5 GiB and the log. Change both together, as in docs/reference/sizing.md.
    # The chart recognizes this pair by its units, and omits the quota if you change only the size.
    size: 20480Mi
    quota: 7864320Ki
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
