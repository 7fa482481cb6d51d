# A cluster for production, on three or more Kubernetes nodes with 16 GiB of memory each.
# docs/start/production.md has the steps. Fill in the two empty values at the end, or pass them with --set.

# helm uninstall leaves the cluster running.
keep: true
# A volume of 20Gi gets a quota of 7.5Gi, so that it holds two databases and the log. If you choose another size, also
# set spec.storage.quota, as in docs/reference/sizing.md. Otherwise the quota is 75% of that size.
quotaForSize: { 20Gi: 7.5Gi }
spec:
  replicas: 3
  storage:
    size: 20Gi
  resources:
    # The memory includes the page cache, which should hold all data. Keep the request equal to the limit, because a
    # kubelet that is short of memory evicts the pods that use more than they request.
    requests: { cpu: 500m, memory: 10Gi }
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
  # The API server refuses a change that turns TLS off, and the deletion of the cluster or its namespace.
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
      # For Google or Azure, a later values file sets s3 to null, and adds gcs or azure.
      s3:
        # A Secret with the keys accessKeyId and secretAccessKey. For workload identity, set this to null.
        credentialsSecret: s3-access
        # Add region, or endpoint for a service other than AWS.
        bucket: ""
      encryption:
        # The public key that age-keygen prints. Without its private key, no backup can be restored.
        recipients: [""]
