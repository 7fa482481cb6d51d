# A cluster for production, on three or more Kubernetes nodes. docs/start/production.md has the steps.
# Fill in the two empty values at the end, or pass them with --set.

# helm uninstall leaves the cluster running.
keep: true
spec:
  replicas: 3
  storage:
    size: 10Gi
  resources:
    requests: { cpu: 500m, memory: 2Gi }
    limits: { memory: 2Gi }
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
