# A cluster for production, on three or more Kubernetes nodes. docs/start/production.md has the steps.
# Fill in the two empty values at the end, or pass them with --set.

# helm uninstall leaves the cluster running.
keep: true
spec:
  replicas: 3
  storage:
    # 20 GiB hold two databases of 7.5 GiB and the log. Change both together, as in docs/reference/sizing.md.
    # The chart recognizes this pair by its units, and omits the quota if you change only the size.
    size: 20480Mi
    quota: 7864320Ki
  resources:
    requests: { cpu: 500m, memory: 2Gi }
    # The limit includes the page cache, which should hold all data. Raise the request as the data grows.
    limits: { memory: 10Gi }
  scheduling:
    nodeSpread: Required
  compaction:
    keepMinutes: 15
  tls:
    client: { requireClientCertificate: true }
    peer: {}
  # Give each application a KvUser.
  auth:
    enabled: true
  networkPolicy:
    enabled: true
  # The API server refuses a change that drops TLS, and the deletion of the cluster or its namespace.
  tlsProtection: true
  deletionProtection: true
  # Lets you restore any moment of the last week. It uses the destination of the snapshots.
  archive:
    keepFor: 7d
  snapshots:
    schedule: "30 3 * * *"
    immediate: true
    retention: { keepLast: 7, keepFor: 30d }
    destination:
      compression: Zstd
      s3:
        # A Secret with the keys accessKeyId and secretAccessKey. For workload identity, remove this line.
        credentialsSecret: s3-access
        # Add region, or endpoint for a service other than AWS.
        bucket: ""
      encryption:
        # The public key that age-keygen prints. Without its private key, no backup can be restored.
        recipients: [""]
