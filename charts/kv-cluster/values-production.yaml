# A cluster for production, on three or more Kubernetes nodes. docs/start/production.md has the steps.
# Fill in the two empty values at the end, or pass them with --set.

# helm uninstall leaves the cluster running.
keep: true
# The volume holds two full databases and the log. For another size, also set spec.storage.quota, as in
# docs/reference/sizing.md. The size is in Mi so that a size of your own, such as 20Gi, never gets this quota.
quotaBySize: { 20480Mi: 7680Mi }
spec:
  replicas: 3
  storage:
    size: 20480Mi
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
